package raftsim

// lab.py puts calls of At and BeforeLock before some statements, in its copy of the solution.

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	mostLines  = 3  // of the calls that led to a place
	stallsIn   = 12 // one in so many goroutines is stalled before a lock, in a run with stalls
	heldStalls = 4  // a reply is held for so many times the longest stall
)

type stall struct {
	timer   *time.Timer
	isWorst func(stateChanged bool) bool
}

type lock interface {
	TryLock() bool
	Unlock()
}

var (
	folder  = os.Args[1]          // of the solution
	places  = map[string]string{} // the last line that set the role, the commit index or a reply, or wrote to applyCh
	locks   []lock
	stalled []*stall
)

// At notes the line that is about to do this.
func At(action string) { places[action] = place() }

// place returns the lines of the solution on the stack, as "raft.go:57 in persist, called from line 90 in Start".
func place() string {
	var counters [16]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(2, counters[:])])
	lines, last := []string{}, ""
	for more := true; more && len(lines) < mostLines; {
		var frame runtime.Frame
		if frame, more = frames.Next(); filepath.Dir(frame.File) != folder {
			continue
		}
		file, function := filepath.Base(frame.File)+":", frame.Function[strings.LastIndex(frame.Function, "/")+1:]
		if frame.File == last {
			file = "line "
		}
		function = strings.TrimPrefix(function[strings.Index(function, ".")+1:], "(*Raft).")
		lines, last = append(lines, fmt.Sprint(file, frame.Line, " in ", function)), frame.File
	}
	return strings.Join(lines, ", called from ")
}

func findLocks() {
	fields := reflect.ValueOf(rf).Elem()
	for i := range fields.NumField() {
		if field, ok := reflect.NewAt(fields.Field(i).Type(), fields.Field(i).Addr().UnsafePointer()).Interface().(lock); ok {
			locks = append(locks, field)
		}
	}
}

// BeforeLock stalls a goroutine now and then, as a busy machine does: the state may change between two locks.
// A goroutine that holds a lock of Raft is never stalled, because the state may be half written.
func BeforeLock() {
	if present.Stall == 0 || !askingSince.IsZero() || len(locks) == 0 || !chance(stallsIn) || slices.ContainsFunc(locks, isHeld) {
		return
	}
	wait(rand.Float64()*present.Stall, "the lock", func(changed bool) bool { return changed && chance(2) })
}

// holdReply lets a few replies to a leader arrive only when it leads in a later term.
func holdReply(request map[string]any) {
	if present.Stall == 0 || request["type"] != "AppendEntries" || !chance(stallsIn) || slices.ContainsFunc(locks, isHeld) {
		return
	}
	wait(heldStalls*present.Stall, "a reply", func(bool) bool { return leads && ledTerm > request["term"].(int) })
}

// wait blocks for so many seconds, or until the worst moment to go on has come.
func wait(longest float64, what string, isWorst func(stateChanged bool) bool) {
	waiter, began := &stall{time.NewTimer(seconds(longest)), isWorst}, time.Now()
	stalled = append(stalled, waiter)
	<-waiter.timer.C
	stalled = slices.DeleteFunc(stalled, func(other *stall) bool { return other == waiter })
	fmt.Printf("(raftsim: waited %.3f s for %s at %s)\n", time.Since(began).Seconds(), what, place())
}

// releaseStalled lets goroutines go on in a call of their own.
func releaseStalled(stateChanged bool) {
	for _, waiter := range stalled {
		if present.Stall == 0 || waiter.isWorst(stateChanged) {
			waiter.timer.Reset(time.Microsecond + rand.N(time.Millisecond))
		}
	}
}

func isHeld(mutex lock) bool {
	if !mutex.TryLock() {
		return true
	}
	mutex.Unlock()
	return false
}

func chance(oneIn int) bool { return rand.IntN(oneIn) == 0 }

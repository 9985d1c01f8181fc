package raftsim

// lab.py makes a copy of the solution and inserts calls to At and BeforeLock ahead of certain statements.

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
	maxFrames       = 3  // maximum number of stack frames in a source location
	stallOdds       = 12 // in a run with stalls, 1 in N lock attempts is stalled
	replyHoldFactor = 4  // how long a reply can be held, as a multiple of the longest stall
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
	solutionDir = os.Args[1]          // the solution's directory
	places      = map[string]string{} // source locations that last wrote the role, commit index, reply, and applyCh
	locks       []lock
	stalled     []*stall
)

// At records the source location that's about to perform the given action.
func At(action string) { places[action] = place() }

// place describes the solution's frames on the stack, such as "raft.go:57 in persist, called from line 90 in Start".
func place() string {
	var counters [16]uintptr
	frames := runtime.CallersFrames(counters[:runtime.Callers(2, counters[:])])
	lines, last := []string{}, ""
	for more := true; more && len(lines) < maxFrames; {
		var frame runtime.Frame
		if frame, more = frames.Next(); filepath.Dir(frame.File) != solutionDir {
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

// BeforeLock occasionally stalls a goroutine, as a busy machine would, so that the state can change between two
// critical sections. It never stalls while one of Raft's locks is held, because the state may be only partly updated.
func BeforeLock() {
	if current.Stall == 0 || !blockedSince.IsZero() || len(locks) == 0 || !chance(stallOdds) || slices.ContainsFunc(locks, isHeld) {
		return
	}
	wait(rand.Float64()*current.Stall, "the lock", func(changed bool) bool { return changed && chance(2) })
}

// holdReply delays a few AppendEntries replies until their recipient is the leader of a later term.
func holdReply(request map[string]any) {
	if current.Stall == 0 || request["type"] != "AppendEntries" || !chance(stallOdds) || slices.ContainsFunc(locks, isHeld) {
		return
	}
	wait(replyHoldFactor*current.Stall, "a reply", func(bool) bool { return leads && ledTerm > request["term"].(int) })
}

// wait blocks until isWorst reports the worst possible time to continue. It gives up after longest seconds.
func wait(longest float64, what string, isWorst func(stateChanged bool) bool) {
	waiter, start := &stall{time.NewTimer(seconds(longest)), isWorst}, time.Now()
	stalled = append(stalled, waiter)
	<-waiter.timer.C
	stalled = slices.DeleteFunc(stalled, func(other *stall) bool { return other == waiter })
	fmt.Printf("(raftsim: waited %.3f s for %s at %s)\n", time.Since(start).Seconds(), what, place())
}

// releaseStalled wakes stalled goroutines. It uses a timer so that each one continues in a separate call.
func releaseStalled(stateChanged bool) {
	for _, waiter := range stalled {
		if current.Stall == 0 || waiter.isWorst(stateChanged) {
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

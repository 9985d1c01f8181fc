package raftsim

// This file delays goroutines at the worst possible times. The build inserts a call to BeforeLock ahead of each Lock.

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	stallOdds       = 12 // in a run with stalls, 1 in N lock attempts is stalled
	replyHoldFactor = 4  // how long a reply can be held, as a multiple of the longest stall
)

type stall struct {
	timer     *time.Timer
	isWorst   func(stateChanged bool) bool
	isHandler bool
}

type lock interface {
	TryLock() bool
	Unlock()
}

var (
	locks   []lock
	stalled []*stall

	hasEventLoop bool      // whether a handler has had to wait while another goroutine was stalled
	resumedAt    time.Time // when a delayed goroutine last continued
)

// findLocks collects the locks in a struct and in the solution's structs that it contains or points to.
func findLocks(fields reflect.Value, depth int) (found []lock) {
	for i := range fields.NumField() {
		field := reflect.Indirect(exposed(fields.Field(i)))
		if field.Kind() == reflect.Interface {
			field = reflect.Indirect(field.Elem())
		}
		if field.Kind() != reflect.Struct || !field.CanAddr() {
			continue
		}
		if field.Type().PkgPath() == "sync" {
			if mutex, isLock := field.Addr().Interface().(lock); isLock {
				found = append(found, mutex)
			}
		} else if isOwn := field.Type().PkgPath() == pointee(raftType).PkgPath(); depth > 0 && (isOwn || strings.HasSuffix(field.Type().Name(), "Mutex")) {
			found = append(found, findLocks(field, depth-1)...)
		}
	}
	return found
}

func locksOf(server raft) []lock { return findLocks(reflect.ValueOf(server).Elem(), 2) }

// isLocked reports whether any of the current server's locks is held.
func isLocked() bool {
	if server := owner(); server != nil {
		return slices.ContainsFunc(server.locks, isHeld)
	}
	return slices.ContainsFunc(locks, isHeld)
}

// BeforeLock occasionally stalls a goroutine, as a busy machine would, so that the state can change between two
// critical sections. It never stalls while one of Raft's locks is held, because the state may be only partly updated.
func BeforeLock() {
	paceBacklog()
	if current.Stall == 0 || !blockedSince.IsZero() || len(locks) == 0 || !chance(stallOdds) || isLocked() || hasUnsentGrant() {
		return
	}
	wait(rand.Float64()*current.Stall, "the lock", func(changed bool) bool { return changed && chance(2) })
}

// paceBacklog makes an event loop use a separate call for each event that queued up during a stall. The role and the
// commit index are only read between calls, so the checkers would miss a leader that's elected and deposed in one call.
func paceBacklog() {
	if hasEventLoop && time.Now().Equal(resumedAt) && blockedSince.IsZero() && !isLocked() && !isInHandler() {
		time.Sleep(time.Microsecond)
		resumedAt = time.Now()
	}
}

// isInHandler reports whether the current goroutine is the one that was started for an incoming request.
func isInHandler() bool {
	var callers [64]uintptr
	return slices.ContainsFunc(callers[:runtime.Callers(0, callers[:])], func(caller uintptr) bool {
		return runtime.FuncForPC(caller-1).Entry() == reflect.ValueOf(handle).Pointer()
	})
}

// hasQueuedRequest reports whether a handler is waiting for something other than its own stall or a lock.
func hasQueuedRequest() bool {
	queued := len(handling)
	for _, waiter := range stalled {
		if waiter.isHandler {
			queued--
		}
	}
	return queued > 0 && !isLocked()
}

// hasUnsentGrant reports whether a handler has granted a request but hasn't returned yet. Stalling it would make the
// checkers compare its reply with a later state than the one that it was based on.
func hasUnsentGrant() bool {
	return slices.ContainsFunc(handling, func(call *handlerCall) bool {
		return isTrue(findFirst(call.reply.Interface(), flagNamed, grantNames))
	})
}

// holdReply delays a few AppendEntries replies until their recipient is the leader of a later term.
func holdReply(request form) {
	if current.Stall == 0 || request["type"] != "AppendEntries" || !chance(stallOdds) || isLocked() {
		return
	}
	wait(replyHoldFactor*current.Stall, "a reply", func(bool) bool { return leads && ledTerm > request["term"].(int) })
}

// wait blocks until isWorst reports the worst possible time to continue. It gives up after longest seconds.
func wait(longest float64, what string, isWorst func(stateChanged bool) bool) {
	waiter, start := &stall{time.NewTimer(seconds(longest)), isWorst, isInHandler()}, time.Now()
	stalled = append(stalled, waiter)
	<-waiter.timer.C
	hasEventLoop, resumedAt = hasEventLoop || hasQueuedRequest(), time.Now()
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

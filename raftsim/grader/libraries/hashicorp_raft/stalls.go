package main

// This file carries out raftsim's thread stalls and slow writes. A goroutine can be held up wherever the library calls
// the adapter: at a write, an apply, an RPC, a log line, or a metric.

import (
	"math/rand/v2"
	"slices"
	"time"
)

// The nth goroutine to pass a place has a 1 in (stallOdds + 2n) chance of stalling there. Otherwise, nearly all stalls
// would hit the few places that run on every heartbeat.
const stallOdds = 4

type waiter struct {
	timer   *time.Timer
	isWrite bool
	began   state
}

var (
	chances *rand.Rand // separate from the runtime's generator, so that a patch to the library changes few runs
	passes  = map[callStack]int{}
	waiters []*waiter
)

func maybeStall() {
	reportState()
	if server == nil {
		return
	}
	stack := callers()
	passes[stack]++
	if current.Stall == 0 || chances.IntN(stallOdds+2*passes[stack]) != 0 {
		return
	}
	start := time.Now()
	wait(chances.Float64()*current.Stall, false)
	if place := stack.libraryPlace(); place != "" {
		note("a goroutine was stalled for %.3f s at %s", time.Since(start).Seconds(), place)
	}
}

func awaitDisk() {
	maybeStall()
	if server != nil && current.SlowWrite > 0 {
		wait(current.SlowWrite, true)
	}
}

func wait(longest float64, isWrite bool) {
	self := &waiter{time.NewTimer(seconds(longest)), isWrite, lastState}
	waiters = append(waiters, self)
	<-self.timer.C
	waiters = slices.DeleteFunc(waiters, func(other *waiter) bool { return other == self })
}

// releaseWaiters wakes the goroutines whose fault has ended. A stalled goroutine also has an even chance to continue
// right after the term or the role changes, when what it last read is most likely to be stale.
func releaseWaiters() {
	for _, w := range waiters {
		hasEnded := w.isWrite && current.SlowWrite == 0 || !w.isWrite && current.Stall == 0
		hasChanged := w.began.term != lastState.term || w.began.role != lastState.role
		if hasEnded || !w.isWrite && hasChanged && chances.IntN(2) == 0 {
			w.timer.Reset(time.Microsecond + time.Duration(chances.Int64N(int64(time.Millisecond))))
		}
		w.began = lastState
	}
}

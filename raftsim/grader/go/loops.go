package raftsim

// This file lets virtual time advance while a loop polls without sleeping. Such a loop wastes CPU, but the lab allows it.

import (
	"time"
)

const (
	spinIterations    = 200_000   // a loop that runs this often without time passing is treated as a busy wait
	endlessIterations = 5_000_000 // the same, for a loop that may just be searching the log while it holds the lock
	stepsBeforePause  = 20
	pollWindow        = 100 * time.Millisecond
)

// A loop holds the statistics for one "for" statement.
type loop struct {
	instant, window     time.Time
	iterations, wakeUps int // the counts for the current instant and window
	spins               bool
}

var (
	loops = map[int]*loop{}
	// A loop that wakes up more than maxWakeUps times in a pollWindow pauses for loopPause, as it could on a busy machine.
	maxWakeUps = 150
	loopPause  = 5 * time.Millisecond
)

// Loop is called at the start of each iteration of a loop that has no counter or range.
func Loop(site int) {
	if server := owner(); server != nil {
		server.stopIfDead()
	}
	state := loops[site]
	if state == nil {
		state = &loop{}
		loops[site] = state
	}
	now := time.Now()
	if now.Sub(state.window) > pollWindow {
		state.window, state.wakeUps = now, 0
	}
	if !now.Equal(state.instant) {
		state.instant, state.iterations = now, 0
		state.wakeUps++
	}
	state.iterations++
	isBusy := (state.spins || state.iterations > spinIterations) && state.iterations > stepsBeforePause
	isPolling := state.wakeUps > maxWakeUps && state.iterations == 1
	if (isBusy || isPolling) && !isLocked() {
		state.spins = state.spins || isBusy
		time.Sleep(loopPause)
	} else if state.iterations > endlessIterations {
		time.Sleep(deadlockAfter / 2)
	}
}

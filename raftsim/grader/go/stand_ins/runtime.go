// An addition to Go's runtime.

package runtime

import "internal/chacha8rand"

// In place of the random numbers of each thread.
var oneRand chacha8rand.State

// The time in seconds until virtual time begins, which it does in the year 2000.
var seededTime int64 = 946684800

// Seed decides the time, the order of maps, of select and of equal timers, and the numbers of math/rand.
func Seed(seed uint64) {
	oneRand.Init64([4]uint64{seed})
	seededTime += int64(seed >> 8)
}

// NextTimer returns the virtual time of the next timer, or 0.
func NextTimer() (next int64) {
	for _, waiting := range getg().bubble.timers.heap {
		if t := waiting.timer; t.state&timerZombie == 0 && (next == 0 || t.when < next) {
			next = t.when
		}
	}
	return next
}

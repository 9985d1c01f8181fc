// This file is added to Go's runtime package.

package runtime

import (
	"internal/chacha8rand"
	"unsafe"
)

// oneRand replaces the per-thread random number generators.
var oneRand chacha8rand.State

// seededTime is the Unix time, in seconds, that the clock reports until virtual time starts. Virtual time starts in the
// year 2000.
var seededTime int64 = 946684800

// Seed determines the time, the order of map iteration, select cases, and simultaneous timers, and the output of
// math/rand.
func Seed(seed uint64) {
	oneRand.Init64([4]uint64{seed})
	seededTime += int64(seed >> 8)
}

// Reseed restarts the random numbers without changing the time.
func Reseed(seed uint64) { oneRand.Init64([4]uint64{seed, 1}) }

// SetOwner tags the current goroutine, along with any goroutines that it starts. It reuses the field for profiler labels.
func SetOwner(owner unsafe.Pointer) { getg().labels = owner }

func Owner() unsafe.Pointer { return getg().labels }

// OwnerOf returns the tag of the goroutine with the given ID.
func OwnerOf(id uint64) unsafe.Pointer {
	for _, goroutine := range allgs {
		if goroutine.goid == id {
			return goroutine.labels
		}
	}
	return nil
}

// NextTimer returns the virtual time at which the next timer fires, or 0 if no timer is set.
func NextTimer() (next int64) {
	for _, waiting := range getg().bubble.timers.heap {
		if t := waiting.timer; t.state&timerZombie == 0 && (next == 0 || t.when < next) {
			next = t.when
		}
	}
	return next
}

// Package synctest replaces the standard library's package of that name, which only works inside a test.
package synctest

import "internal/synctest"

// Run calls f in virtual time, which advances only while every goroutine is blocked.
func Run(f func()) { synctest.Run(f) }

// Wait returns once every other goroutine is blocked.
func Wait() { synctest.Wait() }

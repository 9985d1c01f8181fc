package main

import (
	cryptorand "crypto/rand"
	"math/rand"
)

// seedLibrary makes the election timeouts reproducible. The library draws them from crypto/rand.
func seedLibrary(random *rand.Rand) {
	cryptorand.Reader = random
}

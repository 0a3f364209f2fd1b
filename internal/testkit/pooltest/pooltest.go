// Package pooltest finds connections that were never returned to their pool.
package pooltest

import (
	"testing"
	"time"
)

// Returned fails the test and returns false unless inUse falls to zero. It waits, because drivers
// return the connection of a cancelled statement in the background.
func Returned(t testing.TB, inUse func() int) bool {
	t.Helper()
	deadline := time.Now().Add(time.Minute)
	for n := inUse(); n > 0; n = inUse() {
		if time.Now().After(deadline) {
			t.Errorf("%d connections are still checked out of their pool", n)
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

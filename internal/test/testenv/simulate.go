package testenv

import (
	"testing"
	"testing/synctest"
	"time"
)

// Simulate runs a test in a synctest bubble, where time passes only while every goroutine waits, so
// that no stall of the machine causes a time-out. Waiting for a socket or a mutex stops the clock:
// use package memnet and channels. After the test's cleanups, goroutines that end on a timer get a
// minute to do so. Any that is left then fails the test.
func Simulate(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}

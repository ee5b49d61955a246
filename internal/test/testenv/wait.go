package testenv

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"
)

// factorVariable multiplies every time-out of the tests, in Go and in JavaScript.
const factorVariable = "PARLEY_TIMEOUT_FACTOR"

// Patience is how long a test waits for something that must happen. A passing test never waits that long.
var Patience = Timeout(2 * time.Minute)

// Timeout multiplies a test's time-out by PARLEY_TIMEOUT_FACTOR, which is 1 by default.
func Timeout(d time.Duration) time.Duration {
	value := os.Getenv(factorVariable)
	if value == "" {
		return d
	}
	factor, err := strconv.ParseFloat(value, 64)
	if err != nil || !(factor > 0 && factor <= 1000) {
		panic(fmt.Sprintf("%s is %q; it must be a number above 0 and at most 1000", factorVariable, value))
	}
	return time.Duration(float64(d) * factor)
}

// Poll calls check until it returns nil, or returns its last error after the time-out. The pause
// between calls grows from 1 to 50 ms, so that a long wait leaves the CPU to the code under test.
// In a synctest bubble, the pauses advance the simulated time.
func Poll(timeout time.Duration, check func() error) error {
	start := time.Now()
	for {
		// The time is read first, so that a check follows every stall of the process.
		waited := time.Since(start)
		err := check()
		if err == nil || waited > timeout {
			return err
		}
		time.Sleep(min(time.Millisecond+waited/20, 50*time.Millisecond))
	}
}

// Await fails the test unless check returns nil within Patience.
func Await(t testing.TB, check func() error) {
	t.Helper()
	if err := Poll(Patience, check); err != nil {
		t.Fatalf("timed out after %v: %v", Patience, err)
	}
}

// Eventually fails the test unless done returns true within Patience. The failure names what, the condition.
func Eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	waiting := fmt.Errorf("waiting for: %s", what)
	Await(t, func() error {
		if done() {
			return nil
		}
		return waiting
	})
}

// Package strict marks the test failures that report a lost, duplicated or reordered message, or a read by the wrong user.
// Such a fault may show only once in many runs, so `make test` and `make test-all` give output with the marker no second try.
//
// A time-out while waiting for an acknowledged message counts as a loss. The package imports nothing of this module, so that
// the tests of any package can use it.
package strict

import (
	"fmt"
	"sync"
	"testing"
)

// Marker begins the message of a strict failure. web/test/strict.mjs prints the same text.
//
//	t.Errorf(strict.Marker+"message %d is stored twice", seq)
const Marker = "STRICT CHECK: "

// Errorf is fmt.Errorf for a strict failure.
func Errorf(format string, args ...any) error { return fmt.Errorf(Marker+format, args...) }

// marked has the tests that have printed the marker, because a check may run thousands of times after a failure.
var marked sync.Map

// Check prints the marker if the test has failed. Deferred, it makes the rest of a function strict.
// It cannot tell which assertion failed, so an earlier failure that did not stop the test counts too.
//
//	defer strict.Check(t)
func Check(t testing.TB) {
	if !t.Failed() {
		return
	}
	if _, again := marked.LoadOrStore(t, true); !again {
		t.Log(Marker + "a message may have been lost, duplicated, reordered, or read by the wrong user")
	}
}

// Test makes a whole test strict, with its subtests and with the cleanups that it registers later.
func Test(t testing.TB) { t.Cleanup(func() { Check(t) }) }

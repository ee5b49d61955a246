package testenv

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeoutFactor(t *testing.T) {
	for value, want := range map[string]time.Duration{"": 2 * time.Second, "3": 6 * time.Second, "0.5": time.Second} {
		t.Setenv(factorVariable, value)
		if got := Timeout(2 * time.Second); got != want {
			t.Errorf("factor %q: got %v, want %v", value, got, want)
		}
	}
	for _, value := range []string{"0", "-1", "NaN", "2x", "1e30"} {
		t.Run(value, func(t *testing.T) {
			t.Setenv(factorVariable, value)
			defer func() {
				if message, _ := recover().(string); !strings.Contains(message, factorVariable) {
					t.Errorf("got %q, want a panic that names the variable", message)
				}
			}()
			Timeout(time.Second)
		})
	}
}

func TestPollChecksOnceMoreAfterAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pending := errors.New("pending")
		calls := 0
		err := Poll(time.Second, func() error {
			calls++
			if calls > 1 {
				return nil
			}
			time.Sleep(time.Hour)
			return pending
		})
		if err != nil {
			t.Errorf("a condition that held after the stall failed: %v", err)
		}
		if err := Poll(time.Second, func() error { return pending }); !errors.Is(err, pending) {
			t.Errorf("got %v, want the last error of the check", err)
		}
	})
}

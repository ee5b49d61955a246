//go:build !linux && !windows

package clock

import (
	"time"

	"golang.org/x/sys/unix"
)

// kernelUptime includes sleep on macOS. It is 0 if it is unknown.
func kernelUptime() time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// BootID is empty, so every restart counts as a reboot.
func BootID() string { return "" }

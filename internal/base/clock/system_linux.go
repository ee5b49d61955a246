package clock

import (
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// kernelUptime includes sleep. It is 0 if it is unknown.
func kernelUptime() time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &t) != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// BootID identifies the period in which uptimes can be compared. It is empty if it is unknown.
func BootID() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || kernelUptime() == 0 {
		return ""
	}
	return strings.TrimSpace(string(id))
}

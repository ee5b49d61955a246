package engine

import (
	"time"

	"golang.org/x/sys/unix"
)

// processCPU returns the CPU time that the process has used.
func processCPU() time.Duration {
	var used unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &used) // this clock always exists
	return time.Duration(used.Nano())
}

package yield

import "syscall"

// yieldThread offers the core to other threads, which may be those of a gateway or store process.
func yieldThread() { _, _, _ = syscall.Syscall(syscall.SYS_SCHED_YIELD, 0, 0, 0) }

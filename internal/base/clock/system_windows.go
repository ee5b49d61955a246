package clock

import "time"

// kernelUptime is unknown. This file only lets programs that import the engine compile.
func kernelUptime() time.Duration { return 0 }

// BootID is empty, so every restart counts as a reboot.
func BootID() string { return "" }

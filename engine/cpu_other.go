//go:build !linux

package engine

import "time"

// processCPU is known only on Linux. Elsewhere merges do not wait for CPU.
func processCPU() time.Duration { return 0 }

//go:build !linux

package bench

import "time"

// footprint is what some processes have used and hold; nobody says here.
type footprint struct {
	at       time.Time
	cpu      time.Duration
	threads  map[string]time.Duration // CPU of each
	resident uint64
	writes   uint64
	written  uint64
}

func family(pid int) []int { return []int{pid} }

func footprintOf([]int) footprint { return footprint{at: time.Now()} }

func kernelMemory() uint64 { return 0 }

func machineCPU() (time.Duration, error) { return 0, nil }

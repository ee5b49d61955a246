package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// footprint is what some processes have used and hold.
type footprint struct {
	at       time.Time
	cpu      time.Duration
	threads  map[string]time.Duration // CPU of each
	resident uint64                   // bytes now
	writes   uint64                   // calls of write, to sockets and files
	written  uint64                   // bytes, to disks
}

// family is a process and all that came of it.
func family(pid int) []int {
	pids := []int{pid}
	for i := 0; i < len(pids); i++ {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pids[i]))
		for _, file := range threads {
			b, _ := os.ReadFile(file) // a thread that has ended has none
			for _, field := range strings.Fields(string(b)) {
				if child, err := strconv.Atoi(field); err == nil && !slices.Contains(pids, child) {
					pids = append(pids, child)
				}
			}
		}
	}
	return pids
}

// footprintOf adds up processes. Those that have ended count for nothing.
func footprintOf(pids []int) footprint {
	f := footprint{at: time.Now(), threads: map[string]time.Duration{}}
	for _, pid := range pids {
		cpu, err := processCPU(pid)
		if err != nil {
			continue
		}
		f.cpu += cpu
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		for _, file := range threads {
			f.threads[file], _ = statCPU(file)
		}
		kib, _ := procField(fmt.Sprintf("/proc/%d/status", pid), "VmRSS:")
		f.resident += kib << 10
		writes, _ := procField(fmt.Sprintf("/proc/%d/io", pid), "syscw:")
		f.writes += writes
		written, _ := writtenBytes(pid)
		f.written += written
	}
	return f
}

// kernelMemory is what the kernel holds for itself and for sockets, in bytes. It
// is of the whole machine.
func kernelMemory() uint64 {
	slab, _ := procField("/proc/meminfo", "Slab:")
	b, _ := os.ReadFile("/proc/net/sockstat")
	pages := uint64(0)
	for line := range strings.Lines(string(b)) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[0] == "TCP:" {
			pages, _ = strconv.ParseUint(fields[len(fields)-1], 10, 64) // TCP: … mem N
		}
	}
	return slab<<10 + pages*uint64(os.Getpagesize())
}

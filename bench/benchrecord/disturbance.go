package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"
)

// The limits, in percent of the machine's CPU.
const (
	othersMax = 5
	stolenMax = 20 // a virtual machine can lose a tenth to its own disk I/O
)

var errDisturbed = errors.New("the machine is not idle")

// disturbance is the CPU that a run could not use, in percent. It leaves out kernel threads, which mostly do the run's own I/O.
// The foreign_cpu_pct of a report includes them, and so cannot tell a bulk load from a busy machine.
type disturbance struct {
	others  float64 // other processes, in the worst rateSeconds
	stolen  float64 // the hypervisor, over the whole run
	busiest string  // of the other processes
}

func (d disturbance) check() error {
	switch {
	case d.others > othersMax:
		return fmt.Errorf("%w: other processes, above all %s, used %.1f %% of the CPU; the limit is %d %%",
			errDisturbed, d.busiest, d.others, othersMax)
	case d.stolen > stolenMax:
		return fmt.Errorf("%w: the hypervisor took %.1f %% of the CPU; the limit is %d %%", errDisturbed, d.stolen, stolenMax)
	}
	return nil
}

// watchMachine samples all processes once a second until stop is called.
func watchMachine() (stop func() (disturbance, error)) {
	w := watcher{proc: os.DirFS("/proc"), self: os.Getpid(), byName: map[string]int{}}
	stopped, done := make(chan struct{}), make(chan error)
	err := w.sample()
	go func() {
		for running := true; running && err == nil; err = w.sample() {
			select {
			case <-time.After(time.Second):
			case <-stopped:
				running = false
			}
		}
		done <- err
	}()
	return func() (disturbance, error) {
		close(stopped)
		if err := <-done; err != nil {
			return disturbance{}, fmt.Errorf("read /proc: %w", err)
		}
		return w.disturbance(runtime.NumCPU()), nil
	}
}

// watcher counts CPU time in ticks of 10 ms, so that a tick per second is one percent of a core.
type watcher struct {
	proc fs.FS
	self int

	last           processes
	ours           map[int]bool // the run's processes in last
	total          int
	byName         map[string]int
	others, stolen []int // the totals at each sample
}

func (w *watcher) sample() error {
	stat, err := fs.ReadFile(w.proc, "stat")
	if err != nil {
		return err
	}
	now := readProcesses(w.proc)
	used, ours := 0, map[int]bool{}
	for pid, p := range now {
		ours[pid] = w.ours[pid] || now.descends(pid, w.self) // a browser's helpers outlive their parent
		if w.last == nil || p.kernel || ours[pid] {
			continue
		}
		used += p.own - w.last[pid].own
		w.byName[p.name] += p.own - w.last[pid].own
		if pid != 1 && !now.descends(w.self, pid) { // those may have waited for an orphan of the run
			used += p.children - w.last[pid].children
		}
	}
	for pid, p := range w.last {
		if _, running := now[pid]; !running && !p.kernel && !w.ours[pid] {
			used -= p.own + p.children // its parent has inherited what was already counted
		}
	}
	w.total += max(0, used)
	w.last, w.ours = now, ours
	w.others, w.stolen = append(w.others, w.total), append(w.stolen, field(strings.Fields(string(stat)), 8))
	return nil
}

func (w *watcher) disturbance(cores int) (d disturbance) {
	seconds := len(w.others) - 1
	span := min(seconds, rateSeconds)
	for i := span; i <= seconds; i++ {
		d.others = max(d.others, float64(w.others[i]-w.others[i-span])/float64(span*cores))
	}
	d.stolen = float64(w.stolen[seconds]-w.stolen[0]) / float64(seconds*cores)
	for name, ticks := range w.byName {
		if ticks > w.byName[d.busiest] {
			d.busiest = name
		}
	}
	return d
}

type process struct {
	name          string
	parent        int
	kernel        bool
	own, children int // CPU ticks; those of children that have exited reveal processes too short for a sample
}

type processes map[int]process

func readProcesses(proc fs.FS) processes {
	const kernelThread = 0x200000 // PF_KTHREAD
	all := processes{}
	dirs, _ := fs.Glob(proc, "[0-9]*") // the pattern is valid
	for _, dir := range dirs {
		text, _ := fs.ReadFile(proc, dir+"/stat") // the process may have exited
		_, stat, _ := strings.Cut(string(text), "(")
		pid, err := strconv.Atoi(dir)
		if end := strings.LastIndexByte(stat, ')'); err == nil && end >= 0 {
			f := strings.Fields(stat[end+1:])
			all[pid] = process{stat[:end], field(f, 1), field(f, 6)&kernelThread != 0, field(f, 11) + field(f, 12), field(f, 13) + field(f, 14)}
		}
	}
	return all
}

// descends reports whether a process is the ancestor or below it.
func (all processes) descends(pid, ancestor int) bool {
	for i := 0; i < len(all) && pid != ancestor && pid != 0; i++ {
		pid = all[pid].parent
	}
	return pid == ancestor
}

func field(fields []string, i int) int {
	n, _ := strconv.Atoi(fields[i]) // the kernel writes a number here
	return n
}

package main

import (
	"fmt"
	"testing"
	"testing/fstest"
)

func TestOnlyOtherProcessesDisturb(t *testing.T) {
	proc := fstest.MapFS{}
	set := func(pid int, name string, parent, flags, own, children int) {
		stat := fmt.Appendf(nil, "%d (%s) S %d 0 0 0 0 %d 0 0 0 0 %d 0 %d 0", pid, name, parent, flags, own, children)
		proc[fmt.Sprint(pid, "/stat")] = &fstest.MapFile{Data: stat}
	}
	w := watcher{proc: proc, self: 10, byName: map[string]int{}}
	for second := range 100 {
		proc["stat"] = &fstest.MapFile{Data: fmt.Append(nil, "cpu 0 0 0 0 0 0 0 ", 6*second)}
		set(1, "init", 0, 0, 500, 10*second)
		set(2, "kworker", 0, 0x200000, 20*second, 0)
		set(10, "benchrecord", 1, 0, second, 0)
		set(11, "bash", 10, 0, 0, 0)
		set(12, "parley", 11, 0, 100*second, 0)
		set(13, "zygote", 11, 0, 0, 0)
		if second >= 90 { // it loses its parent, and then waits for its children
			set(13, "zygote", 1, 0, 0, 2000)
		}
		if second >= 50 { // one burst of four CPU seconds
			set(20, "a (b) c", 1, 0, 100, 300)
		}
		set(30, "shell", 1, 0, 0, 0)
		set(31, "editor", 30, 0, 9000, 0)
		if second >= 10 { // it exits, and used its CPU before the run
			delete(proc, "31/stat")
			set(30, "shell", 1, 0, 0, 9000)
		}
		must(t, w.sample())
	}
	if got, want := w.disturbance(2), (disturbance{others: 10, stolen: 3, busiest: "a (b) c"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

package bench

import (
	"cmp"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
)

// serverStages tell a server's time apart, by the functions on a stack: the innermost one
// that is listed here says where it belongs. docs/internals/load-testing.md explains the names.
var serverStages = []struct{ function, stage string }{
	{"runtime.gcBgMarkWorker", "collector"},
	{"runtime.gcAssistAlloc", "collector"},
	{"runtime.bgsweep", "collector"},
	{"runtime.bgscavenge", "collector"},
	{"runtime.schedule", "scheduler"},
	{"runtime.sysmon", "scheduler"},
	{"nbio.(*poller).", "socket_in"},
	{"gateway.(*session).received", "decode"},
	{"cluster.(*Router).Submit", "admission"},
	{"engine.(*localLog).Propose", "log"},
	{"wal.(*Log).commitLoop", "sync"},
	{"engine.(*Engine).applyLoop", "apply"},
	{"cluster.(*Router).Deliver", "fan_out"},
	{"cluster.(*submission).complete", "fan_out"},
	{"gateway.(*session).flush", "socket_out"},
	{"engine.(*Engine).flushLoop", "flush"},
	{"engine.(*merges).loop", "merge"},
	{"engine.(*Engine).loadLoop", "load"},
	{"cluster.(*Router).work", "workers"},
}

// otherStage is what none of the functions explains.
const otherStage = "other"

// stackOf is a sample's functions from the one that names its stage on, the innermost last.
func stackOf(s *profile.Sample) (stage string, functions []string) {
	for _, l := range s.Location { // the innermost first
		for _, line := range l.Line {
			if line.Function == nil {
				continue
			}
			functions = append(functions, line.Function.Name)
			for _, of := range serverStages {
				if strings.Contains(line.Function.Name, of.function) {
					slices.Reverse(functions)
					return of.stage, functions
				}
			}
		}
	}
	slices.Reverse(functions)
	return otherStage, functions
}

// Stack is the processor time of a function, with all that it calls. The outermost ones
// are stages.
type Stack struct {
	Name    string   `json:"name"`
	Percent float64  `json:"percent"` // of the server's time
	Calls   []*Stack `json:"calls,omitempty"`
}

// stackMin is the least share of the time, in per cent, that a Stack tells of.
const stackMin = 0.4

// stacksOf adds up a profile.
func stacksOf(p *profile.Profile) *Stack {
	all := &Stack{Name: "server"}
	last := len(p.SampleType) - 1 // cpu, in nanoseconds; before it stands the count
	for _, s := range p.Sample {
		took := float64(s.Value[last])
		stage, functions := stackOf(s)
		at := all
		at.Percent += took
		for _, name := range append([]string{stage}, functions...) {
			at = at.call(name)
			at.Percent += took
		}
	}
	percent := max(all.Percent, 1) / 100
	all.Percent /= percent
	for _, stage := range all.Calls { // all of them, so that they add up
		stage.finish(percent)
	}
	all.sort()
	return all
}

// call is the part of a function that it spends in another.
func (s *Stack) call(name string) *Stack {
	for _, c := range s.Calls {
		if c.Name == name {
			return c
		}
	}
	c := &Stack{Name: name}
	s.Calls = append(s.Calls, c)
	return c
}

// finish makes per cent of times, leaves out the calls that took little, and puts the
// dearest first.
func (s *Stack) finish(percent float64) {
	s.Percent /= percent
	for _, c := range s.Calls {
		c.finish(percent)
	}
	s.Calls = slices.DeleteFunc(s.Calls, func(c *Stack) bool { return c.Percent < stackMin })
	s.sort()
}

func (s *Stack) sort() {
	slices.SortFunc(s.Calls, func(a, b *Stack) int { return cmp.Compare(b.Percent, a.Percent) })
}

// addStages shares out what a message costs the server.
func (r *Report) addStages(p *profile.Profile) {
	cost, known := r.Metrics["cpu_us_per_msg"]
	if p == nil || !known || len(p.Sample) == 0 {
		return
	}
	r.Stacks = stacksOf(p)
	for _, stage := range r.Stacks.Calls {
		r.Metrics[stagePrefix+stage.Name] = cost * stage.Percent / 100
	}
}

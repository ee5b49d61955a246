package bench

import (
	"bytes"
	"fmt"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/google/pprof/profile"
)

// stages is a CPU profile of this process, by which the time of a run is told
// apart: goroutines bear the label stage, and what bears none is the runtime's
// (collector, scheduler, system monitor) or another's.
type stages struct{ into bytes.Buffer }

func startStages() (*stages, error) {
	s := &stages{}
	if err := pprof.StartCPUProfile(&s.into); err != nil {
		return nil, fmt.Errorf("profile: %w", err)
	}
	return s, nil
}

// stop ends the profile and returns the time of each stage.
func (s *stages) stop() (map[string]time.Duration, error) {
	pprof.StopCPUProfile()
	return readStages(&s.into)
}

func readStages(b *bytes.Buffer) (map[string]time.Duration, error) {
	p, err := profile.Parse(b)
	if err != nil {
		return nil, fmt.Errorf("profile: %w", err)
	}
	cpu := -1
	for i, t := range p.SampleType {
		if t.Type == "cpu" && t.Unit == "nanoseconds" {
			cpu = i
		}
	}
	if cpu < 0 {
		return nil, fmt.Errorf("profile: no CPU samples")
	}
	took := make(map[string]time.Duration)
	for _, sample := range p.Sample {
		took[stageOf(sample)] += time.Duration(sample.Value[cpu])
	}
	return took, nil
}

// rowsStage is the part of the stage flush in which rows of conversations are
// written.
const rowsStage = "flush_rows"

// stageOf names the stage of a sample: by its label, else by what is on its stack.
func stageOf(s *profile.Sample) string {
	if l := s.Label["stage"]; len(l) > 0 {
		if l[0] == "flush" && runs(s, "engine.(*Engine).writeRows") {
			return rowsStage
		}
		return l[0]
	}
	switch {
	case runs(s, "parley/wal.(*Log).commitLoop"):
		return "commit"
	case runs(s, "parley/engine.(*Engine).applyLoop"):
		return "apply"
	case runs(s, "nbio.(*poller)."):
		return "poller"
	case runs(s, "cockroachdb/pebble/v2."):
		return "pebble"
	}
	return "runtime"
}

// runs reports whether a function whose name holds the text is on the stack.
func runs(s *profile.Sample, function string) bool {
	for _, l := range s.Location {
		for _, line := range l.Line {
			if line.Function != nil && strings.Contains(line.Function.Name, function) {
				return true
			}
		}
	}
	return false
}

package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
)

// EngineComparison is a run of Engine beside others that it is compared with. One
// machine's runs differ by a sixth, so each is run several times, in turns, and
// what is compared is what stood side by side.
type EngineComparison struct {
	Engine    EngineOptions
	Baselines []string
	// Without has the same run once more for each of these promises, without it. Where
	// another machine has to stand in for chat, it is compared with that machine
	// when it keeps them all, which has a run of its own.
	Without []string
	Beside  []Beside
	Rounds  int // at least 1

	// Executable runs a leg: it is this program, whose arguments Leg begin. Peers
	// is the program of bench/peers. Every leg has a process of its own, so that
	// none finds the memory of another.
	Executable string
	Leg        []string
	Peers      string
	// Progress, where set, is where the legs draw their bars.
	Progress io.Writer

	group *memoryGroup // of the legs; nil leaves them where they are
}

// Beside is another run of Engine to compare with.
type Beside struct {
	Name   string
	Engine EngineOptions
}

// leg is one of the things that are compared.
type leg struct {
	name    string // empty for the engine itself
	options EngineOptions
	against int // the leg that its ratio is taken with: the engine itself, mostly
	reports []*Report
}

// CompareEngine runs an engine and what it is compared with in turns, and reports
// the medians of the engine, with those of the others as Baselines. There
// `ratio` is the median of the engine's rate divided by the other's in the same
// round, `ratio_min` and `ratio_max` the least and the greatest. See Without for
// those that are not compared with the engine.
func CompareEngine(ctx context.Context, c EngineComparison) (*Report, error) {
	legs, err := c.legs()
	if err != nil {
		return nil, err
	}
	for round := range max(c.Rounds, 1) {
		for i := range legs {
			l := &legs[i]
			if c.Progress != nil {
				fmt.Fprintf(c.Progress, "round %d: %s\n", round+1, cmp.Or(l.name, "engine"))
			}
			r, err := c.run(ctx, l)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", cmp.Or(l.name, "engine"), err)
			}
			l.reports = append(l.reports, r)
		}
	}
	return c.report(legs), nil
}

func (c *EngineComparison) legs() ([]leg, error) {
	legs := []leg{{options: c.Engine}}
	for _, name := range c.Baselines {
		o := c.Engine
		o.Baseline = name
		legs = append(legs, leg{name: name, options: o})
	}
	whole := 0 // the leg of the machine that stands in for chat
	if slices.ContainsFunc(c.Without, needsPriceMachine) {
		o := c.Engine
		o.AllPromises = true
		whole = len(legs)
		legs = append(legs, leg{name: "all-promises", options: o})
	}
	for _, promise := range c.Without {
		l := leg{name: "without-" + promise, options: c.Engine}
		l.options.Without = []string{promise}
		if needsPriceMachine(promise) {
			l.against = whole
		}
		legs = append(legs, l)
	}
	for _, b := range c.Beside {
		legs = append(legs, leg{name: b.Name, options: b.Engine})
	}
	for i := range legs {
		if err := legs[i].options.Check(); err != nil {
			return nil, err
		}
	}
	return legs, nil
}

func (c *EngineComparison) run(ctx context.Context, l *leg) (*Report, error) {
	program, arguments := c.Executable, c.Leg
	if slices.Contains(PeerBaselines, l.options.Baseline) {
		if c.Peers == "" {
			return nil, fmt.Errorf("%w: baseline %s needs parley-peers; run make build-peers", ErrOptions, l.name)
		}
		program, arguments = c.Peers, nil
	}
	return c.runLeg(ctx, program, arguments, l.options)
}

// runLeg has another process do a run: it gets the options on its standard input
// and writes the report to its standard output.
func (c *EngineComparison) runLeg(ctx context.Context, program string, arguments []string, o EngineOptions) (*Report, error) {
	options, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, arguments...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	var out bytes.Buffer
	var said tail
	cmd.Stdout, cmd.Stderr = &out, &said
	if c.Progress != nil {
		cmd.Stderr = io.MultiWriter(&said, c.Progress)
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	if c.group != nil { // before it has anything to do
		err = c.group.add(cmd.Process.Pid)
	}
	if err == nil {
		_, _ = in.Write(options) // one that has ended says why itself
	}
	_ = in.Close()
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", program, err, said.String())
	}
	r := &Report{}
	return r, json.Unmarshal(out.Bytes(), r)
}

// RunLeg is the other side of CompareEngine: it reads options from in, runs what
// they say, and writes the report to out. run is Engine, or a peer's.
func RunLeg(ctx context.Context, in io.Reader, out io.Writer, progress io.Writer, run func(context.Context, EngineOptions) (*Report, error)) error {
	var o EngineOptions
	if err := json.NewDecoder(in).Decode(&o); err != nil {
		return fmt.Errorf("options: %w", err)
	}
	o.Progress = progress
	r, err := run(ctx, o)
	if err != nil {
		return err
	}
	return r.WriteJSON(out)
}

// report puts the legs together.
func (c *EngineComparison) report(legs []leg) *Report {
	main := &legs[0]
	r := *main.reports[0]
	r.Command, r.Metrics = command(), medians(main.reports)
	r.Params["rounds"] = len(main.reports)
	r.Baselines, r.Violations = map[string]map[string]float64{}, nil
	r.ForeignCPU = 0
	r.Metrics["msgs_per_s_spread"] = spread(main.reports)
	violations := 0.0
	for i := range legs {
		l := &legs[i]
		for _, of := range l.reports {
			r.ForeignCPU = max(r.ForeignCPU, of.ForeignCPU)
			violations += of.Metrics["violations"]
			r.Violations = append(r.Violations, of.Violations...)
		}
		if i == 0 {
			continue
		}
		m := medians(l.reports)
		m["msgs_per_s_spread"] = spread(l.reports)
		for name, rate := range map[string]string{"ratio": "msgs_per_s", "load_ratio": "load_msgs_per_s"} {
			var ratios []float64
			for round := range l.reports {
				if other := l.reports[round].Metrics[rate]; other > 0 {
					ratios = append(ratios, legs[l.against].reports[round].Metrics[rate]/other)
				}
			}
			if len(ratios) > 0 {
				m[name], m[name+"_min"], m[name+"_max"] = median(ratios), slices.Min(ratios), slices.Max(ratios)
			}
		}
		r.Baselines[l.name] = m
	}
	r.Metrics["violations"] = violations
	return &r
}

// medians takes each metric by itself.
func medians(reports []*Report) map[string]float64 {
	m := make(map[string]float64)
	for name := range reports[0].Metrics {
		var values []float64
		for _, r := range reports {
			if v, ok := r.Metrics[name]; ok {
				values = append(values, v)
			}
		}
		m[name] = median(values)
	}
	return m
}

func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	n := len(sorted)
	if n%2 == 1 {
		return sorted[n/2]
	}
	return (sorted[n/2-1] + sorted[n/2]) / 2
}

// spread is how far the rates of the rounds lie apart, as a share of the median.
func spread(reports []*Report) float64 {
	var rates []float64
	for _, r := range reports {
		rates = append(rates, r.Metrics["msgs_per_s"])
	}
	if m := median(rates); m > 0 {
		return (slices.Max(rates) - slices.Min(rates)) / m
	}
	return 0
}

// FindPeers looks for the program of bench/peers beside this one. It is empty
// where it was not built.
func FindPeers(executable string) string {
	name := filepath.Join(filepath.Dir(executable), "parley-peers")
	if info, err := os.Stat(name); err == nil && info.Mode().IsRegular() {
		return name
	}
	return ""
}

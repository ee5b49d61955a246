package rivals

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/parleychat/parley/bench"
)

// Report is what came of it.
type Report struct {
	Schema int `json:"schema"`
	bench.Origin
	ForeignCPU float64        `json:"foreign_cpu_pct"` // of the machine, in the worst round
	Params     map[string]any `json:"params"`
	Rows       []Row          `json:"rows"`
	// Missing are servers whose programs are not on the machine, or what ended them.
	Missing []string `json:"missing,omitempty"`
}

// Row is what came of one rival: the medians of its rounds, in which it took turns
// with the others, and the flaws of all of them.
type Row struct {
	Name     string  `json:"name"`
	Version  string  `json:"version"`
	Settings string  `json:"settings"`
	Promise  Promise `json:"acknowledged"`
	Lacks    string  `json:"lacks,omitempty"`
	// Figures have `ratio`, the median of Parley's messages a second and core divided
	// by theirs in the same round.
	Figures Figures `json:"figures"`
	// Killed and PowerCut say what was missing afterwards, of what had been
	// acknowledged. They are empty where it was not tried.
	Killed   string `json:"killed,omitempty"`
	PowerCut string `json:"power_cut,omitempty"`
}

// Compare runs the rivals, one after the other in every round. Where none are named, it
// leaves out those that are not on the machine.
func Compare(ctx context.Context, o Options) (*Report, error) {
	all, err := named(o.Names)
	if err != nil {
		return nil, err
	}
	var missing []string
	if len(o.Names) == 0 {
		all, missing = o.present(all)
	}
	r := &Report{Schema: 1, Origin: bench.ThisOrigin(o.dataFolder()), Params: map[string]any{
		"users": o.Users, "in_flight": o.InFlight, "bytes": bodySize, "duration_s": o.Duration.Seconds(), "warmup_s": o.Warmup.Seconds(), "rounds": o.Rounds,
	}, Missing: missing}
	all, rounds, err := r.measure(ctx, &o, all)
	if err != nil {
		return nil, err
	}
	for i := range all {
		var ours []Figures // of Parley, if it is among them
		if j := slices.IndexFunc(all, func(r Rival) bool { return r.Name == parley.Name }); j >= 0 {
			ours = rounds[j]
		}
		row := all[i].row(&o, rounds[i], ours)
		if o.Crashes {
			row.Killed, row.PowerCut = all[i].crashes(ctx, &o)
		}
		r.Rows = append(r.Rows, row)
	}
	return r, ctx.Err()
}

// measure has all take turns, and returns those that came through every round. What
// ended the others is in the report; what ends Parley ends the comparison.
func (r *Report) measure(ctx context.Context, o *Options, all []Rival) ([]Rival, [][]Figures, error) {
	rounds := map[string][]Figures{}
	for round := range o.Rounds {
		for _, rival := range slices.Clone(all) {
			o.say("round %d of %d: %s", round+1, o.Rounds, rival.Name)
			f, err := rival.measure(ctx, o)
			if err == nil {
				err = f.enough()
			}
			if err != nil {
				err = fmt.Errorf("%s: %w", rival.Name, err)
				if rival.ours() || ctx.Err() != nil || len(all) == 1 {
					return nil, nil, err
				}
				o.say("%v", err)
				r.Missing = append(r.Missing, err.Error())
				all = slices.DeleteFunc(slices.Clone(all), func(r Rival) bool { return r.Name == rival.Name })
				continue
			}
			r.ForeignCPU = max(r.ForeignCPU, f["foreign_cpu_pct"])
			rounds[rival.Name] = append(rounds[rival.Name], f)
		}
	}
	var figures [][]Figures
	for _, rival := range all {
		figures = append(figures, rounds[rival.Name])
	}
	return all, figures, nil
}

// messagesMin is how many messages a round must have: CPU is told in hundredths of a
// second, and what a server does once, when it has started, is to be a small part.
const messagesMin = 1000

func (f Figures) enough() error {
	if f["messages"] < messagesMin {
		return fmt.Errorf("only %.0f messages were measured, too few for a result", f["messages"])
	}
	return nil
}

// present tells those whose program is there from the others.
func (o *Options) present(all []Rival) (present []Rival, missing []string) {
	for _, r := range all {
		if _, err := o.find(r.Program); err != nil {
			missing = append(missing, r.Name)
			continue
		}
		present = append(present, r)
	}
	return present, missing
}

func (o *Options) dataFolder() string {
	if o.Data != "" {
		return o.Data
	}
	return os.TempDir()
}

func (o *Options) say(format string, args ...any) {
	if o.Progress != nil {
		fmt.Fprintf(o.Progress, format+"\n", args...)
	}
}

// row puts the rounds of a rival together.
func (r *Rival) row(o *Options, rounds, ours []Figures) Row {
	row := Row{Name: r.Name, Version: r.version(o), Settings: r.Settings, Promise: r.Promise, Lacks: r.Lacks, Figures: Figures{}}
	for name := range rounds[0] {
		row.Figures[name] = median(rounds, func(i int) float64 { return rounds[i][name] })
	}
	for _, name := range flawNames { // a median would hide what went wrong in one round
		row.Figures[name] = 0
		for _, f := range rounds {
			row.Figures[name] += f[name]
		}
	}
	if ours != nil {
		row.Figures["ratio"] = median(rounds, func(i int) float64 { return ours[i]["msgs_per_core_s"] / rounds[i]["msgs_per_core_s"] })
	}
	return row
}

// crashes says what each left missing, or why it could not be tried.
func (r *Rival) crashes(ctx context.Context, o *Options) (killed, powerCut string) {
	try := func(what string, power bool) string {
		o.say("%s: %s", r.Name, what)
		found, err := r.crash(ctx, o, power)
		if errors.Is(err, errNoVolume) {
			o.say("%v", err)
			return ""
		}
		if err != nil {
			return "not tried: " + err.Error()
		}
		return found.String()
	}
	return try("kill -9", false), try("power cut", true)
}

// version is what a program says of itself, or what its build does, or its package.
func (r *Rival) version(o *Options) string {
	program, err := o.find(r.Program)
	if err != nil {
		return ""
	}
	if len(r.Version) > 0 {
		b, _ := exec.Command(program, r.Version...).CombinedOutput() // some say it and fail
		line, _, _ := strings.Cut(strings.TrimSpace(string(b)), "\n")
		return line
	}
	build, err := buildinfo.ReadFile(program)
	if err != nil { // it is not written in Go
		b, _ := exec.Command("dpkg-query", "--show", r.Name).Output() // nothing, where it is no package
		return strings.Join(strings.Fields(string(b)), " ")
	}
	for _, s := range build.Settings {
		if s.Key == "vcs.revision" {
			return s.Value
		}
	}
	return build.Main.Version
}

func median(rounds []Figures, of func(round int) float64) float64 {
	var values []float64
	for i := range rounds {
		values = append(values, of(i))
	}
	slices.Sort(values)
	n := len(values)
	return (values[(n-1)/2] + values[n/2]) / 2
}

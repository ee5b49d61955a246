package bench

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"
)

// Gateway puts load on sockets by the thousand, and compares what that costs with
// the baselines, in turns. The report's metrics are medians; those of a baseline
// have `cpu_ratio`, the median of ours divided by theirs in the same round, for
// each message, `cpu_more_us`, the median of the difference, `ratio`, which is of
// the rates, and `p99_ratio`.
func Gateway(ctx context.Context, o GatewayOptions) (*Report, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	if o.Share > 0 {
		if err := o.measureRate(ctx); err != nil {
			return nil, err
		}
	}
	o = o.withDefaults()
	if o.overloads() {
		return o.overload(ctx)
	}
	if len(o.Layouts) > 0 {
		return o.compareLayouts(ctx)
	}
	targets := append([]string{o.Backend}, o.Baselines...)
	if o.Deaf > 0 {
		targets = append(targets, deafAway)
	}
	reports := make([][]*Report, len(targets))
	for round := range o.Rounds {
		for i, target := range targets {
			o.say("round %d of %d: %s", round+1, o.Rounds, target)
			r, err := o.run(ctx, target)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", target, err)
			}
			reports[i] = append(reports[i], r)
		}
	}
	return o.compare(targets, reports), nil
}

// closedMax is how long the closed loop is measured that a share is taken of.
const closedMax = 10 * time.Second

// measureRate has the rate be a share of what the closed loop does.
func (o *GatewayOptions) measureRate(ctx context.Context) error {
	closed := o.withDefaults()
	closed.Duration = min(closed.Duration, closedMax)
	r, err := closed.run(ctx, o.Backend)
	if err != nil {
		return err
	}
	o.Rate = math.Round(o.Share * r.Metrics["msgs_per_s"])
	o.say("closed-loop rate is %.0f messages/s; offering %.0f (%.0f %%)", r.Metrics["msgs_per_s"], o.Rate, 100*o.Share)
	return nil
}

// deafAway is the baseline of a run in which some never read: the same, and those are
// not connected.
const deafAway = "deaf-away"

func (o *GatewayOptions) say(format string, args ...any) {
	if o.Progress != nil {
		fmt.Fprintf(o.Progress, format+"\n", args...)
	}
}

// compare puts the runs of all targets together.
func (o *GatewayOptions) compare(targets []string, reports [][]*Report) *Report {
	r := *reports[0][0]
	r.Metrics, r.Violations, r.ForeignCPU = medians(reports[0]), nil, 0
	if !o.silent() {
		r.Metrics["msgs_per_s_spread"] = spread(reports[0])
	}
	r.Baselines = map[string]map[string]float64{}
	violations := 0.0
	for i, name := range targets {
		for _, of := range reports[i] {
			r.ForeignCPU = max(r.ForeignCPU, of.ForeignCPU)
			violations += of.Metrics["violations"]
			for _, v := range of.Violations {
				r.Violations = append(r.Violations, name+": "+v)
			}
		}
		if i > 0 {
			m := medians(reports[i])
			if !o.silent() {
				m["msgs_per_s_spread"] = spread(reports[i])
			}
			addRatios(m, reports[0], reports[i])
			r.Baselines[name] = m
		}
	}
	r.Metrics["violations"] = violations
	return &r
}

// addRatios compares runs that stood side by side.
func addRatios(m map[string]float64, ours, theirs []*Report) {
	add := func(name, of string, compare func(our, their float64) float64) {
		addRatio(m, name, of, ours, theirs, compare)
	}
	add("ratio", "msgs_per_s", divide)
	add("cpu_ratio", "cpu_us_per_msg", divide)
	addLeaderRatio(m, ours, theirs)
	add("cpu_more_us", "cpu_us_per_msg", func(our, their float64) float64 { return our - their })
	add("ack_p50_ratio", "ack_ms_p50", divide)
	add("p50_ratio", "deliver_ms_p50", divide)
	add("p99_ratio", "deliver_ms_p99", divide)
	add("return_cpu_ratio", "cpu_us_per_return", divide)
}

// addRatio adds the median, minimum and maximum of one comparison over the rounds.
func addRatio(m map[string]float64, name, of string, ours, theirs []*Report, compare func(our, their float64) float64) {
	var values []float64
	for round := range ours {
		our, their := ours[round].Metrics[of], theirs[round].Metrics[of]
		if our > 0 && their > 0 {
			values = append(values, compare(our, their))
		}
	}
	if len(values) > 0 {
		m[name], m[name+"_min"], m[name+"_max"] = median(values), slices.Min(values), slices.Max(values)
	}
}

func divide(our, their float64) float64 { return our / their }

func (o *GatewayOptions) params() map[string]any {
	p := map[string]any{
		"shape": o.Shape, "backend": o.Backend, "users": o.Users, "clients": o.Clients, "duration_s": o.Duration.Seconds(), "rounds": o.Rounds,
	}
	if o.Gateways > 0 {
		p["gateways"] = o.Gateways
	}
	if o.Replicas > 0 {
		p["replicas"] = o.Replicas
	}
	if o.TLS {
		p["tls"] = true
	}
	for name, value := range map[string]float64{
		"reactions": o.Reactions, "edits": o.Edits, "joins": o.Joins, "round_trip_s": o.RoundTrip.Seconds(), "log_delay_s": o.LogDelay.Seconds(),
	} {
		if value > 0 {
			p[name] = value
		}
	}
	if o.Members > 0 {
		p["members"] = o.Members
	}
	if o.RareReaders > 0 {
		p["rare_readers"] = o.RareReaders
	}
	if o.Heedless {
		p["heedless"] = true
	}
	if o.silent() {
		return p
	}
	p["size"], p["warmup_s"], p["in_flight"], p["together"] = o.Size, o.Warmup.Seconds(), o.InFlight, o.Together
	if o.Messages > 0 {
		p["messages"] = o.Messages
		delete(p, "duration_s")
		delete(p, "warmup_s")
	}
	if o.Singles > 0 {
		p["singles"] = o.Singles
	}
	if o.Rate > 0 {
		p["rate"] = o.Rate
	}
	if o.Share > 0 {
		p["share"] = o.Share
	}
	if o.Deaf > 0 {
		p["deaf"] = o.Deaf
	}
	if o.Marks > 0 {
		p["marks_s"] = o.Marks.Seconds()
	}
	if o.Trouble != "" {
		p["trouble"] = o.Trouble
	}
	return p
}

package bench

import (
	"cmp"
	"context"
	"fmt"
	"strings"
)

// fitSpanMin is the least ratio of the high rate to the low one. With less, the noise of the two costs decides the line.
const fitSpanMin = 1.5

// fleetRates are those at which one kind of operation is measured.
type fleetRates struct {
	unit, flag       string // "msg" or "return" in the names of metrics; the low rate's flag
	low, high, check float64
}

func (o *FleetOptions) messageRates() fleetRates {
	return fleetRates{"msg", "rate", o.Rate, o.HighRate, o.CheckRate}
}

func (o *FleetOptions) returnRates() fleetRates {
	return fleetRates{"return", "return-rate", o.ReturnRate, o.HighReturnRate, o.CheckReturnRate}
}

func (f fleetRates) validate() error {
	const rateMax = 1e6
	switch {
	case !(min(f.low, f.high, f.check) >= 0 && max(f.low, f.high, f.check) <= rateMax): // also for NaN
		return fmt.Errorf("%w: --%s, --high-%[2]s and --check-%[2]s must be between 0 and %.0f", ErrOptions, f.flag, rateMax)
	case f.high > 0 && (f.low == 0 || f.high < 2*f.low):
		return fmt.Errorf("%w: --high-%s (%g) must be at least twice --%[2]s (%[4]g), which must not be 0", ErrOptions, f.flag, f.high, f.low)
	case f.check > 0 && (f.high == 0 || f.check == f.low || f.check == f.high):
		return fmt.Errorf("%w: --check-%s requires --high-%[2]s, and must differ from it and from --%[2]s", ErrOptions, f.flag)
	}
	return nil
}

// third returns the rate that the fit does not use.
func (f fleetRates) third() float64 { return cmp.Or(f.check, (f.low+f.high)/2) }

func (f fleetRates) addParams(params map[string]any) {
	if name := strings.ReplaceAll(f.flag, "-", "_"); f.high > 0 {
		params["high_"+name], params["check_"+name] = f.high, f.third()
	}
}

// fit measures the high and the third rate, if there are any, and adds the line through the low and the high one.
func (r *fleetRun) fit(ctx context.Context, f fleetRates, low map[string]float64, operation fleetOperation) error {
	if f.high == 0 {
		return nil
	}
	high, err := r.load(ctx, f.high, operation)
	if err != nil {
		return fmt.Errorf("at %g a second: %w", f.high, err)
	}
	check, err := r.load(ctx, f.third(), operation)
	if err != nil {
		return fmt.Errorf("at %g a second: %w", f.third(), err)
	}
	if !addFit(r.metrics, f.unit, r.nodes, low, high, check) {
		r.say("  no fit: only %.0f of the %g a second of --high-%s were completed", high["msgs_per_s"], f.high, f.flag)
	}
	return nil
}

// checkSpanMin is the least factor between the third rate and each of the two others.
const checkSpanMin = 1.15

// addFit takes the results of fleetRun.load at three rates. For all nodes together and for each role, it adds the line
// cores = fixed + marginal × rate through the first two, and the line's error at the third. The rates are the completed ones.
// It reports false, and adds only the measurements, if the first two rates are too close.
func addFit(m map[string]float64, unit string, nodes int, low, high, check map[string]float64) bool {
	lowRate, highRate, checkRate := low["msgs_per_s"], high["msgs_per_s"], check["msgs_per_s"]
	m["high_"+unit+"s_per_s"], m["check_"+unit+"s_per_s"] = highRate, checkRate
	fits := highRate >= fitSpanMin*lowRate
	// On a saturated machine the check can complete the same rate as the high run, and would then prove nothing.
	apart := func(rate float64) bool { return max(rate, checkRate) >= checkSpanMin*min(rate, checkRate) }
	for _, role := range []string{"", "gateway_", "leader_", "follower_"} {
		lowCost, hasLow := low[role+"cpu_us_per_msg"]
		highCost, hasHigh := high[role+"cpu_us_per_msg"]
		if !hasLow || !hasHigh {
			continue
		}
		m["high_"+role+"cpu_us_per_"+unit] = highCost
		if !fits {
			continue
		}
		marginal := (highCost*highRate - lowCost*lowRate) / (highRate - lowRate)
		fixed := (lowCost - marginal) * lowRate // µs a second
		m[role+"marginal_cpu_us_per_"+unit], m[role+"fixed_cores_"+unit] = marginal, fixed/1e6
		if role == "gateway_" { // its cost is that of all nodes, and the fixed cost is given for one process
			m[role+"fixed_cores_"+unit] /= float64(nodes)
		}
		if measured := check[role+"cpu_us_per_msg"]; measured > 0 && apart(lowRate) && apart(highRate) {
			m["check_"+role+"cpu_us_per_"+unit] = measured
			m[role+"model_error_pct_"+unit] = 100 * ((marginal+fixed/checkRate)/measured - 1)
		}
	}
	return fits
}

// writeFits writes a line for each fit of a fleet's rows.
func (r *Report) writeFits(b *strings.Builder) {
	for _, row := range r.Rows {
		for _, kind := range [][2]string{{"msg", "message"}, {"return", "returning user"}} {
			m, unit := row.Metrics, kind[0]
			marginal, fits := m["marginal_cpu_us_per_"+unit]
			if !fits {
				continue
			}
			check := "not checked, because the third rate was too close to those"
			if pct, ok := m["model_error_pct_"+unit]; ok {
				check = fmt.Sprintf("the model's error at %.0f/s is %+.1f %%", m["check_"+unit+"s_per_s"], pct)
			}
			fmt.Fprintf(b, "%-22s  %.3f cores + %.0f µs/%s, from %.0f and %.0f/s; %s\n",
				row.Name, m["fixed_cores_"+unit], marginal, kind[1], m[unit+"s_per_s"], m["high_"+unit+"s_per_s"], check)
		}
	}
}

package bench

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"
)

func TestFitByHand(t *testing.T) {
	load := func(rate, cost float64) map[string]float64 {
		return map[string]float64{"msgs_per_s": rate, "cpu_us_per_msg": cost, "gateway_cpu_us_per_msg": cost / 2}
	}
	m := map[string]float64{"returns_per_s": 1000}
	addFit(m, "return", 4, load(1000, 300), load(4000, 150), load(2000, 250)) // 0.3, 0.6 and 0.5 cores
	for name, want := range map[string]float64{
		"marginal_cpu_us_per_return": 100, "fixed_cores_return": 0.2, "model_error_pct_return": -20, // 0.4 cores are predicted
		"gateway_marginal_cpu_us_per_return": 50, "gateway_fixed_cores_return": 0.025, "check_returns_per_s": 2000,
	} {
		if math.Abs(m[name]-want) > 1e-9 {
			t.Errorf("%s is %v, want %v", name, m[name], want)
		}
	}
	var text strings.Builder
	(&Report{Rows: []Row{{"a", m}}}).writeFits(&text)
	want := "0.200 cores + 100 µs/returning user, from 1000 and 4000/s; the model's error at 2000/s is -20.0 %"
	if _, ok := m["leader_fixed_cores_return"]; ok || !strings.Contains(text.String(), want) {
		t.Errorf("got %q of %v", &text, m)
	}

	clear(m)
	addFit(m, "msg", 4, load(1000, 300), load(2000, 200), load(1990, 200))
	if _, ok := m["model_error_pct_msg"]; ok {
		t.Errorf("the fit was checked at its own rate: %v", m)
	}

	clear(m)
	fits := addFit(m, "msg", 4, load(1000, 300), load(1100, 290), load(1050, 295))
	if _, ok := m["marginal_cpu_us_per_msg"]; ok || fits {
		t.Errorf("a cluster that missed the high rate has a fit: %v", m)
	}
}

func fitOptions() FleetOptions {
	return FleetOptions{
		Layouts: []string{"3x1"}, Rounds: 1, Users: 90, Conversations: 2, Warmup: 100 * time.Millisecond, Duration: time.Second,
		Rate: 50, HighRate: 400, ReturnRate: 15, HighReturnRate: 60, CheckReturnRate: 30,
	}
}

func TestImpossibleFleetRatesAreRefused(t *testing.T) {
	for text, change := range map[string]func(*FleetOptions){
		"--high-rate (60) must be at least twice --rate (50)": func(o *FleetOptions) { o.HighRate = 60 },
		"--check-rate must be between":                        func(o *FleetOptions) { o.Rate = math.NaN() },
		"--check-return-rate requires":                        func(o *FleetOptions) { o.CheckReturnRate = o.HighReturnRate },
		"still connected":                                     func(o *FleetOptions) { o.HighReturnRate = 100 },
	} {
		o := fitOptions()
		change(&o)
		if err := o.Check(); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}
}

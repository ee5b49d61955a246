package fleet

import (
	"errors"
	"math"
	"strings"
	"testing"
)

func TestImpossibleInputsAreRefused(t *testing.T) {
	m := measurements(t)
	for want, changed := range map[string]map[string]float64{
		"no such name":            {"speed": 1},
		"online=101: a share":     {"online": 101},
		"must not be negative":    {"size": -1},
		"users=NaN: it must be a": {"users": math.NaN()},
		"peak=+Inf: it must be a": {"peak": math.Inf(1)},
		"add up to 107 %":         {"groups_10": 100},
		"whole number from 1 to":  {"copies": 2.5},
		"at least 1":              {"spare": 0.5},
		"/ busy * spare) has no":  {"busy": 0},
		"logins = connections /":  {"stay": 0},
	} {
		if _, err := New(m, changed); !errors.Is(err, ErrInput) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", changed, err, want)
		}
	}
	edges := map[string]float64{"online": 100, "groups_10": 93, "connections": 500e6, "daily": 700e3 * 86400, "copies": 1, "spare": 1}
	if _, err := New(m, edges); err != nil {
		t.Errorf("%v: %v", edges, err)
	}
}

func TestLimitsOfOneServer(t *testing.T) {
	small, err := plan(t, nil).server(100_000)
	if err != nil {
		t.Fatal(err)
	}
	for want, changed := range map[string]map[string]float64{
		"fits one server": nil, "users 2.": {"users": 10e6}, "disk 1.5.": {"on_disk": 3},
	} {
		p, err := small.with(changed)
		var text strings.Builder
		if err := errors.Join(err, p.WriteFormulas(&text)); err != nil || !strings.Contains(text.String(), want) {
			t.Errorf("%v: got %q, want %q: %v", changed, p.serverVerdict(), want, err)
		}
	}
}

func TestContradictoryInputsGetAWarning(t *testing.T) {
	for want, changed := range map[string]map[string]float64{"exceed users": {"users": 1000}, "below the mean rate": {"peak": 1000}} {
		if got := plan(t, changed).Warning(); !strings.Contains(got, want) {
			t.Errorf("%v: got %q, want %q", changed, got, want)
		}
	}
	edges := map[string]float64{"connections": 17 * 500e6, "daily": 700e3 * 86400}
	if got := plan(t, edges).Warning(); strings.Contains(got, "set both") {
		t.Errorf("%v: %s", edges, got)
	}
}

func TestSeveralDevicesOfAUserGetAWarning(t *testing.T) {
	if got := plan(t, map[string]float64{"users": 25e6}).Warning(); !strings.Contains(got, "one device for each user") {
		t.Errorf("got %q", got)
	}
}

func TestLimitsOfACluster(t *testing.T) {
	got := plan(t, map[string]float64{"shards": 8192, "stores": 257}).Warning()
	if !strings.Contains(got, "above the limit of 4,096 shards and of 256 nodes") {
		t.Errorf("got %q", got)
	}
}

// withRates returns the recorded results with made-up costs of one shard, in place of any fit that they have.
func withRates(t *testing.T, metrics map[string]float64) *Plan {
	m := measurements(t)
	for name := range m["fleet"].Metrics {
		if strings.Contains(name, "marginal_") || strings.Contains(name, "fixed_") || strings.Contains(name, ".high_") {
			delete(m["fleet"].Metrics, name)
		}
	}
	for name, value := range metrics {
		m["fleet"].Metrics["nodes4_shards1_redis."+name] = value
	}
	p, err := New(m, map[string]float64{"shards": 1000, "rough_gateways": 100, "spread": 1})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestFixedAndMarginalCosts(t *testing.T) {
	p := withRates(t, map[string]float64{
		"msgs_per_s": 350, "high_msgs_per_s": 3500, "check_msgs_per_s": 1000, "model_error_pct_msg": -12.5,
		"gateway_marginal_cpu_us_per_msg": 70, "leader_marginal_cpu_us_per_msg": 20, "follower_marginal_cpu_us_per_msg": -1,
		"gateway_fixed_cores_msg": 0.05, "leader_fixed_cores_msg": 0.04, "follower_fixed_cores_msg": 0.01,
		"returns_per_s": 50e6 / 1800 / 500, "high_returns_per_s": 150, "check_returns_per_s": 100, "model_error_pct_return": 3,
		"gateway_marginal_cpu_us_per_return": 1000, "gateway_fixed_cores_return": 0.02, "leader_fixed_cores_return": 0.02,
	})
	for name, want := range map[string]float64{
		"at_gateway":     70,
		"agree":          0,  // a fit below zero is noise
		"gateway_waking": 7,  // 100 × (0.05 + 0.02)
		"store_waking":   70, // 1,000 × (0.04 + 2 × 0.01), and half of 1,000 × 0.02, because a shard has half of the measured logins
	} {
		if got := p.Figure(name); math.Abs(got-want) > 1e-6 {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	without, err := p.with(map[string]float64{"gateway_waking": 0, "store_waking": 0})
	if got := p.Figure("work") - without.Figure("work"); err != nil || math.Abs(got-77) > 1e-6 {
		t.Errorf("the fixed costs add %v cores, want 77: %v", got, err)
	}
	var page strings.Builder
	err = p.WritePage(&page)
	if text := page.String(); err != nil || !strings.Contains(text, "| -12.5 % |") || strings.Contains(text, "only one rate") {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestResultsOfOneRateAreMarked(t *testing.T) {
	p := withRates(t, map[string]float64{"gateway_cpu_us_per_msg": 400})
	var page, formulas strings.Builder
	err := errors.Join(p.WritePage(&page), p.WriteFormulas(&formulas))
	if err != nil || !strings.Contains(page.String(), "only one rate") || !strings.Contains(formulas.String(), "only one rate") {
		t.Errorf("%v:\n%s", err, &page)
	}
	if p.Figure("gateway") != 400 || p.Figure("gateway_waking") != 0 {
		t.Errorf("the costs are %s and %s, want the average and none", p.say("gateway"), p.say("gateway_waking"))
	}
}

func TestBuiltInResultsAreThoseOfTheSourceTree(t *testing.T) {
	m, err := Recorded()
	if err != nil {
		t.Fatal(err)
	}
	p, err := New(m, nil)
	if err != nil {
		t.Fatalf("%v; run: make capacity", err)
	}
	var got, want strings.Builder
	tree := plan(t, nil)
	if err := errors.Join(p.WritePage(&got), p.WriteJSON(&got), tree.WritePage(&want), tree.WriteJSON(&want)); err != nil {
		t.Fatal(err)
	}
	if got.String() != want.String() {
		t.Error("recorded.json differs from docs/bench; run: make capacity")
	}
}

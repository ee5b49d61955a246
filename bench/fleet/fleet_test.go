package fleet

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"strings"
	"testing"
)

func measurements(t *testing.T) Measurements {
	t.Helper()
	m, err := ReadMeasurements("../../docs/bench")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func plan(t *testing.T, changed map[string]float64) *Plan {
	t.Helper()
	p, err := computePlan(measurements(t), changed)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestByHand has a small town write to each other, with numbers for the head.
func TestByHand(t *testing.T) {
	p := plan(t, map[string]float64{
		"connections": 1e6, "peak": 10_000, "daily": 1e9, "users": 1e6, "history": 1, "size": 200,
		"groups_10": 0, "groups_50": 0, "groups_500": 0, "encrypted": 0, "stay": 100, "pages": 1,
		"direct": 500, "front": 80, "steps": 10, "keep": 10, "agree": 10, "page": 600, "hot": 200, "sealed": 100, "archived": 50,
		"idle": 1e-6, "return_gateway": 300, "return_leader": 200, "return_follower": 100, "return_sharding": 2,
		"rough_gateways": 4, "rough_stores": 5, "session": 2, "tls_session": 2,
		"copies": 2, "spare": 2, "busy": 50, "full": 50, "young": 50, "local": 100,
		"gateway_cores": 10, "store_cores": 10, "store_disk": 10, "store_memory": 1000,
		"shard_disk": 3, "renewal": 1, "logged": 0, "gateway_waking": 0, "store_waking": 0,
	})
	for name, want := range map[string]float64{
		"recipients":        1,
		"spread":            2,    // 10 reads and writes instead of 5
		"at_gateway":        800,  // 500 µs × 80 % × 2
		"at_store":          200,  // 500 µs × 20 % × 2
		"gateway_work":      9.3,  // 10,000/s × 800 µs = 8 cores; 1 for heartbeats; 1e6 / 6000 s × 600 µs = 0.1; 4 × 5 peers × 1 % = 0.2
		"gateways_by_cpu":   3.72, // 9.3 / 10 cores / 50 % × 2
		"gateways":          4,
		"store_work":        3.0, // 10,000/s × (200 + 2 × 20) µs = 2.4; 1e6 / 6000 s × (600 + 600) µs = 0.2; 5 × 8 peers × 1 % = 0.4
		"shards_by_disk":    5,   // 15 TB / 3 TB
		"shards":            8,
		"store_kept":        30,      // 1e9 × (50 days × 200 B + 50 days × 100 B) × 2 = 3e13 B
		"stores_by_disk":    6,       // 30 / 10 TB / 50 %
		"stores":            6,       // CPU alone would take 1
		"gateway_held":      4.096,   // 1e6 × 4 KiB
		"objects":           28.2625, // one copy of that, and 1e9 × 265.25 days × 50 B
		"stores_by_network": p.Figure("store_traffic") / p.Figure("store_network") * 4,
	} {
		if got := p.Figure(name); math.Abs(got-want) > 1e-9*max(1, want) {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	if first := p.Limits("stores")[0]; first.Resource != "disk" {
		t.Errorf("stores run out of %s first, want disk", first.Resource)
	}
}

func TestOneServerByHand(t *testing.T) {
	p, err := plan(t, map[string]float64{
		"server_message": 3240, "idle": 1e-5, "login": 0, "tls_login": 0, "pages": 0, "hot_bytes": 200, "sealed_bytes": 200,
		"server_engine": 2, "cached": 0, "buffers": 0, "session": 8, "tls_session": 8, "account": 0, "index": 0, "busy": 40, "full": 50,
	}).server(100_000)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]float64{
		"server_work":   2,   // 4e6 × 10 / 86,400 s × 3,240 µs = 1.5 cores; 0.5 for heartbeats
		"server_cores":  8,   // 2 / 40 % = 5
		"server_memory": 8,   // (2 GiB + 50,000 × 16 KiB) / 50 % = 5.5 GiB
		"server_disk":   584, // 4e6 × 365 days × 200 B / 50 %
	} {
		if got := p.Figure(name); math.Abs(got-want) > 1e-9*want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

// With the run's own load and nothing added, the model must return what was measured.
func TestOneServerIsTheRun(t *testing.T) {
	run := plan(t, nil)
	p := plan(t, map[string]float64{
		"users": run.Figure("run_users"), "connections": run.Figure("run_connections"), "peak": run.Figure("run_rate"), "online": 50,
		"tls_login": 0, "tls_session": 0, "pages": 0, "cached": 0, "buffers": 0, "index": 0, "session": run.Figure("run_session"),
	})
	for name, measured := range map[string]string{"server_work": "run_work", "server_held": "run_held"} {
		if got, want := p.Figure(name), p.Figure(measured); math.Abs(got-want) > 1e-9*want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
}

func TestWarningAboutTheRateOfAShard(t *testing.T) {
	if warning := plan(t, nil).Warning(); warning != "" {
		t.Errorf("docs/bench/fleet.json does not fit the model: %s", warning)
	}
	for measured, want := range map[float64]string{9: "too high", 300: "too high", 400: "", 1300: "", 1500: "too low"} {
		got := plan(t, map[string]float64{"peak": 700e3, "shards": 1024, "measured_rate": measured, "measured_span": 1}).Warning()
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("measured at %v messages/s: got %q, want %q", measured, got, want)
		}
	}
}

// TestMoreNeverTakesLess raises what is asked for, step by step.
func TestMoreNeverTakesLess(t *testing.T) {
	p := plan(t, nil)
	for _, name := range []string{"users", "connections", "peak", "daily", "size", "history", "groups_10", "groups_50", "groups_500", "copies", "encrypted", "local"} {
		last := map[string]float64{}
		for _, factor := range []float64{0.001, 0.1, 0.5, 1, 1.1, 2, 10, 1000} {
			more, err := p.scaled(scale{name: factor})
			if err != nil {
				t.Fatal(err)
			}
			for _, of := range []string{"gateways", "stores", "redis", "shards", "objects", "cost"} {
				now := more.Figure(of)
				if now < last[of] {
					t.Errorf("%s: %v with %v times %s, %v with less", of, now, factor, name, last[of])
				}
				last[of] = now
			}
		}
	}
}

func TestUnits(t *testing.T) {
	for text, want := range map[string]float64{"": 1, "%": 0.01, "KiB/connection": 1024, "Gbit/s": 1.25e8, "messages/day": 1 / 86400.0} {
		if scale, _, err := parseUnit(text); err != nil || math.Abs(scale-want) > 1e-12*want {
			t.Errorf("%q is %v, %v; want %v", text, scale, err, want)
		}
	}
	if _, _, err := parseUnit("furlongs/s"); err == nil {
		t.Error("furlongs are known")
	}
	_, rate, _ := parseUnit("messages/s")
	_, cost, _ := parseUnit("µs/message")
	look := func(name string) (quantity, error) {
		return map[string]quantity{"rate": {700_000, rate}, "cost": {2e-6, cost}}[name], nil
	}
	for text, want := range map[string]float64{"rate * cost": 1.4, "ceil(rate * cost)": 2, "max(1, rate * cost, 1.2)": 1.4, "(3 - 1) / 4": 0.5} {
		if got, err := value(t, text, look); err != nil || math.Abs(got.value-want) > 1e-12 || got.of != (dimension{}) {
			t.Errorf("%s is %v, %v; want %v without a unit", text, got, err, want)
		}
	}
	for _, text := range []string{"rate + cost", "max(rate, 1)", "rate * cost - rate"} {
		if _, err := value(t, text, look); !errors.Is(err, errUnits) {
			t.Errorf("%s: %v, want %v", text, err, errUnits)
		}
	}
}

func value(t *testing.T, text string, look func(string) (quantity, error)) (quantity, error) {
	t.Helper()
	f, err := parseFormula(text)
	if err != nil {
		t.Fatal(err)
	}
	return compute(f.tree, look)
}

// TestNames has each name stand for one line.
func TestNames(t *testing.T) {
	all, err := lines()
	if err != nil {
		t.Fatal(err)
	}
	for i := range all {
		if find(all[i].name) != &all[i] {
			t.Errorf("two lines are called %s", all[i].name)
		}
	}
	for _, changed := range []map[string]float64{{"speed": 1}, {"peak": -1}, {"peak": math.NaN()}} {
		if _, err := New(measurements(t), changed); !errors.Is(err, ErrInput) {
			t.Errorf("%v: %v, want %v", changed, err, ErrInput)
		}
	}
	if _, err := New(Measurements{}, nil); err == nil {
		t.Error("there is a fleet without measurements")
	}
}

// TestOthersAreWhatTheyAreCalled asks for a fleet that encrypts nothing, and keeps little.
func TestOthersAreWhatTheyAreCalled(t *testing.T) {
	rows, err := plan(t, map[string]float64{"encrypted": 0, "local": 30}).Others()
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range rows {
		switch row.What {
		case "All messages encrypted":
			if of := row.Figure("encrypted"); of != 100 {
				t.Errorf("%s: %v %%", row.What, of)
			}
		case "All history on local disks":
			if there, all := row.Figure("store_kept"), row.Figure("objects")*row.Figure("copies"); math.Abs(there/all-1) > 1e-9 {
				t.Errorf("%s: %v TB of %v", row.What, there, all)
			}
		}
	}
}

func TestSavingsSave(t *testing.T) {
	p := plan(t, nil)
	rows, err := p.Savings()
	if err != nil {
		t.Fatal(err)
	}
	if last := rows[len(rows)-1].Figure("machines"); last >= p.Figure("machines") {
		t.Errorf("the savings leave %v of %v machines", last, p.Figure("machines"))
	}
}

func TestCostsOfRoles(t *testing.T) {
	p := plan(t, map[string]float64{"gateway": 300, "leader": 250, "follower": 150, "sharding": 2, "spread": 1})
	for name, want := range map[string]float64{"at_gateway": 600, "at_store": 200, "agree": 300} {
		if got := p.Figure(name); math.Abs(got-want) > 1e-6 {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	var b bytes.Buffer
	if err := p.WriteFormulas(&b); err != nil || !bytes.Contains(b.Bytes(), []byte("| `agree` | 300 µs/message | `follower * sharding` |")) {
		t.Errorf("the formulas lack agree: %v\n%s", err, &b)
	}
}

// TestPage holds docs/internals/capacity.md to what the measurements and the model say.
func TestPage(t *testing.T) {
	p := plan(t, nil)
	for file, write := range map[string]func(io.Writer) error{"capacity.md": p.WritePage, "capacity.svg": p.WriteSVG} {
		var b bytes.Buffer
		if err := write(&b); err != nil {
			t.Fatal(err)
		}
		if there, _ := os.ReadFile("../../docs/internals/" + file); !bytes.Equal(there, b.Bytes()) {
			t.Errorf("docs/internals/%s is not what the model says; run: make capacity", file)
		}
	}
}

func TestTheLowEndHasBusyGateways(t *testing.T) {
	for busy, want := range map[float64]float64{100: 100, 500: 400} {
		low, err := plan(t, map[string]float64{"gateway": 400, "gateway_busy": busy, "spread": 1}).low()
		if err != nil {
			t.Fatal(err)
		}
		if got := low.Figure("at_gateway"); math.Abs(got-want) > 1e-6 {
			t.Errorf("with gateway_busy %v, at_gateway is %v, want %v", busy, got, want)
		}
	}
}

func TestRecordedRunsCountAsTheirMedian(t *testing.T) {
	r, parseErr := parseReport("a.json", []byte(`{"runs": {"row.cost": [9, 1, 2]}}`))
	if got, err := (Measurements{"a": r}).value("a.row.cost"); got != 2 {
		t.Errorf("got %v, want 2: %v", got, errors.Join(parseErr, err))
	}
}

func TestRound(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 0.0130662: "0.0131", 1.944: "1.94", 35.7: "35.7", 154: "154", 1234: "1,234", 3806.05: "3,810", 20e9: "20,000,000,000", 999.9: "1,000", 0.9999: "1", 1.598e-6: "0.0000016", 12345.6: "12,300"} {
		if got := round(v); got != want {
			t.Errorf("%v is %s, want %s", v, got, want)
		}
	}
}

package bench

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
)

// legVariable has this test binary be the process of a leg, or a victim.
const legVariable = "PARLEY_BENCH_LEG"

func runAsLeg() {
	var err error
	switch os.Getenv(legVariable) {
	case "":
		return
	case "victim":
		err = RunVictim(context.Background(), os.Stdin, os.Stdout)
	case "part":
		err = Play(context.Background(), os.Stdin, os.Stdout, PlayOptions{})
	default:
		err = RunLeg(context.Background(), os.Stdin, os.Stdout, nil, Engine)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

func comparison(t *testing.T, o EngineOptions) EngineComparison {
	t.Helper()
	t.Setenv(legVariable, "1")
	t.Setenv("GORACE", "atexit_sleep_ms=0") // else each leg sleeps for a second at its end
	return EngineComparison{Engine: o, Executable: os.Args[0]}
}

// TestCompareEngine has legs take turns in processes of their own.
func TestCompareEngine(t *testing.T) {
	o := brief(t, SemanticsLog, LocalityHot)
	o.Messages = 3000
	c := comparison(t, o)
	c.Baselines, c.Rounds = []string{"pebble-sync-64", "pebble-batch", "pebble-kv", "raw"}, 2
	r, err := CompareEngine(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range c.Baselines {
		m := r.Baselines[name]
		if m["ratio"] <= 0 || m["ratio_min"] > m["ratio"] || m["ratio"] > m["ratio_max"] || m["msgs_per_s"] <= 0 || m["messages"] < 3000 {
			t.Errorf("%s: %v", name, m)
		}
	}
	checkPicture(t, r)
	var text strings.Builder
	if err := r.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{"pebble-kv", "ratio", "engine"} {
		if !strings.Contains(text.String(), word) {
			t.Errorf("no %q in:\n%s", word, text.String())
		}
	}
}

// checkPicture expects a picture that is whole, with a bar for each.
func checkPicture(t *testing.T, r *Report) {
	t.Helper()
	var picture strings.Builder
	if err := r.WriteSVG(&picture); err != nil {
		t.Fatal(err)
	}
	bars, d := 0, xml.NewDecoder(strings.NewReader(picture.String()))
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if e, ok := token.(xml.StartElement); ok && e.Name.Local == "rect" {
			bars++
		}
	}
	want := len(r.Baselines) + 1
	if len(r.Rows) > 0 {
		want = len(r.Rows) * len(r.known())
	}
	if bars != want {
		t.Errorf("%d bars for %d", bars, want)
	}
}

// TestPrices runs without each promise.
func TestPrices(t *testing.T) {
	o := brief(t, SemanticsFull, LocalityUniform)
	o.Messages = 3000
	c := comparison(t, o)
	c.Without = Promises
	r, err := CompareEngine(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() {
		t.Errorf(strict.Marker+"%v", r.Violations)
	}
	if m := r.Baselines["all-promises"]; m["messages"] < 2900 || m["marks_per_msg"] == 0 || m["ratio"] <= 0 {
		t.Errorf("with all promises: %v", m)
	}
	for _, promise := range Promises {
		m := r.Baselines["without-"+promise]
		if m["messages"] < 2900 || (m["marks_per_msg"] == 0) != (promise == "receipts") {
			t.Errorf("without %s: %v", promise, m)
		}
	}
}

// TestLegThatFails has its words in the error.
func TestLegThatFails(t *testing.T) {
	o := brief(t, SemanticsLog, LocalityHot)
	o.Data = "/dev/null/nowhere"
	if _, err := CompareEngine(t.Context(), comparison(t, o)); err == nil || !strings.Contains(err.Error(), "nowhere") {
		t.Errorf("a leg without a folder: %v", err)
	}
	if _, err := CompareEngine(t.Context(), EngineComparison{Engine: o, Baselines: []string{"bbolt"}, Executable: "/bin/true"}); err == nil {
		t.Error("a leg that says nothing was taken for one")
	}
}

// TestEngineOptionsTravel has the options of a leg be those of the whole.
func TestEngineOptionsTravel(t *testing.T) {
	want := brief(t, SemanticsFull, LocalityHuman).withDefaults()
	b, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}
	var got EngineOptions
	if err := json.Unmarshal(b, &got); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
		t.Errorf("%+v became %+v", want, got)
	}
}

// TestEngineRecovery kills a process and finds all that it acknowledged.
func TestEngineRecovery(t *testing.T) {
	t.Setenv(legVariable, "victim")
	for _, c := range []struct {
		semantics string
		onDisk    int
	}{{SemanticsFull, 0}, {SemanticsFull, 600}, {SemanticsLog, 0}} {
		o := EngineOptions{Semantics: c.semantics, Messages: 3000, Conversations: 300, OnDisk: c.onDisk, Batch: 64, InFlight: 8, HeadSize: 1 << 20, Seed: 1, Bodies: 1000}
		r, err := EngineRecovery(t.Context(), o, os.Args[0])
		if err != nil {
			t.Fatal(err)
		}
		if r.Failed() || r.Metrics["messages"] < 2900 || r.Metrics["open_s"] <= 0 || (r.Metrics["marks"] > 0) != (c.semantics == SemanticsFull) {
			t.Errorf(strict.Marker+"%+v: %v, %v", c, r.Metrics, r.Violations)
		}
	}
}

// TestEngineCold wakes conversations beside traffic to others.
func TestEngineCold(t *testing.T) {
	o := brief(t, SemanticsFull, LocalityUniform)
	o.Conversations, o.OnDisk, o.ColdRate, o.Data = 500, 4000, 2000, t.TempDir()
	o.Messages, o.Duration, o.Rate = 0, 1500*time.Millisecond, 5000 // each cold one is woken once
	r, err := EngineCold(t.Context(), comparison(t, o), 2<<30)
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() || r.Metrics["cold_msgs_per_s"] <= 0 || r.Metrics["loads"] <= 0 || r.Baselines["resident-alone"]["ratio"] <= 0 {
		t.Errorf(strict.Marker+"%v, %v, %v", r.Metrics, r.Baselines, r.Violations)
	}
	t.Log(r.Params["memory_limit"], r.Metrics["limited_memory_mb_max"])
	if r.Params["memory_limit"] == "" {
		t.Error("nothing says in how much memory it ran")
	}
}

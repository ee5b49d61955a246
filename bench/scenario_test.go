package bench

import (
	"errors"
	"math"
	"os"
	"strings"
	"testing"
	"time"
)

func TestOwnScenariosMakeSense(t *testing.T) {
	for _, name := range Scenarios() {
		s, err := LoadScenario(name)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if s.Users < 100 {
			t.Errorf("%s has %d users", name, s.Users)
		}
	}
	if _, err := LoadScenario("nothing"); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), "seed-day") {
		t.Errorf("a scenario that is not there: %v", err)
	}
}

func TestScenarioFileNames(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"x.yaml", "x.yml", "Y.YML"} {
		if _, err := LoadScenario(name); !errors.Is(err, ErrOptions) || !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s is missing: got %v", name, err)
		}
		if err := os.WriteFile(name, []byte(goodScenario), 0o600); err != nil {
			t.Fatal(err)
		}
		if s, err := LoadScenario(name); err != nil || s.Users != 4 {
			t.Errorf("%s: %d users, %v", name, s.Users, err)
		}
	}
}

const goodScenario = `users: 4
conversations: [{members: 2, count: 6}, {members: 3, count: 1}]
rate: 10
duration: 2s
`

func TestScenariosThatMakeNoSense(t *testing.T) {
	s, err := ParseScenario([]byte(goodScenario))
	if err != nil || !s.Receipts || s.Connected != 1 || s.Duration != 2*time.Second || len(s.Sizes) != 1 {
		t.Fatalf("%+v, %v", s, err)
	}
	for added, want := range map[string]string{
		"userz: 3":                         "line 5: field userz not found",
		"users: many":                      "line 5",
		"connected: 1.5":                   "connected",
		"in_flight: 3":                     "one of messages, rate and in_flight",
		"peak: 0.5":                        "peak",
		"warmup: -1s":                      "must not be negative",
		"sizes: []":                        "no sizes",
		"sizes: [27]":                      "27 bytes",
		"sizes: [40000]":                   "40000 bytes",
		"messages: -1":                     "one of messages, rate and in_flight",
		"ciphertext: 2":                    "between 0 and 1",
		"think: 1s":                        "closed loop",
		"presence: -1s":                    "must not be negative",
		"files: {share: 2}":                "share",
		"files: {share: 0.1}":              "no sizes",
		"files: {share: 0.1, sizes: [10]}": "10 bytes",
		"files: {share: 0.1, sizes: [100], kind: video}": "field kind not found",
	} {
		text := goodScenario + added
		if key, _, _ := strings.Cut(added, ":"); strings.Contains(goodScenario, "\n"+key+":") || strings.HasPrefix(goodScenario, key+":") {
			text = strings.Replace(goodScenario, key+": 4", "seed: 1", 1) + added
		}
		if _, err := ParseScenario([]byte(text)); !errors.Is(err, ErrOptions) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", added, err)
		}
	}
	for from, to := range map[string]string{
		"users: 4": "users: 1", "count: 6": "count: 7", "members: 3": "members: 5", "count: 1": "count: 0", "rate: 10": "", "duration: 2s": "",
		"conversations: [{members: 2, count: 6}, {members: 3, count: 1}]": "",
	} {
		if _, err := ParseScenario([]byte(strings.Replace(goodScenario, from, to, 1))); !errors.Is(err, ErrOptions) {
			t.Errorf("%q instead of %q: %v", to, from, err)
		}
	}
}

// TestDayHasItsPeakAndItsMean adds the moments of a day up.
func TestDayHasItsPeakAndItsMean(t *testing.T) {
	for _, peak := range []float64{1, 1.5, 3, 10, peakMax} {
		d := newDay(time.Hour, 24*time.Hour, peak)
		const moments = 1000
		mean := 0.0
		for i := range moments {
			mean += d.at(time.Hour+24*time.Hour*time.Duration(i)/moments) / moments
		}
		if noon := d.at(13 * time.Hour); math.Abs(mean-1) > 1e-6 || math.Abs(noon-peak) > 1e-6 {
			t.Errorf("peak %v: %v in the middle, %v on average", peak, noon, mean)
		}
	}
}

// TestScheduleFollowsTheDay counts the arrivals of the hours.
func TestScheduleFollowsTheDay(t *testing.T) {
	const rate, day = 100.0, 1000 * time.Second
	s := newSchedule(1, rate, 10, 0, newDay(0, day, 3))
	var tenths [10]float64
	for a, ok := s.due(day - 1); ok; a, ok = s.due(day - 1) {
		tenths[a.at*10/day]++
	}
	all := 0.0
	for _, n := range tenths {
		all += n
	}
	if math.Abs(all/(rate*day.Seconds())-1) > 0.02 {
		t.Errorf("%v arrivals", all)
	}
	if busy := (tenths[4] + tenths[5]) / all * 5; busy < 2.5 || busy > 3 || tenths[0] > tenths[2] || tenths[9] > tenths[7] {
		t.Errorf("%v times the mean in the middle: %v", busy, tenths)
	}
}

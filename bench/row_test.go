package bench

import (
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
)

// TestFanout goes through a few sizes. Lists move where they are to, and nowhere else.
func TestFanout(t *testing.T) {
	r, err := Fanout(t.Context(), FanoutOptions{Sizes: []int{2, 20, 500}, Conversations: 3, Messages: 60, Hourly: 10, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	lines := map[string]float64{}
	for _, row := range r.Rows {
		lines[row.Name] = row.Metrics["list_writes_per_msg"]
	}
	for name, want := range map[string]float64{
		"2, lists move": 0.2, "20, lists move": 2, "500, lists move": 50,
		"2, readers ask": 0, "20, readers ask": 0, "500, readers ask": 0, "500 in a channel": 0,
	} {
		if got, ok := lines[name]; !ok || got < want*0.4 || got > want*1.1 {
			t.Errorf("%s: %.2f lines of lists a message, want %.2f", name, got, want)
		}
	}
	inTextAndPicture(t, r, "20, readers ask", "µs CPU/message")
}

// TestLists has users with more conversations than fit on a page, and a device that missed
// some messages.
func TestLists(t *testing.T) {
	r, err := Lists(t.Context(), ListsOptions{Conversations: []int{30, 250}, Users: 2, Missed: 1000, MissedIn: 10, Seed: 1})
	if err != nil {
		t.Fatal(err)
	}
	if r.Failed() || r.Metrics["sync_msgs_per_s"] <= 0 {
		t.Errorf(strict.Marker+"%v, %v", r.Violations, r.Metrics)
	}
	inTextAndPicture(t, r, "250 conversations", "badge cold, ms")
}

func inTextAndPicture(t *testing.T, r *Report, words ...string) {
	t.Helper()
	var text, picture strings.Builder
	if err := r.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	if err := r.WriteSVG(&picture); err != nil {
		t.Fatal(err)
	}
	for _, w := range words {
		if !strings.Contains(text.String(), w) || !strings.Contains(picture.String(), w) {
			t.Errorf("no %q in:\n%s", w, text.String())
		}
	}
}

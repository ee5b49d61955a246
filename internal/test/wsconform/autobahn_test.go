package wsconform

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestDocument holds docs/internals/websocket-conformance.md to the cases: for each section of Autobahn
// it tells how many that has, all of which are here, and how many are ours alone.
func TestDocument(t *testing.T) {
	numbered := regexp.MustCompile(`^(\d+)\.[\d.]+$`)
	counts := make(map[string]int)
	for _, e := range exchanges() {
		if m := numbered.FindStringSubmatch(e.number); m != nil {
			counts[m[1]]++
		} else {
			counts["frames"]++
		}
	}
	counts["12"], counts["13"] = 5*len(sizes), 7*len(sizes)
	counts["compression"], counts["handshakes"], counts["abuse"] = len(compressedFrames()), len(handshakes()), len(abuses)
	text, err := os.ReadFile("../../../docs/internals/websocket-conformance.md")
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for name, n := range counts {
		total += n
		if !strings.Contains(string(text), fmt.Sprintf("| %s | %d |", name, n)) {
			t.Errorf("docs/internals/websocket-conformance.md has no row | %s | %d |", name, n)
		}
	}
	if !strings.Contains(string(text), fmt.Sprintf("%d cases", total)) {
		t.Errorf("docs/internals/websocket-conformance.md does not tell of %d cases", total)
	}
}

package textcut

import (
	"strings"
	"testing"
)

func TestPrefix(t *testing.T) {
	characters := []string{"a", "b", "🇵🇱", "🇩🇰", "👩🏽‍🚀", "e\u0301", "น้", "❤️", "1️⃣", "語"}
	text, want := strings.Join(characters, ""), ""
	for limit := range len(text) + 2 {
		if len(characters) > 0 && len(want)+len(characters[0]) <= limit {
			want, characters = want+characters[0], characters[1:]
		}
		if got := Prefix(text, limit); got != want {
			t.Errorf("%d bytes: got %q, want %q", limit, got, want)
		}
	}
	if got := Prefix("e"+strings.Repeat("\u0301", 100), 4); got != "e\u0301" {
		t.Errorf("one long character: got %q", got)
	}
}

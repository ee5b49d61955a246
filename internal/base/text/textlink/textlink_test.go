package textlink

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestOnlyWholeLinksCount(t *testing.T) {
	data, err := os.ReadFile("testdata/link-vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors []struct {
		URL           string
		With, Without []string
	}
	if err := json.Unmarshal(data, &vectors); err != nil || len(vectors) == 0 {
		t.Fatalf("read %d vectors: %v", len(vectors), err)
	}
	for _, v := range vectors {
		for want, texts := range map[bool][]string{true: v.With, false: v.Without} {
			for _, text := range texts {
				if got := Contains([]byte(strings.ReplaceAll(text, "URL", v.URL)), v.URL); got != want {
					t.Errorf("%s in %q: %v, want %v", v.URL, text, got, want)
				}
			}
		}
	}
}

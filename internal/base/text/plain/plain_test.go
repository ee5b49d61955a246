package plain

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf8"
)

type vectors struct {
	Texts []struct {
		Text, Plain string
		Markdown    bool
	}
	Names []struct {
		Name  string
		Blank bool
	}
	Hostile []string // to be repeated
}

func readVectors(t testing.TB) (v vectors) {
	t.Helper()
	data, err := os.ReadFile("../../../../wire/testdata/text-vectors.json")
	if err == nil {
		err = json.Unmarshal(data, &v)
	}
	if err != nil || len(v.Texts)*len(v.Names)*len(v.Hostile) == 0 {
		t.Fatalf("cannot read the vectors: %v", err)
	}
	return v
}

func TestTextVectors(t *testing.T) {
	for _, v := range readVectors(t).Texts {
		if got := Text(v.Text, v.Markdown); got != v.Plain {
			t.Errorf("Text(%q, %v) = %q, want %q", v.Text, v.Markdown, got, v.Plain)
		}
	}
}

func TestNameVectors(t *testing.T) {
	for _, v := range readVectors(t).Names {
		if Blank(v.Name) != v.Blank {
			t.Errorf("Blank(%+q) = %v", v.Name, !v.Blank)
		}
	}
}

func TestTooManyMarkersAreNotMarkdown(t *testing.T) {
	most := "# " + strings.Repeat("[", markersMax-1) // the line counts too
	if Text(most, true) != most[2:] || Text(most+"[", true) != most+"[" {
		t.Errorf("the limit is not at %d markers", markersMax)
	}
}

func TestNestedBracketsDoNotMultiplyTheWork(t *testing.T) {
	allocs := func(pairs int) float64 {
		text := strings.Repeat("[", pairs) + strings.Repeat("a\n", 1000) + strings.Repeat("]", pairs)
		return testing.AllocsPerRun(1, func() { Text(text, true) })
	}
	if few, many := allocs(10), allocs(500); many > 2*few {
		t.Errorf("%v allocations for 10 pairs, and %v for 500", few, many)
	}
}

func FuzzText(f *testing.F) {
	all := readVectors(f)
	for _, v := range all.Texts {
		f.Add(v.Text, v.Markdown)
	}
	for _, unit := range all.Hostile {
		f.Add(strings.Repeat(unit, 500), true)
	}
	f.Fuzz(func(t *testing.T, text string, markdown bool) {
		got := Text(text, markdown)
		if (utf8.ValidString(text) && !utf8.ValidString(got)) || len(got) > 5*len(text) {
			t.Errorf("Text(%q, %v) = %q", text, markdown, got)
		}
		if !markdown && !HasMarkers([]byte(text)) && got != withoutBidiControls(text) {
			t.Errorf("%q has no markers, but becomes %q", text, got)
		}
	})
}

// BenchmarkHostile shows that the time is proportional to the length: the MB/s of a unit do not fall with the size.
// The smallest size is within markersMax.
func BenchmarkHostile(b *testing.B) {
	for _, unit := range readVectors(b).Hostile {
		for _, size := range []int{3750, 15_000, 60_000} {
			text := strings.Repeat(unit, size/len(unit)) + "a"
			b.Run(fmt.Sprintf("%q/%d", unit, size), func(b *testing.B) {
				b.SetBytes(int64(size))
				for b.Loop() {
					Text(text, true)
				}
			})
		}
	}
}

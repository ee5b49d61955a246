package match

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/parleychat/parley"
)

type vectors struct {
	Folds   []struct{ Text, Folded string }
	Queries []struct {
		Query string
		Parts []string
	}
	Matches []struct {
		Query, Text string
		Ranges      []uint32
	}
	Texts []struct{ Kind, Body, Text string }
}

func readVectors(t testing.TB) (v vectors) {
	t.Helper()
	data, err := os.ReadFile("../../../../wire/testdata/search-vectors.json")
	if err == nil {
		err = json.Unmarshal(data, &v)
	}
	if err != nil || len(v.Folds)*len(v.Queries)*len(v.Matches)*len(v.Texts) == 0 {
		t.Fatalf("cannot read the vectors: %v", err)
	}
	return v
}

func mustParse(t testing.TB, query string) *Matcher {
	t.Helper()
	m, err := New(query)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func TestFoldVectors(t *testing.T) {
	for _, v := range readVectors(t).Folds {
		if got := Fold(v.Text); got != v.Folded {
			t.Errorf("Fold(%q) = %q, want %q", v.Text, got, v.Folded)
		}
	}
}

func TestQueryVectors(t *testing.T) {
	for _, v := range readVectors(t).Queries {
		m, err := New(v.Query)
		if v.Parts == nil {
			if !errors.Is(err, parley.BadRequest) {
				t.Errorf("New(%q): %v, want bad_request", v.Query, err)
			}
		} else if err != nil || !slices.EqualFunc(m.parts, v.Parts, func(a []byte, b string) bool { return string(a) == b }) {
			t.Errorf("New(%q) = %+v, %v, want %q", v.Query, m, err, v.Parts)
		}
	}
}

func TestMatchVectors(t *testing.T) {
	for _, v := range readVectors(t).Matches {
		m := mustParse(t, v.Query)
		var got []uint32
		if m.Message(parley.KindText, []byte(v.Text)) {
			got = UTF16(v.Text, m.Ranges(v.Text))
		}
		if !slices.Equal(got, v.Ranges) {
			t.Errorf("%q in %q: ranges %v, want %v", v.Query, v.Text, got, v.Ranges)
		}
	}
}

func TestTextVectors(t *testing.T) {
	for _, v := range readVectors(t).Texts {
		kind := parley.KindText
		for kind.String() != v.Kind && kind < parley.KindSystem {
			kind++
		}
		if got := Text(kind, []byte(v.Body)); got != v.Text {
			t.Errorf("Text(%v, %q) = %q, want %q", kind, v.Body, got, v.Text)
		}
		if got := mustParse(t, "a").Message(kind, []byte(v.Body)); got != strings.Contains(Fold(v.Text), "a") {
			t.Errorf("Message(%v, %q) = %v for the query a", kind, v.Body, got)
		}
	}
}

func TestMessageDoesNotAllocate(t *testing.T) {
	m, text := mustParse(t, "absent"), []byte("Cre\u0300me ΟΔΌΣ мои\u0306 ﾊﾞｯﾀ 한국 ข้าว مَرْحَبًا 😀")
	photo := []byte(`{"caption":"At the lake","files":[{"name":"lake.jpg","thumbnail":"absent"}]}`)
	allocs := testing.AllocsPerRun(10, func() {
		if m.Message(parley.KindText, text) || m.Message(parley.KindImage, photo) {
			t.Error("matched")
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations, want 0", allocs)
	}
}

// plainFold is Fold without tables.
func plainFold(text string) string {
	var folded []byte
	for _, r := range text {
		for _, d := range decompose(r) {
			folded = appendSteps(folded, []step{{d, simplify(d)}})
		}
	}
	return string(folded)
}

func TestTablesHaveEveryCharacter(t *testing.T) {
	for r := range rune(0x10500) {
		text := strings.ReplaceAll("*и*か* *\u1112*하*\u0306", "*", string(r))
		if got, want := Fold(text), plainFold(text); got != want {
			t.Fatalf("Fold(%+q) = %+q, want %+q", text, got, want)
		}
	}
}

// FuzzMatch compares the table with the definition of the fold, and checks the ranges.
func FuzzMatch(f *testing.F) {
	for _, v := range readVectors(f).Matches {
		f.Add(v.Query, v.Text)
	}
	f.Add("\ufffd", "a\xffb \xc1\x81 \xe0\x81\x81 \xed\xa0\x80 \xed\xa0\x80 \xe3\x81")
	f.Fuzz(func(t *testing.T, query, body string) {
		if got, want := Fold(body), plainFold(body); got != want {
			t.Fatalf("Fold(%q) = %q, want %q", body, got, want)
		}
		m, err := New(query)
		if err != nil || !m.Message(parley.KindText, []byte(body)) {
			return
		}
		text, end := Text(parley.KindText, []byte(body)), -1
		for _, r := range m.Ranges(text) {
			if r.Start <= end || r.End <= r.Start || !utf8.ValidString(text[r.Start:r.End]) {
				t.Fatalf("%q in %q: range %v after %d", query, text, r, end)
			}
			end = r.End
		}
		if end < 0 {
			t.Fatalf("%q matches %q without a range", query, text)
		}
	})
}

// FuzzText compares the attachment parser with encoding/json.
func FuzzText(f *testing.F) {
	for _, v := range readVectors(f).Texts {
		f.Add([]byte(v.Body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		appendAttached(nil, body) // Message calls it before it validates
		var top map[string]any
		d := json.NewDecoder(strings.NewReader(string(body)))
		d.UseNumber()
		if !json.Valid(body) || d.Decode(&top) != nil {
			top = nil
		}
		values := []any{top["caption"]}
		files, _ := top["files"].([]any)
		for _, file := range files[:min(len(files), parley.MediaMax)] {
			fields, _ := file.(map[string]any)
			values = append(values, fields["name"])
		}
		var lines []string
		for _, v := range values {
			if s, _ := v.(string); s != "" {
				lines = append(lines, s)
			}
		}
		if got, want := Text(parley.KindImage, body), strings.Join(lines, "\n"); got != want {
			t.Fatalf("Text(%q) = %q, want %q", body, got, want)
		}
	})
}

package importer

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// parseText returns the drafts of an input, and its warnings and errors.
func parseText(t *testing.T, x *index, input string, enc encoding.Encoding) (drafts, notices string) {
	t.Helper()
	o := Options{Encoding: enc, Progress: func(string, uint64, uint64) {}, Report: func(text string) { notices += text + "\n" }}
	p := parser{Options: &o, index: x, warned: make(map[string]bool)}
	var spool bytes.Buffer
	if err := p.run(strings.NewReader(input), &spool); err != nil {
		return "", notices + err.Error()
	}
	entries := gob.NewDecoder(&spool)
	for range p.count {
		var e entry
		if err := entries.Decode(&e); err != nil {
			t.Fatal(err)
		}
		drafts += string(e.JSON)
	}
	return drafts, notices
}

func testIndex(t *testing.T) *index {
	t.Helper()
	x, err := openIndex(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := x.close(); err != nil {
			t.Error(err)
		}
	})
	return x
}

const (
	first  = `{"from":"ann","at":"2024-05-01T12:00:00Z","text":"Grüße, \"café\" {€} <\\"}`
	second = `{"from":"bob","at":"2024-05-01T12:01:00Z","text":"b","metadata":{"a":[{"b":1}]}}`
	clean  = first + "\n" + second + "\n"
)

func TestFilesAsPeopleSaveThem(t *testing.T) {
	x := testIndex(t)
	encode := func(enc encoding.Encoding) string {
		text, err := enc.NewEncoder().String(clean)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	unmarked := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	for _, enc := range append([]encoding.Encoding{unmarked, unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)}, utf32.All...) {
		if drafts, notices := parseText(t, x, encode(enc), nil); drafts != "" || !strings.Contains(notices, "save the file as UTF-8") {
			t.Errorf("%v: got %q and %q", enc, drafts, notices)
		}
	}
	for name, c := range map[string]struct {
		input string
		enc   encoding.Encoding
	}{
		"clean":              {input: clean},
		"BOM":                {input: "\ufeff" + clean},
		"BOM beats the flag": {"\ufeff" + clean, charmap.Windows1252},
		"concatenated":       {input: "\ufeff" + first + "\ufeff" + second + "\x1a"},
		"UTF-16LE":           {input: encode(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))},
		"UTF-16BE":           {input: encode(unicode.UTF16(unicode.BigEndian, unicode.UseBOM))},
		"UTF-16LE, named":    {encode(unmarked), unmarked},
		"cp1252":             {encode(charmap.Windows1252), charmap.Windows1252},
		"CRLF, blank lines":  {input: "\r\n" + first + "\r\n \t\r\n" + second + "\r\n\r\n"},
		"array":              {input: "[" + first + "," + second + "]"},
		"pretty array":       {input: "[\n  " + strings.ReplaceAll(first, `","`, "\",\n    \"") + ",\n  " + second + "\n]\n"},
		"nulls, upper case":  {input: strings.ReplaceAll(clean, `"from"`, `"reply_to": null, "From"`)},
		"escapes":            {input: strings.ReplaceAll(clean, "ü", `\u00fc`)},
	} {
		if drafts, notices := parseText(t, x, c.input, c.enc); drafts != clean || notices != "" {
			t.Errorf("%s: got %q and %q", name, drafts, notices)
		}
	}
}

func TestProblemsNameLineAndCause(t *testing.T) {
	x := testIndex(t)
	const start = `{"from":"ann","at":1714564900,`
	for _, c := range []struct{ input, want string }{
		{start + "\"text\":\"Gr\xfc\xdfe\"}", "line 3: byte 0xFC is not UTF-8"},
		{start + "\r\n\"text\":\"\xfc\"}", "line 4: byte 0xFC is not UTF-8"},
		{start + `"text":"\ud83d\ude00 \\ud83d \ud83d"}`, `line 3: "text" is "\ud83d\ude00 \\ud83d \ud83d": \ud83d is half of a surrogate pair`},
		{start + `"text":7}`, `line 3: "text" is 7: expected a string`},
		{start + `"txt":"a"}`, `line 3: "text" is missing`},
		{start + `"text":"a","Text":"b"}`, `line 3: "text" appears twice`},
		{start + `"kind":"system"}`, `line 3: "kind" is "system": expected one of`},
		{start + `"text":"a","metadata":[]}`, `line 3: "metadata" is []: expected an object`},
		{start + `"text":"a","reply_to":-1}`, `line 3: "reply_to" is "-1"`},
		{start + `"text":"a","mentions":[` + strings.Repeat(`"bob",`, 50) + `"bob"]}`, `line 3: "mentions" has 51 users`},
		{start + `"text":"a",}`, "line 3: invalid JSON"},
		{start + "\"text\":\"a\nb\"}", "line 3: a string has no closing quote"},
		{start + "\"text\":\"a\"\n" + second, `line 3: the message has no closing "}"`},
		{start + `"text":"` + strings.Repeat("x", objectMax) + `"}`, "line 3: the message is longer than 512 KiB"},
		{`{"at":1714564900,"text":"a"}`, `line 3: "from" is missing`},
		{`{"from":"ann","text":"a"}`, `line 3: "at" is missing`},
		{`{"from":"ann","at":"soon","text":"a"}`, `line 3: "at" is "soon": not a valid date`},
		{`{"messages":[` + second + `]}`, "line 3: the messages are wrapped"},
		{"[" + second, `line 3: the array has no closing "]"`},
		{"from,at,text", "line 3: found 'f'"},
		{strings.Repeat("{}\n", 30), "line 22: \"from\" is missing or empty\nstopped after 20"},
		{start + `"text":"a","likes":1}`, `line 3: warning: ignoring the unknown field "likes"`},
		{start + `"text":""}`, "line 3: warning: the message is empty"},
		{`{"from":"ann","at":1614564900,"text":"a"}`, "line 3: warning: the message is older"},
	} {
		drafts, notices := parseText(t, x, fmt.Sprintf("%s\r\n\r\n%s", first, c.input), nil)
		if !strings.Contains(notices, c.want) || (drafts != "") != strings.Contains(c.want, "warning") {
			t.Errorf("%.80s: got %q and %q, want %q", c.input, drafts, notices, c.want)
		}
	}
}

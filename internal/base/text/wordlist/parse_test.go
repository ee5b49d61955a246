package wordlist

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestListsAsTheyArePublished(t *testing.T) {
	for _, text := range []string{
		"spam,\nfree money,\n", "spam,\nfree money", "spam;\nfree money;", "spam;\nfree money,",
		"\"spam\"\n\"free money\"", "'spam',\n'free money',", "“spam”\n“free money”", "\tspam\nfree money\t",
		`["spam","free\u0020money"]`, "[\n  \"spam\",\n  \"free money\"\n]", "[\n  \"spam\",\n  \"free money\",\n];",
		"spam,3\nfree money,1.5", "spam\t-3\nfree money\t1", "1;spam;0,5\n2;free money;1,5", ",spam,,\n,,,\n,free money,,",
		"Word,Category\nspam,\"mail, bulk\"\nfree money", "sep=;\nOur list\nkind;text\nmail;spam\n;\nfraud;free money",
		"# Our list, 2026\n\nspam # since May\n// fraud\nfree money", "---\n- spam\n- 'free money'", "1. spam\n2. free money",
		"```text\nspam\nfree money\n```",
	} {
		p, err := parse(text)
		if err != nil || p.warning != "" || !slices.Equal(p.entries, []string{"spam", "free money"}) {
			t.Errorf("%q: got %+v, %v", text, p, err)
		}
	}
}

func TestOneLineIsSplitWithAWarning(t *testing.T) {
	for _, text := range []string{"spam, free money", "spam；free money", `"spam", "free money"`} {
		p, err := parse(text)
		if err != nil || !strings.Contains(p.warning, "several entries") || !slices.Equal(p.entries, []string{"spam", "free money"}) {
			t.Errorf("%q: got %+v, %v", text, p, err)
		}
	}
}

func TestOddEntriesStayWhole(t *testing.T) {
	for _, entry := range []string{"#ad", "69", ";)", "1,000 dollars", "free, money", "b|tch", "'tis", "a$$", "text", "!ncest", "<3"} {
		p, err := parse("spam\n" + entry + "\nscam")
		if err != nil || !p.understood() || !slices.Equal(p.entries, []string{"spam", entry, "scam"}) {
			t.Errorf("%q: got %+v, %v", entry, p, err)
		}
	}
}

func TestUnclearListsStartWithAWarning(t *testing.T) {
	path := filepath.Join(t.TempDir(), "words")
	for _, c := range []struct {
		text, cause string
		understood  bool
	}{
		{"spam,mail\nscam,fraud", "only column 1", true},
		{"word\nspam", "header", true},
		{"free, money\nspam\nscam", "several values", true},
		{"\"spam\nscam\nfraud", "quotation mark", true},
		{"spam, scam\nfraud, theft", "several values", false},
		{"spam,scam,fraud\ntheft,lie", "several values", false},
		{"s***\nspam\nscam", "wildcard", true},
		{"性\nspam", "so short", true},
		{"spam 3\nscam 1", "number", false},
		{`\bspam\b`, "regular expression", false},
		{`["spam*"]`, "wildcard", false},
		{`{"words": ["spam", "scam", "fraud"]}`, "code", false},
		{"{\n\"spam\": 1,\n\"scam\": 2\n}", "code", false},
		{"<word>spam</word>\n<word>scam</word>", "markup", false},
		{"{\\rtf1\\ansi\nspam\\\nscam}", "markup", false},
	} {
		check(t, os.WriteFile(path, []byte("\n"+c.text), 0o600))
		var log strings.Builder
		_, err := Open(path, slog.New(slog.NewTextHandler(&log, nil)))
		check(t, err)
		p, err := parse(c.text)
		check(t, err)
		if p.understood() != c.understood || !strings.Contains(log.String(), "line 2") || !strings.Contains(log.String(), c.cause) {
			t.Errorf("%q: got %+v, and the log has: %s", c.text, p, &log)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("word,kind\n\"a,b\",c\nd")
	f.Add(`["a", ""]`)
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := parse(text); err == nil && p.warning == "" && (len(p.entries) == 0 || !p.understood()) {
			t.Errorf("%q blocks nothing, without a warning", text)
		}
	})
}

package wordlist

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// sizeMax limits a list, in bytes of UTF-8.
const sizeMax = 1 << 20

// parsed is what a file says.
type parsed struct {
	entries []string
	warning string // about the first line that may mean something else than its entry
	doubts  int    // the number of such lines
}

// understood reports whether the file is in a known form, with at most a few odd lines.
func (p *parsed) understood() bool { return p.doubts == 0 || 2*p.doubts < len(p.entries) }

type line struct {
	number int
	text   string
	cells  []string
}

var (
	// noEntry matches a blank line, a comment, a code fence, the brackets of an array and Excel's hint of the delimiter.
	noEntry = regexp.MustCompile(`^(#+(\s.*)?|//.*|---+|\x60{3}\w*|sep=.|[][,;\s]*)$`)

	// veryCommon matches one letter, a small number, or two kana.
	veryCommon = regexp.MustCompile(`^(\pL|\d{1,2}\.?|[\p{Hiragana}\p{Katakana}]{2})$`)

	markup = regexp.MustCompile(`^\s*(\[?\s*\{|\[\s*['"]|<[\pL?!].*>)`)
	bullet = regexp.MustCompile(`^([-•]|\d+[.)])\s+`)
	remark = regexp.MustCompile(`\s+(#|//)\s.*`)
)

// otherSyntax describes entries that are unlikely to be meant literally.
var otherSyntax = []struct {
	pattern *regexp.Regexp
	cause   string
}{
	{regexp.MustCompile(`\\[bwsd]|\.[*+]|\(\?|\[\S+]|^\^\pL|^/.+/i?$`), "looks like a regular expression; list each form of the word"},
	{regexp.MustCompile(`^[*%]|\*$|\pL%$`), "looks like a wildcard; list each form of the word"},
	{regexp.MustCompile(`^"[^"]*$|^[^"]*"$`), "has only one quotation mark"},
}

// parse reads a list in UTF-8.
func parse(text string) (*parsed, error) {
	lines, err := splitLines(text)
	if err != nil {
		return nil, err
	}
	p := &parsed{}
	var array []string
	switch {
	case json.Unmarshal([]byte(text), &array) == nil && array != nil:
		p.addArray(array, lines)
	case len(lines) > 0 && markup.MatchString(lines[0].text):
		for _, l := range lines {
			p.addDoubtful(l, l.text, "looks like code or markup; use plain text, CSV, or a JSON array of strings")
		}
	default:
		p.addLines(lines)
	}
	if len(p.entries) == 0 {
		p.warning = "the list is empty"
	}
	return p, nil
}

// splitLines returns the lines that have content.
func splitLines(text string) ([]line, error) {
	if len(text) > sizeMax {
		return nil, fmt.Errorf("the list is %d bytes, the limit is %d", len(text), sizeMax)
	}
	var lines []line
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u2028", "\n", "\x1a", "").Replace(text)
	for i, raw := range strings.Split(text, "\n") {
		switch content := strings.TrimSpace(raw); {
		case strings.ContainsRune(content, utf8.RuneError):
			return nil, fmt.Errorf("line %d has U+FFFD in place of a lost character; type the word again, and save the file as UTF-8", i+1)
		case noEntry.MatchString(content):
		default:
			lines = append(lines, line{number: i + 1, text: remark.ReplaceAllString(raw, "")})
		}
	}
	starred := slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return !hasWildcard(l.text) })
	if len(starred) > 0 && 2*len(starred) >= len(lines) {
		return nil, fmt.Errorf("line %d starts or ends with *, but there are no wildcards; list each form of the word", starred[0].number)
	}
	return lines, nil
}

func hasWildcard(entry string) bool {
	entry = strings.TrimSpace(entry)
	return strings.HasPrefix(entry, "*") || strings.HasSuffix(entry, "*")
}

func (p *parsed) addArray(entries []string, lines []line) {
	for i, entry := range entries {
		p.add(lines[min(i, len(lines)-1)], entry) // an array is usually on one line, or has a line for each entry
	}
}

func (p *parsed) addLines(lines []line) {
	splitCells(lines)
	if t, ok := findTable(lines); ok {
		p.warning = t.warning
		for _, row := range t.rows {
			if t.column < len(row.cells) {
				p.add(row, row.cells[t.column])
			}
		}
		return
	}
	if len(lines) == 1 && len(withoutPadding(lines[0].cells)) > 1 {
		p.warning = fmt.Sprintf("line %d is read as several entries; give each its own line, or put quotes around a phrase", lines[0].number)
	}
	counted := len(lines) > 1 && !slices.ContainsFunc(lines, func(l line) bool { return !spacedNumber.MatchString(l.text) })
	for _, l := range lines {
		switch cells := withoutPadding(l.cells); {
		case counted:
			p.addDoubtful(l, l.text, "has a number, as all lines do; put a comma between columns, or quotes around a phrase")
		case len(cells) > 1 && len(lines) > 1:
			p.addDoubtful(l, l.text, "has several values; give each its own line, put quotes around a phrase, or head their column with: word")
		default:
			for _, cell := range cells {
				p.add(l, unquote(bullet.ReplaceAllString(cell, "")))
			}
		}
	}
}

func (p *parsed) add(l line, entry string) {
	for _, other := range otherSyntax {
		if other.pattern.MatchString(entry) {
			p.addDoubtful(l, entry, other.cause)
			return
		}
	}
	if p.warning == "" && veryCommon.MatchString(entry) {
		p.warning = fmt.Sprintf("line %d (%q) is so short that ordinary texts have it; remove it, or add exceptions", l.number, entry)
	}
	if entry != "" {
		p.entries = append(p.entries, entry)
	}
}

func (p *parsed) addDoubtful(l line, entry, cause string) {
	if p.doubts == 0 {
		p.warning = fmt.Sprintf("line %d (%.60q) %s", l.number, entry, cause)
	}
	p.doubts++
	p.entries = append(p.entries, entry)
}

package wordlist

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// titleLinesMax is how many lines can precede a table's header.
const titleLinesMax = 5

var (
	wordsHeader  = regexp.MustCompile(`(?i)^((bad|banned|blocked)[ _-]?)?(word|term|phrase|keyword|text)s?$`)
	number       = regexp.MustCompile(`^[-+\d.,%]*$`)
	spacedNumber = regexp.MustCompile(`^\s*\d+\s|[\s:=][-\d.]+\s*$`)
	quoted       = regexp.MustCompile(`^["'“„‘«]([^"]+)["'”“’»]$`)
)

// splitCells reads each line as CSV, with the delimiter that most lines have.
// A cell never spans lines, so that a stray quotation mark cannot hide the rest of the list.
func splitCells(lines []line) {
	delimiter, most := ',', 0
	for _, candidate := range "\t;,|，；、،" {
		n := 0
		for _, l := range lines {
			if strings.ContainsRune(strings.TrimSpace(l.text), candidate) {
				n++
			}
		}
		if n > most {
			delimiter, most = candidate, n
		}
	}
	for i, l := range lines {
		r := csv.NewReader(strings.NewReader(strings.TrimRight(l.text, " ")))
		r.Comma, r.TrimLeadingSpace = delimiter, delimiter != '\t'
		cells, err := r.Read()
		if err != nil {
			cells = strings.Split(l.text, string(delimiter))
		}
		for _, cell := range cells {
			lines[i].cells = append(lines[i].cells, unquote(strings.TrimRight(cell, ",; \t")))
		}
	}
}

func unquote(cell string) string { return quoted.ReplaceAllString(strings.TrimSpace(cell), "$1") }

// withoutPadding removes the empty cells at the end of a row.
func withoutPadding(cells []string) []string {
	for len(cells) > 0 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	return cells
}

// table is a list whose entries are in one column.
type table struct {
	rows    []line
	column  int
	warning string
}

// findTable recognises a table by its header, or by rows of equal length.
func findTable(lines []line) (table, bool) {
	if len(lines) < 2 {
		return table{}, false
	}
	for i, l := range lines[:min(len(lines)-1, titleLinesMax+1)] {
		switch column := slices.IndexFunc(l.cells, wordsHeader.MatchString); {
		case column >= 0 && len(withoutPadding(l.cells)) > 1:
			return table{rows: lines[i+1:], column: column}, true
		case column >= 0 && i == 0:
			return table{rows: lines[1:], warning: fmt.Sprintf("line %d (%q) is skipped as a header", l.number, l.cells[0])}, true
		}
	}
	width := len(lines[0].cells)
	if width < 2 || slices.ContainsFunc(lines, func(l line) bool { return len(l.cells) != width }) {
		return table{}, false
	}
	var texts []int // the columns that have more than numbers
	for column := range width {
		if slices.ContainsFunc(lines, func(l line) bool { return !number.MatchString(l.cells[column]) }) {
			texts = append(texts, column)
		}
	}
	mayBePhrases := !slices.ContainsFunc(lines, func(l line) bool { return !strings.Contains(l.text, ", ") })
	if len(texts) == 0 || (len(texts) > 1 && mayBePhrases) {
		return table{}, false
	}
	t := table{rows: lines, column: texts[0]}
	if len(texts) > 1 {
		t.warning = fmt.Sprintf("line %d is no known header, so only column %d is read; head the right column with: word",
			lines[0].number, t.column+1)
	}
	return t, true
}

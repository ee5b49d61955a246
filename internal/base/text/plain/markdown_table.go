package plain

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/yuin/goldmark/v2/ast"
	extast "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/text"
)

// hiddenPipe stands for a pipe that separates no cells. Every NUL of the text has been replaced before.
const hiddenPipe = "\x00"

var (
	codeOrFormula = regexp.MustCompile("`[^`]+`|" + formulaForms + `|\\.`)
	breakTag      = regexp.MustCompile(`^(?i)<br ?/?>`)
)

// hideExtraPipes keeps the text of rows that have more cells than their header. A line that only
// looks like a row, as in a block of code, gets its pipes back like any other.
func hideExtraPipes(source string) string {
	lines := strings.Split(source, "\n")
	columns := 0
	for i, line := range lines {
		if strings.TrimLeft(line, "> \t") == "" {
			columns = 0
		}
		columns = max(columns, columnsOf(line))
		isHeader := i+1 < len(lines) && columnsOf(lines[i+1]) > columns
		if columns > 0 && !isHeader {
			lines[i] = fitted(line, columns)
		}
	}
	return strings.Join(lines, "\n")
}

// columnsOf returns the number of columns if this is a table's second line, and otherwise 0.
func columnsOf(line string) (columns int) {
	if strings.TrimLeft(line, "-|:> \t") != "" || !strings.Contains(line, "|") {
		return 0
	}
	for cell := range strings.SplitSeq(line, "|") {
		if strings.Contains(cell, "-") {
			columns++
		}
	}
	return columns
}

// fitted hides pipes of a row with too many cells: those in code and formulas, and then those after the start of the last column.
func fitted(row string, columns int) string {
	start := len(row) - len(strings.TrimPrefix(strings.TrimLeft(row, "> \t"), "|"))
	cells := strings.TrimSuffix(strings.TrimRightFunc(row[start:], unicode.IsSpace), "|")
	if hidePipes(cells, columns-1) == cells {
		return row
	}
	withWholeSpans := codeOrFormula.ReplaceAllStringFunc(cells, func(span string) string { return hidePipes(span, 0) })
	return row[:start] + hidePipes(withWholeSpans, columns-1) + row[start+len(cells):]
}

// hidePipes leaves the given number of unescaped pipes, and hides the rest.
func hidePipes(cells string, keep int) string {
	out := []byte(cells)
	for i, c := range out {
		if c != '|' || (i > 0 && out[i-1] == '\\') {
			continue
		}
		if keep <= 0 {
			out[i] = hiddenPipe[0]
		}
		keep--
	}
	return string(out)
}

// cellBreak turns <br> in a table's cell into a line break.
type cellBreak struct{}

func (cellBreak) Trigger() []byte { return []byte{'<'} }

func (cellBreak) Parse(parent ast.Node, block text.Reader, _ parser.Context) ast.Node {
	if parent.Kind() != extast.KindTableCell || take(block, breakTag) == "" {
		return nil
	}
	return ast.NewText(text.NewSingleLineValueFromString("\n", text.IdentityDecoder))
}

package plain

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/yuin/goldmark/v2/ast"
	extast "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/text"
)

// formulaForms matches LaTeX. Each form gives up at its next opening sign, which keeps the time linear. \x60 is a backtick.
const formulaForms = `\\\((?:[^\\\x60]|\\[^()])*\\\)` +
	`|\\\[(?:[^\\\x60]|\\[^[\]])*\\\]` +
	`|\$\$[\na-zA-Z\\][^$\x60]*\$\$` +
	`|\$[a-zA-Z\\][^$\x60\n]*(?:[^$\x60\n *]|\^\*)\$\B`

var (
	formulaPattern = regexp.MustCompile(`^(?:` + formulaForms + `)`)
	// escapedBrackets have no sign of mathematics between them, unlike a formula.
	escapedBrackets = regexp.MustCompile(`^\\\[[^\\^_=*+\n]*\\\]$`)
	// addressPattern matches an address from its "://" or its top-level domain. It ends before a
	// bracket, and before a marker that can close a style around it.
	addressPattern = regexp.MustCompile(`^(?:://|\.[a-z]{2,12}[/?#])(?:[-._?#%+:@&,()]*[/=\pL\pN\pM];?|[*~][/a-zA-Z\d])*`)
)

// take consumes and returns what an anchored pattern matches, which can span lines, or returns "".
func take(block text.Reader, pattern *regexp.Regexp) string {
	number, position := block.Position()
	match := pattern.FindReaderIndex(block)
	block.SetPosition(number, position)
	if match == nil {
		return ""
	}
	taken := make([]byte, match[1])
	for i := range taken {
		taken[i] = block.Peek()
		block.Advance(1)
	}
	return string(taken)
}

// bareAddress keeps the markers inside an address.
type bareAddress struct{}

func (bareAddress) Trigger() []byte { return []byte{':', '.'} }

func (bareAddress) Parse(_ ast.Node, block text.Reader, _ parser.Context) ast.Node {
	address := take(block, addressPattern)
	if address == "" {
		return nil
	}
	return ast.NewText(text.NewSingleLineValueFromString(address, block.Decoder()))
}

// formula keeps LaTeX as it was typed.
type formula struct{}

func (formula) Trigger() []byte { return []byte{'\\', '$'} }

func (formula) Parse(parent ast.Node, block text.Reader, _ parser.Context) ast.Node {
	typed := take(block, formulaPattern)
	if typed == "" || escapedBrackets.MatchString(typed) {
		return nil // goldmark restores the position
	}
	if parent.Kind() == extast.KindTableCell {
		typed = strings.ReplaceAll(typed, `\|`, "|")
	}
	return ast.NewText(text.NewSingleLineValueFromString(typed, text.IdentityDecoder))
}

// parseDelimiter follows CommonMark, except beside a CJK character: there, only a space keeps
// asterisks and tildes from opening or closing a style. It also skips a marker that stands for itself.
func parseDelimiter(block text.Reader, minimum int, processor parser.DelimiterProcessor, pc parser.Context) ast.Node {
	line, segment := block.PeekLine()
	size := 1
	for size < len(line) && line[size] == line[0] {
		size++
	}
	before, after := block.PrecedingCharacter(), ' '
	if size < len(line) {
		after, _ = utf8.DecodeRune(line[size:])
	}
	canOnlyOpen := unicode.IsSpace(before) || before == '('
	if size == 1 && (enclosed(before, after) || (canOnlyOpen && opensNothing(line))) {
		return nil
	}
	if line[0] == '_' || size < minimum || (!unicode.Is(unspaced, before) && !unicode.Is(unspaced, after)) {
		return parser.ParseDelimiter(block, minimum, processor, pc)
	}
	delimiter := parser.NewDelimiter(!unicode.IsSpace(after), !unicode.IsSpace(before), size, line[0], processor)
	delimiter.Value = text.NewSingleLineValueFromSegment(segment.WithStop(segment.Start+size), block.Decoder())
	block.Advance(size)
	pc.PushDelimiter(delimiter)
	return delimiter
}

// unspaced has the letters and the punctuation of Thai, Lao, Japanese, Chinese and Korean.
var unspaced = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x0e00, Hi: 0x0eff, Stride: 1},
	{Lo: 0x3001, Hi: 0x9fff, Stride: 1},
	{Lo: 0xac00, Hi: 0xd7af, Stride: 1},
	{Lo: 0xff01, Hi: 0xff9f, Stride: 1},
}}

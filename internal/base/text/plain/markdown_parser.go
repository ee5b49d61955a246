package plain

import (
	"strings"
	"unicode/utf16"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	extast "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/text"
	"github.com/yuin/goldmark/v2/util"
)

// A text beyond these limits is not treated as Markdown. They keep the parser's work proportional to the length.
const (
	depthMax   = 20   // quotes, lists and list items around a block
	markersMax = 4000 // lines, and characters that start or end inline elements, between two empty lines
)

var (
	markdownParser          = newParser(util.Prioritized(parser.LinkReferenceParagraphTransformer, 100))
	parserWithoutReferences = newParser()
)

// newParser combines the rules of this package and
// goldmark's CommonMark parsers with their usual priorities, except the two for HTML.
func newParser(transformers ...util.PrioritizedValue[parser.ParagraphTransformer]) parser.Parser {
	return parser.New(
		parser.WithDefaultParsers(false),
		parser.WithBlockParsers(
			util.Prioritized(parser.NewSetextHeadingParser(), 100),
			util.Prioritized(parser.NewThematicBreakParser(), 200),
			util.Prioritized[parser.BlockParser](depthLimit{parser.NewListParser(), 2}, 300),
			util.Prioritized(parser.NewListItemParser(), 400),
			util.Prioritized(parser.NewCodeBlockParser(), 500),
			util.Prioritized(parser.NewATXHeadingParser(), 600),
			util.Prioritized(parser.NewFencedCodeBlockParser(), 700),
			util.Prioritized[parser.BlockParser](depthLimit{parser.NewBlockquoteParser(), 1}, 800),
			util.Prioritized(parser.NewParagraphParser(), 1000),
		),
		parser.WithInlineParsers(
			util.Prioritized(parser.NewCodeSpanParser(), 100),
			util.Prioritized[parser.InlineParser](bracketLimit{parser.NewLinkParser()}, 200),
			util.Prioritized(parser.NewAutoLinkParser(), 300),
			util.Prioritized[parser.InlineParser](bareAddress{}, 400),
			util.Prioritized[parser.InlineParser](formula{}, 400),
			util.Prioritized[parser.InlineParser](cellBreak{}, 400),
			util.Prioritized(parser.NewEmphasisParser(parser.WithParseDelimiterFunc(parseDelimiter)), 500),
			util.Prioritized[parser.InlineParser](strikethrough{}, 500),
		),
		parser.WithParagraphTransformers(transformers...),
		parser.WithExtensions(extension.NewTableParser()),
	)
}

// tooDeep is set in the context of a text that exceeds depthMax.
var tooDeep = parser.NewContextKey()

// depthLimit opens no more containers once one has exceeded depthMax.
type depthLimit struct {
	parser.BlockParser
	levels int // that the container adds
}

func (d depthLimit) Open(parent ast.Node, reader text.Reader, pc parser.Context) (ast.Node, parser.State) {
	if pc.Get(tooDeep) != nil {
		return nil, parser.NoChildren
	}
	depth := d.levels
	for n := parent.Parent(); n != nil; n = n.Parent() {
		depth++
	}
	node, state := d.BlockParser.Open(parent, reader, pc)
	if node != nil && depth > depthMax {
		pc.Set(tooDeep, true)
	}
	return node, state
}

// openBrackets is the number of brackets that are open in the current block.
var openBrackets = parser.NewContextKey()

// bracketLimit treats deeply nested brackets as text. goldmark copies the content of each pair,
// so a thousand pairs around a long paragraph would take seconds.
type bracketLimit struct{ parser.InlineParser }

func (b bracketLimit) Parse(parent ast.Node, block text.Reader, pc parser.Context) ast.Node {
	const openMax = 8
	open, _ := pc.Get(openBrackets).(int)
	if block.Peek() == ']' {
		pc.Set(openBrackets, max(open-1, 0))
		return b.InlineParser.Parse(parent, block, pc)
	}
	if open == openMax {
		return nil
	}
	node := b.InlineParser.Parse(parent, block, pc)
	if node != nil && node.Kind() != ast.KindLink && node.Kind() != ast.KindImage {
		pc.Set(openBrackets, open+1)
	}
	return node
}

func (b bracketLimit) CloseBlock(parent ast.Node, block text.Reader, pc parser.Context) {
	pc.Set(openBrackets, 0)
	if closer, ok := b.InlineParser.(parser.CloseBlocker); ok {
		closer.CloseBlock(parent, block, pc)
	}
}

// strikethrough needs two tildes, as in markdown-it. goldmark's extension accepts one, which breaks "1~2 or 3~4".
type strikethrough struct{}

func (strikethrough) Trigger() []byte         { return []byte{'~'} }
func (strikethrough) IsDelimiter(b byte) bool { return b == '~' }
func (strikethrough) CanOpenCloser(a, b *parser.Delimiter) bool {
	return a.Char == b.Char && min(a.Length, b.Length) >= 2
}
func (strikethrough) OnMatch(int) ast.Node { return extast.NewStrikethrough() }

func (s strikethrough) Parse(_ ast.Node, block text.Reader, pc parser.Context) ast.Node {
	return parseDelimiter(block, 2, s, pc)
}

// tooDense reports whether a text has too many markers, or tables with more cells than it has
// characters: short rows are filled up. Characters are UTF-16 code units, as in the JavaScript SDK.
func tooDense(source string) bool {
	var markers, columns, cells, length int
	for line := range strings.SplitSeq(source, "\n") {
		if strings.TrimLeft(line, " \t") == "" {
			markers, columns = 0, 0
		}
		if strings.TrimLeft(line, "-|:> \t") == "" {
			columns = max(columns, strings.Count(line, "|"))
		}
		cells += columns
		markers++
		length++
		for _, r := range line {
			length += utf16.RuneLen(r)
			switch r {
			case '*', '_', '~', '`', '[', ']', '<':
				markers++
			}
		}
		if markers > markersMax {
			return true
		}
	}
	return cells >= length // the last line has no line break
}

package plain

import (
	"strconv"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	extast "github.com/yuin/goldmark/v2/extension/ast"
	"github.com/yuin/goldmark/v2/parser"
)

// fromMarkdown returns what Markdown shows, without link destinations. It reports false for a text beyond the limits.
func fromMarkdown(text string) (string, bool) {
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	if tooDense(text) {
		return "", false
	}
	source, pc := []byte(hideExtraPipes(strings.ReplaceAll(text, "\x00", "\ufffd"))), newReferences()
	document := markdownParser.Parse(source, parser.WithContext(pc))
	if pc.hideText() {
		pc = newReferences()
		document = parserWithoutReferences.Parse(source, parser.WithContext(pc))
	}
	if pc.Get(tooDeep) != nil {
		return "", false
	}
	shown := strings.ReplaceAll(blockText(document, source), hiddenPipe, "|")
	return withoutBidiControls(shown), true // an entity can stand for one
}

func blockText(block ast.Node, source []byte) string {
	switch block := block.(type) {
	case *ast.Paragraph, *ast.Heading, *extast.TableCell:
		return string(appendInlines(nil, block, source))
	case *ast.CodeBlock:
		return strings.TrimSuffix(block.Value.Str(source), "\n")
	case *extast.TableHeader, *extast.TableRow:
		return joinFilled(childTexts(block, source), " ")
	case *ast.List:
		items := childTexts(block, source)
		for i, item := range items {
			if block.IsOrdered() {
				items[i] = strconv.Itoa(block.Start+i) + ". " + item
			} else {
				items[i] = "- " + item
			}
		}
		return strings.Join(items, "\n")
	}
	return joinFilled(childTexts(block, source), "\n")
}

func childTexts(parent ast.Node, source []byte) (texts []string) {
	for child := parent.FirstChild(); child != nil; child = child.NextSibling() {
		texts = append(texts, blockText(child, source))
	}
	return texts
}

func appendInlines(dst []byte, parent ast.Node, source []byte) []byte {
	for child := parent.FirstChild(); child != nil; child = child.NextSibling() {
		switch inline := child.(type) {
		case *ast.Text:
			dst = append(dst, inline.Value.Value(source)...)
			if inline.SoftLineBreak() || inline.HardLineBreak() {
				dst = append(dst, '\n')
			}
		case *ast.CodeSpan:
			dst = append(dst, strings.ReplaceAll(inline.Value.Value(source), "\n", " ")...)
		case *ast.AutoLink:
			dst = append(dst, inline.Label.Str(source)...)
		default:
			dst = appendInlines(dst, child, source)
		}
	}
	return dst
}

package plain

import (
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/parser"
)

var linkScheme = regexp.MustCompile(`^(?i:https?|mailto):`)

// references is a parser context that counts definitions, such as "[1]: https://example.com", and their uses.
//
// With a context other than its own, goldmark also omits its shortcuts for simple styles and labels, which would miss a formula.
type references struct {
	parser.Context
	defined int
	linked  map[string]bool
}

func newReferences() *references {
	return &references{Context: parser.NewContext(), linked: map[string]bool{}}
}

func (r *references) AddLinkDefinition(definition parser.LinkDefinition) {
	r.defined++
	r.Context.AddLinkDefinition(definition)
}

func (r *references) LinkDefinition(label string) (parser.LinkDefinition, bool) {
	definition, ok := r.Context.LinkDefinition(label)
	if ok && !strings.HasPrefix(label, "^") && linkScheme.Match(definition.Destination()) {
		r.linked[label] = true
	}
	return definition, ok
}

// hideText reports whether a definition is unused, a footnote or not an address, so that no link shows it.
func (r *references) hideText() bool { return r.defined > len(r.linked) }

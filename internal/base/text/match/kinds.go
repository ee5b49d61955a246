package match

import (
	"slices"

	"github.com/parleychat/parley"
)

// All returns the matcher of a search without a query. It finds every text and attachment.
func All() *Matcher { return new(Matcher) }

func hasContent(m *parley.Message) bool {
	return (m.Kind == parley.KindText || hasFiles(m.Kind)) && !m.Deleted && !m.Streaming
}

// HasKind reports whether a message, or one of its files, is of one of the kinds. A message has the kind of its first file.
func HasKind(m *parley.Message, kinds []parley.Kind) bool {
	if own := slices.Contains(kinds, m.Kind); own || !hasFiles(m.Kind) {
		return own
	}
	for key, files := range members(m.Body, '{') {
		if string(unquote(key)) != "files" {
			continue
		}
		for _, file := range members(files, '[') {
			if slices.Contains(kinds, fileKind(file)) {
				return true
			}
		}
	}
	return false
}

// fileKind returns the kind in a file's metadata. As in the SDKs, an unknown one is a document.
func fileKind(file []byte) parley.Kind {
	for key, value := range members(file, '{') {
		if string(unquote(key)) != "kind" {
			continue
		}
		for k := parley.KindImage; k < parley.KindDocument; k++ {
			if string(unquote(value)) == k.String() {
				return k
			}
		}
	}
	return parley.KindDocument
}

// Package match decides whether a message matches a search query, and where. The server and the
// Go SDK share it, and wire/testdata/search-vectors.json holds the JavaScript SDK to the same results.
//
//	m, err := match.New(`cafe "next week"`)
//	if m.Finds(message) {
//		text := m.Found(message)
//		ranges := match.UTF16(text, m.Ranges(text))
//	}
//
// Every part of a query must be a substring of the folded text, so no script needs a tokenizer.
// The fold differs from package textfold, which compares names: it handles one character at a time,
// so that it can use a table and map a match back to the original text.
//
// Errors never contain the query.
package match

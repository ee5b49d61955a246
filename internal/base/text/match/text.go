package match

import (
	"bytes"
	"encoding/json"

	"github.com/parleychat/parley"
)

// Text returns what a search looks at: the body of a text message, or the caption and the file
// names of an attachment, one on each line. It is valid UTF-8, and empty for other kinds and for
// metadata that is not JSON.
func Text(kind parley.Kind, body []byte) string {
	switch {
	case kind == parley.KindText:
	case hasFiles(kind) && json.Valid(body):
		body, _ = appendAttached(nil, body)
	default:
		return ""
	}
	return string(bytes.Runes(body))
}

func hasFiles(k parley.Kind) bool { return k >= parley.KindImage && k <= parley.KindDocument }

// appendAttached appends the caption and the file names in attachment metadata (docs/features/attachments.md).
// The result is meaningful only if data is valid JSON. Unlike encoding/json it skips a thumbnail
// with one IndexByte, and allocates only for a string with escapes.
func appendAttached(dst, data []byte) (_ []byte, captionEnd int) {
	var caption []byte
	var names [parley.MediaMax][]byte
	for key, value := range members(data, '{') {
		switch string(unquote(key)) {
		case "caption":
			caption = value
		case "files":
			names = fileNames(value)
		}
	}
	dst = append(dst, unquote(caption)...)
	captionEnd = len(dst)
	for _, name := range names {
		name = unquote(name)
		if len(name) > 0 && len(dst) > 0 {
			dst = append(dst, '\n')
		}
		dst = append(dst, name...)
	}
	return dst, captionEnd
}

func fileNames(files []byte) (names [parley.MediaMax][]byte) {
	n := 0
	for _, file := range members(files, '[') {
		for key, value := range members(file, '{') {
			if string(unquote(key)) == "name" {
				names[n] = value
			}
		}
		n++
		if n == len(names) {
			break
		}
	}
	return names
}

// members yields the keys and values of a JSON object, or the values of an array, undecoded.
// It yields nothing unless data starts with open.
func members(data []byte, open byte) func(yield func(key, value []byte) bool) {
	return func(yield func(key, value []byte) bool) {
		rest := bytes.TrimSpace(data)
		if len(rest) == 0 || rest[0] != open {
			return
		}
		for rest = rest[1:]; len(rest) > 0; {
			var key, value []byte
			if open == '{' {
				key, rest = cutValue(rest)
			}
			value, rest = cutValue(rest)
			if !yield(key, value) {
				return
			}
		}
	}
}

// cutValue cuts data at the first comma, colon or closing bracket outside a string or a nested value.
func cutValue(data []byte) (value, rest []byte) {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			i = closingQuote(data, i)
		case c == '{' || c == '[':
			depth++
		case (c == '}' || c == ']') && depth > 0:
			depth--
		case depth == 0 && (c == ',' || c == ':' || c == '}' || c == ']'):
			return bytes.TrimSpace(data[:i]), data[i+1:]
		}
	}
	return nil, nil
}

// closingQuote returns the index of the quote that ends the string at data[i], or len(data).
func closingQuote(data []byte, i int) int {
	for {
		n := bytes.IndexByte(data[i+1:], '"')
		if n < 0 {
			return len(data)
		}
		i += 1 + n
		backslashes := 0
		for data[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i
		}
	}
}

// unquote returns the content of a JSON string, and nil for any other value.
func unquote(value []byte) []byte {
	if len(value) < 2 || value[0] != '"' {
		return nil
	}
	if bytes.IndexByte(value, '\\') < 0 {
		return value[1 : len(value)-1]
	}
	var text string
	if json.Unmarshal(value, &text) != nil {
		return nil
	}
	return []byte(text)
}

// Package textfile turns the bytes of the files that users supply into text. A file is UTF-8, or
// UTF-16 with a byte order mark. No other encoding is guessed.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const sizeMax = 4 << 20

// ErrEncoding reports a file that is binary, or text in another encoding.
var ErrEncoding = errors.New("not valid text; save the file as UTF-8, or as UTF-16 with a byte order mark")

// joinedMarks matches the byte order marks of files that were concatenated.
var joinedMarks = regexp.MustCompile(`(?m)^\x{feff}+`)

// ReadBytes returns the content of a small file, or of a Variable, unchanged.
func ReadBytes(path string) ([]byte, error) {
	f, err := Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	raw, err := io.ReadAll(io.LimitReader(f, sizeMax+1))
	if err == nil && len(raw) > sizeMax {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, sizeMax>>20)
	}
	return raw, err
}

// Read is ReadBytes and Decode.
func Read(path string) ([]byte, error) {
	raw, err := ReadBytes(path)
	if err != nil {
		return nil, err
	}
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// Decode returns a file's text in UTF-8, without byte order marks. It replaces no byte of a secret: what
// it cannot decode is ErrEncoding. UTF-32, and UTF-16 without a mark, are recognised by their NUL bytes.
func Decode(raw []byte) ([]byte, error) {
	text, _ := io.ReadAll(NewReader(bytes.NewReader(raw), nil)) // it cannot fail: invalid UTF-16 becomes U+FFFD
	isUTF8 := utf8.Valid(raw)
	if at := bytes.IndexFunc(text, func(r rune) bool { return r == 0 || (r == utf8.RuneError && !isUTF8) }); at >= 0 {
		return nil, fmt.Errorf("line %d is %w", 1+bytes.Count(text[:at], []byte("\n")), ErrEncoding)
	}
	return joinedMarks.ReplaceAll(text, nil), nil
}

// NewReader converts a stream to UTF-8. The stream's encoding is that of its byte order mark, else named, else
// UTF-8. Invalid UTF-8 and NUL bytes pass unchanged, so that the caller can report where they are.
func NewReader(r io.Reader, named encoding.Encoding) io.Reader {
	if named == nil || named == unicode.UTF8 { // its decoder would replace invalid bytes
		named = encoding.Nop
	}
	return transform.NewReader(r, unicode.BOMOverride(named.NewDecoder()))
}

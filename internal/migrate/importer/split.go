package importer

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// objectMax limits the JSON of one message in the input.
const objectMax = 512 << 10

// splitter reads the top-level JSON objects of JSON Lines, of a JSON array, or of several of
// either in a row, and tracks line numbers.
type splitter struct {
	in      *bufio.Reader
	line    int
	afterCR bool
	array   int // line of the open "[", or 0
	object  []byte

	noun  string // what errors call an object
	limit int    // bytes of an object
	lists map[string]Visit
	inner bool // it reads one of the lists of another splitter
}

func newSplitter(in io.Reader, named encoding.Encoding) (*splitter, error) {
	r, err := OpenText(in, named)
	return &splitter{in: r, line: 1, noun: "message", limit: objectMax}, err
}

// OpenText is textfile.NewReader with an error for input that does not start as text.
func OpenText(in io.Reader, named encoding.Encoding) (*bufio.Reader, error) {
	r := bufio.NewReaderSize(textfile.NewReader(in, named), 16<<10)
	switch head, err := r.Peek(256); {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case bytes.HasPrefix(head, []byte("\x1f")), bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return nil, errors.New("the input is a gzip or ZIP file; extract it first")
	case bytes.Contains(head, []byte{0}):
		return nil, fmt.Errorf("the input is %w", textfile.ErrEncoding)
	}
	return r, nil
}

// next returns the next object, which is valid until the next call, and the line on which it
// starts. It returns io.EOF at the end. After any error, the rest cannot be read.
func (s *splitter) next() ([]byte, int, error) {
	for {
		r, _, err := s.in.ReadRune()
		switch {
		case errors.Is(err, io.EOF) && s.array != 0:
			return nil, 0, fmt.Errorf(`line %d: the array has no closing "]"; the file may be truncated`, s.array)
		case err != nil:
			return nil, 0, err
		}
		s.count(r)
		switch {
		case r == '{':
			line := s.line
			err := s.readObject()
			return s.object, line, err
		case r == '[' && s.array == 0:
			s.array = s.line
		case r == ']' && s.array != 0:
			s.array = 0
			if s.inner {
				return nil, 0, io.EOF
			}
		case !isSeparator(r):
			return nil, 0, fmt.Errorf(`line %d: found %q where a %s should start with "{"; `+
				`the input must be JSON Lines or a JSON array of objects`, s.line, r, s.noun)
		}
	}
}

// isSeparator reports whether r may appear between messages. That includes the byte order marks
// of concatenated files, DOS's end-of-file mark, and the record separator of RFC 7464.
func isSeparator(r rune) bool {
	switch r {
	case ' ', '\t', '\r', '\n', ',', '\u00a0', '\ufeff', '\x1a', '\x1e':
		return true
	}
	return false
}

// count counts LF, CRLF and CR as one line ending each.
func (s *splitter) count(r rune) {
	if r == '\r' || (r == '\n' && !s.afterCR) {
		s.line++
	}
	s.afterCR = r == '\r'
}

// readObject reads up to the brace that closes the one just read.
func (s *splitter) readObject() error {
	s.object = append(s.object[:0], '{')
	start, quoted, escaped := s.line, false, false
	for depth := 1; depth > 0; {
		b, err := s.in.ReadByte()
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Errorf(`line %d: the %s has no closing "}"; the file may be truncated`, start, s.noun)
		case err != nil:
			return err
		case len(s.object) >= s.limit:
			return fmt.Errorf(`line %d: the %s is longer than %d KiB, or has no closing "}"`, start, s.noun, s.limit>>10)
		case quoted && (b == '\n' || b == '\r'):
			return fmt.Errorf(`line %d: a string has no closing quote; inside strings, write a line break as \n and a quote as \"`, s.line)
		case escaped:
			escaped = false
		case quoted:
			quoted, escaped = b != '"', b == '\\'
		case b == '"':
			quoted = true
		case b == '{':
			depth++
		case b == '}':
			depth--
		case b == '[' && depth == 1 && s.list() != nil:
			if err := s.readList(); err != nil {
				return err
			}
			continue
		}
		s.count(rune(b))
		s.object = append(s.object, b)
	}
	return nil
}

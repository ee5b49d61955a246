package importer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"unicode/utf8"

	"golang.org/x/text/encoding"
)

// recordMax limits an object of an export, which can list the members of a large room.
const recordMax = 16 << 20

// Visit receives a JSON object, which is valid until it returns, and the line on which the object starts.
type Visit func(object []byte, line int) error

// Objects visits the objects of JSON Lines or of a JSON array. If one has an array that lists names, the array's
// objects are visited first and left out of it, so such an array can have any length.
func Objects(in io.Reader, named encoding.Encoding, lists map[string]Visit, visit Visit) error {
	s, err := newSplitter(in, named)
	if err != nil {
		return err
	}
	s.noun, s.limit, s.lists = "record", recordMax, lists
	return s.each(visit)
}

func (s *splitter) each(visit Visit) error {
	for {
		object, line, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = visit(object, line)
		}
		if err != nil {
			return err
		}
	}
}

// list returns the visitor for the field whose name was just read, or nil.
func (s *splitter) list() Visit {
	if s.lists == nil {
		return nil
	}
	name, isField := bytes.CutSuffix(bytes.TrimRight(s.object, ": \t\r\n"), []byte(`"`))
	if !isField {
		return nil
	}
	return s.lists[string(name[bytes.LastIndexByte(name, '"')+1:])]
}

// readList reads up to the bracket that closes the one just read.
func (s *splitter) readList() error {
	inner := splitter{in: s.in, line: s.line, array: s.line, noun: s.noun, limit: s.limit, inner: true}
	err := inner.each(s.list())
	s.line, s.object = inner.line, append(s.object, "[]"...)
	return err
}

// Unmarshal decodes the object that starts on a line. Its error names the line.
func Unmarshal(object []byte, line int, into any) error {
	for at, valid := 0, utf8.Valid(object); !valid; {
		r, size := utf8.DecodeRune(object[at:])
		if r == utf8.RuneError && size == 1 {
			return fmt.Errorf("line %d: byte 0x%02X is not UTF-8; pass the file's encoding, for example --encoding windows-1252",
				lineAt(object, at, line), object[at])
		}
		at += size
	}
	err := json.Unmarshal(object, into)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("line %d: invalid JSON: %w", lineAt(object, int(syntax.Offset), line), err)
	} else if err != nil {
		return fmt.Errorf("line %d: %w", line, explainJSON(err))
	}
	return nil
}

var jsonTypes = map[reflect.Kind]string{
	reflect.Bool: "true or false", reflect.String: "a string", reflect.Slice: "an array",
	reflect.Struct: "an object", reflect.Map: "an object",
}

// explainJSON replaces the Go types in an error.
func explainJSON(err error) error {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	expected := cmp.Or(jsonTypes[wrong.Type.Kind()], "a whole number")
	return fmt.Errorf("%s is a JSON %s: expected %s", cmp.Or(wrong.Field, "the value"), wrong.Value, expected)
}

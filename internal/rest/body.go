package rest

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley/internal/base/text/jsonerr"
)

// valuesMax bounds the values in the body of a request. The library decodes and validates all of
// them before a handler runs, which takes many times the memory of their text.
const valuesMax = 20_000

// formats are JSON, of which nothing is read that has too many values.
func formats() map[string]huma.Format {
	f := huma.DefaultJSONFormat
	read := f.Unmarshal
	f.Unmarshal = func(text []byte, into any) error {
		if err := checkValues(text); err != nil {
			return err
		}
		err := read(text, into)
		if cause, ok := jsonerr.Explain(err); ok {
			return errors.New(cause)
		}
		return err
	}
	write := f.Marshal
	f.Marshal = func(w io.Writer, v any) error {
		tracked := trackedWriter{Writer: w}
		err := write(&tracked, v)
		if err != nil && !tracked.used { // the library would answer 200 with plain text
			panic(fmt.Errorf("encode response: %w", err))
		}
		return nil // a failed write means that the client has gone
	}
	return map[string]huma.Format{"application/json": f, "json": f}
}

// checkValues applies valuesMax. It first counts without regard to quotes, which is many times faster, and enough for most bodies.
func checkValues(text []byte) error {
	if bytes.Count(text, []byte(","))+bytes.Count(text, []byte("{"))+bytes.Count(text, []byte("[")) <= valuesMax {
		return nil
	}
	if n := values(text); n > valuesMax {
		return fmt.Errorf("request body has %d JSON values, the limit is %d", n, valuesMax)
	}
	return nil
}

// values is how many values a text in JSON has, or a few more.
func values(text []byte) int {
	var c valueCounter
	c.add(text)
	return c.n
}

// valueCounter is values for a text that arrives in pieces.
type valueCounter struct {
	n               int
	quoted, escaped bool
}

func (c *valueCounter) add(text []byte) {
	n, quoted, i := c.n, c.quoted, 0
	if c.escaped {
		i++
	}
	for ; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			quoted = !quoted
		case '[', '{', ',':
			if !quoted {
				n++
			}
		}
	}
	*c = valueCounter{n, quoted, i > len(text)}
}

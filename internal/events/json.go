package events

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"time"
	"unicode/utf8"
)

// writer appends JSON without reflection or allocation. Keys are constants that need no escaping.
type writer struct{ b []byte }

// next starts a value in an object or array.
func (w *writer) next() {
	if last := w.b[len(w.b)-1]; last != '{' && last != '[' {
		w.b = append(w.b, ',')
	}
}

func (w *writer) key(key string) {
	w.next()
	w.b = append(append(append(w.b, '"'), key...), '"', ':')
}

func (w *writer) raw(s string) { w.b = append(w.b, s...) }

func (w *writer) number(key string, n uint64) {
	w.key(key)
	w.b = strconv.AppendUint(w.b, n, 10)
}

func (w *writer) boolean(key string, on bool) {
	w.key(key)
	w.b = strconv.AppendBool(w.b, on)
}

// flag writes true, or nothing.
func (w *writer) flag(key string, on bool) {
	if on {
		w.boolean(key, true)
	}
}

// word writes a string that needs no escaping.
func (w *writer) word(key, word string) {
	w.key(key)
	w.b = append(append(append(w.b, '"'), word...), '"')
}

func (w *writer) text(key, text string) {
	w.key(key)
	w.b = appendString(w.b, text)
}

func (w *writer) base64(key string, data []byte) {
	w.key(key)
	w.b = append(base64.StdEncoding.AppendEncode(append(w.b, '"'), data), '"')
}

func (w *writer) time(key string, t time.Time) {
	w.key(key)
	w.b = append(t.UTC().AppendFormat(append(w.b, '"'), time.RFC3339Nano), '"')
}

func (w *writer) uuid(key string, id [16]byte) {
	w.key(key)
	w.uuidValue(id)
}

const uuidSize = 36

func (w *writer) uuidValue(id [16]byte) {
	b := append(hex.AppendEncode(append(w.b, '"'), id[:4]), '-')
	for at := 4; at < 10; at += 2 {
		b = append(hex.AppendEncode(b, id[at:at+2]), '-')
	}
	w.b = append(hex.AppendEncode(b, id[10:]), '"')
}

// object writes an application's JSON object on one line, or null if it is empty or invalid.
func (w *writer) object(key, object string) {
	w.key(key)
	out := bytes.NewBuffer(w.b)
	if !utf8.ValidString(object) || json.Compact(out, []byte(object)) != nil {
		out.WriteString("null")
	}
	w.b = out.Bytes()
}

// appendString appends a JSON string. Invalid UTF-8 becomes U+FFFD.
func appendString[T string | []byte](b []byte, s T) []byte {
	b = append(b, '"')
	from := 0
	for i := 0; i < len(s); {
		c := s[i]
		if c >= ' ' && c < utf8.RuneSelf && c != '"' && c != '\\' {
			i++
			continue
		}
		if c >= utf8.RuneSelf {
			if _, size := utf8.DecodeRuneInString(string(s[i:min(i+utf8.UTFMax, len(s))])); size > 1 {
				i += size
				continue
			}
		}
		b = append(b, s[from:i]...)
		switch {
		case c >= utf8.RuneSelf:
			b = utf8.AppendRune(b, utf8.RuneError)
		case c == '\n':
			b = append(b, `\n`...)
		case c < ' ':
			b = hex.AppendEncode(append(b, `\u00`...), []byte{c})
		default:
			b = append(b, '\\', c)
		}
		i++
		from = i
	}
	return append(append(b, s[from:]...), '"')
}

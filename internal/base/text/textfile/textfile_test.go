package textfile

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

func TestEncodings(t *testing.T) {
	const text = " pässword \r\n"
	in := func(e encoding.Encoding) string {
		encoded, err := e.NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return encoded
	}
	little := in(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM))
	for name, c := range map[string]struct{ file, want string }{
		"UTF-8":             {text, text},
		"UTF-8 with a mark": {"\ufeff" + text, text},
		"UTF-16LE":          {little, text},
		"UTF-16BE":          {in(unicode.UTF16(unicode.BigEndian, unicode.UseBOM)), text},
		"concatenated":      {little + little, text + text},
		"rare characters":   {"a\ufffd\ufeffb", "a\ufffd\ufeffb"},

		"Windows-1252":            {file: in(charmap.Windows1252)},
		"the same after a mark":   {file: "\ufeff" + in(charmap.Windows1252)},
		"UTF-16LE without a mark": {file: "a\x00b\x00"},
		"UTF-16BE without a mark": {file: "\x00a\x00b"},
		"UTF-32LE":                {file: in(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM))},
		"UTF-32BE":                {file: in(utf32.UTF32(utf32.BigEndian, utf32.UseBOM))},
		"half a surrogate pair":   {file: little + "\x3d\xd8a\x00"},
		"UTF-8 after UTF-16":      {file: little + "a"},
	} {
		path := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(path, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := Read(path)
		refused := errors.Is(err, ErrEncoding) && strings.HasPrefix(err.Error(), path+": line ")
		if string(got) != c.want || refused != (c.want == "") {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}

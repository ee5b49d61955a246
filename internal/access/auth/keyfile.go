package auth

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// LoadKeys reads a key file: a JSON Web Key Set, a single JSON Web Key, or PEM.
// Keys for encryption and for unsupported algorithms are skipped. If the content
// is invalid, the error matches ErrBadKeyFile. The name env:NAME stands for the value of that environment variable.
func LoadKeys(file string) ([]*Key, error) {
	text, err := readKeyFile(file)
	if err != nil {
		return nil, err
	}
	return parseKeyFile(file, text)
}

func readKeyFile(file string) ([]byte, error) {
	f, err := textfile.Open(file)
	if err != nil {
		return nil, fmt.Errorf("auth: read key file: %w", err)
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, keyFileMax+1))
	if err != nil {
		return nil, fmt.Errorf("auth: read key file: %w", err)
	}
	return text, nil
}

func parseKeyFile(file string, text []byte) ([]*Key, error) {
	keys, err := parseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrBadKeyFile, file, err)
	}
	return keys, nil
}

func parseKeys(text []byte) ([]*Key, error) {
	if len(text) > keyFileMax {
		return nil, fmt.Errorf("larger than %d bytes", keyFileMax)
	}
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%w; convert a DER key to PEM", err)
	}
	text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	plain := standardJSON(text)
	if !bytes.HasPrefix(bytes.TrimSpace(plain), []byte("{")) {
		if bytes.Contains(text, pemBegin) {
			return parsePEM(text)
		}
		return nil, errors.New(`expected a JSON Web Key Set ({"keys": [...]}) or a PEM key; "parley keygen" creates a key file`)
	}
	members, err := parseDocument(plain)
	if err != nil {
		return nil, err
	}
	entries, ok := members["keys"].([]any)
	if _, single := members["kty"]; single && !ok {
		entries = []any{members}
	} else if !ok {
		return nil, errors.New(`expected a "keys" array`)
	}
	return parseFileEntries(entries)
}

// parseFileEntries fails on any invalid key: unlike a provider's key set, the
// operator can fix the file.
func parseFileEntries(entries []any) ([]*Key, error) {
	if len(entries) == 0 || len(entries) > keysMax {
		return nil, fmt.Errorf("found %d keys; expected 1 to %d", len(entries), keysMax)
	}
	var keys []*Key
	var skipped error
	for i, entry := range entries {
		k, err := parseJWK(entry)
		switch {
		case errors.Is(err, errOtherUse):
			skipped = fmt.Errorf("key %d: %w", i+1, err)
		case err != nil:
			return nil, fmt.Errorf("key %d: %w", i+1, err)
		case k.id != "" && hasKeyID(keys, k.id):
			return nil, fmt.Errorf("key %d: duplicate kid %q", i+1, k.id)
		default:
			keys = append(keys, k)
		}
	}
	if len(keys) == 0 {
		return nil, skipped
	}
	if len(keys) > 1 && hasKeyID(keys, "") {
		return nil, errors.New("every key needs a kid when the file has several keys")
	}
	return keys, nil
}

// Both expressions match strings first, so that nothing inside a string is
// mistaken for a comment or a comma.
const jsonString = `"(?:[^"\\\n]|\\.)*"`

var (
	stringOrComment       = regexp.MustCompile(jsonString + `|//.*|#.*|/\*(?s:.*?)\*/`)
	stringOrTrailingComma = regexp.MustCompile(jsonString + `|,\s*[\]}]`)
)

// standardJSON removes comments and trailing commas. Line numbers are kept.
func standardJSON(text []byte) []byte {
	text = stringOrComment.ReplaceAllFunc(text, func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return append([]byte(" "), bytes.Repeat([]byte("\n"), bytes.Count(match, []byte("\n")))...)
	})
	return stringOrTrailingComma.ReplaceAllFunc(text, func(match []byte) []byte {
		return bytes.TrimPrefix(match, []byte(","))
	})
}

// parseDocument is parseObject with the line number of a syntax error.
func parseDocument(text []byte) (map[string]any, error) {
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		line := 1 + bytes.Count(text[:max(syntax.Offset-1, 0)], []byte("\n"))
		return nil, fmt.Errorf("line %d: invalid JSON: %w", line, syntax)
	}
	return parseObject(text)
}

package auth

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"unicode/utf8"
)

// depthMax is how deep JSON of a token or a key file may be nested.
const depthMax = 16

var errObject = errors.New("expected one JSON object without duplicate members, nested at most 16 levels deep")

// objectOptions limit the depth, and keep numbers as they are written. They allow an escape of half a surrogate
// pair, which JavaScript writes for a name that was cut short.
var objectOptions = jsonv2.JoinOptions(jsontext.AllowInvalidUTF8(true),
	jsonv2.WithUnmarshalers(jsonv2.UnmarshalFromFunc(func(d *jsontext.Decoder, value *any) error {
		if d.StackDepth() >= depthMax {
			return errObject
		}
		if d.PeekKind() == '0' {
			*value = json.Number("")
		}
		return errors.ErrUnsupported // continue with the default decoding
	})))

// parseObject reads one JSON object whose members are all different, at every
// level, in names compared letter for letter. Of equal members, another
// program may take another.
func parseObject(text []byte) (map[string]any, error) {
	var members map[string]any
	if !utf8.Valid(text) || jsonv2.Unmarshal(text, &members, objectOptions) != nil || members == nil {
		return nil, errObject
	}
	return members, nil
}

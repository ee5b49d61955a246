package wire

import (
	"fmt"
	"regexp"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// invalidText returns the path of a string field that is not UTF-8, or "".
func invalidText(m protoreflect.Message) (path string) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Kind() == protoreflect.MessageKind && !f.IsList():
			if inner := invalidText(v.Message()); inner != "" {
				path = string(f.Name()) + "." + inner
			}
		case f.Kind() != protoreflect.StringKind:
		case !f.IsList():
			if !utf8.ValidString(v.String()) {
				path = string(f.Name())
			}
		default:
			for i := range v.List().Len() {
				if !utf8.ValidString(v.List().Get(i).String()) {
					path = string(f.Name())
				}
			}
		}
		return path == ""
	})
	return path
}

// jsonToken matches a member name (group 1), a surrogate pair, half of one (group 2), or any other escape.
var jsonToken = regexp.MustCompile(`"(\w{1,32})"\s*:|(?i:\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|(\\ud[89a-f][0-9a-f]{2}))|\\.`)

// explainJSON improves the error for half a surrogate pair, which JavaScript produces when
// it cuts a string inside an emoji. The decoder reports it without the field or the cause.
func explainJSON(line []byte, err error) error {
	var field []byte
	for rest := line; ; {
		at := jsonToken.FindSubmatchIndex(rest)
		switch {
		case at == nil:
			return err
		case at[2] >= 0:
			field = rest[at[2]:at[3]]
		case at[4] >= 0:
			return fmt.Errorf("%s: %s is half of a surrogate pair, so the text is not valid UTF-8", field, rest[at[4]:at[5]])
		}
		rest = rest[at[1]:]
	}
}

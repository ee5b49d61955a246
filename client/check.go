package client

import (
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/parleychat/parley"
)

// checkExtras rejects what must not enter the outbox: the server would refuse it much later,
// and a FileStore would replace invalid UTF-8 silently.
func checkExtras(x Extras) error {
	for _, user := range x.Mentions {
		if !utf8.ValidString(user) {
			return fmt.Errorf("client: mention %.80q is not valid UTF-8: %w", user, parley.BadRequest)
		}
	}
	return checkMetadata(x.Metadata)
}

// checkMetadata accepts the empty string and JSON objects up to parley.MetadataMax bytes.
func checkMetadata(s string) error {
	switch {
	case s == "":
		return nil
	case len(s) > parley.MetadataMax:
		return fmt.Errorf("client: metadata is %d bytes, limit is %d: %w", len(s), parley.MetadataMax, parley.TooLarge)
	case !utf8.ValidString(s):
		return fmt.Errorf("client: metadata is not valid UTF-8: %w", parley.BadRequest)
	case !json.Valid([]byte(s)) || strings.TrimSpace(s)[0] != '{':
		return fmt.Errorf("client: metadata %.80q is not a JSON object: %w", s, parley.BadRequest)
	}
	return nil
}

// checkUTF8 names a field of a request that holds invalid UTF-8. It uses reflection, so call
// it only to explain a request that has failed wire.Request.Check.
func checkUTF8(m protoreflect.Message) (err error) {
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		check := func(v protoreflect.Value) {
			switch x := v.Interface().(type) {
			case protoreflect.Message:
				err = checkUTF8(x)
			case string:
				if !utf8.ValidString(x) {
					err = fmt.Errorf("%s is not valid UTF-8", field.Name())
				}
			}
		}
		if !field.IsList() {
			check(v)
		}
		for i := 0; err == nil && field.IsList() && i < v.List().Len(); i++ {
			check(v.List().Get(i))
		}
		return err == nil
	})
	return err
}

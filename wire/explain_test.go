package wire

import (
	"strings"
	"testing"
)

func TestInvalidTextIsNamed(t *testing.T) {
	binary := AppendRequest(nil, Binary, &Request{Create: &Create{Members: []string{"ann", "\xff"}}})
	for _, c := range []struct {
		protocol      Subprotocol
		payload, want string
	}{
		{JSON, `{"create":{"peer":"\ud83d\ude00 \\ud83d","title":"cut \ud83d"}}`, `title: \ud83d is half of a surrogate pair`},
		{JSON, `{"setProfile":{"name":"\uDE00"}}`, `name: \uDE00 is half`},
		{Binary, string(binary), "create.members: text is not valid UTF-8"},
	} {
		if _, err := new(RequestDecoder).Decode(c.protocol, []byte(c.payload)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, want %s", c.payload, err, c.want)
		}
	}
}

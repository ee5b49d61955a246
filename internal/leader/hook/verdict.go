package hook

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode"

	"github.com/parleychat/parley"
)

// verdict is what the body of a response says.
type verdict struct {
	allowed bool // it is valid JSON with "allow": true
	denied  bool // it has "allow": false, which overrules the rest
	reason  string
}

const byteOrderMark = "\ufeff"

// parseVerdict reads field by field. A denial therefore stands despite a second "allow" or a
// later syntax error, either of which a message can cause if the endpoint quotes it unescaped.
func parseVerdict(text []byte) (v verdict) {
	text = bytes.TrimPrefix(text, []byte(byteOrderMark))
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if first, _ := d.Token(); first != json.Delim('{') {
		return v
	}
	for d.More() {
		var value any
		key, err := d.Token()
		if err != nil || d.Decode(&value) != nil {
			break
		}
		switch name, _ := key.(string); strings.ToLower(name) {
		case "allow":
			allow, ok := value.(bool)
			v.allowed, v.denied = allow, v.denied || (ok && !allow)
		case "reason":
			v.reason, _ = value.(string)
		}
	}
	v.allowed = v.allowed && json.Valid(text)
	return v
}

// refusal returns the error for the sender of a denied message.
func (v verdict) refusal() error {
	reason := strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, v.reason))
	if reason == "" {
		return parley.Rejected
	}
	return rejection(strings.ToValidUTF8(reason[:min(len(reason), reasonMax)], ""))
}

// rejection is the endpoint's reason. It is the whole text of the error, because clients show it.
type rejection string

func (r rejection) Error() string { return string(r) }

func (rejection) Unwrap() error { return parley.Rejected }

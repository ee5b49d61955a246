package rules

import (
	"encoding/json"
	"testing"
)

func FuzzPollCardLikeJSON(f *testing.F) {
	for _, card := range []string{
		`{"type":"poll"}`, ` { "a" : [1,{"b":2}], "\u0074ype" : "p\u006Fll" }`, `{"type":"poll","type":1}`, `{"type":"a.b","type":"poll"}`,
		`{"type":["poll"]}`, `{"a":{"type":"poll"}}`, `{"a":"type","poll":1}`, `{"a":"\\","type":"poll"}`, `{"a":"\",\"type\":\"poll"}`,
		`{"type":"\\u0070oll"}`, `{"Type":"poll"}`, `{"type":"\`, `"`,
	} {
		f.Add(card)
	}
	f.Fuzz(func(t *testing.T, card string) {
		var members map[string]any
		if got := isPollCard(card); json.Unmarshal([]byte(card), &members) == nil && got != (members["type"] == "poll") {
			t.Errorf("%s: got %v", card, got)
		}
	})
}

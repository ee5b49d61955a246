package rest

import (
	"encoding/json"
	"testing"
)

func TestReplyPartKeepsHalvesOfSurrogatePairs(t *testing.T) {
	for quoted, want := range map[string]replyPart{
		`"\ude00 and \ud83d"`: {Low: 0xde00, Text: " and ", High: 0xd83d},
		`"\ud83d\ude00"`:      {Text: "😀"},
		`"\ude00\""`:          {Low: 0xde00, Text: `"`},
		`"\\ud83d"`:           {Text: `\ud83d`},
		`"a\ud83d."`:          {Text: "a\ufffd."},
		`null`:                {},
	} {
		var got replyPart
		if err := json.Unmarshal([]byte(quoted), &got); err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", quoted, got, err, want)
		}
	}
	if err := json.Unmarshal([]byte("\"\xf0\x9f\""), new(replyPart)); err == nil {
		t.Error("half of a UTF-8 character is accepted")
	}
}

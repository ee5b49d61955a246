package chat

import (
	"errors"
	"testing"

	"github.com/parleychat/parley"
)

func TestACardHasEachMemberOnceAndInLowerCase(t *testing.T) {
	for card, want := range map[string]error{
		`{"title":"cut \ud83d","more_2":{"Any":1}}`: nil,
		`{"title":"a","title":"b"}`:                 parley.BadCard,
		`{"title":"a","\u0074itle":"b"}`:            parley.BadCard,
		`{"title":"a","Title":"b"}`:                 parley.BadCard,
		`{"Title":"a"}`:                             parley.BadCard,
	} {
		if err := decodeCard(card, &linkCard{}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", card, err, want)
		}
	}
}

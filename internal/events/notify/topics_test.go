package notify

import (
	"bytes"
	"encoding/gob"
	"errors"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
)

func TestAnOlderShardSeesNoAddressWithATopic(t *testing.T) {
	sent := recipient{Devices: []chat.PushTarget{
		{PushAddress: parley.PushAddress{Address: "seller", Topic: "com.example.seller"}}, {PushAddress: parley.PushAddress{Address: "buyer"}},
	}}
	var older struct{ Devices []chat.PushTarget }
	var current recipient
	for _, into := range []any{&older, &current} {
		var b bytes.Buffer
		if err := errors.Join(gob.NewEncoder(&b).Encode(sent.packed()), gob.NewDecoder(&b).Decode(into)); err != nil {
			t.Fatal(err)
		}
	}
	if len(older.Devices) != 1 || older.Devices[0].Address != "buyer" {
		t.Errorf("an older shard sees %+v", older.Devices)
	}
	if got := current.unpacked().Devices; len(got) != 2 || got[1].Topic != "com.example.seller" {
		t.Errorf("a current shard sees %+v", got)
	}
}

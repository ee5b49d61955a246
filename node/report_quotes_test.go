package node

import (
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestQuoteIsStoredAsACopy(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob, _ := groupDevices(t, n)
	createRoom(&wire.Create{Peer: "bob"}, ann, bob)
	ann.seal(bob)
	ann.must(&wire.Request{Report: &wire.Report{Conversation: ann.room, Seqs: []uint64{bob.post("sealed")}, Quotes: []string{"insult"}}})
	list, err := n.service.Reports(t.Context(), 0, 1, 1)
	if err != nil || len(list) != 1 || list[0].Reason != "" || len(list[0].Copies) != 1 || string(list[0].Copies[0].Body) != "insult" {
		t.Errorf("the reports are %+v: %v", list, err)
	}
}

package deliver

import (
	"encoding/binary"
	"testing"

	"github.com/parleychat/parley"
)

func TestLatestWritersAreLimited(t *testing.T) {
	group := func(n uint32) (c parley.ConversationID) {
		binary.BigEndian.PutUint32(c[:], n)
		return c
	}
	var w latestWriters
	ann := parley.UserID{1}
	for n := range uint32(2*writersMax + 1) {
		w.set(group(n), ann)
	}
	if !w.of(group(0)).IsZero() || w.of(group(writersMax)) != ann || w.of(group(2*writersMax)) != ann {
		t.Error("want only the oldest groups to be forgotten")
	}
}

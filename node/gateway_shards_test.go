package node

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// syncAll runs one listing. It returns the last sequence of each conversation, and the last page.
func (d *device) syncAll(cursor []byte) (last map[string]uint64, page *wire.SyncPage) {
	d.t.Helper()
	last, giveUp := map[string]uint64{}, time.Now().Add(late)
	for page = (&wire.SyncPage{Cursor: cursor, More: true}); page.More; {
		m := d.persist(&wire.Request{Sync: &wire.Sync{Cursor: page.Cursor, Limit: 2}})
		page = m.SyncPage
		if page == nil || len(page.States) > 2 || page.Incarnation != d.conn.Welcome().Incarnation {
			d.t.Fatalf("sync: %v", m)
		} else if page.Unavailable && time.Now().Before(giveUp) { // a shard has lost its leader
			last, page = map[string]uint64{}, &wire.SyncPage{Cursor: cursor, More: true}
		}
		for _, s := range page.States {
			last[string(s.Conversation)] = s.Last
		}
	}
	return last, page
}

func TestGatewayRoutesAcrossASplit(t *testing.T) {
	t.Parallel()
	w := startShards(t, 3, 1, nil)
	ann, bob := connect(t, w.nodes[0], "ann", wire.Binary), connect(t, w.nodes[1], "bob", wire.JSON)
	var rooms [][]byte
	for halves := [2]int{}; halves[0] < 3 || halves[1] < 3; {
		room := ann.persist(&wire.Request{Create: &wire.Create{Title: "garden", Members: []string{"bob"}}}).GetState().GetConversation()
		halves[shard.Partition(parley.DefaultTenant, [16]byte(room), 8)/4]++
		rooms = append(rooms, room)
	}
	_, before := bob.syncAll(nil)

	// Sends are in flight to all conversations until the split is over.
	split := make(chan error, 1)
	go func() { split <- w.client().Shard(0).Split(t.Context(), 4) }()
	sent := uint32(0)
	for over := false; !over; {
		over, sent = len(split) > 0, sent+1
		var batch []*wire.Request
		for _, room := range rooms {
			q := ann.text(room, sent, fmt.Sprint(sent))
			ann.next++
			q.Id, batch = ann.next, append(batch, q)
		}
		w.check(ann.conn.Write(batch...))
		for _, q := range batch {
			m := ann.await("a receipt", func(m *wire.ServerMessage) bool { return m.ReplyTo == q.Id })
			if parley.Code(m.GetError().GetCode()).Retry() {
				m = ann.persist(q)
			}
			if m.GetSent().GetSeq() != uint64(sent)+1 {
				t.Fatalf("message %d: %v", sent, m)
			}
		}
	}
	w.check(<-split)
	w.awaitShards(2)

	want, marks := map[string]uint64{}, &wire.Acknowledge{}
	for _, room := range rooms {
		want[string(room)], marks.Marks = uint64(sent)+1, append(marks.Marks, &wire.Mark{Conversation: room, Read: uint64(sent) + 1})
	}
	if got, page := bob.syncAll(before.Cursor); !maps.Equal(got, want) || page.Authoritative {
		t.Errorf("a sync from before the split has %v, and ends with %v", slices.Collect(maps.Values(got)), page)
	}
	other := connect(t, w.nodes[2], "bob", wire.Binary)
	if got, page := other.syncAll(nil); !maps.Equal(got, want) || !page.Authoritative {
		t.Errorf("a full sync has %v, and ends with %v", slices.Collect(maps.Values(got)), page)
	}
	var listed []*wire.State
	for page := (*wire.ListPage)(nil); page == nil || len(page.Cursor) > 0; listed = append(listed, page.States...) {
		m := bob.persist(&wire.Request{List: &wire.GetList{Cursor: page.GetCursor(), Limit: 2}})
		page = m.ListPage
		if page == nil {
			t.Fatalf("list: %v", m)
		}
	}
	if len(listed) != len(rooms) || !slices.IsSortedFunc(listed, func(a, b *wire.State) int { return cmp.Compare(b.Active, a.Active) }) {
		t.Errorf("list: %v", listed)
	}
	unread := func(want int) {
		t.Helper()
		if m := bob.persist(&wire.Request{Badge: &wire.GetBadge{}}); m.Badge == nil || m.Badge.Unread != uint64(want) {
			t.Errorf("got %v, want %d unread messages", m, want)
		}
	}
	unread(int(sent) * len(rooms))
	wantCode(t, bob.persist(&wire.Request{Acknowledge: marks}), parley.OK)
	unread(0)

	for _, room := range rooms {
		wantCode(t, ann.persist(ann.text(room, sent+1, "last")), parley.OK)
		other.await("a push", func(m *wire.ServerMessage) bool {
			return m.GetMessage().GetText() == "last" && slices.Equal(m.Message.Conversation, room)
		})
	}
}

package client

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestUnreadMessagesAreEvictedFirst(t *testing.T) {
	store, s := NewMemoryStore(), newServer(t)
	o := testOptions(s, wire.Binary, store)
	o.HeldMax = 200
	d := start(t, o)
	e := s.greetSynced(77, 5, state(1, 0, 1, 0, 0, 0), state(2, 0, 1, 0, 0, 0))
	d.untilSynced()
	receive := func(n int, count uint64) {
		for seq := range count {
			e.push(push(message(n, seq+1)))
		}
		event(d, func(x Received) bool {
			return x.Conversation == room(n) && x.Messages[len(x.Messages)-1].Seq == parley.Seq(count)
		})
		if err := d.committed(); err != nil {
			t.Fatal(err)
		}
	}
	receive(1, 90)
	if err := d.MarkRead(room(1), 0); err != nil {
		t.Fatal(err)
	}
	receive(2, 500)
	viewed, _ := store.Messages(room(1), parley.SeqRange{From: 1, To: 500}, 500)
	unread, _ := store.Messages(room(2), parley.SeqRange{From: 1, To: 500}, 500)
	if len(viewed) != 90 || len(viewed)+len(unread) > o.HeldMax {
		t.Errorf("the store has %d viewed and %d unread messages", len(viewed), len(unread))
	}
	d.Client.mu.Lock()
	defer d.Client.mu.Unlock()
	if v := d.conversations[room(2)]; v.Unread() != 500 || v.durable != 500 {
		t.Errorf("%d are unread and %d count as delivered, want 500", v.Unread(), v.durable)
	}
}

package client

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// crashingStore counts the messages that are read, and fails every write after the first one with a draft.
type crashingStore struct {
	Store
	read    atomic.Int64
	crashed atomic.Bool
}

func (s *crashingStore) Messages(id parley.ConversationID, r parley.SeqRange, limit int) ([]Message, error) {
	page, err := s.Store.Messages(id, r, limit)
	s.read.Add(int64(len(page)))
	return page, err
}

func (s *crashingStore) Apply(changes *Changes) error {
	if s.crashed.Load() {
		return errors.New("crashed")
	}
	s.crashed.Store(len(changes.Drafts) > 0)
	return s.Store.Apply(changes)
}

func TestErasuresShareOnePassBetweenWrites(t *testing.T) {
	const size = 10_000
	group, all := room(9), parley.SeqRange{From: 1, To: size}
	changes := &Changes{Meta: &Meta{User: "ann", Incarnation: 5, NextDraft: 1}, Conversations: []Conversation{
		{ID: group, Kind: parley.Group, Version: 1, Incarnation: 5, Last: size, Tail: size, Counted: size, Held: ranges{all}},
	}}
	for i := range parley.Seq(size) {
		changes.Messages = append(changes.Messages, Message{Conversation: group, Seq: i + 1, From: fmt.Sprint("customer", i%4)})
	}
	memory := NewMemoryStore()
	if err := memory.Apply(changes); err != nil {
		t.Fatal(err)
	}
	store, s := &crashingStore{Store: memory}, newServer(t)
	d := start(t, testOptions(s, wire.Binary, store))
	d.Client.mu.Lock()
	for i := range 4 {
		for version, user := range []string{fmt.Sprint("customer", i), ""} {
			st := state(i+1, 0, 1, 0, 0, 0)
			st.Version, st.Peer.User = uint64(version+1), user
			d.takeState(room(i+1), st)
		}
	}
	d.enter(group, parley.KindText, []byte("hello"), Extras{})
	stored := d.change()
	d.Client.mu.Unlock()
	if err := d.await(stored); err != nil {
		t.Fatal(err)
	}
	_ = d.Close() // it reports the crash
	if n := store.read.Load(); n > 1000 {
		t.Fatalf("%d messages were read before the send", n)
	}

	named := func(m Message) bool { return m.From != "" }
	store.crashed.Store(false)
	d = start(t, testOptions(s, wire.Binary, store))
	shown, _, err := d.Messages(group, parley.SeqRange{From: size - 9})
	if err != nil || len(shown) != 10 || slices.ContainsFunc(shown, named) {
		t.Errorf("after a restart the client shows %+v, %v", shown, err)
	}
	testenv.Eventually(t, "the names have left the store", func() bool {
		saved, _ := memory.Load()
		return saved.Meta.Erasures == ""
	})
	if held, _ := memory.Messages(group, all, size); len(held) != size || slices.ContainsFunc(held, named) {
		t.Error("the store lacks a message, or still has a name")
	}
	if n := store.read.Load(); n > size+1000 {
		t.Errorf("%d messages were read to rewrite %d", n, size)
	}
}

package client

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

func TestErasedPeerLeavesNoName(t *testing.T) {
	for name, open := range map[string]func(*testing.T) Store{
		"file":   func(t *testing.T) Store { return openFile(t, filepath.Join(t.TempDir(), "s.db")) },
		"memory": func(*testing.T) Store { return NewMemoryStore() },
	} {
		t.Run(name, func(t *testing.T) {
			store, direct, group := open(t), room(1), room(2)
			bob := Member{User: "bob", Name: "bob b.", Picture: "bob.png", Role: parley.RoleMember}
			former := bob
			former.Role = 0
			err := store.Apply(&Changes{
				Meta: &Meta{User: "ann", Incarnation: 5, NextDraft: 1},
				Conversations: []Conversation{
					{ID: direct, Kind: parley.Direct, Members: []Member{bob}, Version: 1, Incarnation: 5},
					{ID: group, Kind: parley.Group, Members: []Member{former, {User: "cat"}}, Version: 1, Incarnation: 5, Left: true},
				},
				Messages: []Message{
					{
						Conversation: group,
						Seq:          1,
						From:         "cat",
						Kind:         parley.KindSystem,
						Event:        &SystemEvent{Type: parley.EventAdded, Users: []string{"bob"}},
					},
					{Conversation: group, Seq: 2, From: "bob", Kind: parley.KindText, Body: []byte("kept")},
					{Conversation: group, Seq: 3, From: "cat", Kind: parley.KindText, Extras: Extras{Mentions: []string{"bob"}}},
					{
						Conversation: group,
						Seq:          4,
						From:         "cat",
						Kind:         parley.KindText,
						Reactions:    []Reaction{{Emoji: "👍", Count: 1, Users: []string{"bob"}}},
					},
					{
						Conversation: group,
						Seq:          5,
						From:         "bob",
						Kind:         parley.KindSystem,
						At:           timeOf(10_000_000),
						Event:        &SystemEvent{Type: parley.EventLeft},
					},
					{Conversation: group, Seq: 6, From: "bob", Kind: parley.KindText, At: timeOf(99_000_000)}, // a new user of that name
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			s := newServer(t)
			d := start(t, testOptions(s, wire.Binary, store))
			e := s.greetSynced(77, 5, state(1, 0, 1, 0, 0, 0), &wire.State{Conversation: group[:], Left: true})
			e.push(push(message(1, 1)))
			d.untilReceived(direct, "1:m1")

			// The second message is not stored yet when the erasure arrives; what follows it is stale.
			erased := state(1, 2, 9, 0, 0, 0)
			erased.Peer.User = ""
			e.push(push(message(1, 2)), &wire.ServerMessage{State: erased}, push(message(1, 3)),
				&wire.ServerMessage{State: state(1, 1, 2, 0, 0, 0)},
				&wire.ServerMessage{Marks: &wire.MarksChanged{Conversation: direct[:], User: "bob", Delivered: 1}})
			d.untilReceived(direct, "1:m1 2:m2 3:m3")
			event(d, func(x Changed) bool { return x.Conversation.ID == direct && x.Conversation.Peer() == "" })

			saved, err := store.Load()
			if err != nil {
				t.Fatal(err)
			}
			one, err := store.Messages(direct, parley.SeqRange{From: 1, To: 9}, 9)
			if err != nil || len(one) != 3 {
				t.Fatalf("direct messages %+v, %v", one, err)
			}
			two, err := store.Messages(group, parley.SeqRange{From: 1, To: 9}, 9)
			if err != nil || len(two) != 6 || two[0].From != "cat" || two[1].Text() != "kept" || two[5].From != "bob" {
				t.Fatalf("group messages %+v, %v", two, err)
			}
			all, err := json.Marshal([]any{saved, one, two[:5], d.Conversations()})
			if err != nil || strings.Contains(string(all), "bob") {
				t.Errorf("the device holds %s, %v", all, err)
			}
		})
	}
}

func TestSendToErasedPeerFailsAlone(t *testing.T) {
	s := newServer(t)
	d := start(t, testOptions(s, wire.Binary, nil))
	e := s.greetSynced(77, 5, state(1, 0, 1, 0, 0, 0), state(2, 0, 1, 0, 0, 0))
	d.untilSynced()
	first, second := d.send(room(1), "one"), d.send(room(1), "two")
	q1, q2 := e.expectSend(77, 1, "one"), e.expectSend(77, 2, "two")
	e.refuse(q1, parley.UnknownUser, 0)
	e.refuse(q2, parley.RetryInOrder, 1)
	e.refuse(e.expectSend(77, 1, "two"), parley.UnknownUser, 0)
	wantErr(t, d.untilStatus(first.ID, Failed), parley.UnknownUser)
	wantErr(t, d.untilStatus(second.ID, Failed), parley.UnknownUser)
	other := d.send(room(2), "three")
	e.sent(e.expectSend(77, 1, "three"), 1)
	d.untilStatus(other.ID, Sent)
}

package node

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestNotesAndDeviceLists(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), nil)
	ann, bob := connectGroupDevice(t, n, "ann", 1), connectGroupDevice(t, n, "bob", 1)
	createRoom(&wire.Create{Peer: "bob"}, ann, bob)
	ann.seal(bob)
	seq := ann.post("hello")
	bob.must(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{{Conversation: bob.room, Delivered: seq}}}})

	data := bob.sealed("status")
	bob.must(&wire.Request{SendNote: &wire.SendNote{Conversation: bob.room, Data: data}})
	ann.await("the state", func(m *wire.ServerMessage) bool { return m.State.GetGroupEntries() == 2 })
	wantLog(t, ann.log(1, false), "1")
	page := ann.must(&wire.Request{GroupLog: &wire.GetGroupLog{Conversation: ann.room, From: 2, Notes: true}}).GroupLog
	wantLog(t, page, "2")
	if e := page.Entries[0]; !e.Note || e.From != "bob" || e.Delivered != seq || e.Seq != 0 || !bytes.Equal(e.Data, data) {
		t.Errorf("the note is %v", e)
	}

	wantLists := func(d *groupDevice, q *wire.GetDeviceLists, want ...*wire.DeviceList) {
		t.Helper()
		got := d.must(&wire.Request{GetDeviceLists: q}).DeviceLists.Lists
		if !slices.EqualFunc(got, want, func(a, b *wire.DeviceList) bool { return proto.Equal(a, b) }) {
			t.Errorf("the lists are %v, want %v", got, want)
		}
	}
	bobs := &wire.DeviceList{User: "bob", List: []byte("signed"), Version: 1}
	wantLists(bob, &wire.GetDeviceLists{}, &wire.DeviceList{User: "bob"})
	bob.must(&wire.Request{SetDeviceList: &wire.SetDeviceList{List: bobs.List}})
	bob.refused(&wire.Request{SetDeviceList: &wire.SetDeviceList{List: []byte("other")}}, parley.StaleEpoch)
	wantLists(bob, &wire.GetDeviceLists{}, bobs)
	wantLists(ann, &wire.GetDeviceLists{Conversation: ann.room, Users: []string{"nobody", "bob"}}, &wire.DeviceList{User: "nobody"}, bobs)
	ann.refused(&wire.Request{GetDeviceLists: &wire.GetDeviceLists{Users: []string{"bob"}}}, parley.BadRequest)

	bob.must(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}})
	if g := ann.group(); !g.Stale || len(g.Remove) != 1 || !bytes.Equal(g.Remove[0], bob.key) {
		t.Errorf("after bob's device was withdrawn, the group is %v", g)
	}
	ann.must(ann.rotate())

	// Refused notes count too, so the limit is reached without writing.
	large := &wire.Request{SendNote: &wire.SendNote{Conversation: ann.room, Data: make([]byte, 60<<10)}}
	for code := "too_large"; code != "overloaded"; code = ann.ask(large).GetError().GetName() {
		if code != "too_large" {
			t.Fatalf("a large note got %q", code)
		}
	}
	ann.post("messages have a limit of their own")
}

// wantNoteAndList expects what sendNoteAndList has stored for a user.
func (d *groupDevice) wantNoteAndList(user string) {
	d.t.Helper()
	page := d.must(&wire.Request{GroupLog: &wire.GetGroupLog{Conversation: d.room, Notes: true}}).GroupLog
	if !slices.ContainsFunc(page.Entries, func(e *wire.Entry) bool { return e.Note && bytes.HasSuffix(e.Data, []byte(user)) }) {
		d.t.Errorf("no note of %s in %v", user, page)
	}
	got := d.must(&wire.Request{GetDeviceLists: &wire.GetDeviceLists{Conversation: d.room, Users: []string{user}}}).DeviceLists
	if string(got.Lists[0].List) != user {
		d.t.Errorf("the list of %s is %v", user, got)
	}
}

func (d *groupDevice) sendNoteAndList() {
	d.t.Helper()
	d.must(&wire.Request{SendNote: &wire.SendNote{Conversation: d.room, Data: d.sealed(d.user)}})
	d.must(&wire.Request{SetDeviceList: &wire.SetDeviceList{List: []byte(d.user)}})
}

func TestNotesAndDeviceListsAcrossSplitsAndFailover(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	w := startRESTWorld(t, 3)
	var all []*groupDevice
	for _, user := range w.users {
		all = append(all, connectGroupDevice(t, w.nodes[0], user, 1))
	}
	createRoom(&wire.Create{Title: "Team", Members: w.users[1:]}, all...)
	all[0].seal(all[1:]...)
	for _, d := range all {
		d.sendNoteAndList()
	}
	w.splitInThirds()
	leader, _ := w.shardLeader(3)
	w.kill(leader)
	for _, user := range w.users {
		d := connectGroupDevice(t, w.nodes[(leader+1)%3], user, 1)
		d.room = all[0].room
		for _, other := range w.users {
			d.wantNoteAndList(other)
		}
		d.must(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}})
		if g := d.group(); !g.Stale || !slices.ContainsFunc(g.Remove, func(key []byte) bool { return bytes.Equal(key, d.key) }) {
			t.Errorf("after the device of %s was withdrawn, the group is %v", user, g)
		}
	}
}

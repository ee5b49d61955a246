package chat

import (
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func (w *world) wantLists(by Login, c parley.ConversationID, users []Login, lists string) {
	w.t.Helper()
	got, err := KeysOf(w.Service).MemberDeviceLists(w.t.Context(), by.Identity, c, ids(users))
	w.check(err)
	text := ""
	for _, l := range got {
		text += fmt.Sprintf("(%s %d)", l.List, l.Version)
	}
	if text != lists {
		w.t.Errorf("the lists are %s, want %s", text, lists)
	}
}

func TestDeviceListIsComparedAndSet(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann := w.user("ann")
	set := func(list string, version uint64) error {
		return KeysOf(w.Service).SetDeviceList(ctx, ann.Identity, []byte(list), version)
	}
	wantOwn := func(list string, version uint64) {
		t.Helper()
		if got, err := KeysOf(w.Service).DeviceList(ctx, ann.Identity); err != nil || string(got.List) != list || got.Version != version {
			t.Errorf("the list is %q of version %d (%v), want %q of version %d", got.List, got.Version, err, list, version)
		}
	}
	want(t, set("", 0), parley.BadRequest)
	want(t, set(string(make([]byte, rules.DeviceListMax+1)), 0), parley.TooLarge)
	want(t, set("first", 1), parley.StaleEpoch)
	wantOwn("", 0)
	want(t, set("first", 0), parley.OK)
	w.flush()
	w.restart()
	want(t, set("first", 0), parley.OK)
	want(t, set("rival", 0), parley.StaleEpoch)
	wantOwn("first", 1)
	want(t, set("second", 1), parley.OK)
	want(t, set("first", 0), parley.StaleEpoch)
	w.restart()
	wantOwn("second", 2)

	w.check((&Eraser{Service: w.Service, User: ann.Identity}).Begin(ctx))
	want(t, set("third", 2), parley.Revoked)
	w.check(w.Erase(ctx, ann.Identity, false))
	wantOwn("", 0)
}

func TestDeviceListAuthority(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cem, eve := w.keyedUser("ann"), w.keyedUser("bob"), w.keyedUser("cem"), w.keyedUser("eve")
	keys := KeysOf(w.Service)
	for name, u := range map[string]Login{"ann": ann, "bob": bob, "eve": eve} {
		w.check(keys.SetDeviceList(ctx, u.Identity, []byte(name), 0))
	}
	get := func(by Login, c parley.ConversationID, users ...parley.UserID) error {
		_, err := keys.MemberDeviceLists(ctx, by.Identity, c, users)
		return err
	}
	c := w.sealRoom(ann, w.group(ann, bob, cem)).c
	w.wantLists(ann, c, []Login{bob, eve, cem, {}, ann, bob}, "(bob 1)( 0)( 0)( 0)(ann 1)(bob 1)")
	want(t, get(eve, c, ann.User), parley.NotMember)
	want(t, get(ann, w.group(ann, eve), eve.User), parley.BadRequest)
	want(t, get(ann, rules.DeviceListsOf(eve.User), eve.User), parley.NotMember)
	want(t, get(ann, c, make([]parley.UserID, DeviceListsMax+1)...), parley.TooLarge)
	w.check(w.Remove(ctx, ann.Identity, c, bob.User))
	w.wantLists(ann, c, []Login{bob}, "( 0)")
	want(t, get(bob, c, ann.User), parley.NotMember)

	c = w.sealRoom(ann, w.direct(ann, bob)).c
	w.check(w.Block(ctx, ann.Identity, bob.User, true))
	w.wantLists(bob, c, []Login{ann}, "(ann 1)")
}

func TestShardsDeviceListsAndNotes(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	var u []Login
	for i, home := range []int{0, 1, 2, 1, 0} {
		u = append(u, f.on[home].keyedUser(f.subject(home)))
		f.check(KeysOf(f.on[home].Service).SetDeviceList(ctx, u[i].Identity, fmt.Append(nil, "list", i), 0))
	}
	w := f.on[2]
	r := w.sealRoom(u[0], f.create(2, parley.Group, u[0], u[1:4]...))
	w.wantLists(u[0], r.c, u, "(list0 1)(list1 1)(list2 1)(list3 1)( 0)")
	want(t, KeysOf(w.Service).SetDeviceList(ctx, u[1].Identity, []byte("not at home"), 1), parley.Unavailable)

	r.note(u[0], "stays")
	r.note(u[1], "goes")
	r.wantNotes(u[3], "stays", "goes")
	f.check(f.on[1].EraseAgain(ctx, []parley.Erasure{{User: u[1].User, Messages: true}}, nil))
	r.wantNotes(u[3], "stays")
	if list, err := KeysOf(f.on[1].Service).readList(ctx, u[1].User); err != nil || list.List != nil {
		t.Errorf("the erased user has the list %q: %v", list.List, err)
	}

	f.stop(1)
	_, err := KeysOf(w.Service).MemberDeviceLists(ctx, u[0].Identity, r.c, ids(u))
	want(t, err, parley.Unavailable)
}

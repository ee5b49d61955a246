package chat

import (
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// An erased user is unknown by his subject and his id, also after a restart; what he
// wrote stays, and his subject makes another user.
func TestErase(t *testing.T) {
	w := open(t, Options{})
	ctx := t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	room, err := w.CreateDirect(ctx, ann.Identity, bob.User)
	w.check(err)
	_, err = w.Send(ctx, bob.Identity, parley.Draft{Conversation: room, Stream: bob.Stream, Number: 1, Kind: parley.KindText, Body: []byte("x")})
	w.check(err)
	name := "Bob"
	_, err = w.SetProfile(ctx, bob.Identity, ProfileChange{Name: &name})
	w.check(err)
	for range 2 { // the second time there is nothing to do
		w.check(w.Erase(ctx, bob.Identity, false))
	}
	for range 2 {
		if _, ok := w.User(parley.DefaultTenant, "bob"); ok {
			t.Error("his subject leads to him")
		}
		if s, ok := w.Subject(bob.User); ok {
			t.Errorf("his id leads to %q", s)
		}
		if p, ok := w.Profile(bob.User); ok || p.Name != "" || len(w.Devices(bob.Identity)) > 0 {
			t.Errorf("there is still %+v", p)
		}
		page, err := w.History(ctx, ann.Identity, room, parley.SeqRange{From: 1, To: 9}, false)
		if err != nil || len(page.Items) != 1 || string(page.Items[0].Message.Body) != "x" {
			t.Errorf("Ann reads %+v, %v", page, err)
		}
		w.restart()
	}
	again, err := w.Enter(ctx, parley.DefaultTenant, "bob", [16]byte{})
	if err != nil || again.User == bob.User {
		t.Errorf("he is %v again, %v", again, err)
	}
}

// Who shut a token out keeps it out also where it comes without a device.
func TestEnterWithRevokedToken(t *testing.T) {
	w := open(t, Options{})
	ctx := t.Context()
	d := Device{ID: parley.DeviceID{1}, Token: [16]byte{2}, TokenExpires: w.clock.now().AddDate(1, 0, 0)}
	ann, err := w.Login(ctx, parley.DefaultTenant, "ann", d)
	w.check(err)
	if who, err := w.Enter(ctx, parley.DefaultTenant, "ann", d.Token); err != nil || who != ann.Identity {
		t.Errorf("%v, %v", who, err)
	}
	w.check(w.Revoke(ctx, ann.Identity, d.ID))
	if _, err := w.Enter(ctx, parley.DefaultTenant, "ann", d.Token); !errors.Is(err, parley.Revoked) {
		t.Errorf("the token is let in: %v", err)
	}
}

func TestInspect(t *testing.T) {
	strict.Test(t)
	w := open(t, Options{})
	ctx := t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c, err := w.CreateGroup(ctx, ann.Identity, "group", []parley.UserID{bob.User})
	w.check(err)
	i, err := w.Inspect(ctx, parley.DefaultTenant, c)
	if err != nil || i.Title != "group" || len(i.Members) != 2 || i.Last != 1 {
		t.Errorf("%+v, %v", i, err)
	}
	if _, err := w.Inspect(ctx, 7, c); !errors.Is(err, parley.NotMember) {
		t.Errorf("another tenant sees it: %v", err)
	}
}

// The operator deletes what its author could not, or no longer. It is gone as if he had done it.
func TestDeleteAny(t *testing.T) {
	w := open(t, Options{DeleteWindow: time.Hour})
	ctx := t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.direct(ann, bob)
	for _, text := range []string{"one", "two", "three"} {
		w.say(bob, c, text)
	}
	w.clock.pass(2 * time.Hour)
	want(t, w.Delete(ctx, bob.Identity, c, 1), parley.TooLate)
	w.check(w.DeleteAny(ctx, bob.Tenant, c, 1))
	w.check(w.Block(ctx, bob.Identity, ann.User, true))
	want(t, w.Delete(ctx, bob.Identity, c, 2), parley.NotAllowed)
	for range 2 { // the second time there is nothing to do
		w.check(w.DeleteAny(ctx, bob.Tenant, c, 2))
	}
	want(t, w.DeleteAny(ctx, 7, c, 3), parley.NotMember)
	for _, seq := range []parley.Seq{0, 4} {
		want(t, w.DeleteAny(ctx, bob.Tenant, c, seq), parley.BadRequest)
	}
	w.everywhere(func(when string) {
		for _, u := range []Login{ann, bob} {
			for i, it := range w.history(u, c) {
				if m := it.Message; m.Deleted != (i < 2) || m.Deleted != (len(m.Body) == 0) {
					t.Errorf("%s: %v reads %+v", when, u.User, m)
				}
			}
		}
		if st := w.state(ann, c); st.Unread() != 1 {
			t.Errorf("%s: %d unread", when, st.Unread())
		}
	})
}

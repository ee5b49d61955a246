package chat

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
)

// backUp copies the store. The result goes back to that copy, repeats entries, and returns those that it could not.
func (w *world) backUp() (restore func([]revocation.Entry) []string) {
	w.check(w.Close())
	backup, at := vfs.NewMem(), w.now()
	_, err := vfs.Clone(w.fs, backup, "data", "data")
	w.check(err)
	w.start()
	return func(entries []revocation.Entry) []string {
		w.fs = backup
		w.restart()
		_, lost, err := RevokeAgain(w.t.Context(), w.Service, entries, at)
		w.check(err)
		return lost
	}
}

func TestRestoreRepeatsTheDeletionsOfABan(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.publicRoom(ann, bob)
	old := w.say(bob, c, "old").Seq
	w.clock.pass(recentFor + time.Minute)
	w.say(bob, c, "spam")
	w.check(w.React(ctx, bob.Identity, c, old, "buy-my-coin"))
	restore := w.backUp()
	w.check(w.Ban(ctx, ann.Identity, c, bob.User, time.Time{}))
	w.check(w.DeleteRecent(ctx, ann.Identity, c, bob.User, nil))
	listed := len(w.revocationEntries())
	w.clock.pass(2 * recentFor)
	w.check(w.DeleteRecent(ctx, ann.Identity, c, bob.User, nil))
	if n := len(w.revocationEntries()); n != listed {
		t.Errorf("a repeat grew the list from %d entries to %d", listed, n)
	}
	lost := restore(w.revocationEntries())
	page, err := w.History(ctx, ann.Identity, c, parley.SeqRange{From: old, To: old + 1}, false)
	w.check(err)
	if kept, spam := page.Items[0].Message, page.Items[1].Message; kept.Deleted || len(kept.Reactions)+len(lost) > 0 || !spam.Moderated {
		t.Errorf("the old message is %+v and the spam %+v; not repeated: %q", kept.Amended, spam.Amended, lost)
	}
	_, err = w.Join(ctx, bob.Identity, PublicCode(c))
	want(t, err, parley.NotAllowed)
	w.check(w.Ban(ctx, ann.Identity, c, bob.User, time.Time{})) // it is still the staff's
}

func TestRestoreOfARoomThatBecamePrivate(t *testing.T) {
	for _, then := range []string{"stays private", "reopens", "loses an entry", "loses the list"} {
		t.Run(then, func(t *testing.T) {
			w, ctx := open(t, Options{}), t.Context()
			u, backend := w.users(9), parley.Identity{}
			c, departed, added, promoted := w.publicRoom(u[0], u[1:]...), u[1], u[2], u[3]
			restore := w.backUp()
			w.check(w.Leave(ctx, departed.Identity, c))
			w.check(w.Leave(ctx, added.Identity, c))
			w.check(w.SetRole(ctx, backend, c, promoted.User, parley.RoleAdmin))
			w.check(w.Control(ctx, backend, c, ControlChange{Public: new(false)}))
			w.check(w.Add(ctx, backend, c, added.User))
			w.check(w.Control(ctx, backend, c, ControlChange{Public: new(then == "reopens")}))
			entries := w.revocationEntries()
			switch i := slices.IndexFunc(entries, listsFollowers); then {
			case "loses an entry":
				entries = slices.Delete(entries, i, i+1)
			case "loses the list":
				entries = slices.DeleteFunc(entries, listsFollowers)
			}
			if lost := restore(entries); (len(lost) > 0) != strings.HasPrefix(then, "loses") {
				t.Errorf("not repeated: %q", lost)
			}
			seq := w.say(u[0], c, "after the restore").Seq
			for i, reader := range u {
				_, err := w.History(ctx, reader.Identity, c, parley.SeqRange{From: seq, To: seq}, false)
				if out := reader.User == departed.User && then == "stays private"; out != (err != nil) {
					t.Errorf("the read of user %d: %v", i, err)
				}
			}
		})
	}
}

func listsFollowers(e revocation.Entry) bool { return e.Kind == revocation.Followers }

func TestRoomThatClosesAgainListsOnlyACount(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	u := w.users(longListFrom)
	c := w.publicRoom(u[0], u[1:]...)
	for _, public := range []bool{false, false, true, false} {
		w.clock.pass(time.Second)
		w.check(w.Control(ctx, parley.Identity{}, c, ControlChange{Public: &public}))
	}
	listed := slices.DeleteFunc(w.revocationEntries(), func(e revocation.Entry) bool { return !listsFollowers(e) })
	if want := longListFrom/4 + 2; len(listed) != want {
		t.Errorf("%d entries list followers, want %d", len(listed), want)
	}
}

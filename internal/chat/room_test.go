package chat

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

var roomControls = ControlChange{Public: new(true), Permissions: map[parley.Permission]parley.Role{
	parley.MaySend: parley.RoleMember, parley.MayEdit: parley.RoleMember,
}}

func (w *world) publicRoom(owner Login, followers ...Login) parley.ConversationID {
	w.t.Helper()
	c, err := Create(w.t.Context(), w.Service, owner.Identity, Creation{
		Kind: parley.Channel, Title: "Final", Backend: true, ExternalID: "match", Controls: &roomControls,
	})
	w.check(err)
	for _, u := range followers {
		_, err := w.JoinRoom(w.t.Context(), u.Identity, "match")
		w.check(err)
	}
	return c
}

// withStillClock opens a world whose time moves only by clock.pass.
func withStillClock(t *testing.T, opts Options) *world {
	c := newClock()
	opts.Engine.Now = func() time.Time { return time.UnixMicro(c.micros.Load()) }
	w := open(t, opts)
	w.clock = c
	return w
}

// waitFor sends a message, and returns 0 or how long its sender is told to wait.
func (w *world) waitFor(from Login, c parley.ConversationID) time.Duration {
	w.t.Helper()
	d := parley.Draft{Conversation: c, Stream: from.Stream, Number: w.sent[sender{from.Stream, c}] + 1, Kind: parley.KindText}
	_, err := w.Send(w.t.Context(), from.Identity, d)
	if slow, ok := errors.AsType[*SlowModeError](err); ok {
		return slow.RetryAfter
	}
	w.check(err)
	w.sent[sender{from.Stream, c}]++
	return 0
}

func TestRoomRate(t *testing.T) {
	w := withStillClock(t, Options{})
	u := w.users(DefaultRoomRate + 2)
	owner, late, c := u[0], u[1], w.publicRoom(u[0], u[1:]...)
	for _, from := range u[2:] {
		w.say(from, c, "goal")
	}
	if got := w.waitFor(late, c); got != roomWaitMin || w.state(owner, c).Unread() != DefaultRoomRate {
		t.Errorf("in a full room the wait is %v, and %d messages are stored", got, w.state(owner, c).Unread())
	}
	w.say(owner, c, "staff are exempt")
	repeat := parley.Draft{Conversation: c, Stream: u[2].Stream, Number: 1, Kind: parley.KindText, Body: []byte("goal")}
	_, err := w.Send(t.Context(), u[2].Identity, repeat)
	w.check(err)
	w.clock.pass(700 * time.Millisecond)
	if own, other := w.waitFor(u[2], c), w.waitFor(late, c); own != 300*time.Millisecond || other != 0 {
		t.Errorf("a sender waits %v and another follower %v, want 300ms and 0s", own, other)
	}
}

func TestSlowedRoomStaysOpen(t *testing.T) {
	w := withStillClock(t, Options{})
	u := w.users(2)
	c := w.publicRoom(u[0], u[1])
	w.SlowRoom(c, time.Hour)
	if wait := w.waitFor(u[1], c); wait != roomWaitMin {
		t.Errorf("the wait is %v", wait)
	}
	w.say(u[0], c, "staff are exempt")
	w.clock.pass(roomWaitMin)
	w.say(u[1], c, "goal")
}

func TestEditsCannotFloodARoom(t *testing.T) {
	w := withStillClock(t, Options{})
	u := w.users(3)
	c := w.publicRoom(u[0], u[1:]...)
	w.say(u[1], c, "goal")
	seq, stored := w.state(u[0], c).Last, 0
	for i := range 2 * DefaultRoomRate {
		if err := w.Edit(t.Context(), u[1].Identity, c, seq, fmt.Append(nil, i)); !errors.Is(err, parley.SlowMode) {
			w.check(err)
			stored++
		}
	}
	if stored == 0 || stored > DefaultRoomRate/2 {
		t.Errorf("%d edits were stored at once", stored)
	}
	w.check(w.Edit(t.Context(), u[1].Identity, c, seq, fmt.Append(nil, stored-1))) // a repeat after a lost reply
	w.say(u[2], c, "others can still write")
	w.check(w.Delete(t.Context(), u[0].Identity, c, seq))
	if err := w.Edit(t.Context(), u[1].Identity, c, seq, []byte("late")); !errors.Is(err, parley.TooLate) {
		t.Errorf("the edit of a deleted message: %v", err)
	}
}

func TestBusyAccountsCannotTakeARoom(t *testing.T) {
	const seconds = 6
	w := withStillClock(t, Options{})
	u := w.users(1 + seconds + 2*DefaultRoomRate)
	quiet, busy, c := u[1:1+seconds], u[1+seconds:], w.publicRoom(u[0], u[1:]...)
	for second := range seconds {
		for range 20 {
			w.clock.pass(time.Second / 20)
			for _, from := range busy { // they ignore the wait, and are first at each free turn
				w.waitFor(from, c)
			}
		}
		if wait := w.waitFor(quiet[second], c); wait != 0 && second > 0 { // at first, nobody has written
			t.Errorf("after %d seconds, a new sender must wait %v", second+1, wait)
		}
	}
	if n := w.state(u[0], c).Unread(); n < seconds*DefaultRoomRate || n > (seconds+1)*DefaultRoomRate {
		t.Errorf("%d messages in %d seconds", n, seconds)
	}
}

func TestOwnerMakesARoom(t *testing.T) {
	w, ctx := open(t, Options{OwnerRooms: true}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c, err := w.CreateChannel(ctx, ann.Identity, "News")
	w.check(err)
	w.check(w.Control(ctx, ann.Identity, c, roomControls))
	_, err = w.Join(ctx, bob.Identity, PublicCode(c))
	w.check(err)
	w.say(bob, c, "hello")
	w.check(w.SetRole(ctx, ann.Identity, c, bob.User, parley.RoleAdmin))
	want(t, w.Control(ctx, bob.Identity, c, ControlChange{Public: new(false)}), parley.NotAllowed)
	w.check(w.Control(ctx, parley.Identity{}, c, ControlChange{Locked: new(true)}))
	want(t, w.Control(ctx, ann.Identity, c, ControlChange{Public: new(false)}), parley.NotAllowed)
}

func TestDeleteRecentKeepsOlderMessages(t *testing.T) {
	w, ctx := open(t, Options{RoomRate: -1}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.publicRoom(ann, bob)
	w.say(bob, c, "old")
	w.clock.pass(recentFor + time.Minute)
	first := w.say(bob, c, "spam").Seq
	for range eraseTogether {
		w.say(ann, c, "between")
	}
	last := w.say(bob, c, "spam").Seq
	w.check(w.Ban(ctx, ann.Identity, c, bob.User, time.Time{}))
	w.flush()
	w.restart() // the follower row is on disk
	want(t, w.DeleteRecent(ctx, bob.Identity, c, ann.User, nil), parley.NotMember)
	w.check(w.DeleteRecent(ctx, ann.Identity, c, bob.User, nil))
	for seq, deleted := range map[parley.Seq]bool{first - 1: false, first: true, first + 1: false, last: true} {
		page, err := w.History(ctx, ann.Identity, c, parley.SeqRange{From: seq, To: seq}, false)
		if w.check(err); page.Items[0].Message.Deleted != deleted {
			t.Errorf("message %d: deleted is %v", seq, !deleted)
		}
	}
}

func TestRoomCountsABlockedFollower(t *testing.T) {
	w := open(t, Options{})
	u := w.users(4)
	c := w.publicRoom(u[0], u[1:]...)
	w.check(w.Block(t.Context(), u[1].Identity, u[2].User, true))
	w.say(u[2], c, "blocked")
	w.say(u[3], c, "wanted")
	if st := w.state(u[1], c); st.Unread() != 2 || st.UnreadBlocked != 1 {
		t.Errorf("%d unread messages, of which %d are blocked", st.Unread(), st.UnreadBlocked)
	}
}

func TestRestoreOfARoom(t *testing.T) {
	w, ctx := open(t, Options{OwnerRooms: true}), t.Context()
	u := w.users(4)
	c, until := w.publicRoom(u[0], u[1:]...), w.now().Add(time.Hour)
	w.check(w.Leave(ctx, u[1].Identity, c))
	_, err := w.Join(ctx, u[1].Identity, PublicCode(c))
	w.check(err)
	w.check(w.Ban(ctx, u[0].Identity, c, u[2].User, until))
	w.check(w.Control(ctx, u[0].Identity, c, ControlChange{Public: new(false)}))
	w.check(w.Leave(ctx, u[3].Identity, c))
	entries := w.revocationEntries()
	kinds := []revocation.Kind{revocation.Ban, revocation.Removal, revocation.Public, revocation.Followers, revocation.Removal}
	if !slices.EqualFunc(entries, kinds, func(e revocation.Entry, k revocation.Kind) bool { return e.Kind == k }) {
		t.Fatalf("the list has %v, want %v", entries, kinds)
	}
	w.check(w.Control(ctx, u[0].Identity, c, roomControls)) // as in the backup
	w.check(w.Unban(ctx, u[0].Identity, c, u[2].User))
	_, _, err = RevokeAgain(ctx, w.Service, entries, time.Unix(0, 0))
	w.check(err)
	ends, err := w.BanEnds(ctx, u[0].Identity, c)
	if w.check(err); w.state(u[1], c).Controls.Public || !ends[u[2].User].Equal(until) {
		t.Errorf("after the restore: controls %+v, bans %v", w.state(u[1], c).Controls, ends)
	}
}

func TestRestoreKeepsStaffWhoReturnedToARoom(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	c := w.publicRoom(ann, bob)
	w.check(w.SetRole(ctx, ann.Identity, c, bob.User, parley.RoleAdmin))
	w.check(w.Leave(ctx, bob.Identity, c))
	_, err := w.Join(ctx, bob.Identity, PublicCode(c))
	w.check(err)
	_, _, err = RevokeAgain(ctx, w.Service, w.revocationEntries(), time.Unix(0, 0))
	w.check(err)
	w.say(bob, c, "still here")
}

// The moderation hook answers from these predictions.
func TestScreenKnowsFollowers(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob := w.user("ann"), w.user("bob")
	d := w.draft(bob, w.publicRoom(ann, bob), "hello")
	for _, stored := range []bool{false, true} {
		repeat, err := NewScreen(w.Service).Send(ctx, bob.Identity, &d)
		if w.check(err); repeat != stored {
			t.Errorf("repeat is %v, want %v", repeat, stored)
		}
		_, err = w.Send(ctx, bob.Identity, d)
		w.check(err)
	}
}

// BenchmarkRoomJoin has one user join and leave. Each join searches the row of bans.
func BenchmarkRoomJoin(b *testing.B) {
	for _, bans := range []int{0, rules.BansMax} {
		b.Run(fmt.Sprint("bans=", bans), func(b *testing.B) {
			w, ctx := open(b, Options{Engine: engine.Options{HeadSize: 64 << 20}}), b.Context()
			c, viewer := w.publicRoom(w.user("ann")), w.user("bob")
			for i := range bans {
				w.unlisted(c, rules.KindBan, rules.Ban{Conversation: c, User: parley.UserID{1, byte(i >> 8), byte(i)}, On: true}.AppendTo(nil))
			}
			for b.Loop() {
				_, err := w.Join(ctx, viewer.Identity, PublicCode(c))
				w.check(errors.Join(err, w.Leave(ctx, viewer.Identity, c)))
			}
		})
	}
}

package chat

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestInvitations(t *testing.T) {
	strict.Test(t)
	heard := &recorder{}
	w := open(t, Options{Deliverer: heard, GroupMax: 6})
	u := w.users(9)
	ctx := t.Context()
	c := w.group(u[0], u[1])
	w.say(u[0], c, "before")
	_, err := w.Invite(ctx, u[1].Identity, c, time.Time{}, 0)
	want(t, err, parley.NotAllowed)
	_, err = w.Invite(ctx, u[2].Identity, c, time.Time{}, 0)
	want(t, err, parley.NotMember)
	_, err = w.Invite(ctx, u[0].Identity, c, w.clock.now().Add(-time.Second), 0)
	want(t, err, parley.BadRequest)
	_, err = w.Invite(ctx, u[0].Identity, c, time.Time{}, -1)
	want(t, err, parley.BadRequest)
	_, err = w.Invite(ctx, u[0].Identity, w.direct(u[0], u[1]), time.Time{}, 0)
	want(t, err, parley.NotAllowed)
	i, err := w.Invite(ctx, u[0].Identity, c, w.clock.now().Add(time.Hour), 2)
	w.check(err)
	shown, err := w.LookAt(ctx, u[2].Identity, i.Code)
	if err != nil || shown.Title != "group" || shown.Members != 2 || shown.Conversation != c {
		t.Errorf("%+v, %v", shown, err)
	}
	w.everywhere(func(when string) {
		list, err := w.Invitations(ctx, u[0].Identity, c)
		if err != nil || len(list) != 1 || list[0].Code != i.Code || list[0].Left != 2 || list[0].By != u[0].User || !list[0].Expires.Equal(i.Expires.Truncate(time.Microsecond)) {
			t.Errorf("%s: %+v, %v", when, list, err)
		}
	})
	_, err = w.Invitations(ctx, u[1].Identity, c)
	want(t, err, parley.NotAllowed)
	heard.take()
	if got, err := w.Join(ctx, u[2].Identity, i.Code); err != nil || got != c {
		t.Errorf("%v, %v", got, err)
	}
	told := heard.take()
	if len(told) != 1 || len(told[0].To) != 3 || told[0].Message.Event.Type != parley.EventJoined || told[0].Message.From != u[2].User {
		t.Errorf("told %+v", told)
	}
	_, err = w.Join(ctx, u[2].Identity, i.Code) // again
	w.check(err)
	if st := w.state(u[2], c); st.Unread() != 0 || st.Role != parley.RoleMember {
		t.Errorf("who joined sees %+v", st)
	}
	if got := w.seen(u[2], c); len(got) != 1 {
		t.Errorf("who joined can read %v", got)
	}
	_, err = w.Join(ctx, u[3].Identity, i.Code)
	w.check(err)
	refused := func(what string, u Login, code string) {
		t.Helper()
		if _, err := w.Join(ctx, u.Identity, code); !errors.Is(err, parley.BadInvite) {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := w.LookAt(ctx, u.Identity, code); !errors.Is(err, parley.BadInvite) {
			t.Errorf("a look at %s: %v", what, err)
		}
	}
	refused("a code that is used up", u[4], i.Code)
	refused("no code", u[4], "")
	refused("a code of nothing", u[4], codeOf(parley.ConversationID{1}, [16]byte{1}))
	refused("a wrong code", u[4], codeOf(c, [16]byte{1}))
	i, err = w.Invite(ctx, u[0].Identity, c, w.clock.now().Add(time.Hour), 0)
	w.check(err)
	far := u[4]
	far.Tenant = 7
	refused("a code of another tenant", far, i.Code)
	w.clock.pass(time.Hour)
	refused("a code that has expired", u[4], i.Code)
	i, err = w.Invite(ctx, u[0].Identity, c, time.Time{}, 0)
	w.check(err)
	if list, err := w.Invitations(ctx, u[0].Identity, c); err != nil || len(list) != 1 {
		t.Errorf("%+v, %v", list, err)
	}
	for _, n := range []int{4, 5} {
		_, err = w.Join(ctx, u[n].Identity, i.Code)
		w.check(err)
	}
	_, err = w.Join(ctx, u[6].Identity, i.Code)
	want(t, err, parley.GroupFull)
	want(t, w.Uninvite(ctx, u[1].Identity, i.Code), parley.NotAllowed)
	w.check(w.Uninvite(ctx, u[0].Identity, i.Code))
	w.check(w.Uninvite(ctx, u[0].Identity, i.Code))
	want(t, w.Uninvite(ctx, u[0].Identity, "x"), parley.BadInvite)
	refused("a code that was taken back", u[6], i.Code)
	w.rowNow(c)
}

func TestInvitationsAreBounded(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.group(u[0], u[1])
	w.check(w.Govern(t.Context(), u[0].Identity, c, parley.MembersAdd))
	for n := range rules.InvitesMax {
		_, err := w.Invite(t.Context(), u[1].Identity, c, w.clock.now().Add(time.Hour), n) // by a member
		w.check(err)
	}
	_, err := w.Invite(t.Context(), u[0].Identity, c, time.Time{}, 0)
	want(t, err, parley.GroupFull)
	w.clock.pass(2 * time.Hour) // those that are over make room
	_, err = w.Invite(t.Context(), u[0].Identity, c, time.Time{}, 0)
	w.check(err)
}

// What a group says of itself, and what its members may do.
func TestInfoAndPolicies(t *testing.T) {
	w := open(t, Options{})
	u := w.users(5)
	ctx := t.Context()
	c := w.group(u[0], u[1])
	w.say(u[0], c, "before")
	want(t, w.Describe(ctx, u[1].Identity, c, "x"), parley.NotAllowed)
	want(t, w.Describe(ctx, u[2].Identity, c, "x"), parley.NotMember)
	want(t, w.Describe(ctx, u[0].Identity, c, strings.Repeat("x", rules.DescriptionMax+1)), parley.BadRequest)
	want(t, w.SetPicture(ctx, u[0].Identity, c, strings.Repeat("x", rules.PictureMax+1)), parley.BadRequest)
	want(t, w.Describe(ctx, u[0].Identity, c, "\xff"), parley.BadRequest)
	want(t, w.Govern(ctx, u[1].Identity, c, parley.MembersEdit), parley.NotAllowed)
	want(t, w.Govern(ctx, u[0].Identity, c, 1<<7), parley.BadRequest)
	w.check(w.Describe(ctx, u[0].Identity, c, strings.Repeat("x", rules.DescriptionMax)))
	last := w.state(u[0], c).Last
	w.check(w.Describe(ctx, u[0].Identity, c, strings.Repeat("x", rules.DescriptionMax))) // changes nothing
	if st := w.state(u[0], c); st.Last != last {
		t.Errorf("last %d after %d", st.Last, last)
	}
	w.check(w.Govern(ctx, u[0].Identity, c, parley.MembersEdit|parley.MembersAdd|parley.OpenHistory))
	w.check(w.SetPicture(ctx, u[1].Identity, c, "picture"))
	w.check(w.Rename(ctx, u[1].Identity, c, "another"))
	w.check(w.Add(ctx, u[1].Identity, c, u[2].User))
	w.everywhere(func(when string) {
		st := w.state(u[2], c)
		if st.Title != "another" || st.Picture != "picture" || st.Policy != parley.MembersEdit|parley.MembersAdd|parley.OpenHistory || st.Members != 3 || st.Unread() != 0 {
			t.Errorf("%s: %+v", when, st)
		}
		if text, err := w.Description(ctx, u[2].Identity, c); err != nil || len(text) != rules.DescriptionMax {
			t.Errorf("%s: description of %d bytes, %v", when, len(text), err)
		}
		if got := w.seen(u[2], c); len(got) != int(st.Last) {
			t.Errorf("%s: who came later can read %v", when, got)
		}
	})
	_, err := w.Description(ctx, u[3].Identity, c)
	want(t, err, parley.NotMember)
	// Who comes back sees what was while he was away, too.
	w.check(w.Leave(ctx, u[2].Identity, c))
	w.say(u[0], c, "meanwhile")
	w.check(w.Add(ctx, u[1].Identity, c, u[2].User))
	if got, last := w.seen(u[2], c), w.state(u[2], c).Last; len(got) != int(last) {
		t.Errorf("who came back can read %v of %d", got, last)
	}
	// With the history closed again he keeps what he has, and newcomers begin anew.
	w.check(w.Govern(ctx, u[0].Identity, c, parley.AdminsSend))
	w.check(w.Add(ctx, u[0].Identity, c, u[3].User))
	if got := fmt.Sprint(len(w.seen(u[2], c)), len(w.seen(u[3], c))); got != fmt.Sprint(int(w.state(u[0], c).Last), 1) {
		t.Errorf("they can read %s", got)
	}
	_, err = w.Send(ctx, u[1].Identity, w.draft(u[1], c, "x"))
	want(t, err, parley.NotAllowed)
	w.say(u[0], c, "news")
	want(t, w.Add(ctx, u[1].Identity, c, u[4].User), parley.NotAllowed)
}

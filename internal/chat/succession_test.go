package chat

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

func (w *world) suspend(u Login, on bool) {
	w.check(Admin{Service: w.Service}.Suspend(w.life, u.User, on))
}

func wantRoles(t *testing.T, w *world, c parley.ConversationID, users []Login, roles ...parley.Role) {
	t.Helper()
	for i, u := range users {
		if got := w.state(u, c).Role; got != roles[i] {
			t.Errorf("user %d is %v, want %v", i, got, roles[i])
		}
	}
}

func TestSuspendedUsersArePassedOver(t *testing.T) {
	const member, admin, owner = parley.RoleMember, parley.RoleAdmin, parley.RoleOwner
	w, ctx := open(t, Options{}), t.Context()
	users, backend := w.users(4), Admin{Service: w.Service}
	slices.SortFunc(users, func(a, b Login) int { return rules.CompareUsers(a.User, b.User) })
	suspended, ann, bob, cid := users[0], users[1], users[2], users[3]
	w.suspend(suspended, true)
	group := func(role parley.Role) parley.ConversationID {
		c := w.group(ann, suspended, cid)
		w.check(w.Add(ctx, ann.Identity, c, bob.User))
		w.check(w.SetRole(ctx, ann.Identity, c, suspended.User, role))
		return c
	}
	for _, role := range []parley.Role{member, admin, owner} {
		for _, remove := range []func(parley.ConversationID) error{
			func(c parley.ConversationID) error { return w.Leave(ctx, ann.Identity, c) },
			func(c parley.ConversationID) error { return backend.Ban(ctx, c, ann.User, true) },
		} {
			c := group(role)
			want(t, w.Remove(ctx, bob.Identity, c, ann.User), parley.NotAllowed)
			wantRoles(t, w, c, []Login{cid}, member)
			w.check(remove(c))
			wantRoles(t, w, c, []Login{suspended, bob, cid}, role, member, owner)
		}
	}

	c := group(owner)
	want(t, w.SetRole(ctx, ann.Identity, c, ann.User, admin), parley.NotAllowed)
	if err := w.SetRole(WithExplanations(ctx), ann.Identity, c, ann.User, admin); err == nil || !strings.Contains(err.Error(), "suspended") {
		t.Errorf("stepping down beside a suspended owner: %v", err)
	}
	w.check(w.SetRole(ctx, ann.Identity, c, bob.User, owner))
	w.check(w.SetRole(ctx, ann.Identity, c, ann.User, admin))

	c = w.group(ann, suspended)
	w.check(w.Leave(ctx, ann.Identity, c))
	wantRoles(t, w, c, []Login{suspended}, owner) // there is nobody else

	channel := func() parley.ConversationID {
		c, err := w.CreateChannel(ctx, ann.Identity, "news")
		w.check(err)
		return c
	}
	for _, empty := range []parley.ConversationID{w.group(ann), channel()} {
		w.check(w.Leave(ctx, ann.Identity, empty))
		w.check(backend.Add(ctx, empty, suspended.User, bob.User))
		wantRoles(t, w, empty, []Login{suspended, bob}, member, owner)
	}

	c, followed := group(admin), channel()
	w.check(w.Add(ctx, ann.Identity, followed, suspended.User, bob.User))
	w.check((&Eraser{Service: w.Service, User: ann.Identity}).run(ctx))
	wantRoles(t, w, c, []Login{cid}, owner)
	wantRoles(t, w, followed, []Login{bob}, owner)
}

func TestRetriedAddRepairsASuspendedOwner(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	users, backend := w.users(4), Admin{Service: w.Service}
	slices.SortFunc(users, func(a, b Login) int { return rules.CompareUsers(a.User, b.User) })
	suspended, ann, bob, cid := users[0], users[1], users[2], users[3]
	w.suspend(suspended, true)
	c, added := w.group(ann), []parley.UserID{suspended.User, bob.User}
	w.check(w.Leave(ctx, ann.Identity, c))
	// The server is killed after this command.
	w.check(w.appendTo(ctx, backend.Identity(), c, rules.KindAdd, rules.AppendDated(rules.AppendAdd(nil, c, parley.UserID{}, added))))

	// Nobody replaces a suspended owner because other members come or go.
	w.check(backend.Add(ctx, c, cid.User))
	w.check(w.Leave(ctx, cid.Identity, c))
	wantRoles(t, w, c, []Login{suspended, bob}, parley.RoleOwner, parley.RoleMember)

	w.check(backend.Add(ctx, c, added...))
	wantRoles(t, w, c, []Login{bob}, parley.RoleOwner)
}

// interrupted is a context that runs a function in one of the calls of Err.
type interrupted struct {
	context.Context
	calls int // until that one
	run   func()
}

func (c *interrupted) Err() error {
	c.calls--
	if c.calls == 0 {
		c.run()
	}
	return c.Context.Err()
}

// One owner leaves at each point at which the other's request checks its context.
func TestOwnersWhoLeaveAtOncePassOverASuspendedMember(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	users := w.users(4)
	suspended, ann, bob, cid := users[0], users[1], users[2], users[3]
	w.suspend(suspended, true)
	for point := 1; ; point++ {
		c := w.group(ann, bob, suspended, cid)
		w.check(w.SetRole(ctx, ann.Identity, c, bob.User, parley.RoleOwner))
		w.check(w.SetRole(ctx, ann.Identity, c, suspended.User, parley.RoleAdmin))
		during := &interrupted{ctx, point, func() { w.check(w.Leave(ctx, bob.Identity, c)) }}
		w.check(w.Leave(during, ann.Identity, c))
		if during.calls > 0 && point > 1 {
			return
		}
		wantRoles(t, w, c, []Login{suspended, cid}, parley.RoleAdmin, parley.RoleOwner)
	}
}

func TestSuspendedUsersInvitations(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	ann, bob, cid := w.user("ann"), w.user("bob"), w.user("cid")
	invitation, err := w.Invite(ctx, ann.Identity, w.group(ann, bob), time.Time{}, 0)
	w.check(err)
	w.suspend(ann, true)
	_, err = w.LookAt(ctx, cid.Identity, invitation.Code)
	want(t, err, parley.BadInvite)
	_, err = w.Join(ctx, cid.Identity, invitation.Code)
	want(t, err, parley.BadInvite)
	_, err = w.Join(ctx, bob.Identity, invitation.Code) // a member
	w.check(err)
	w.suspend(ann, false)
	_, err = w.Join(ctx, cid.Identity, invitation.Code)
	w.check(err)
}

// The request, the group and the suspended user are on three shards.
func TestSuspendedUserOfAnotherShard(t *testing.T) {
	f, ctx := newFleet(t, Options{}), t.Context()
	ann, bob, cid := f.user(0), f.user(2), f.user(0)
	c := f.create(1, parley.Group, ann, bob, cid)
	f.check(f.on[0].SetRole(ctx, ann.Identity, c, bob.User, parley.RoleAdmin))
	invitation, err := f.on[1].Invite(ctx, bob.Identity, c, time.Time{}, 0)
	f.check(err)
	f.on[2].suspend(bob, true)
	f.check(f.on[0].Leave(ctx, ann.Identity, c))
	wantRoles(t, f.on[1], c, []Login{bob, cid}, parley.RoleAdmin, parley.RoleOwner)
	_, err = f.on[0].Join(ctx, ann.Identity, invitation.Code)
	want(t, err, parley.BadInvite)
}

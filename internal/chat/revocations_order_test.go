package chat

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// revocationEntries returns the list in the order in which a restore reads it.
func (w *world) revocationEntries() (entries []revocation.Entry) {
	w.t.Helper()
	f, err := w.fs.Open(w.fs.PathJoin("data", revocation.File))
	w.check(err)
	text, err := io.ReadAll(f)
	w.check(err)
	w.check(f.Close())
	for _, line := range slices.DeleteFunc(slices.Sorted(strings.FieldsSeq(string(text))), revocation.IsSum) {
		e, ok := revocation.Parse(line)
		if !ok {
			w.t.Fatalf("invalid entry %q", line)
		}
		entries = append(entries, e)
	}
	return entries
}

func (w *world) wantLastEntry(kind revocation.Kind, of Login, value int64) {
	w.t.Helper()
	entries := w.revocationEntries()
	if e := entries[len(entries)-1]; e.Kind != kind || e.Target != of.User || e.Value != value {
		w.t.Fatalf("the last entry is the %s, want a %s of %v with value %d", e.Describe(), kind, of.User, value)
	}
}

// unlisted applies a command as for a caller who has gone before its entries were listed.
func (w *world) unlisted(c parley.ConversationID, kind uint8, body []byte) {
	w.t.Helper()
	r := w.raw(engine.Command{Partition: w.engine.Partition(parley.DefaultTenant, c), Tenant: parley.DefaultTenant, Kind: kind, Body: body})
	if r.Code != parley.OK || r.Repeat {
		w.t.Fatalf("command %d: %+v", kind, r)
	}
}

func TestRetryListsWhatTheLastEntryDoesNotSay(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	u := w.users(2)
	ann, bob, c, admin := u[0], u[1], w.group(u[0], u[1]), Admin{w.Service, parley.DefaultTenant}
	for _, role := range []parley.Role{parley.RoleAdmin, parley.RoleMember, parley.RoleAdmin} {
		w.check(w.SetRole(ctx, ann.Identity, c, bob.User, role))
	}
	w.unlisted(c, rules.KindRole, rules.AppendRole(nil, c, ann.User, bob.User, parley.RoleMember))
	for range 2 {
		w.check(w.SetRole(ctx, ann.Identity, c, bob.User, parley.RoleMember))
	}
	w.wantLastEntry(revocation.Role, bob, int64(parley.RoleMember))
	if n := len(w.revocationEntries()); n != 4 {
		t.Errorf("%d entries for 4 changes", n)
	}

	w.check(admin.Ban(ctx, c, bob.User, true))
	w.check(admin.Ban(ctx, c, bob.User, false))
	w.unlisted(c, rules.KindBan, append(rules.AppendActor(nil, c, bob.User), 1))
	w.check(admin.Ban(ctx, c, bob.User, true))
	w.wantLastEntry(revocation.Ban, bob, 0)
}

func TestLateEntryIsNotRememberedAsTheLast(t *testing.T) {
	var o revocationOrder
	for _, e := range []revocation.Entry{{Kind: revocation.Unban, At: 3}, {Kind: revocation.Unban, At: 1}, {Kind: revocation.Ban, At: 2}} {
		o.begin(e, false)
		o.stored([]revocation.Entry{e})
	}
	if !o.begin(revocation.Entry{Kind: revocation.Ban, At: 4}, true) {
		t.Error("the retry of a ban is not listed, although the last entry is an unban")
	}
}

func TestEntriesHaveTheOrderOfApply(t *testing.T) {
	w := open(t, Options{})
	bob := w.user("bob")
	applied := func(at int64) revocationTurn {
		return w.revocations.order.next(&engine.Batch{Commands: []engine.Command{{}}, Results: []engine.Result{{Time: at}}})
	}
	list := func(turn revocationTurn, kind revocation.Kind) {
		w.check(w.listRevocations(t.Context(), 0, turn, []revocation.Entry{{Kind: kind, Target: bob.User}}))
	}
	now := w.clock.now().UnixMicro()
	join, remove := applied(now), applied(now)
	list(remove, revocation.Removal)
	list(join, revocation.Rejoin)
	w.wantLastEntry(revocation.Removal, bob, 0)

	remove, join = applied(now+20), applied(now+10) // the join's Done is late
	list(remove, revocation.Removal)
	list(join, revocation.Rejoin)
	w.wantLastEntry(revocation.Removal, bob, 0)
}

func TestRetryListsAReturnToAGroup(t *testing.T) {
	for _, policy := range []parley.Policy{0, parley.OpenHistory} {
		w, ctx := open(t, Options{}), t.Context()
		u := w.users(3)
		ann, bob, c := u[0], u[1], w.group(u[0], u[1], u[2])
		w.check(w.Govern(ctx, ann.Identity, c, policy))
		w.check(w.Leave(ctx, bob.Identity, c))
		w.unlisted(c, rules.KindAdd, rules.AppendAdd(nil, c, ann.User, ids(u[1:2])))
		w.check(w.Add(ctx, ann.Identity, c, bob.User))
		w.check(w.Add(ctx, ann.Identity, c, u[2].User)) // has never left
		w.wantLastEntry(revocation.Rejoin, bob, 0)
	}
}

func TestReturnsToAChannelAreListed(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	u := w.users(3)
	ann, bob, cem := u[0], u[1], u[2]
	c, err := w.CreateChannel(ctx, ann.Identity, "news")
	w.check(err)
	w.check(w.Add(ctx, ann.Identity, c, bob.User, cem.User))
	w.check(Admin{w.Service, parley.DefaultTenant}.Ban(ctx, c, cem.User, true))
	w.check(w.Leave(ctx, bob.Identity, c))
	before := len(w.revocationEntries())
	want(t, w.Add(ctx, ann.Identity, c, cem.User, bob.User), parley.NotAllowed)
	w.wantLastEntry(revocation.Rejoin, bob, 0)
	if n := len(w.revocationEntries()) - before; n != 1 {
		t.Errorf("%d entries for one return", n)
	}

	w.check(w.Leave(ctx, bob.Identity, c))
	w.unlisted(c, rules.KindFollow, append(rules.AppendActor(nil, c, ann.User), bob.User[:]...))
	w.check(w.Add(ctx, ann.Identity, c, bob.User))
	w.wantLastEntry(revocation.Rejoin, bob, 0)

	w.restart()
	w.clock.pass(2 * followRetryWindow)
	w.say(ann, c, "later")
	before = len(w.revocationEntries())
	w.check(w.Add(ctx, ann.Identity, c, bob.User))
	if n := len(w.revocationEntries()) - before; n != 0 {
		t.Errorf("%d entries for a settled follower", n)
	}
}

func TestRestoreKeepsAMemberWhoReturnedAfterABan(t *testing.T) {
	w, ctx := open(t, Options{}), t.Context()
	u := w.users(3)
	ann, c, admin := u[0], w.group(u[0], u[1], u[2]), Admin{w.Service, parley.DefaultTenant}
	var entries []revocation.Entry
	add := func(who Login, kinds ...revocation.Kind) {
		for _, kind := range kinds {
			entries = append(entries, revocation.Entry{At: w.clock.now().UnixMicro(), Tenant: ann.Tenant, Kind: kind, Of: c, Target: who.User})
		}
	}
	add(u[1], revocation.Ban, revocation.Removal, revocation.Unban, revocation.Rejoin)
	add(u[2], revocation.Ban, revocation.Removal, revocation.Unban, revocation.Rejoin, revocation.Ban)
	_, lost, err := RevokeAgain(ctx, w.Service, entries, time.Unix(0, 0))
	w.check(err)
	bans, err := admin.Bans(ctx, c)
	w.check(err)
	if len(lost) != 0 || !slices.Equal(bans, ids(u[2:])) {
		t.Errorf("undone: %q, banned: %v", lost, bans)
	}
	_, err = w.Members(ctx, u[1].Identity, c)
	w.check(err)
	_, err = w.Members(ctx, u[2].Identity, c)
	want(t, err, parley.NotMember)
}

package node

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat"
)

func TestRestoreRepeatsTimedBansAndFreezes(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, now, disk := t.Context(), time.Now().Truncate(time.Second), vfs.NewCrashableMem()
	open := func(fs vfs.FS, hours time.Duration, rules int) chat.Admin {
		clock := func() time.Time { return now.Add(hours * time.Hour) }
		s, err := chat.OpenAtAnyRules(fs, "data",
			chat.Options{Rules: rules, Engine: engine.Options{Partitions: 2, HeadSize: 1 << 20, Now: clock, Logger: quiet()}})
		check(err)
		return chat.Admin{Service: s}
	}
	a := open(disk, 0, 5) // the backup precedes timed bans
	enter := func(name string) parley.UserID {
		who, err := a.Service.Enter(ctx, 0, name, [16]byte{})
		check(err)
		return who.User
	}
	timed, lapsed, shortened, extended := enter("timed"), enter("lapsed"), enter("shortened"), enter("extended")
	g, err := a.Service.CreateGroup(ctx, parley.Identity{User: enter("ann")}, "G", []parley.UserID{timed, lapsed, extended})
	check(err)
	check(a.Ban(ctx, g, shortened, true))
	owner := parley.Identity{User: enter("ann")}
	controlled, err := a.Service.CreateGroup(ctx, owner, "C", []parley.UserID{timed, lapsed, shortened, extended})
	check(err)
	check(a.Service.Close())
	backup := disk.CrashClone(vfs.CrashCloneCfg{})

	a = open(disk, 1, 0)
	end := now.Add(9 * time.Hour)
	check(a.BanUntil(ctx, g, timed, end))
	for _, u := range []parley.UserID{lapsed, shortened, extended, enter("newer than the backup")} {
		check(a.BanUntil(ctx, g, u, now.Add(2*time.Hour)))
	}
	check(a.Ban(ctx, g, extended, true))
	check(a.Service.Control(ctx, a.Identity(), g, chat.ControlChange{Frozen: new(true)}))
	check(a.Service.Silence(ctx, a.Identity(), controlled, timed, end))
	check(a.Service.Silence(ctx, a.Identity(), controlled, lapsed, now.Add(2*time.Hour)))
	check(a.Service.Silence(ctx, a.Identity(), controlled, shortened, end))
	check(a.Service.Silence(ctx, a.Identity(), controlled, shortened, time.Time{}))
	check(a.Service.Silence(ctx, owner, controlled, extended, end))
	type roles = map[parley.Permission]parley.Role
	for _, change := range []chat.ControlChange{
		{Locked: new(true), SlowMode: new(time.Minute)},
		{Permissions: roles{parley.MayAttach: parley.RoleAdmin, parley.MayReact: parley.RoleAdmin, parley.MayInvite: parley.RoleMember}},
		{Permissions: roles{parley.MayReact: 0}},
	} {
		check(a.Service.Control(ctx, a.Identity(), controlled, change))
	}
	check(a.Service.Close())
	f, err := disk.Open("data/" + revocation.File)
	check(err)
	defer f.Close()
	text, err := io.ReadAll(f)
	check(err)
	var entries []revocation.Entry
	for line := range strings.FieldsSeq(string(text)) {
		if e, ok := revocation.Parse(line); ok {
			entries = append(entries, e)
		}
	}

	a = open(backup, 3, 0)
	defer func() { check(a.Service.Close()) }()
	_, lost, err := chat.RevokeAgain(ctx, a.Service, entries, now.Add(time.Minute))
	check(err)
	ends, err := a.BanEnds(ctx, g)
	check(err)
	if never, banned := ends[extended]; len(lost) > 0 || len(ends) != 2 || !ends[timed].Equal(end) || !banned || !never.IsZero() {
		t.Errorf("the bans end at %v, and %q is lost; want one until %v and a permanent one", ends, lost, end)
	}
	if group, err := a.Service.Inspect(ctx, 0, g); err != nil || len(group.Members) != 1 || !group.Controls.FrozenByBackend {
		t.Errorf("the group is %+v, %v; want it frozen, and with only its owner", group, err)
	}
	group, err := a.Service.Inspect(ctx, 0, controlled)
	check(err)
	want := parley.Controls{Locked: true, SlowMode: time.Minute}
	want.Permissions[parley.MayAttach] = parley.RoleAdmin
	if group.Controls != want {
		t.Errorf("the controls are %+v, want %+v", group.Controls, want)
	}
	for _, m := range group.Members {
		if m.SilencedUntil.Equal(end) != (m.User == timed || m.User == extended) {
			t.Errorf("%v is silenced until %v; want only %v and %v silenced", m.User, m.SilencedUntil, timed, extended)
		}
	}
}

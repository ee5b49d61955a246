package chat

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/testenv"
)

// The same command is decided differently before and after the upgrade, and a replay of
// the whole log decides both as they were.
func TestUpgradeInTheMiddleOfALog(t *testing.T) {
	w := open(t, Options{Rules: rules.Version1})
	ctx, u := t.Context(), w.users(2)
	before, after := w.group(u[0], u[1]), w.group(u[0], u[1])
	w.check(w.appendTo(ctx, u[0].Identity, before, rules.KindRole, rules.AppendRole(nil, before, u[0].User, u[0].User, parley.RoleMember)))
	thai := strings.Repeat("ก", rules.TitleMax)
	ban := engine.Command{
		Partition: w.engine.Partition(0, after),
		Kind:      rules.KindBan,
		Body:      append(rules.AppendActor(nil, after, u[1].User), 1),
	}
	if r := w.raw(ban); r.Code != parley.Unsupported {
		t.Fatalf("a ban under version 1: %v", r.Code)
	}

	w.opts.Rules = 0
	w.restart()
	want(t, w.SetRole(ctx, u[0].Identity, after, u[0].User, parley.RoleMember), parley.NotAllowed)
	w.check(w.Rename(ctx, u[0].Identity, after, thai))
	live, err := w.Engine().Hash()
	w.check(err)

	w.opts.Rules = rules.Version1 // cannot go back
	w.restart()
	if replayed, err := w.Engine().Hash(); err != nil || replayed != live {
		t.Errorf("the replay reached another state: %v", err)
	}
	if last := w.state(u[0], before).Last; last != 2 {
		t.Errorf("the demotion under version 1 was not replayed: last message is %d", last)
	}
	if banned, err := (Admin{Service: w.Service}).Bans(ctx, after); err != nil || len(banned) != 0 {
		t.Errorf("the rejected ban was applied by the replay: %v, %v", banned, err)
	}
	w.check(SetMetadata(ctx, w.Service, u[0].Identity, after, `{"a":1}`))
}

func TestUpgradeIsLogged(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	w := open(t, Options{Rules: rules.Version7})
	w.check(err)
	defer log.Close()
	w.opts.Engine.Logger = slog.New(slog.NewTextHandler(log, nil))
	for _, step := range []struct{ rules, enabled, warned int }{{rules.Version7, 0, 0}, {0, 1, 0}, {0, 1, 0}, {rules.Version7, 1, 1}} {
		w.opts.Rules = step.rules
		w.restart()
		logged, err := os.ReadFile(log.Name())
		w.check(err)
		text := string(logged)
		if strings.Count(text, "rules version enabled") != step.enabled || strings.Count(text, "is already enabled") != step.warned {
			t.Fatalf("after the step %+v, the log has:\n%s", step, text)
		}
	}
}

func TestInterruptedUpgradeIsCompleted(t *testing.T) {
	w := open(t, Options{Rules: rules.Version1})
	w.check(engine.RequireRules(w.engine, rules.Version2))
	w.raw(engine.Command{Partition: 1, Kind: rules.KindRules, Body: rules.AppendU32(nil, rules.Version2)})
	w.restart()
	for p := range w.engine.Partitions() {
		w.engine.View(parley.PartitionID(p), func(v *engine.View) {
			if got := rules.VersionOf(v.Find(rules.VersionKey)); got != rules.Version2 {
				t.Errorf("partition %d has version %d", p, got)
			}
		})
	}
}

func TestNewerRulesAreRefused(t *testing.T) {
	w := open(t, Options{})
	w.check(engine.RequireRules(w.engine, NewestRules+1))
	w.check(w.Close())
	if _, err := Open(w.fs, "data", w.opts); !errors.Is(err, engine.ErrNewerRules) {
		t.Errorf("a store of a newer release: %v", err)
	}
}

func TestRulesOutsideTheServedRangeAreRefused(t *testing.T) {
	fs := vfs.NewMem()
	for version, named := range map[int]string{-1: "unknown", 1: "0.7.0", OldestRules - 1: "0.7.0", NewestRules + 1: "unknown"} {
		if _, err := Open(fs, "data", Options{Rules: version}); err == nil || !strings.Contains(err.Error(), named) {
			t.Errorf("version %d: got %v, want an error with %q", version, err, named)
		}
	}
	if names, err := fs.List("/"); err != nil || len(names) > 0 {
		t.Errorf("the refusals have left %q: %v", names, err)
	}
}

func TestRequireNamesTheMissingVersion(t *testing.T) {
	w := open(t, Options{})
	w.check(w.require(NewestRules, "a nudge"))
	err := w.require(NewestRules+1, "a nudge")
	if !errors.Is(err, parley.Unsupported) || !strings.Contains(err.Error(), fmt.Sprint("a nudge needs rules version ", NewestRules+1)) {
		t.Errorf("got %v", err)
	}
}

func TestOldStoreOpensAtOldestRulesOrLater(t *testing.T) {
	for version := rules.Version1; version < OldestRules; version++ {
		for _, restoring := range []bool{false, true} {
			w := open(t, Options{Rules: version})
			w.opts.Rules, w.opts.Engine.Restoring = 0, restoring
			w.restart()
			if got := w.readRules(); slices.Min(got) < OldestRules {
				t.Errorf("from version %d, restoring %t: the partitions have the versions %v", version, restoring, got)
			}
		}
	}
}

func TestOldStoreOnAFullDisk(t *testing.T) {
	const reserve = 1 << 30
	w := open(t, Options{Rules: OldestRules - 1, Engine: engine.Options{ReserveBytes: reserve}})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	sent := w.say(u[0], c, "stays")
	w.check(w.Close())
	w.opts.Rules = 0
	setFree := func(bytes uint64) {
		w.fs.(*vfs.MemFS).TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 1 << 40})
	}

	setFree(512 << 10) // enough to open the catalogue, but not to write to it
	if _, err := Open(w.fs, "data", w.opts); !errors.Is(err, parley.DiskFull) || !strings.Contains(err.Error(), "free disk space") {
		t.Fatalf("without the reserve: %v", err)
	}
	setFree(reserve - 1)
	w.start()
	if last := w.state(u[1], c).Last; !w.has(OldestRules) || last != sent.Seq {
		t.Errorf("within the reserve: rules version %d, and last message %d of %d", w.rules.Load(), last, sent.Seq)
	}
}

// olderMachine is the machine of the release before OldestRules.
type olderMachine struct{ *Machine }

func (olderMachine) NewestRules() uint32 { return OldestRules - 1 }

func TestRefusedRulesLeaveTheStoreToTheOlderRelease(t *testing.T) {
	const reserve = 1 << 30
	w := open(t, Options{Rules: OldestRules - 1, Engine: engine.Options{ReserveBytes: reserve}})
	setFree := func(bytes uint64) {
		w.fs.(*vfs.MemFS).TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: bytes, TotalBytes: 1 << 40})
	}
	setFree(reserve / 4) // enough for the catalogue, but not for a command
	testenv.Eventually(t, "the engine to notice the full disk", func() bool { return w.engine.Health().ReadOnly })
	if err := RaiseRules(t.Context(), w.Service, OldestRules); !errors.Is(err, parley.DiskFull) {
		t.Fatalf("got %v, want %v", err, parley.DiskFull)
	}
	w.check(w.Close())
	e, err := engine.Open(w.fs, "data", olderMachine{rules.NewMachine(0)}, w.opts.Engine)
	w.check(err)
	w.check(e.Close())
}

// Under version 6, any admin could forbid leaving. Such a rule binds after the upgrade until a member blocks its
// admin, and for good once the backend has locked or repeated it.
func TestRuleAgainstLeavingFromVersion6(t *testing.T) {
	w := open(t, Options{Rules: rules.Version6})
	ctx, backend, eve, bob, cem := t.Context(), parley.Identity{}, w.user("eve"), w.user("bob"), w.user("cem")
	rule := func(role parley.Role) ControlChange {
		return ControlChange{Permissions: map[parley.Permission]parley.Role{parley.MayLeave: role}}
	}
	cases := []struct {
		name          string
		role          parley.Role
		before, after *ControlChange // by the backend
		afterBlock    error
		made          []parley.ConversationID
	}{
		{name: "frozen", role: parley.RoleNobody, before: &ControlChange{Frozen: new(true)}},
		{name: "another control", role: parley.RoleOwner, after: &ControlChange{SlowMode: new(5 * time.Second)}},
		{name: "locked", role: parley.RoleNobody, before: &ControlChange{Locked: new(true)}, afterBlock: parley.NotAllowed},
		{name: "repeated", role: parley.RoleNobody, after: new(rule(parley.RoleNobody)), afterBlock: parley.NotAllowed},
	}
	for i, x := range cases {
		channel, err := w.CreateChannel(ctx, eve.Identity, "news")
		w.check(err)
		w.check(w.Add(ctx, eve.Identity, channel, bob.User, cem.User))
		cases[i].made = []parley.ConversationID{w.group(eve, bob, cem), channel}
		for _, c := range cases[i].made {
			w.check(w.Control(ctx, eve.Identity, c, rule(x.role)))
			if x.before != nil {
				w.check(w.Control(ctx, backend, c, *x.before))
			}
		}
	}
	w.opts.Rules = 0
	w.restart()
	w.check(w.Block(ctx, bob.Identity, eve.User, true))
	w.check(w.Block(ctx, cem.Identity, bob.User, true)) // who is no admin
	for _, x := range cases {
		for _, c := range x.made {
			if x.after != nil {
				w.check(w.Control(ctx, backend, c, *x.after))
			}
			want(t, w.Leave(ctx, cem.Identity, c), parley.NotAllowed)
			if err := w.Leave(ctx, bob.Identity, c); !errors.Is(err, x.afterBlock) {
				t.Errorf("%s: leaving after a block returns %v, want %v", x.name, err, x.afterBlock)
			}
		}
	}
}

func TestUpgradeClosesConversationsOfErasedUsers(t *testing.T) {
	w := open(t, Options{Rules: rules.Version1})
	ctx, u := t.Context(), w.users(3)
	erased, other := w.direct(u[0], u[1]), w.direct(u[0], u[2])
	w.check(w.Erase(ctx, u[1].Identity, false))
	w.say(u[0], erased, "version 1 cannot close it")

	w.opts.Rules = 0
	w.restart()
	_, err := w.Send(ctx, u[0].Identity, w.draft(u[0], erased, "hello?"))
	want(t, err, parley.UnknownUser)
	w.say(u[0], other, "still open")
}

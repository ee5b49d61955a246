package chat

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/rules"
)

// The same command is decided differently before and after the upgrade, and a replay of
// the whole log decides both as they were.
func TestUpgradeInTheMiddleOfALog(t *testing.T) {
	w := open(t, Options{Rules: rules.Version1})
	ctx, u := t.Context(), w.users(2)
	before, after := w.group(u[0], u[1]), w.group(u[0], u[1])
	w.check(w.SetRole(ctx, u[0].Identity, before, u[0].User, parley.RoleMember))
	thai := strings.Repeat("ก", rules.TitleMax)
	want(t, w.Rename(ctx, u[0].Identity, after, thai), parley.Unsupported)
	want(t, SetMetadata(ctx, w.Service, u[0].Identity, after, `{"a":1}`), parley.Unsupported)
	want(t, Admin{Service: w.Service}.Ban(ctx, after, u[1].User, true), parley.Unsupported)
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
	if _, err := Open(w.fs, "other", Options{Rules: NewestRules + 1}); err == nil {
		t.Error("an unknown version was accepted as an option")
	}
}

func TestUpgradeClosesConversationsOfErasedUsers(t *testing.T) {
	w := open(t, Options{Rules: rules.Version1})
	ctx, u := t.Context(), w.users(3)
	erased, other := w.direct(u[0], u[1]), w.direct(u[0], u[2])
	w.check((&Eraser{Service: w.Service, User: u[1].Identity}).run(ctx))
	w.check(w.Erase(ctx, u[1].Identity, false))
	w.say(u[0], erased, "version 1 cannot close it")

	w.opts.Rules = 0
	w.restart()
	_, err := w.Send(ctx, u[0].Identity, w.draft(u[0], erased, "hello?"))
	want(t, err, parley.UnknownUser)
	w.say(u[0], other, "still open")
}

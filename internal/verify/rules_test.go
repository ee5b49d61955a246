package verify_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/segment"
)

func openWithRules(t *testing.T, fs vfs.FS, version int) *chat.Service {
	t.Helper()
	s, err := chat.OpenAtAnyRules(fs, dir, chat.Options{
		Rules:  version,
		Engine: engine.Options{Partitions: 1, HeadSize: 192 << 10, Logger: slog.New(slog.DiscardHandler)},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() }) // some tests have closed it
	return s
}

// undated is a service whose add, join and role commands are those of its rules version, which dates them from 5 on.
type undated struct {
	*chat.Service
	version int
}

func (s undated) apply(ctx context.Context, tenant parley.TenantID, kind uint8, body []byte) error {
	if s.version >= rules.Version5 {
		body = rules.AppendDated(body)
	}
	p := s.Engine().Partition(tenant, parley.ConversationID(body))
	c := engine.Command{Partition: p, Kind: kind, Version: rules.CommandVersion, Tenant: tenant, Body: body}
	results, err := s.Engine().AppendWait(ctx, c)
	if err == nil && results[0].Code != parley.OK {
		return results[0].Code
	}
	return err
}

func (s undated) Add(ctx context.Context, by parley.Identity, c parley.ConversationID, users ...parley.UserID) error {
	if c.IsChannel() {
		return s.Service.Add(ctx, by, c, users...)
	}
	return s.apply(ctx, by.Tenant, rules.KindAdd, rules.AppendAdd(nil, c, by.User, users))
}

func (s undated) SetRole(ctx context.Context, by parley.Identity, c parley.ConversationID, who parley.UserID, role parley.Role) error {
	return s.apply(ctx, by.Tenant, rules.KindRole, rules.AppendRole(nil, c, by.User, who, role))
}

func (s undated) Join(ctx context.Context, by parley.Identity, code string) (parley.ConversationID, error) {
	b, err := base64.RawURLEncoding.DecodeString(code)
	if err != nil {
		return parley.ConversationID{}, err
	}
	c := parley.ConversationID(b)
	return c, s.apply(ctx, by.Tenant, rules.KindJoin, append(rules.AppendActor(nil, c, by.User), b[len(c):]...))
}

func soundModel(t *testing.T, disk *vfs.MemFS) *verify.Model {
	t.Helper()
	defer strict.Check(t)
	r, err := verify.Folder(disk.CrashClone(vfs.CrashCloneCfg{}), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Flaws) > 0 {
		t.Fatalf("%q", r.Flaws)
	}
	return r.Model
}

// What version 1 allowed and version 2 forbids stays valid, in the log and in segments.
func TestUpgradedStore(t *testing.T) {
	ctx, disk := t.Context(), vfs.NewCrashableMem()
	ann, bob, cid := parley.Identity{User: parley.UserID{1}}, parley.Identity{User: parley.UserID{2}}, parley.Identity{User: parley.UserID{3}}
	s := undated{openWithRules(t, disk, 1), 1}
	var group parley.ConversationID
	var invitation chat.Invitation
	join := func(u parley.Identity) func() error {
		return func() error { _, err := s.Join(ctx, u, invitation.Code); return err }
	}
	for _, do := range []func() error{
		func() (err error) { group, err = s.CreateGroup(ctx, ann, "group", nil); return err },
		func() (err error) { invitation, err = s.Invite(ctx, ann, group, time.Time{}, 0); return err },
		func() error { return s.SetRole(ctx, ann, group, ann.User, parley.RoleAdmin) }, // the only owner
		func() error { return s.Leave(ctx, ann, group) },
		join(bob), // an empty group
		join(cid),
		func() error { return s.Leave(ctx, cid, group) }, // no owner leaves, so there is no heir
	} {
		insist(t, do)
	}
	check := func(when string, version uint32, role parley.Role) {
		t.Helper()
		m := soundModel(t, disk)
		if got := m.Conversations[group].Members[bob.User].Role; m.RulesVersion(0) != version || got != role {
			t.Errorf("%s: rules version %d and role %v, want %d and %v", when, m.RulesVersion(0), got, version, role)
		}
	}
	check("before the upgrade", 1, parley.RoleMember)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = undated{openWithRules(t, disk, 2), 2}
	check("after the upgrade", 2, parley.RoleMember)
	insist(t, func() error { return s.Add(ctx, parley.Identity{}, group, cid.User) })
	check("in the log", 2, parley.RoleOwner)
	insist(t, func() error { return s.Engine().Checkpoint(ctx) })
	check("in segments", 2, parley.RoleOwner)
}

func TestDamageToVersion2IsNamed(t *testing.T) {
	ctx, disk := t.Context(), vfs.NewCrashableMem()
	s := openWithRules(t, disk, 2)
	var ann chat.Login
	var group parley.ConversationID
	bob, cid := parley.UserID{2}, parley.UserID{3}
	for _, do := range []func() error{
		func() (err error) { ann, err = s.Login(ctx, parley.DefaultTenant, "ann", chat.Device{}); return err },
		func() (err error) {
			group, err = chat.Create(ctx, s, ann.Identity, chat.Creation{
				Kind:       parley.Group,
				Backend:    true,
				Metadata:   `{"order":7}`,
				ExternalID: "order-7",
			})
			return err
		},
		func() error { return chat.Admin{Service: s}.Ban(ctx, group, bob, true) },
		func() error { return chat.Admin{Service: s}.Ban(ctx, group, cid, true) },
		func() error { return s.Block(ctx, ann.Identity, bob, true) },
	} {
		insist(t, do)
	}
	dormant, logged := parley.DirectConversation(parley.DefaultTenant, ann.User, bob), disk.CrashClone(vfs.CrashCloneCfg{})
	insist(t, func() error { return s.Pin(ctx, ann.Identity, dormant, true) }) // sets a cutoff
	insist(t, func() error { return s.Engine().Checkpoint(ctx) })
	if m := soundModel(t, disk); !m.Conversations[dormant].Dormant || len(m.Conversations[group].Banned) != 2 {
		t.Fatalf("%+v\n%+v", m.Conversations[dormant], m.Conversations[group])
	}

	type damage func(*testing.T, vfs.FS)
	row := func(of parley.ConversationID, change func(v []byte)) damage {
		return func(t *testing.T, fs vfs.FS) {
			forge(t, fs, -1, func(k *segment.Key, v []byte) []byte {
				if k.Conversation == of {
					change(v)
				}
				return v
			}, nil)
		}
	}
	spoil := func(text string) func([]byte) { return func(v []byte) { v[bytes.Index(v, []byte(text))]++ } }
	value := func(prefix string, to []byte) damage {
		return func(t *testing.T, fs vfs.FS) {
			edit(t, fs, prefix, func(_, _ []byte) ([]byte, bool) { return to, true })
		}
	}
	const flagsAt, rulesRow = rowAt + 63, "r\x00\x00\x07"
	strangers := companion('d', parley.ConversationID{}, bob)
	for _, c := range []struct {
		what   string
		damage damage
		named  string
	}{
		{"other metadata", row(group, spoil(`order":`)), "row has metadata"},
		{"another external ID", row(group, spoil("order-7")), "row has external ID"},
		{"a dormant group", row(group, func(v []byte) { v[flagsAt] |= 8 }), "invalid flags"},
		{"closed without an erased user", row(dormant, func(v []byte) { v[flagsAt] |= 16 }), "invalid direct conversation"},
		{"awake with a stranger", row(dormant, func(v []byte) { v[flagsAt] &^= 8 }), "row has role of"},
		{"a cutoff without a block", row(dormant, func(v []byte) { v[placeOf(v, ann.User)+17] &^= 8 }), "invalid cutoff"},
		{"unsorted bans", row(companion('b', group, [16]byte{}), func(v []byte) { v[rowAt+3] = 9 }), "invalid list of bans"},
		{"the stranger's list is gone", func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) {
				if err := db.Delete(bytes.Join([][]byte{{'u'}, strangers[:], dormant[:]}, nil), pebble.Sync); err != nil {
					t.Fatal(err)
				}
			})
		}, "missing from the dormant conversations"},
		{"the rules row is gone", value(rulesRow, nil), "row uses rules version 2"},
		{"the rules row is newer", value(rulesRow, []byte{1, 3, 0, 0, 0}), "has rules version 3"},
		{"the recorded version is gone", value("v", nil), "invalid rules version"},
		{"the recorded version is unknown", value("v", binary.LittleEndian.AppendUint32(nil, chat.NewestRules+1)), "use a newer release"},
	} {
		t.Run(c.what, func(t *testing.T) {
			fs := disk.CrashClone(vfs.CrashCloneCfg{})
			c.damage(t, fs)
			if got := judge(fs); !strings.Contains(got, c.named) {
				t.Errorf("named %q, want %q", got, c.named)
			}
		})
	}
	value("v", nil)(t, logged)
	if got := judge(logged); !strings.Contains(got, "enables rules version 2, but the catalogue records version 1") {
		t.Errorf("a rules command without the recorded version: named %q", got)
	}
}

// With open history, rules version 4 cannot tell who joined first. Both results stay valid, in the log and in segments.
func TestHeirWithOpenHistory(t *testing.T) {
	ctx, disk := t.Context(), vfs.NewCrashableMem()
	ann, bob, cid := parley.Identity{User: parley.UserID{1}}, parley.Identity{User: parley.UserID{3}}, parley.Identity{User: parley.UserID{2}}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for i, heir := range []parley.Identity{cid, bob} {
		s := undated{openWithRules(t, disk, 4+i), 4 + i}
		group, err := s.CreateGroup(ctx, ann, "group", nil)
		check(err)
		check(s.Govern(ctx, ann, group, parley.OpenHistory))
		check(s.Add(ctx, ann, group, bob.User))
		invitation, err := s.Invite(ctx, ann, group, time.Time{}, 0)
		check(err)
		_, err = s.Join(ctx, cid, invitation.Code)
		check(err)
		channel, err := s.CreateChannel(ctx, ann, "channel")
		check(err)
		check(s.Add(ctx, ann, channel, bob.User, cid.User))
		check(s.SetRole(ctx, ann, channel, bob.User, parley.RoleAdmin))
		check(s.SetRole(ctx, ann, channel, cid.User, parley.RoleAdmin))
		for _, c := range []parley.ConversationID{group, channel} {
			check(s.Leave(ctx, ann, c))
			if st, err := s.State(ctx, heir, c); err != nil || st.Role != parley.RoleOwner {
				t.Errorf("rules version %d: the heir of the %v has role %v: %v", 4+i, st.Kind, st.Role, err)
			}
			page, err := s.History(ctx, cid, c, parley.SeqRange{From: 1, To: 100}, false)
			if err != nil || len(page.Items) != int(page.Last) || page.Items[0].Withheld != 0 {
				t.Errorf("rules version %d: the newcomer's history is %+v: %v", 4+i, page, err)
			}
		}
		soundModel(t, disk)
		check(s.Engine().Checkpoint(ctx))
		check(s.Close())
		soundModel(t, disk)
	}
}

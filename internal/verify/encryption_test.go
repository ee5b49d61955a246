package verify_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/mlstest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/segment"
)

// encrypted is a store with an encrypted group of three users, who have one device each.
type encrypted struct {
	chat.Groups
	t     *testing.T
	disk  *vfs.MemFS
	dir   string
	clock time.Time

	ann, bob, cem parley.Identity
	c             parley.ConversationID
	group         []byte
	epoch         uint64
	sent          parley.Number
}

var onlyDevice = parley.DeviceID{1}

func (x *encrypted) open(dir string) {
	s, err := chat.Open(x.disk, dir, chat.Options{Engine: engine.Options{
		Partitions: 1, HeadSize: 1 << 20, Manual: true, MergeRaw: true, ScrubEvery: -1,
		Now: func() time.Time { return x.clock }, Logger: slog.New(slog.DiscardHandler),
	}})
	x.must(err)
	x.Service, x.dir = s, dir
	x.t.Cleanup(func() { x.must(s.Close()) })
}

func (x *encrypted) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// newEncrypted has message 2 in plaintext, 3 as the start of encryption, 4 and 5 in epoch 1,
// 6 as the removal of cem, and 7 in epoch 2.
func newEncrypted(t *testing.T) *encrypted {
	x, ctx := &encrypted{t: t, disk: vfs.NewCrashableMem(), clock: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}, t.Context()
	x.open(dir)
	s := x.Service
	for i, u := range []*parley.Identity{&x.ann, &x.bob, &x.cem} {
		l, err := s.Login(ctx, parley.DefaultTenant, fmt.Sprint("user-", i), chat.Device{ID: onlyDevice})
		x.must(err)
		*u = l.Identity
		x.must(chat.KeysOf(s).Publish(ctx, *u, onlyDevice, chat.KeyUpload{
			Serial:     1,
			LastResort: mlstest.NewDevice(fmt.Sprint("user-", i), onlyDevice, 0).KeyPackage(x.clock),
		}))
	}
	var err error
	x.c, err = s.CreateGroup(ctx, x.ann, "group", []parley.UserID{x.bob.User, x.cem.User})
	x.must(err)
	x.send(parley.KindText, []byte("plaintext"))
	x.must(s.Edit(ctx, x.ann, x.c, 2, []byte("edited plaintext")))
	x.must(s.React(ctx, x.bob, x.c, 2, "👍"))
	x.must(x.Encrypt(ctx, x.ann, x.c))
	x.commit(chat.HandshakeCreate)
	x.send(parley.KindCiphertext, x.seal("message 4"))
	x.send(parley.KindCiphertext, x.seal("message 5"))
	for _, text := range []string{"first", "second"} {
		x.must(s.Edit(ctx, x.ann, x.c, 4, x.seal(text+" edit")))
		x.must(x.React(ctx, x.bob, x.c, 4, x.seal(text+" reaction")))
	}
	x.must(x.React(ctx, x.cem, x.c, 2, x.seal("reaction to plaintext")))
	x.must(s.Remove(ctx, x.ann, x.c, x.cem.User))
	x.commit(chat.HandshakeCommit)
	x.send(parley.KindCiphertext, x.seal("message 7"))
	return x
}

func (x *encrypted) seal(text string) []byte {
	return mlstest.PrivateMessage(x.group, x.epoch, []byte(text))
}

func (x *encrypted) send(kind parley.Kind, body []byte) {
	x.t.Helper()
	x.sent++
	_, err := x.Service.Send(x.t.Context(), x.ann, parley.Draft{Conversation: x.c, Stream: 1, Number: x.sent, Kind: kind, Body: body})
	x.must(err)
}

// commit starts an epoch with the devices of all members.
func (x *encrypted) commit(kind chat.HandshakeType) {
	x.t.Helper()
	g, err := x.Get(x.t.Context(), x.ann, x.c)
	x.must(err)
	part := chat.Part{Data: fmt.Appendf(nil, "part of version %d.", g.Version)}
	q := &chat.Commit{Handshake: chat.Handshake{Type: kind, Version: g.Version, Tree: part, GroupInfo: part.Data}, Remove: g.Remove}
	x.epoch++
	if kind == chat.HandshakeCreate {
		x.group, x.epoch = slices.Concat(x.c[:], fmt.Appendf(nil, "%16d", g.Version)), 1
		for _, d := range g.Devices[1:] {
			q.Add, q.Welcome = append(q.Add, d.Key), part
		}
	} else {
		q.Commit = part
	}
	q.Group, q.Epoch = x.group, x.epoch
	_, err = x.Commit(x.t.Context(), x.ann, onlyDevice, x.c, q)
	x.must(err)
}

// sound verifies the store from its log, and again from its segments.
func (x *encrypted) sound(when string, handshakes int, stale bool) {
	x.t.Helper()
	defer strict.Check(x.t)
	var models [2]*verify.Encryption
	for i := range models {
		r, err := verify.Folder(x.disk.CrashClone(vfs.CrashCloneCfg{}), x.dir, nil)
		if x.must(err); len(r.Flaws) > 0 {
			x.t.Fatalf("%s, checkpoint=%d: %q", when, i, r.Flaws)
		}
		models[i] = r.Model.Conversations[x.c].Encryption
		x.must(x.Service.Engine().Checkpoint(x.t.Context()))
	}
	log, rows := models[0], models[1]
	if log.GroupState != rows.GroupState || log.RosterDigest() != rows.RosterDigest() ||
		len(rows.Epochs) != handshakes || rows.Stale != stale || rows.Epoch.Number != x.epoch {
		x.t.Errorf("%s: the log gives %+v, the segments %+v with %d handshakes", when, log.GroupState, rows.GroupState, len(rows.Epochs))
	}
}

// erase lets time pass until erased bodies have left the disk.
func (x *encrypted) erase(gone ...string) {
	x.t.Helper()
	for range 2 {
		x.clock = x.clock.Add(4 * 24 * time.Hour)
		x.must(x.Service.Engine().Settle(x.t.Context()))
	}
	for _, text := range gone {
		if segmentsWith(x.t, x.disk, text) > 0 {
			x.t.Errorf("%q is still in a segment", text)
		}
	}
}

func TestEncryptedConversationIsSound(t *testing.T) {
	x, ctx := newEncrypted(t), t.Context()
	s := x.Service
	x.sound("at first", 2, false)

	x.must(s.SetTimer(ctx, x.ann, x.c, time.Hour))
	x.send(parley.KindCiphertext, x.seal("fleeting message"))
	x.must(s.Edit(ctx, x.ann, x.c, 9, x.seal("fleeting edit")))
	x.must(x.React(ctx, x.bob, x.c, 9, x.seal("fleeting reaction")))
	x.clock = x.clock.Add(2 * time.Hour)
	_, err := s.Expire(ctx, 1, nil)
	x.must(err)
	x.must(s.Delete(ctx, x.ann, x.c, 4))
	eraser := &chat.Eraser{Service: s, User: x.cem, Messages: true}
	x.must(eraser.Begin(ctx))
	for done := false; !done; {
		done, err = eraser.Step(ctx)
		x.must(err)
	}
	x.must(s.Erase(ctx, x.cem, true))
	x.sound("after deletions", 2, false)
	for range chat.HandshakesKept {
		x.commit(chat.HandshakeCommit)
	}
	x.erase("fleeting", "message 4", "first edit", "second reaction", "reaction to plaintext", "part of version 1.")
	x.must(s.Revoke(ctx, x.bob, onlyDevice))
	x.sound("after erasure", chat.HandshakesKept+2, true)

	_, err = s.Engine().Snapshot(ctx, "restored")
	x.must(err)
	x.open("restored")
	x.commit(chat.HandshakeCreate)
	x.send(parley.KindCiphertext, x.seal("after the reset"))
	x.sound("after a restore", chat.HandshakesKept+3, false)
}

func TestForgedEncryptionIsNamed(t *testing.T) {
	x := newEncrypted(t)
	x.sound("before", 2, false)
	log, roster := companion('g', x.c, [16]byte{}), companion('m', x.c, [16]byte{})

	type damage func(*testing.T, vfs.FS)
	row := func(of parley.ConversationID, change func(v []byte) []byte) damage {
		return func(t *testing.T, fs vfs.FS) {
			forge(t, fs, -1, func(k *segment.Key, v []byte) []byte {
				if k.Conversation == of {
					return change(v)
				}
				return v
			}, nil)
		}
	}
	flip := func(of parley.ConversationID, at int, bits byte) damage { // a negative offset counts from the end
		return row(of, func(v []byte) []byte { v[(at+len(v))%len(v)] ^= bits; return v })
	}
	message := func(of parley.ConversationID, seq parley.Seq, change func(m *segment.Message)) damage {
		return func(t *testing.T, fs vfs.FS) {
			forgeIn(t, fs, "segments", -1, nil, nil, func(m *segment.Placed) {
				if m.Conversation == of && m.Seq == seq {
					m.Body = bytes.Clone(m.Body)
					change(&m.Message)
				}
			})
		}
	}
	body := func(of parley.ConversationID, seq parley.Seq, at int, bits byte) damage {
		return message(of, seq, func(m *segment.Message) { m.Body[(at+len(m.Body))%len(m.Body)] ^= bits })
	}
	const (
		state         = rowAt + 71 // the group state in a conversation's row
		sendKind      = 44
		sendEpoch     = sendKind + 1 + 4 + 33 + 7
		editEpoch     = 65 + 4 + 33 + 7
		handshakeType = 96
		// The group log has a create, an edit, a reaction, an edit, two reactions and a commit.
		commit = 7
	)
	for _, c := range []struct {
		what   string
		damage damage
		named  string
	}{
		{"another start", flip(x.c, state, 1), "row is encrypted since message 2"},
		{"unknown flags", flip(x.c, state+5, 4), "invalid flags 0x4"},
		{"a reset that is due", flip(x.c, state+5, 2), "row has reset due"},
		{"a lower version", flip(x.c, state+6, 4), "row has group version 0"},
		{"another epoch", flip(x.c, state+30, 1), "row has epoch"},
		{"a shorter log", flip(x.c, state+38, 1), "row has group log entries 6"},
		{"a frozen end in a group", flip(x.c, state+48, 1), "invalid frozen end"},
		{"no roster", row(roster, func([]byte) []byte { return nil }), "roster exists=false"},
		{"another index", flip(roster, rowAt+16, 2), "the roster's index"},
		{"another user in the roster", flip(roster, -1, 1), "not those of the newest handshake"},
		{"plaintext", body(x.c, 5, sendKind, byte(parley.KindCiphertext^parley.KindText)), "according to replay (encrypted)"},
		{"no MLS message", body(x.c, 5, sendKind+1, 1), "message 5 is not an MLS private message"},
		{"a message in an old epoch", body(x.c, 7, sendEpoch, 3), "message 7 has epoch 1"},
		{"a message before the removal's commit", message(log, commit, func(m *segment.Message) { m.Ordinal++ }), "stale=true"},
		{"an edit in another epoch", body(log, 2, editEpoch, 3), "entry 2 has epoch 2"},
		{"another edit", body(log, 4, -1, 1), "message 4 is recorded with edit 4"},
		{"another reaction", body(log, 5, -1, 1), "to message 4 does not match the group log"},
		{"two handshakes for an epoch", body(log, commit, handshakeType+26, 3), "does not follow version 3 and epoch 1"},
		{"another digest", body(log, commit, handshakeType+47, 1), "roster digest does not match"},
	} {
		t.Run(c.what, func(t *testing.T) {
			fs := x.disk.CrashClone(vfs.CrashCloneCfg{})
			c.damage(t, fs)
			if got := judge(fs); !strings.Contains(got, c.named) {
				t.Errorf("named %q, want %q", got, c.named)
			}
		})
	}
}

package verify_test

import (
	"bytes"
	"encoding/binary"
	"flag"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/verify"
)

var update = flag.Bool("update", false, "write the golden files in testdata")

// eventStore is a store whose bytes are the same in every run.
type eventStore struct {
	*chat.Service
	disk     *vfs.MemFS
	now      time.Time
	ann, bob parley.Identity
	group    parley.ConversationID
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	for i, err := range errs {
		if err != nil {
			t.Fatalf("step %d: %v", i+1, err)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func (x *eventStore) send(t *testing.T, by parley.Identity, c parley.ConversationID, n parley.Number, extras parley.Extras) error {
	return errorOf(x.Send(t.Context(), by, parley.Draft{
		Conversation: c,
		Stream:       1,
		Number:       n,
		Kind:         parley.KindText,
		Body:         []byte("hello"),
		Extras:       extras,
	}))
}

// report has bob report a message of ann as rules version 3 did, with a copy of only its newest text.
func (x *eventStore) report(t *testing.T, seq parley.Seq, text, reason string) error {
	t.Helper()
	tenant, copies := x.ann.Tenant, rules.CopiesOf(x.ann.User)
	command := func(c parley.ConversationID, kind uint8, body []byte) engine.Command {
		return engine.Command{Partition: x.Engine().Partition(tenant, c), Kind: kind, Version: rules.CommandVersion, Tenant: tenant, Body: body}
	}
	keeper, d := parley.UserID(copies), parley.Draft{Conversation: copies, Stream: 1, Number: 1, Kind: parley.KindText, Body: []byte(text)}
	results, err := x.Engine().AppendWait(t.Context(),
		command(copies, rules.KindCreate, rules.AppendCreate(nil, copies, keeper, parley.Group, "", nil)),
		command(copies, rules.KindTimer, rules.AppendU32(rules.AppendActor(nil, copies, keeper), uint32(chat.ReportKeeps/time.Second))),
		command(copies, rules.KindSend, rules.AppendSend(nil, keeper, &d)))
	must(t, err)
	r := rules.Report{
		By: x.bob.User, Conversation: x.group, Reason: reason,
		Messages: []parley.Seq{seq}, Refs: []rules.CopyRef{{Seq: results[2].Seq, Author: x.ann.User}},
	}
	return errorOf(x.Engine().AppendWait(t.Context(), command(rules.ReportsOf(tenant), rules.KindReport, rules.AppendReport(nil, tenant, &r))))
}

// newEventStore returns a store whose only events file has a change of every type.
func newEventStore(t *testing.T) *eventStore {
	t.Helper()
	ctx, x := t.Context(), &eventStore{disk: vfs.NewCrashableMem(), now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	s, err := chat.OpenAtAnyRules(x.disk, dir, chat.Options{Rules: 3, Engine: engine.Options{
		Partitions: 2, HeadSize: 1 << 20, Manual: true, Random: rand.NewChaCha8([32]byte{}),
		Now: func() time.Time { return x.now }, Logger: slog.New(slog.DiscardHandler),
	}})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	login := func(subject string) parley.Identity {
		l, err := s.Login(ctx, 7, subject, chat.Device{})
		must(t, err)
		return l.Identity
	}
	outbox, admin := chat.Outbox{Service: s}, chat.Admin{Service: s, Tenant: 7}
	must(t, outbox.SetEnabled(ctx, true), outbox.SetEnabled(ctx, false), outbox.SetEnabled(ctx, true))
	ann, bob, cid := login("ann"), login("bob"), login("cid")
	g, err := s.CreateGroup(ctx, ann, "group", []parley.UserID{bob.User})
	x.Service, x.ann, x.bob, x.group = s, ann, bob, g
	must(t, err, x.send(t, ann, g, 1, parley.Extras{}), s.Edit(ctx, ann, g, 2, []byte("edited")),
		s.React(ctx, bob, g, 2, "👍"), s.React(ctx, bob, g, 2, ""),
		s.Acknowledge(ctx, bob, chat.Acknowledgement{Conversation: g, Watermarks: parley.Watermarks{Read: 2}}),
		x.report(t, 2, "edited", "spam"), s.Delete(ctx, ann, g, 2),
		undated{s, 3}.Add(ctx, ann, g, cid.User), undated{s, 3}.SetRole(ctx, ann, g, cid.User, parley.RoleAdmin),
		s.Remove(ctx, ann, g, cid.User),
		admin.Ban(ctx, g, cid.User, true), admin.Ban(ctx, g, cid.User, false), s.Erase(ctx, cid, false),
		s.SetTimer(ctx, ann, g, time.Hour), x.send(t, ann, g, 2, parley.Extras{Imported: time.Unix(1, 0), Quiet: true}))
	x.now = x.now.Add(2 * time.Hour)
	must(t, errorOf(s.Expire(ctx, 1, nil)), errorOf(s.Expire(ctx, 1, nil))) // the report's copy has a timer too
	must(t, s.Block(ctx, ann, bob.User, true), s.Block(ctx, ann, bob.User, false),
		x.send(t, ann, parley.DirectConversation(7, ann.User, bob.User), 1, parley.Extras{}), s.Engine().Checkpoint(ctx))
	return x
}

// The server writes the golden file, and this package's decoder reads the listed fields from it.
func TestGoldenEvents(t *testing.T) {
	x := newEventStore(t)
	written := read(t, x.disk, files(t, x.disk, "events", ".events")[0])
	fields, err := verify.FormatEventBlock(written)
	must(t, err)
	for name, got := range map[string][]byte{"testdata/v1.events": written, "testdata/v1.events.txt": []byte(fields)} {
		if *update {
			must(t, os.WriteFile(name, got, 0o600))
		}
		want, err := os.ReadFile(name)
		if must(t, err); !bytes.Equal(got, want) {
			t.Errorf("%s differs; the server wrote:\n%s", name, fields)
		}
	}
}

func TestDamageToVersion3IsNamed(t *testing.T) {
	ctx, x := t.Context(), newEventStore(t)
	outbox, first := chat.Outbox{Service: x.Service}, engine.OutboxOf(x.Engine()).Last()
	for n := range parley.Number(800) { // more than one block
		must(t, x.send(t, x.bob, x.group, n+1, parley.Extras{}))
	}
	address := parley.PushAddress{Provider: parley.FCM, Address: "secret"}
	must(t, outbox.SavePosition(ctx, "sink", chat.Position(first)), outbox.Trim(ctx, chat.Position(first)),
		chat.OpenPushAddresses(x.Service).Set(ctx, x.ann, chat.Device{ID: parley.DeviceID{1}}, address))
	logged := soundModel(t, x.disk).Outbox
	must(t, x.Engine().Checkpoint(ctx))
	for _, o := range []verify.Outbox{logged, soundModel(t, x.disk).Outbox} {
		if !o.On[0] || !o.On[1] || o.Trimmed != first || o.Consumers["sink"] != first ||
			len(o.Epochs) != 1 || o.Epochs[0].Incarnation != x.Engine().Incarnation() {
			t.Fatalf("the model has %+v", o)
		}
	}

	type damage func(*testing.T, vfs.FS)
	at := files(t, x.disk, "events", ".events")[0]
	name := "events/" + path.Base(at) + ": "
	content := func(change func(b []byte) []byte) damage {
		return func(t *testing.T, fs vfs.FS) { file(t, fs, at, change) }
	}
	forged := func(change func(data []byte)) damage { // of the first block, with a valid checksum
		return content(func(b []byte) []byte {
			change(b[8:])
			binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:8+binary.LittleEndian.Uint32(b[4:])>>8], crc32.MakeTable(crc32.Castagnoli)))
			return b
		})
	}
	value := func(prefix, containing string, change func(v []byte) []byte) damage {
		return func(t *testing.T, fs vfs.FS) {
			edit(t, fs, prefix, func(k, v []byte) ([]byte, bool) {
				if !bytes.Contains(append(k, v...), []byte(containing)) {
					return nil, false
				}
				return change(v), true
			})
		}
	}
	set := func(key string, v []byte) damage {
		return func(t *testing.T, fs vfs.FS) {
			catalogue(t, fs, func(db *pebble.DB) { must(t, db.Set([]byte(key), v, pebble.Sync)) })
		}
	}
	for _, c := range []struct {
		what   string
		damage damage
		named  string
	}{
		{"a missing file", content(func([]byte) []byte { return nil }), name + "is in the catalogue, but the file is missing"},
		{"a short file", content(func(b []byte) []byte { return b[:100] }), name + "has 100 bytes"},
		{"a flipped bit", content(func(b []byte) []byte { b[len(b)-1] ^= 1; return b }), name + "block at offset 32768: checksum"},
		{"padding", content(func(b []byte) []byte { b[32767] = 1; return b }), name + "block at offset 0: padding"},
		{"a trimmed position", forged(func(d []byte) { d[0] = 1 }), name + "event at position 1: is out of order"},
		{"an unknown partition", forged(func(d []byte) { d[18] = 9 }), "belongs to partition 9"},
		{"an unknown type", forged(func(d []byte) { d[20] = 99 }), "invalid change (type 99"},
		{"another author", forged(func(d []byte) { d[38]++ }), "which no segment has"},
		{"another time", value("o\x00", "", func(v []byte) []byte { v[0]++; return v }), name + "ends at position"},
		{
			"a file after the cut", set("o\x00\x00\x00\x00\x01\x00\x00\x00", make([]byte, 24)),
			"events/000016777216.events: ends after the checkpoint",
		},
		{"a trim after the cut", set("o", bytes.Repeat([]byte{1}, 8)), "events are trimmed to position"},
		{"an invalid key", set("o1", nil), "invalid outbox entry"},
		{"an invalid switch", value("r\x00\x00\x08", "", func([]byte) []byte { return []byte{1, 2} }), "of table 8"},
		{"rules version 2", value("r\x00\x00\x07", "", func(v []byte) []byte { v[1] = 2; return v }), "needs rules version 3"},
		{"a consumer after the cut", value("r", "sink", func(v []byte) []byte { v[len(v)-1] = 1; return v }), `invalid consumer "sink"`},
		{"a truncated address", value("r", "secret", func(v []byte) []byte { return v[:len(v)-1] }), "invalid push address"},
		{
			"an address of no device", value("r", "secret", func(v []byte) []byte { v[bytes.Index(v, []byte("secret"))-13] = 9; return v }),
			"push address for device 9",
		},
	} {
		t.Run(c.what, func(t *testing.T) {
			fs := x.disk.CrashClone(vfs.CrashCloneCfg{})
			c.damage(t, fs)
			if got := judge(fs); !strings.Contains(got, c.named) || strings.Contains(got, "secret") {
				t.Errorf("named %q, want %q", got, c.named)
			}
		})
	}

	fs := x.disk.CrashClone(vfs.CrashCloneCfg{})
	must(t, fs.Link(at, dir+"/events/000000000001.events"))
	r, err := verify.Folder(fs, dir, nil)
	must(t, err)
	if len(r.Flaws) > 0 || r.Events != 800 || r.EventFiles != 1 ||
		!strings.Contains(strings.Join(r.Notes, ""), "events/000000000001.events: left over") {
		t.Errorf("with an unlisted file: %d events in %d files, flaws %q, notes %q", r.Events, r.EventFiles, r.Flaws, r.Notes)
	}
}

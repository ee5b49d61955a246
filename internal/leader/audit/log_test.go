package audit

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/verify"
)

var update = flag.Bool("update", false, "rewrite the golden file")

// store has two partitions, and a clock that only the test moves.
type store struct {
	*Log
	t       *testing.T
	disk    *vfs.MemFS
	seconds atomic.Int64
}

func open(t *testing.T, disk *vfs.MemFS, o chat.Options) *store {
	s := &store{t: t, disk: disk}
	o.Engine = engine.Options{Partitions: 2, HeadSize: 1 << 20, Now: s.now, EraseWithin: time.Hour, Logger: slog.New(slog.DiscardHandler)}
	service, err := chat.Open(disk, "data", o)
	s.check(err)
	t.Cleanup(func() { s.check(service.Close()) })
	s.Log = New(service.Engine(), shard.Range{To: 2})
	return s
}

func second(n int64) time.Time { return time.Unix(1_800_000_000+n, 0) }

func (s *store) now() time.Time { return second(s.seconds.Load()) }

func (s *store) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// crash verifies what a power cut would leave, and opens it.
func (s *store) crash() *store {
	s.t.Helper()
	disk := s.disk.CrashClone(vfs.CrashCloneCfg{})
	r, err := verify.Folder(disk, "data", nil)
	s.check(err)
	if len(r.Flaws) > 0 {
		s.t.Fatalf(strict.Marker+"%q", r.Flaws)
	}
	return open(s.t, disk, chat.Options{})
}

// want reads all pages, and compares the operation and status of each record.
func (s *store) want(q Query, want ...string) {
	s.t.Helper()
	var got []string
	for q.Limit = max(q.Limit, 1); ; {
		parts, err := s.Read(s.t.Context(), q)
		s.check(err)
		page, next := Merge(parts, q.Limit)
		for _, r := range page {
			got = append(got, fmt.Sprint(r.Operation, ":", r.Status))
		}
		q.Cursor, err = ParseCursor(next.String(), 2)
		s.check(err)
		if len(next) == 0 {
			break
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("%+v: got %q, want %q", q, got, want)
	}
}

func TestPagesJoinOutcomesAndMergePartitions(t *testing.T) {
	s := open(t, vfs.NewCrashableMem(), chat.Options{})
	other := New(s.engine, shard.Range{From: 1, To: 2})
	writers := []*Log{s.Log, other, other, s.Log, s.Log, other}
	var seqs []parley.Seq
	for i, l := range writers {
		s.seconds.Store(int64(i))
		seq, err := l.Begin(t.Context(), 7, Record{Operation: fmt.Sprint(i), KeyID: fmt.Sprint("key", i%2)})
		s.check(err)
		seqs = append(seqs, seq)
	}
	for i, l := range writers[:5] {
		s.check(l.Returned(t.Context(), 7, seqs[i], []parley.ConversationID{{byte(1 + i%3)}}))
		s.check(l.End(t.Context(), 7, seqs[i], Record{Status: uint16(200 + i), Users: []parley.UserID{{byte(1 + i%3)}}}))
	}
	s.check(s.Returned(t.Context(), 7, seqs[3], slices.Repeat([]parley.ConversationID{{2}}, pageReturnedMax)))
	s = s.crash()
	for _, budget := range []int{1, 2, scanMax} {
		s.scanMax = budget
		for _, limit := range []int{1, 2, 100} {
			s.want(Query{Tenant: 7, Limit: limit}, "5:0", "4:204", "3:203", "2:202", "1:201", "0:200")
			s.want(Query{Tenant: 7, Limit: limit, Key: "key0"}, "4:204", "2:202", "0:200")
			s.want(Query{Tenant: 7, Limit: limit, User: parley.UserID{2}}, "4:204", "1:201")
			s.want(Query{Tenant: 7, Limit: limit, Since: second(1), Until: second(4)}, "3:203", "2:202", "1:201")
			s.want(Query{Tenant: 7, Limit: limit, Until: second(0)})
			s.want(Query{Tenant: 7, Limit: limit, Conversation: parley.ConversationID{2}}, "4:204", "3:203", "1:201")
			s.want(Query{Tenant: 8, Limit: limit})
		}
	}
}

func TestRecordsExpireByTheirOwnRetention(t *testing.T) {
	const day = 24 * 3600
	s, ctx := open(t, vfs.NewCrashableMem(), chat.Options{Retention: time.Hour}), t.Context()
	for _, name := range []string{"old", "new"} {
		for tenant := range parley.TenantID(2) {
			_, err := s.Begin(ctx, tenant, Record{Operation: name})
			s.check(err)
		}
		s.seconds.Add(day)
	}
	s.check(New(s.engine, s.own).Expire(ctx, s.now(), 36*time.Hour)) // a new leader finds the tenants in the index
	s.crash().want(Query{Tenant: 1}, "new:0")
	s.seconds.Add(day)
	s.check(s.engine.Checkpoint(ctx))
	s.check(s.engine.Settle(ctx))
	s = s.crash()
	s.want(Query{}, "new:0")
	var stored []string
	s.check(s.records(1, 0).each(ctx, parley.SeqRange{From: 1, To: 2}, func(e entry) bool {
		stored = append(stored, e.Operation)
		return true
	}))
	if !slices.Equal(stored, []string{"", "new"}) {
		t.Errorf("the disk has %q", stored)
	}
}

func TestKeyChangesAreRecordedOnce(t *testing.T) {
	s := open(t, vfs.NewCrashableMem(), chat.Options{})
	a, b := auth.APIKey{ID: "a", Name: "first", Tenant: 1}, auth.APIKey{ID: "b", Tenant: 2}
	for _, keys := range [][]auth.APIKey{{a}, {a, b}, {b}, {b}} {
		for range 2 {
			s.check(s.RecordKeys(t.Context(), func() ([]auth.APIKey, error) { return keys, nil }))
		}
		s = s.crash()
	}
	s.want(Query{Tenant: 1, Key: "first"}, "revoke-key:0", "create-key:0")
	s.want(Query{Tenant: 2}, "create-key:0")
}

var sample = entry{typ: typeRecord, Record: Record{
	KeyID: "abcdefghij", KeyName: "büro", Address: "192.0.2.1", Operation: "react-as", Item: "seq 3",
	Conversation: parley.ConversationID{0: 0xc1}, Users: []parley.UserID{{0: 0xa1}},
}}

func TestGolden(t *testing.T) {
	const path = "testdata/audit.golden"
	s, ctx := open(t, vfs.NewCrashableMem(), chat.Options{}), t.Context()
	r := s.records(7, 1)
	outcome, tenant := entry{typ: typeOutcome, of: 300, Record: Record{Status: 204}}, entry{typ: typeTenant}
	expiry := rules.AppendU64(r.id[:], 1)
	now := fmt.Appendf(nil, "record %x\noutcome %x\ntenant %x\nexpire-audit %x\n",
		sample.command(r.id), outcome.command(r.id), tenant.command(s.index(1).id), expiry)
	moderated := entry{typ: typeRecord, Record: Record{Moderator: parley.UserID{0: 0xa2}, Operation: "ban"}}
	now = fmt.Appendf(now, "moderator %x\n", moderated.command(r.id))
	returned := entry{typ: typeReturned, of: 300, Record: Record{Returned: []parley.ConversationID{{0xc1}, {0xc2}}}}
	now = fmt.Appendf(now, "returned %x\n", returned.command(r.id))
	_, added := r.apply(ctx, 7, rules.KindAudit, sample.command(r.id))
	_, expired := r.apply(ctx, 7, rules.KindExpireAudit, expiry)
	s.check(errors.Join(added, expired))
	s.check(s.engine.Look(ctx, 1, r.id, func(_ *engine.View, at *engine.Conversation) { now = fmt.Appendf(now, "row %x\n", at.Row()) }))
	if *update {
		s.check(os.WriteFile(path, now, 0o600))
	}
	if golden, err := os.ReadFile(path); err != nil || !bytes.Equal(golden, now) {
		t.Errorf("the encodings differ from %s (%v):\n%s", path, err, now)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(sample.command(parley.ConversationID{}))
	f.Fuzz(func(t *testing.T, body []byte) {
		m := engine.Message{Command: engine.Command{Body: body}}
		first, err := decode(&m)
		if err != nil {
			return
		}
		m.Body = first.command(parley.ConversationID{})
		if again, err := decode(&m); err != nil || !reflect.DeepEqual(first, again) {
			t.Errorf("%+v reads back as %+v, %v", first, again, err)
		}
	})
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wal"
)

// sendLog sends what there is of the log.
func (s *shop) sendLog(place object.Store) {
	s.t.Helper()
	if err := SendLog(s.t.Context(), place, s.disk, "data", LogOptions{Once: true, Logger: slog.New(slog.DiscardHandler)}); err != nil {
		s.t.Fatal(err)
	}
}

// to restores to a moment, with the log.
func (s *shop) to(disk vfs.FS, moment time.Time) (*Restored, error) {
	return s.restoreFrom(s.place, disk, moment)
}

func (s *shop) restoreFrom(place object.Store, disk vfs.FS, moment time.Time) (*Restored, error) {
	return Restore(s.t.Context(), place, "", disk, "new/data", RestoreOptions{To: moment, Memory: 1 << 20, Rules: &plain{disk: disk}})
}

// plain are the rules of a store whose users have a conversation each, which has his id. To erase
// one is to say so there.
type plain struct {
	disk  vfs.FS
	parts int // that were replayed
}

func (r *plain) change(dir string, commands []engine.Command) error {
	o := options()
	o.Restoring = true
	e, err := engine.Open(r.disk, dir, engine.Plain{}, o)
	if err != nil {
		return err
	}
	if len(commands) > 0 {
		_, err = e.AppendWait(context.Background(), commands...)
	}
	return errors.Join(err, e.Close())
}

func (r *plain) Replay(dir string) error {
	r.parts++
	return r.change(dir, nil)
}

// shows is what the body of a message begins with that needs a file.
const shows = "shows "

func (*plain) Files(c *engine.Command) []string {
	if _, path, ok := strings.Cut(string(c.Body), shows); ok {
		return []string{path}
	}
	return nil
}

func (*plain) DeletedBy(users []parley.Erasure) func(c *engine.Command) bool {
	return func(c *engine.Command) bool {
		return slices.ContainsFunc(users, func(u parley.Erasure) bool { return [16]byte(u.User) == [16]byte(c.Body) })
	}
}

func (r *plain) EraseAgain(dir string, _ []parley.Erasure, deletions []engine.Command) error {
	return r.change(dir, deletions)
}

// Each moment comes back as it was, whether a backup is of it or the log.
func TestRestoreToAnyMoment(t *testing.T) {
	s := newShop(t)
	s.sendLog(s.place)
	s.mustBack()
	moments := make(map[time.Time]int)
	for n := range 6 {
		time.Sleep(time.Millisecond)
		moments[time.Now()] = s.sent
		time.Sleep(time.Millisecond)
		s.grow()
		if n%2 == 0 {
			s.sendLog(s.place)
		}
		if n == 3 {
			s.clock.pass(time.Second)
			s.mustBack()
		}
	}
	s.sendLog(s.place)
	moments[time.Time{}] = s.sent
	for moment, messages := range moments {
		disk := vfs.NewMem()
		r, err := s.to(disk, moment)
		if err != nil {
			t.Fatalf("%v: %v", moment, err)
		}
		if !moment.IsZero() && r.Until.After(moment) {
			t.Errorf("restored to %v, want %v", r.Until, moment)
		}
		s.check(disk, messages)
	}
	if _, err := s.to(vfs.NewMem(), time.Now().Add(-time.Hour)); err == nil {
		t.Error("a moment before the first backup was restored")
	}
}

// A restore with a log breaks off anywhere, and the power goes: the next one ends it.
func TestReplayBreaksOffAnywhere(t *testing.T) {
	strict.Test(t)
	s := newShop(t)
	s.mustBack()
	for range 3 {
		s.grow()
		s.sendLog(s.place)
	}
	for calls := 0; ; calls++ {
		disk := vfs.NewCrashableMem()
		_, err := s.restoreFrom(brokenAfter(s.place, calls), disk, time.Time{})
		disk = disk.CrashClone(vfs.CrashCloneCfg{})
		if err != nil {
			if _, err := s.to(disk, time.Time{}); err != nil {
				t.Fatalf("after %d calls: %v", calls, err)
			}
		}
		s.check(disk, s.sent)
		if err == nil {
			return
		}
	}
}

func TestGapIsNotPassedOver(t *testing.T) {
	strict.Test(t)
	s := newShop(t)
	s.mustBack()
	s.grow()
	s.sendLog(s.place)
	for range 2 {
		s.grow()
		s.sendLog(s.place)
	}
	names := s.objects(logs)
	if err := s.place.Delete(t.Context(), names[len(names)-2]); err != nil {
		t.Fatal(err)
	}
	_, err := s.to(vfs.NewMem(), time.Time{})
	gap, ok := errors.AsType[*GapError](err)
	if !ok {
		t.Fatalf("messages behind a gap were restored, or left out without a word: %v", err)
	}
	disk := vfs.NewMem()
	if _, err := s.to(disk, gap.Until); err != nil {
		t.Error(err)
	}
	s.check(disk, 10)
	s.clock.pass(time.Second)
	s.mustBack() // closes it
	disk = vfs.NewMem()
	if _, err := s.to(disk, time.Time{}); err != nil {
		t.Error(err)
	}
	s.check(disk, s.sent)
}

func TestInLine(t *testing.T) {
	for _, c := range []struct {
		sent  [][2]int // first and count
		from  wal.LSN
		want  string
		whole bool
	}{
		{nil, 5, "", true},
		{[][2]int{{1, 10}, {11, 5}}, 1, "1+10 11+5 ", true},
		{[][2]int{{1, 10}, {11, 5}}, 11, "11+5 ", true},
		{[][2]int{{1, 10}, {11, 5}}, 16, "", true},
		{[][2]int{{1, 10}, {12, 5}}, 5, "1+10 ", false},
		{[][2]int{{12, 5}}, 5, "", false},
		{[][2]int{{1, 10}, {8, 5}}, 1, "1+7 8+5 ", true},           // 8 to 10 were lost and are others now
		{[][2]int{{1, 10}, {11, 5}, {8, 2}}, 1, "1+7 8+2 ", true},  // and 11 to 15 too
		{[][2]int{{1, 10}, {1, 3}, {4, 20}}, 2, "1+3 4+20 ", true}, // all of it
	} {
		var all []piece
		for _, p := range c.sent {
			all = append(all, piece{first: wal.LSN(p[0]), count: uint64(p[1])})
		}
		line, whole := inLine(all, c.from)
		got := ""
		for _, p := range line {
			got += fmt.Sprintf("%d+%d ", p.first, p.count)
		}
		if got != c.want || whole != c.whole {
			t.Errorf("%v from %d: %s%v, want %s%v", c.sent, c.from, got, whole, c.want, c.whole)
		}
	}
}

// Prune leaves the log behind the newest backup, and what is young.
func TestPruneLeavesTheLog(t *testing.T) {
	s := newShop(t)
	s.sendLog(s.place)
	s.grow()
	s.sendLog(s.place)
	s.mustBack()
	s.grow()
	s.sendLog(s.place)
	s.clock.pass(48 * time.Hour)
	for _, c := range []struct {
		keep time.Duration
		left int
	}{{72 * time.Hour, 3}, {24 * time.Hour, 1}} {
		if _, err := Prune(t.Context(), s.place, Keep{}, PruneOptions{Log: c.keep, Now: s.clock.Now}); err != nil {
			t.Fatal(err)
		}
		if n := len(s.objects(logs)); n != c.left {
			t.Errorf("%d pieces are left of those that stay for %v, want %d", n, c.keep, c.left)
		}
	}
}

// Who was erased is erased in every store that is restored, whatever is left of the log: also
// behind an earlier restore, and where there never was a log.
func TestErasuresOutlast(t *testing.T) {
	strict.Test(t)
	s := newShop(t)
	b := s.mustBack()
	s.grow()
	moment := time.Now()
	time.Sleep(time.Millisecond)
	bob := parley.Erasure{At: moment.Truncate(time.Microsecond).UTC(), User: parley.UserID{3}}
	erase := func(e parley.Erasure) { s.write("data/"+parley.ErasuresFolder+"/"+e.String(), "") }
	for n := range 3 {
		s.grow()
		c := engine.PlainAppend(s.engine, parley.ConversationID(bob.User), 1<<32, parley.Number(n+1), []byte("deleted"))
		if _, err := s.engine.AppendWait(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if n == 1 {
			erase(bob)
			s.write("data/"+parley.ErasuresFolder+"/notes~", "of an editor")
		}
		s.sendLog(s.place)
	}
	check := func(id string, to time.Time, messages, deletions int, want ...parley.Erasure) {
		t.Helper()
		disk := vfs.NewMem()
		rules := &noting{plain: plain{disk: disk}}
		if _, err := Restore(t.Context(), s.place, id, disk, "new/data", RestoreOptions{To: to, Memory: 1 << 20, Rules: rules}); err != nil {
			t.Fatal(err)
		}
		s.check(disk, messages)
		if !slices.Equal(rules.users, want) || rules.deletions != deletions {
			t.Errorf("restored to %q %v: %v are erased with %d deletions, want %v with %d", id, to, rules.users, rules.deletions, want, deletions)
		}
	}
	check("", moment, 10, 3, bob)
	check(b.ID, time.Time{}, 5, 3, bob)
	check("", time.Time{}, s.sent, 0, bob)

	eve := parley.Erasure{At: bob.At.Add(time.Second), User: parley.UserID{4}, Messages: true}
	erase(eve)
	s.clock.pass(30 * 24 * time.Hour)
	s.mustBack()
	if _, err := Prune(t.Context(), s.place, Keep{Last: 2}, PruneOptions{Now: s.clock.Now}); err != nil {
		t.Fatal(err)
	}
	if left := s.objects(logs); len(left) > 0 {
		t.Fatalf("%q are left of the log", left)
	}
	check(b.ID, time.Time{}, 5, 0, bob, eve)
}

// noting are rules that remember who was erased.
type noting struct {
	plain
	users     []parley.Erasure
	deletions int
}

func (r *noting) EraseAgain(dir string, users []parley.Erasure, deletions []engine.Command) error {
	r.users, r.deletions = users, len(deletions)
	return r.plain.EraseAgain(dir, users, deletions)
}

// A log that is larger than what is replayed at once comes back in parts.
func TestReplayInParts(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	const messages = 600
	body := make([]byte, 15_000)
	for n := range messages {
		c := engine.PlainAppend(s.engine, parley.ConversationID{2}, 1<<32, parley.Number(n+1), body)
		r, err := s.engine.AppendWait(t.Context(), c)
		for errors.Is(err, parley.Overloaded) { // its heads are small
			time.Sleep(time.Millisecond)
			r, err = s.engine.AppendWait(t.Context(), c)
		}
		if err != nil || r[0].Code != parley.OK {
			t.Fatal(r, err)
		}
		if n%4 == 3 {
			s.sendLog(s.place)
		}
	}
	disk := vfs.NewMem()
	rules := &plain{disk: disk}
	r, err := Restore(t.Context(), s.place, "", disk, "new/data", RestoreOptions{Memory: 1 << 20, Rules: rules})
	if err != nil || r.Records != messages || rules.parts < 2 {
		t.Errorf("%v, %+v, in %d parts", err, r, rules.parts)
	}
	s.check(disk, 5)
}

// What a restored store writes is not taken for the log of the one before.
func TestLogOfARestoredFolder(t *testing.T) {
	s := newShop(t)
	f := newSending(t.Context(), s.place, s.disk, "data", LogOptions{})
	if err := f.begin(); err != nil {
		t.Fatal(err)
	}
	defer f.log.Close()
	if _, err := f.step(); err != nil {
		t.Fatal(err)
	}
	sent := s.objects(logs)
	if err := s.engine.Close(); err != nil {
		t.Fatal(err)
	}
	o := options()
	o.Restored = true
	var err error
	if s.engine, err = engine.Open(s.disk, "data", engine.Plain{}, o); err != nil {
		t.Fatal(err)
	}
	s.grow()
	if _, err := f.step(); err == nil || !slices.Equal(s.objects(logs), sent) {
		t.Errorf("%v; the place has %q, want %q", err, s.objects(logs), sent)
	}
}

// Where no log was sent, or not all of it, a later backup tells that something is missing.
func TestEndOfTheLogIsNoMoment(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	s.grow()
	s.sendLog(s.place)
	s.grow()
	time.Sleep(time.Millisecond)
	moment := time.Now()
	time.Sleep(time.Millisecond)
	s.grow()
	s.clock.pass(time.Hour)
	s.mustBack()
	_, err := s.to(vfs.NewMem(), moment)
	gap, ok := errors.AsType[*GapError](err)
	if !ok {
		t.Fatalf("messages from before the moment were left out without a word: %v", err)
	}
	disk := vfs.NewMem()
	if _, err := s.to(disk, gap.Until); err != nil {
		t.Fatal(err)
	}
	s.check(disk, 10)
}

// A store that was restored has sent its log, and no backup is of it: an older one is not all.
func TestLogWithoutItsBackup(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	s.sendLog(s.place)
	if err := s.engine.Close(); err != nil {
		t.Fatal(err)
	}
	moment := time.Now()
	time.Sleep(time.Millisecond)
	o := options()
	o.Restored = true
	var err error
	if s.engine, err = engine.Open(s.disk, "data", engine.Plain{}, o); err != nil {
		t.Fatal(err)
	}
	s.grow()
	s.clock.pass(time.Hour)
	s.sendLog(s.place)
	if _, err := s.to(vfs.NewMem(), time.Time{}); !isGap(err) {
		t.Errorf("what the restored store had was left out without a word: %v", err)
	}
	disk := vfs.NewMem()
	if _, err := s.to(disk, moment); err != nil {
		t.Error(err)
	}
	s.check(disk, 5)
	s.clock.pass(time.Hour)
	s.mustBack()
	disk = vfs.NewMem()
	if _, err := s.to(disk, time.Time{}); err != nil {
		t.Error(err)
	}
	s.check(disk, 10)
}

func isGap(err error) bool {
	_, ok := errors.AsType[*GapError](err)
	return ok
}

// The server learns how old the newest backup is, up to when the log is sent, and what went wrong.
func TestNotes(t *testing.T) {
	s := newShop(t)
	if n := ReadNotes(s.disk, "data"); n != (Notes{}) {
		t.Errorf("before all: %+v", n)
	}
	b := s.mustBack()
	before := time.Now()
	s.sendLog(s.place)
	n := ReadNotes(s.disk, "data")
	if !n.Newest.Equal(b.Time) || n.Log.Sent.Before(before) || n.Log.Gaps+n.Log.Failures != 0 {
		t.Errorf("%+v, want a backup of %v and a log up to %v", n, b.Time, before)
	}
	s.grow()
	ctx, stop := context.WithCancel(t.Context())
	failing := &object.Faulty{Store: s.place, Fault: func(call, _ string) object.Fault {
		if call == "put" {
			stop()
			return object.Refused
		}
		return object.None
	}}
	if err := SendLog(ctx, failing, s.disk, "data", LogOptions{Logger: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	if after := ReadNotes(s.disk, "data"); !after.Log.Sent.Equal(n.Log.Sent) || after.Log.Failures != 1 {
		t.Errorf("the log was not sent: %+v, before it %+v", after, n)
	}
	s.write("data/"+logNotesFile, "{")
	if n := ReadNotes(s.disk, "data"); n.Log != (LogNotes{}) {
		t.Errorf("half a note: %+v", n)
	}
}

// A sender that was away for too long finds a gap, and says so.
func TestGapsAreCounted(t *testing.T) {
	s := newShop(t)
	s.sendLog(s.place)
	for n := range 200 { // several times what the log's files hold
		c := engine.PlainAppend(s.engine, parley.ConversationID{2}, 1<<32, parley.Number(n+1), make([]byte, 15_000))
		for _, err := s.engine.AppendWait(t.Context(), c); err != nil; _, err = s.engine.AppendWait(t.Context(), c) {
			if !errors.Is(err, parley.Overloaded) {
				t.Fatal(err)
			}
			time.Sleep(time.Millisecond)
		}
	}
	s.sendLog(s.place)
	if n := ReadNotes(s.disk, "data"); n.Log.Gaps != 1 {
		t.Errorf("%+v", n)
	}
}

// Files that came behind the newest backup are there again, with the messages that show them, and no
// others.
func TestFilesComeWithTheLog(t *testing.T) {
	s := newShop(t)
	s.mustBack()
	rules := &plain{}
	send := func(place object.Store) {
		t.Helper()
		if err := SendLog(t.Context(), place, s.disk, "data", LogOptions{Once: true, Files: rules.Files, Every: time.Millisecond, Logger: slog.New(slog.DiscardHandler)}); err != nil {
			t.Fatal(err)
		}
	}
	n := parley.Number(0)
	show := func(path string) {
		t.Helper()
		n++
		if _, err := s.engine.AppendWait(t.Context(), engine.PlainAppend(s.engine, parley.ConversationID{2}, 1<<32, n, []byte(shows+path))); err != nil {
			t.Fatal(err)
		}
	}
	s.write("data/media/2026-03-02/b", "another picture")
	s.write("data/media/2026-03-02/unseen", "that no message shows")
	show("media/2026-03-02/b")
	show("media/2026-03-01/a") // which the backup has
	show("media/2026-03-02/deleted")
	var puts atomic.Int32 // files are sent side by side
	send(&object.Faulty{Store: s.place, Fault: func(call, _ string) object.Fault {
		if call == "put" && puts.Add(1) <= 2 {
			return object.Refused
		}
		return object.None
	}})
	time.Sleep(time.Millisecond)
	moment := time.Now()
	time.Sleep(time.Millisecond)
	s.write("data/media/2026-03-03/c", "a late picture")
	show("media/2026-03-03/c")
	send(s.place)
	before := []string{"media/2026-03-01/a", "media/2026-03-01/a.json", "media/2026-03-01/empty", "media/2026-03-02/b"}
	restored := func(to time.Time, want ...string) {
		t.Helper()
		disk := vfs.NewMem()
		if _, err := s.to(disk, to); err != nil {
			t.Fatal(err)
		}
		held := tree(t, disk, "new/data/media")
		if got := names(held); got != strings.ReplaceAll(strings.Join(want, " "), "media/", "") || held["2026-03-02/b"] != "another picture" {
			t.Errorf("restored to %v: %q, want %q", to, held, want)
		}
	}
	restored(moment, before...)
	restored(time.Time{}, append(before, "media/2026-03-03/c")...)

	prune := func(left int) {
		t.Helper()
		if _, err := Prune(t.Context(), s.place, Keep{}, PruneOptions{Now: s.clock.Now}); err != nil {
			t.Fatal(err)
		}
		if got := s.objects(files); len(got) != left {
			t.Errorf("%q are left, want %d", got, left)
		}
	}
	s.clock.pass(48 * time.Hour)
	prune(3) // behind the newest backup
	s.mustBack()
	prune(0)
}

// A piece of the log can have more than a log takes at once.
func TestReplayOfFullPieces(t *testing.T) {
	disk, o := vfs.NewMem(), options()
	o.HeadSize = 16 << 20
	e, err := engine.Open(disk, "data", engine.Plain{}, o)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	}()
	place := object.NewMemory(time.Now)
	taken, err := e.Snapshot(t.Context(), "snapshot")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Create(t.Context(), place, Source{FS: disk, Folder: "snapshot", Snapshot: taken, Data: "data"}, CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	body := make([]byte, 15_000)
	const messages = 2 * pieceMax / 15_000
	for n := range messages {
		r, err := e.AppendWait(t.Context(), engine.PlainAppend(e, shopRoom, 1<<32, parley.Number(n+1), body))
		if err != nil || r[0].Code != parley.OK {
			t.Fatal(r, err)
		}
	}
	if err := SendLog(t.Context(), place, disk, "data", LogOptions{Once: true, Logger: slog.New(slog.DiscardHandler)}); err != nil {
		t.Fatal(err)
	}
	to := vfs.NewMem()
	r, err := Restore(t.Context(), place, "", to, "new/data", RestoreOptions{Rules: &plain{disk: to}})
	if err != nil || r.Records != messages {
		t.Errorf("%+v, %v", r, err)
	}
}

// A backup that was made after a restore has nothing of what came between the moment to which that went and the
// restore: who wants a moment in between gets it from the store that there was.
func TestRestoreToAMomentBeforeARestore(t *testing.T) {
	s := newShop(t)
	s.clock.pass(time.Since(s.clock.Now())) // by which backups are made; that of messages is real
	s.mustBack()
	s.grow()
	time.Sleep(2 * time.Millisecond)
	early := time.Now()
	time.Sleep(2 * time.Millisecond)
	s.grow()
	time.Sleep(2 * time.Millisecond)
	late := time.Now()
	time.Sleep(2 * time.Millisecond)
	s.grow()
	s.sendLog(s.place)
	disk := vfs.NewMem()
	if _, err := s.to(disk, early); err != nil {
		t.Fatal(err)
	}
	e, err := engine.Open(disk, "new/data", engine.Plain{}, options())
	if err != nil {
		t.Fatal(err)
	}
	taken, err := e.Snapshot(t.Context(), "snapshot")
	if err != nil {
		t.Fatal(err)
	}
	s.clock.pass(time.Hour)
	if _, err := Create(t.Context(), s.place, Source{FS: disk, Folder: "snapshot", Snapshot: taken, Data: "new/data"}, CreateOptions{Now: s.clock.Now}); err != nil {
		t.Fatal(err)
	}
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	again := vfs.NewMem()
	if _, err := s.to(again, late); err != nil {
		t.Fatal(err)
	}
	s.check(again, 15)
}

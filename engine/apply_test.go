package engine

import (
	"context"
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// Apply decides each command by itself: a refusal in a batch leaves no gap and
// does not hold up what follows.
func TestApplyResults(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{})
	defer closeEngine(t, e)
	a, b, s := room(1), room(2), born(100, 1)
	plain := func(c parley.ConversationID, n parley.Number, body string) Command {
		return PlainAppend(e, c, s, n, []byte(body))
	}
	unknownKind, unknownVersion, short := plain(a, 1, "x"), plain(a, 1, "x"), plain(a, 1, "")
	unknownKind.Kind = 9
	unknownVersion.Version = 2
	short.Body = short.Body[:plainHeaderSize-1]
	steps := []struct {
		cmd  Command
		want Result
	}{
		{plain(a, 1, "one"), Result{Seq: 1}},
		{plain(b, 1, "one"), Result{Seq: 1}},
		{plain(a, 3, "three"), Result{Code: parley.RetryInOrder, Expected: 2}},
		{plain(a, 2, "two"), Result{Seq: 2}},
		{unknownKind, Result{Code: parley.Unsupported}},
		{unknownVersion, Result{Code: parley.Unsupported}},
		{short, Result{Code: parley.BadRequest}},
		{plain(a, 0, "none"), Result{Code: parley.BadRequest}},
		{plain(a, 2, "two"), Result{Seq: 2, Repeat: true}},
		{plain(a, 2, "zwei"), Result{Code: parley.NumberReused}},
		{plain(a, 1, "eins"), Result{Repeat: true}},
		{plain(a, 3, "three"), Result{Seq: 3}},
		{plain(b, 2, "two"), Result{Seq: 2}},
	}
	var cmds []Command
	for _, s := range steps {
		cmds = append(cmds, s.cmd)
	}
	results, err := e.AppendWait(t.Context(), cmds...)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range steps {
		got := results[i]
		if got.Time != results[0].Time || got.Time == 0 {
			t.Errorf("command %d: stamp %d, the first has %d", i, got.Time, results[0].Time)
		}
		got.Time = 0
		if got != s.want {
			t.Errorf("command %d: %+v, want %+v", i, got, s.want)
		}
	}
	if got := bodies(t, e, a); got != "one two three" {
		t.Errorf("first conversation: %s", got)
	}
	if got := bodies(t, e, b); got != "one two" {
		t.Errorf("second conversation: %s", got)
	}
	if s := e.Stats(); s.Applied != 13 || s.Refused != 6 || s.Made != 2 || s.Groups != 1 {
		t.Errorf("stats %+v", s)
	}
}

// A message carries its command as it stands in the log.
func TestReadGivesTheCommand(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{})
	defer closeEngine(t, e)
	c := PlainAppend(e, room(1), 5, 1, []byte("hello"))
	c.Tenant, c.Key, c.Time = 7, 8, 1234
	if _, err := e.AppendWait(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	check := func(where string) {
		t.Helper()
		all, err := readAll(t, e, room(1), 1)
		if err != nil || len(all) != 1 {
			t.Fatalf("%s: %d messages, %v", where, len(all), err)
		}
		m := all[0]
		if m.Seq != 1 || m.Ordinal != 1 || m.Tenant != 7 || m.Key != 8 || m.Time != 1234 || m.Index != 1 || m.Term != 0 ||
			m.Kind != plainKind || m.Version != 1 || m.Partition != c.Partition || string(PlainBody(m)) != "hello" {
			t.Errorf("%s: %+v", where, m)
		}
	}
	check("from the head")
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	check("from a segment")
}

func TestReadRanges(t *testing.T) {
	strict.Test(t)
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{})
	defer closeEngine(t, e)
	const last = 3 * readChunk
	for n := parley.Number(1); n <= last; n++ {
		send(t, e, room(1), 5, n, "x")
		if n == readChunk+10 || n == 2*readChunk+20 {
			if err := e.Checkpoint(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, want := range []parley.SeqRange{
		{From: 0, To: 0}, {From: 1, To: 1}, {From: 0, To: 5}, {From: 5, To: 4}, {From: last, To: last + 9},
		{From: last + 1, To: last + 9}, {From: 1, To: last}, {From: readChunk, To: 2*readChunk + 30},
		{From: readChunk + 11, To: readChunk + 11}, {From: 2*readChunk + 20, To: 2*readChunk + 21},
	} {
		from, to := max(want.From, 1), min(want.To, last)
		var got []parley.Seq
		for m, err := range e.Read(t.Context(), e.Partition(0, room(1)), room(1), want) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, m.Seq)
		}
		model := parley.SeqRange{From: from, To: to}
		if uint64(len(got)) != model.Len() {
			t.Errorf("%v: %d messages, want %d", want, len(got), model.Len())
			continue
		}
		for i, s := range got {
			if s != from+parley.Seq(i) {
				t.Errorf("%v: sequence %d at place %d", want, s, i)
			}
		}
	}
	if got := bodies(t, e, room(9)); got != "" {
		t.Errorf("a conversation that is not there: %q", got)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, err := range e.Read(ctx, e.Partition(0, room(1)), room(1), parley.SeqRange{From: 1, To: 9}) {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("read under an ended context: %v", err)
		}
	}
	for range e.Read(t.Context(), e.Partition(0, room(1)), room(1), parley.SeqRange{From: 1, To: last}) {
		break
	}
}

// Partitions share segments and nothing else: tenants may use one id in two.
func TestOneIDInTwoPartitions(t *testing.T) {
	strict.Test(t)
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{Partitions: 2})
	defer closeEngine(t, e)
	var next [2]parley.Number
	for range 4 {
		for p := range parley.PartitionID(2) {
			for range 1 + 2*p {
				next[p]++
				c := PlainAppend(e, room(1), 1, next[p], []byte{byte(p)})
				c.Partition = p
				if r, err := e.AppendWait(t.Context(), c); err != nil || r[0].Seq != parley.Seq(next[p]) {
					t.Fatalf("partition %d: %+v, %v", p, r, err)
				}
			}
		}
		if err := e.Checkpoint(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for p := range parley.PartitionID(2) {
		for from := parley.Seq(1); from <= parley.Seq(next[p]); from++ {
			due := from
			for m, err := range e.Read(t.Context(), p, room(1), parley.SeqRange{From: from, To: 99}) {
				if err != nil || m.Seq != due || PlainBody(m)[0] != byte(p) {
					t.Fatalf("partition %d from %d: sequence %d, %v", p, from, m.Seq, err)
				}
				due++
			}
			if due != parley.Seq(next[p])+1 {
				t.Errorf("partition %d from %d: ended at %d", p, from, due)
			}
		}
	}
}

func TestAppendRefusesAtOnce(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{HeadSize: 64 << 10})
	defer closeEngine(t, e)
	never := func(*Batch) { t.Error("Done of a batch that was refused") }
	elsewhere := PlainAppend(e, room(1), 1, 1, nil)
	elsewhere.Partition = 3
	large := PlainAppend(e, room(1), 1, 1, make([]byte, 20<<10))
	for what, c := range map[string]struct {
		cmds []Command
		want parley.Code
	}{
		"no command":        {nil, parley.BadRequest},
		"unknown partition": {[]Command{elsewhere}, parley.BadRequest},
		"too large":         {[]Command{large}, parley.TooLarge},
	} {
		if err := e.Append(&Batch{Commands: c.cmds, Done: never}); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", what, err, c.want)
		}
	}
	// A refused batch leaves no hole in the indexes.
	if r := send(t, e, room(1), 1, 1, "x"); r.Seq != 1 {
		t.Errorf("after the refusals: %+v", r)
	}
	all, err := readAll(t, e, room(1), 1)
	if err != nil || len(all) != 1 || all[0].Index != 1 {
		t.Errorf("after the refusals: %+v, %v", all, err)
	}
}

// Stamps never run backwards in the log, whatever the clock and the callers say,
// and Floor keeps up with them. What was refused has no say.
func TestStamps(t *testing.T) {
	var now atomic.Int64
	now.Store(1000)
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{Now: func() time.Time { return time.UnixMicro(now.Load()) }})
	defer closeEngine(t, e)
	at := func(given int64, n parley.Number) int64 {
		t.Helper()
		c := PlainAppend(e, room(1), 1, n, nil)
		c.Time = given
		r, err := e.AppendWait(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		e.View(c.Partition, func(*View) {}) // the applier holds it until the floor is set
		if f := e.Floor(); f != r[0].Time {
			t.Errorf("floor %d after a stamp of %d", f, r[0].Time)
		}
		return r[0].Time
	}
	refused := PlainAppend(e, room(1), 1, 1, make([]byte, 60<<10))
	refused.Time = 1 << 50
	if err := e.Append(&Batch{Commands: []Command{refused}}); !errors.Is(err, parley.TooLarge) {
		t.Fatalf("a large batch: %v", err)
	}
	for i, c := range []struct{ clock, given, want int64 }{
		{1000, 0, 1000}, {900, 0, 1000}, {1100, 0, 1100}, {1100, 5000, 5000}, {1200, 0, 5000}, {1200, 3000, 5000}, {6000, 0, 6000},
	} {
		now.Store(c.clock)
		if got := at(c.given, parley.Number(i+1)); got != c.want {
			t.Errorf("clock %d, given %d: stamp %d, want %d", c.clock, c.given, got, c.want)
		}
	}
}

func TestView(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{Partitions: 1})
	defer closeEngine(t, e)
	for n := range 5 {
		send(t, e, room(n), 1, 1, "x")
	}
	look := func() {
		t.Helper()
		for n := range 5 {
			err := e.Look(t.Context(), 0, room(n), func(v *View, c *Conversation) {
				if c == nil || v.Conversation(room(n)) != c || c.Last() != 1 || Streams(c.Row()).Len() != 1 {
					t.Errorf("%v: %+v", room(n), c)
				}
				if v.Time() == 0 {
					t.Error("no time")
				}
			})
			if err != nil {
				t.Error(err)
			}
		}
	}
	look()
	if err := e.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	look()
	e.View(0, func(v *View) {
		v.Each(2, func(Key, *Slot) { t.Error("a row of another table") })
		if v.Conversation(room(9)) != nil {
			t.Error("a conversation that nobody made")
		}
	})
	err := e.Look(t.Context(), 0, room(9), func(_ *View, c *Conversation) {
		if c != nil {
			t.Error("a conversation that nobody made")
		}
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	late := e.Look(ctx, 0, room(1), func(*View, *Conversation) { t.Error("shown all the same") })
	if err != nil || !errors.Is(late, context.Canceled) {
		t.Errorf("%v, %v", err, late)
	}
}

func TestRecord(t *testing.T) {
	short := Command{Partition: 0x0102, Kind: 3, Version: 4, Index: 0x05060708090a, Time: -12, Body: []byte("body")}
	full := short
	full.Tenant, full.Key, full.Term = 0x0b0c0d0e, 9, 10
	const numbers = "\x02\x01" + "\x0a\x09\x08\x07\x06\x05" + "\xf4\xff\xff\xff\xff\xff\xff"
	for _, c := range []struct {
		command Command
		want    string
	}{
		{short, "\x03" + "\x04" + numbers + "body"},
		{full, "\x03" + "\x84" + numbers + "\x0e\x0d\x0c\x0b" + "\x09\x00\x00\x00" + "\x0a\x00\x00\x00" + "body"},
	} {
		b := AppendRecord([]byte("before"), &c.command)
		if string(b) != "before"+c.want {
			t.Errorf("record\n%x, want\n%x", b[len("before"):], c.want)
		}
		got, err := ParseRecord(b[len("before"):])
		if err != nil || !reflect.DeepEqual(got, c.command) {
			t.Errorf("%+v, %v, want %+v", got, err, c.command)
		}
		header := len(c.want) - len("body")
		if got, err := ParseRecord([]byte(c.want[:header])); err != nil || len(got.Body) > 0 {
			t.Errorf("a record without a body: %+v, %v", got, err)
		}
		if _, err := ParseRecord([]byte(c.want[:header-1])); !errors.Is(err, ErrCorrupt) {
			t.Errorf("a short record: %v, want ErrCorrupt", err)
		}
	}
}

// Everyone finds a conversation in the same place, in every store, for ever.
func TestPartition(t *testing.T) {
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{Partitions: 100})
	defer closeEngine(t, e)
	for n, want := range []parley.PartitionID{0, 69, 79, 72, 73, 8, 74, 89, 93, 70, 41, 77} {
		if got := e.Partition(parley.TenantID(n*n), room(n)); got != want {
			t.Errorf("partition of tenant %d, %v: %d, want %d", n*n, room(n), got, want)
		}
	}
	var counts [100]int
	for n := range 100_000 {
		counts[e.Partition(0, room(n))]++
	}
	if least, most := slices.Min(counts[:]), slices.Max(counts[:]); least < 850 || most > 1150 {
		t.Errorf("of 100,000 conversations partitions have %d to %d", least, most)
	}
}

func TestPlainRow(t *testing.T) {
	row := streamsOf(2, 1, 2)
	if err := (Plain{}).CheckConversation(row); err != nil {
		t.Fatal(err)
	}
	for _, bad := range [][]byte{nil, row[:len(row)-1], append(row[:len(row):len(row)], 0)} {
		if err := (Plain{}).CheckConversation(bad); !errors.Is(err, ErrCorrupt) {
			t.Errorf("row of %d bytes: %v, want ErrCorrupt", len(bad), err)
		}
	}
	if _, err := (Plain{}).DecodeRow(Key{Table: 2}, row); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a row of another table: %v, want ErrCorrupt", err)
	}
}

// keeper is a machine that does what it is told to rows; its errors are bugs.
type keeper struct {
	Plain
	do func(tx *Tx)
}

// Conversation implements Machine.
func (k keeper) Conversation(*Command) (parley.ConversationID, bool) { return room(1), true }

func (k keeper) Apply(tx *Tx, _ *Command) (r Result) {
	defer func() {
		if err, ok := recover().(error); ok {
			r.Code = parley.NotAllowed
			if !strings.HasPrefix(err.Error(), "BUG: ") {
				panic(err)
			}
		}
	}()
	k.do(tx)
	return Result{}
}

// What a machine must not do stops it, before anything is changed.
func TestMachineBugs(t *testing.T) {
	id, note := room(1), Key{Table: 2}
	var do func(tx *Tx)
	e := open(t, vfs.NewMem(), testDir, keeper{do: func(tx *Tx) { do(tx) }}, Options{Partitions: 1})
	defer closeEngine(t, e)
	for _, c := range []struct {
		what string
		do   func(tx *Tx)
		bug  bool
	}{
		{"make", func(tx *Tx) { tx.Create(id, []byte("row")); tx.Insert(note, &noteRow{}) }, false},
		{"make again", func(tx *Tx) { tx.Create(id, []byte("row")) }, true},
		{"insert again", func(tx *Tx) { tx.Insert(note, &noteRow{}) }, true},
		{"remove", func(tx *Tx) { tx.Remove(tx.Find(note)) }, false},
		{"find what is removed", func(tx *Tx) {
			if tx.Find(note) != nil {
				t.Error("a removed row is found")
			}
		}, false},
		{"insert what was removed", func(tx *Tx) { tx.Insert(note, &noteRow{}) }, false},
		{"change a row's length", func(tx *Tx) {
			c := tx.Conversation(id)
			longer := string(tx.Resize(c, 5))
			shorter := string(tx.Resize(c, 2))
			if copy(tx.Alter(c), "R"); longer != "row\x00\x00" || shorter != "ro" || string(c.Row()) != "Ro" {
				t.Errorf("%q, %q, %q", longer, shorter, c.Row())
			}
		}, false},
	} {
		do = c.do
		r, err := e.AppendWait(t.Context(), Command{Body: binary.LittleEndian.AppendUint64(nil, 1)})
		if err != nil {
			t.Fatal(err)
		}
		if bug := r[0].Code != parley.OK; bug != c.bug {
			t.Errorf("%s: taken for a bug: %v, want %v", c.what, bug, c.bug)
		}
	}
}

// A large group is passed on while it is applied: behind whole batches, with no partition locked.
func TestLargeGroupIsPassedOnInParts(t *testing.T) {
	const batches, each = 7, passOnAfter/2 + 1
	var e *Engine
	var seen []parley.Seq
	c := room(1)
	e = open(t, vfs.NewMem(), testDir, Plain{}, Options{Manual: true, Applied: func() {
		e.View(e.Partition(parley.DefaultTenant, c), func(v *View) { seen = append(seen, v.Conversation(c).Last()) })
	}})
	defer closeEngine(t, e)
	done := 0
	for i := range batches {
		b := &Batch{Done: func(*Batch) { done++ }}
		for n := range each {
			b.Commands = append(b.Commands, PlainAppend(e, c, born(100, 1), parley.Number(i*each+n+1), []byte("x")))
		}
		if err := e.Append(b); err != nil {
			t.Fatal(err)
		}
	}
	if err := e.stepUntil(func() bool { return done == batches }); err != nil {
		t.Fatal(err)
	}
	if want := []parley.Seq{2 * each, 4 * each, 6 * each, 7 * each}; !slices.Equal(seen, want) {
		t.Errorf("passed on at %v, want %v", seen, want)
	}
}

// Append calls Done itself if it finds all commands finished, so none may finish before Applied has seen it.
func TestCommandFinishesAfterApplied(t *testing.T) {
	done := false
	b := &Batch{Done: func(*Batch) { done = true }}
	var unfinished int32
	e := open(t, vfs.NewMem(), testDir, Plain{}, Options{Manual: true, Applied: func() { unfinished = b.left.Load() }})
	defer closeEngine(t, e)
	b.Commands = append(b.Commands, PlainAppend(e, room(1), born(100, 1), 1, []byte("x")))
	if err := e.Append(b); err != nil {
		t.Fatal(err)
	}
	if err := e.stepUntil(func() bool { return done }); err != nil {
		t.Fatal(err)
	}
	if unfinished != 1 {
		t.Errorf("%d commands were unfinished during Applied, want 1", unfinished)
	}
}

package shardlog

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
)

// raftLog is a Source whose commands have their second as their text.
type raftLog struct {
	id      shard.ID
	term    uint64
	born    uint64
	entries []engine.Entry // the first stands for those that were trimmed
	shipped uint64
}

func (l *raftLog) Committed() uint64    { return l.entries[len(l.entries)-1].Index }
func (l *raftLog) Shipped(index uint64) { l.shipped = index }

// ReadCommitted returns at most four entries, as if they were large.
func (l *raftLog) ReadCommitted(after, upTo uint64, _ int) (engine.Entry, []engine.Entry) {
	base := l.entries[0].Index
	i := max(after, base) - base
	return l.entries[i], l.entries[i+1 : min(i+4, max(upTo, base+i)-base)+1]
}

func at(second int64) time.Time { return time.Unix(1e9+second, 0).UTC() }

func (l *raftLog) add(second int64, c engine.Command) {
	c.Time = at(second).UnixMicro()
	record := engine.AppendRecord(nil, &c)
	data := append(binary.LittleEndian.AppendUint32([]byte{entryVersion, 1, 0, 0, 0}, uint32(len(record))), record...)
	l.entries = append(l.entries, engine.Entry{Index: l.Committed() + 1, Term: l.term, Data: data})
}

func (l *raftLog) say(seconds ...int64) {
	for _, s := range seconds {
		l.add(s, engine.Command{Kind: 1, Body: fmt.Append(nil, s)})
	}
}

func (l *raftLog) elect(term uint64) {
	l.term = term
	l.entries = append(l.entries, engine.Entry{Index: l.Committed() + 1, Term: term})
}

func (l *raftLog) split(second int64, id shard.ID) *raftLog {
	l.add(second, engine.Command{Version: controlVersion, Body: []byte{opSplit, byte(id), 0}})
	child := &raftLog{id: id, born: l.Committed(), entries: []engine.Entry{{Index: l.Committed(), Term: l.term}}}
	child.elect(l.term + 1)
	return child
}

// bucket records its puts, and refuses those whose names contain refused.
type bucket struct {
	object.Store
	refused string

	mu   sync.Mutex
	puts []string
}

func (b *bucket) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if b.refused != "" && strings.Contains(name, b.refused) {
		return object.Info{}, object.ErrUnavailable
	}
	b.mu.Lock()
	b.puts = append(b.puts, name)
	b.mu.Unlock()
	return b.Store.Put(ctx, name, body, size, o)
}

// world is the shards 0-3 and 4-7, with a backup at second 0.
type world struct {
	*testing.T
	Log
	bucket *bucket
	node   *Shipper
	a, b   *raftLog
	bases  []Base
}

func newWorld(t *testing.T) *world {
	w := &world{T: t, bucket: &bucket{Store: object.NewMemory(time.Now)}}
	w.Log = Log{Store: w.bucket, Incarnation: 7}
	w.node, w.a, w.b = w.newNode(), &raftLog{}, &raftLog{id: 4}
	for _, l := range []*raftLog{w.a, w.b} {
		l.entries = []engine.Entry{{Index: 1, Term: 1}}
		l.elect(2)
		w.bases = append(w.bases, Base{Range: shard.Range{From: l.id, To: l.id + 4}, Index: 2, Term: 2, Newest: at(0)})
	}
	if err := w.try(w.node, 0, w.a); !errors.Is(err, ErrNotBegun) || len(w.bucket.puts) > 0 {
		t.Fatalf("before the first backup: %v, with the uploads %q", err, w.bucket.puts)
	}
	w.must(w.Begin(t.Context()))
	return w
}

func (w *world) newNode() *Shipper { return NewShipper(w.Log, slog.New(slog.DiscardHandler)) }

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

func (w *world) try(node *Shipper, second int64, logs ...*raftLog) error {
	var leaders []Leader
	for _, l := range logs {
		notices := func(time.Time) ([]string, error) { return []string{"erased/stored"}, nil }
		leaders = append(leaders, Leader{Source: l, Shard: l.id, Term: l.term, Born: l.born, Notices: notices})
	}
	return node.Round(w.Context(), at(second), leaders)
}

func (w *world) ship(second int64, logs ...*raftLog) {
	w.Helper()
	w.must(w.try(w.node, second, logs...))
}

// replay returns the ranges of the targets, each with the texts that lead to it.
func (w *world) replay(targets []Target) (string, error) {
	text := ""
	for _, t := range targets {
		text += fmt.Sprint(" ", t.Range, ":")
		term := w.bases[slices.IndexFunc(w.bases, func(b Base) bool { return b.Has(t.From) })].Term
		for _, step := range t.Path {
			err := w.Replay(w.Context(), step, step.After, term, func(e engine.Entry) error {
				term = e.Term
				return eachCommand(&e, func(c *engine.Command) {
					if c.Kind != 0 {
						text += " " + string(c.Body)
					}
				})
			})
			if err != nil {
				return "", err
			}
		}
	}
	return strings.TrimSpace(text), nil
}

var latest time.Time

func (w *world) want(to time.Time, want string) {
	w.Helper()
	defer strict.Check(w.T)
	targets, err := w.Cut(w.Context(), w.bases, to)
	w.must(err)
	got, err := w.replay(targets)
	w.must(err)
	if got != want {
		w.Errorf("restored to %v: %q, want %q", to, got, want)
	}
}

func (w *world) wantIncomplete(to time.Time, id shard.ID, until int64, gap bool) {
	w.Helper()
	_, err := w.Cut(w.Context(), w.bases, to)
	if e, ok := errors.AsType[*IncompleteError](err); !ok || e.Target.From != id || !e.Target.Until.Equal(at(until)) || e.Target.Gap != gap {
		w.Errorf("restored to %v: %v, want shard %d to end at %v", to, err, id, at(until))
	}
}

func TestCutAcrossShards(t *testing.T) {
	w := newWorld(t)
	w.a.say(1, 2, 3, 4, 5, 6, 7)
	w.b.say(2, 6)
	w.ship(8, w.a, w.b)
	w.a.say(9, 11)
	w.b.say(9)
	w.ship(10, w.b)
	w.ship(12, w.a)
	w.want(at(0), "0-3: 4-7:")
	w.want(at(5), "0-3: 1 2 3 4 5 4-7: 2")
	w.want(latest, "0-3: 1 2 3 4 5 6 7 9 11 4-7: 2 6 9")
	w.wantIncomplete(at(11), 4, 10, false)
	if w.a.shipped != w.a.Committed() {
		t.Errorf("the log is kept after entry %d of %d", w.a.shipped, w.a.Committed())
	}

	w.a.say(1000) // a wrong clock
	w.ship(14, w.a, w.b)
	w.want(latest, "0-3: 1 2 3 4 5 6 7 9 11 1000 4-7: 2 6 9")
}

func TestIdleIsNotMissing(t *testing.T) {
	w := newWorld(t)
	w.a.say(1)
	w.ship(2, w.a, w.b)
	w.bucket.puts = nil
	w.ship(100, w.a, w.b)
	if len(w.bucket.puts) != 1 {
		t.Errorf("idle shards have uploaded %q", w.bucket.puts)
	}
	w.want(at(100), "0-3: 1 4-7:")

	w.a.say(101)
	w.b.say(101)
	w.bucket.refused = "/00004/"
	if err := w.try(w.node, 200, w.a, w.b); !errors.Is(err, object.ErrUnavailable) {
		t.Fatalf("a round with a refused piece: %v", err)
	}
	w.wantIncomplete(latest, 4, 100, false)
	w.bucket.refused = ""
	w.ship(202, w.a, w.b)
	w.want(latest, "0-3: 1 101 4-7: 101")

	w.must(w.newestFirst(t.Context(), 4, func(p piece) bool { w.must(w.Store.Delete(t.Context(), p.name)); return false }))
	w.wantIncomplete(at(150), 4, 0, false)
}

func TestFailover(t *testing.T) {
	w := newWorld(t)
	w.a.say(1)
	w.ship(2, w.a, w.b)
	w.a.say(3)
	deposed := &raftLog{term: 2, entries: slices.Clone(w.a.entries)}
	w.a.elect(3)
	w.a.say(4)
	next := w.newNode()
	w.must(w.try(next, 5, w.a))
	w.ship(5, deposed, w.b)
	w.want(latest, "0-3: 1 3 4 4-7:")

	w.must(w.try(w.newNode(), 6, deposed, w.b))
	w.wantIncomplete(at(6), 0, 5, false)
	if next.Gaps()+w.node.Gaps() > 0 {
		t.Error("a failover counts as a gap")
	}
}

func TestSplits(t *testing.T) {
	w := newWorld(t)
	w.b.say(1)
	c := w.b.split(2, 6)
	w.b.say(3)
	w.b.split(3, 6) // the engine ignores it
	c.say(4)
	d := c.split(5, 7)
	d.say(6)
	w.ship(1, w.a)
	w.ship(7, w.a, w.b, c)
	w.wantIncomplete(at(6), 7, 0, false)
	w.want(at(4), "0-3: 4-5: 1 3 6-7: 1 4")
	w.ship(7, w.a, w.b, c, d)
	w.want(at(1), "0-3: 4-7: 1")
	w.want(latest, "0-3: 4-5: 1 3 6-6: 1 4 7-7: 1 4 6")

	targets, err := w.Cut(t.Context(), w.bases, at(1))
	w.must(err)
	later, err := w.Later(t.Context(), &targets[1], func(c *engine.Command) bool { return c.Kind == 1 })
	w.must(err)
	if len(later) != 3 {
		t.Errorf("the commands after second 1: %+v", later)
	}
}

func TestTrimmedLog(t *testing.T) {
	w := newWorld(t)
	w.a.say(1)
	w.ship(2, w.a, w.b)
	w.a.say(3, 4, 5)
	w.a.entries = w.a.entries[len(w.a.entries)-2:]
	w.ship(6, w.a, w.b)
	if w.node.Gaps() != 1 || !slices.Contains(w.bucket.puts, "erased/stored") {
		t.Errorf("%d gaps, and the uploads %q", w.node.Gaps(), w.bucket.puts)
	}
	w.wantIncomplete(latest, 0, 2, true)
	w.want(at(2), "0-3: 1 4-7:")

	w.bases[0].Index, w.bases[0].Newest = w.a.Committed(), at(6)
	w.a.say(7)
	w.ship(8, w.a, w.b)
	w.want(latest, "0-3: 7 4-7:")

	whole, trimmed := w.b.split(9, 6), w.a.split(9, 2)
	trimmed.say(10)
	trimmed.entries = trimmed.entries[1:]
	w.ship(11, w.a, trimmed, w.b, whole)
	if w.node.Gaps() != 2 {
		t.Errorf("%d gaps after a new shard has lost its start", w.node.Gaps())
	}
	w.wantIncomplete(latest, 2, 8, true)
}

func TestManyNoticesAcrossAGap(t *testing.T) {
	w := newWorld(t)
	w.ship(2, w.a)
	w.a.say(3, 4)
	w.a.entries = w.a.entries[len(w.a.entries)-1:]
	leaders := []Leader{{Source: w.a, Term: w.a.term, Notices: func(since time.Time) (names []string, err error) {
		if want := at(2).Add(-clockSlack); !since.Equal(want) {
			t.Errorf("the notices since %v are uploaded, want %v", since, want)
		}
		for i := range 1000 {
			names = append(names, fmt.Sprint("erased/", i))
		}
		return names, nil
	}}}
	w.bucket.refused, w.bucket.puts = "erased/999", nil
	if err := w.node.Round(t.Context(), at(5), leaders); !errors.Is(err, object.ErrUnavailable) {
		t.Fatalf("a round with a refused notice: %v", err)
	}
	w.bucket.refused, w.bucket.puts = "", nil
	w.must(w.node.Round(t.Context(), at(6), leaders))
	if puts := w.bucket.puts; !slices.Contains(puts, "erased/999") || slices.Contains(puts, "erased/0") || w.node.Gaps() != 1 {
		t.Errorf("the next round has %d uploads and %d gaps, want it to continue", len(puts), w.node.Gaps())
	}
}

func TestReplacedHistory(t *testing.T) {
	w := newWorld(t)
	w.a.elect(3)
	w.a.say(1, 2)
	w.ship(3, w.a, w.b)
	w.a.entries = []engine.Entry{{Index: 4, Term: 2}}
	w.a.elect(4)
	w.a.say(4)
	w.ship(5, w.a, w.b)
	targets, err := w.Cut(t.Context(), w.bases, latest)
	w.must(err)
	if got, err := w.replay(targets); !errors.Is(err, ErrDamaged) || w.node.Gaps() != 1 {
		t.Errorf("two histories give %q, %v and %d gaps", got, err, w.node.Gaps())
	}

	w.b.elect(2 + 1<<20) // a forced recovery
	w.ship(6, w.a, w.b)
	w.wantIncomplete(at(6), 4, 5, true)
	if w.node.Gaps() != 2 {
		t.Errorf("%d gaps after a forced recovery", w.node.Gaps())
	}
}

func TestBackupAfterRecovery(t *testing.T) {
	w := newWorld(t)
	w.a.say(1, 2, 3, 4, 5)
	w.ship(6, w.a, w.b)
	w.a.entries = w.a.entries[:2]
	w.a.elect(2 + 1<<20)
	w.bases[0].Index, w.bases[0].Term, w.bases[0].Newest = w.a.Committed(), w.a.term, at(6)
	w.must(w.newestFirst(t.Context(), 0, func(p piece) bool {
		if w.Needs(p.name, w.bases) {
			t.Errorf("%s is kept, although its history was discarded", p.name)
		}
		return true
	}))
	w.want(latest, "0-3: 4-7:")
}

func TestErasuresPrecedeTheirEntries(t *testing.T) {
	w := newWorld(t)
	body := []byte{opSetValues}
	for _, key := range []string{"erased/u", "media/key", "revocations/r", "api-key-revoked/k"} {
		body = append(append(append(body, byte(len(key))), key...), 2, 'v')
	}
	w.a.add(1, engine.Command{Version: controlVersion, Body: append(body, "\x08erased/x\x00"...)})
	w.bucket.refused, w.bucket.puts = Prefix, nil
	if err := w.try(w.node, 2, w.a); err == nil {
		t.Fatal("the bucket has taken a piece")
	}
	want := []string{"erased/stored", "erased/u", "revocations/r", "revoked/k"}
	if got := slices.Sorted(slices.Values(w.bucket.puts)); !slices.Equal(got, want) {
		t.Errorf("uploaded %q", got)
	}
}

func TestDamagedPieces(t *testing.T) {
	w := newWorld(t)
	w.a.say(1, 2)
	w.ship(3, w.a, w.b)
	var name string
	w.must(w.newestFirst(t.Context(), 0, func(p piece) bool { name = p.name; return false }))
	whole, err := w.get(t.Context(), name)
	w.must(err)
	targets, err := w.Plan(t.Context(), w.bases, latest)
	w.must(err)
	for size := range whole {
		w.must(w.put(t.Context(), name, whole[:size]))
		c, err := w.Check(t.Context(), 1)
		if _, replayed := w.replay(targets); err != nil || len(c.Faults) != 1 || !errors.Is(replayed, ErrDamaged) {
			t.Fatalf("with %d bytes: %+v, %v, %v", size, c, err, replayed)
		}
	}
	w.must(w.Store.Delete(t.Context(), name))
	if _, err := w.replay(targets); !errors.Is(err, ErrDamaged) {
		t.Errorf("without the piece: %v", err)
	}
}

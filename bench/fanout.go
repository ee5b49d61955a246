package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// FanoutOptions describe a run of Fanout.
type FanoutOptions struct {
	Sizes         []int // members; up to GroupMost in groups, from there on in channels
	Conversations int   // of each size
	Messages      int   // of each size, in all its conversations together
	Hourly        int   // messages of a conversation in an hour: once in an hour lists move
	Seed          uint64
}

// GroupMost is the largest size that is measured as a group, and the smallest as a channel.
const GroupMost = 500

const (
	membersMax   = 1_000_000
	sendTogether = 256 // messages of one append
	listsRead    = 200
)

// Check says what is wrong with the options.
func (o FanoutOptions) Check() error {
	for _, n := range o.Sizes {
		if n < 2 || n > membersMax {
			return fmt.Errorf("%w: --members (%d) must be between 2 and %d", ErrOptions, n, membersMax)
		}
	}
	if len(o.Sizes) == 0 || o.Conversations < 1 || o.Conversations > chat.ListMax || o.Messages < 1 || o.Hourly < 1 {
		return fmt.Errorf("%w: --members is required, --conversations must be between 1 and %d, and --messages and --hourly must be positive", ErrOptions, chat.ListMax)
	}
	return nil
}

// Fanout measures what a message costs by the size of its conversation, and what it costs a
// reader to list those conversations. Groups are measured twice: with lists that move at
// the send, and with readers who ask the conversation.
func Fanout(ctx context.Context, o FanoutOptions) (*Report, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	bodies := newBodies(o.Seed, 5000, 0)
	return measureRows(map[string]any{
		"conversations": o.Conversations, "messages": o.Messages, "hourly": o.Hourly, "seed": o.Seed,
	}, func(r *Report) error {
		for _, c := range o.cases() {
			row, err := c.run(ctx, &o, bodies)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			r.Rows = append(r.Rows, row)
		}
		return nil
	})
}

// measureRows makes a report of what run measures.
func measureRows(params map[string]any, run func(r *Report) error) (*Report, error) {
	r := &Report{
		Schema: schema, Command: command(), Commit: commit(), Machine: thisMachine(os.TempDir()),
		Params: params, Metrics: map[string]float64{}, Baselines: map[string]map[string]float64{},
	}
	before, err := readSelf()
	if err != nil {
		return nil, err
	}
	if err := run(r); err != nil {
		return nil, err
	}
	after, err := readSelf()
	r.ForeignCPU = foreign(before, after)
	r.Metrics["violations"] = float64(len(r.Violations))
	return r, err
}

// fanoutCase is one size, and one way in which its messages reach readers.
type fanoutCase struct {
	name    string
	members int
	channel bool
	most    int // chat.Options.FanoutMax
}

func (o *FanoutOptions) cases() (list []fanoutCase) {
	for _, n := range o.Sizes {
		if n <= GroupMost {
			list = append(list,
				fanoutCase{fmt.Sprintf("%d, lists move", n), n, false, math.MaxUint16},
				fanoutCase{fmt.Sprintf("%d, readers ask", n), n, false, 1})
		}
		if n >= GroupMost {
			list = append(list, fanoutCase{fmt.Sprintf("%d in a channel", n), n, true, 0})
		}
	}
	return list
}

// rulesOn opens a store with the rules of chat, whose time is the caller's.
func rulesOn(dir string, fanoutMax int, now *atomic.Int64) (*chat.Service, error) {
	return chat.Open(vfs.Default, dir, chat.Options{FanoutMax: fanoutMax, Engine: engine.Options{
		RowsMax: math.MaxInt32, Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.UnixMicro(now.Load()) },
	}})
}

func (c *fanoutCase) run(ctx context.Context, o *FanoutOptions, bodies *bodies) (row Row, err error) {
	dir, err := os.MkdirTemp("", "parley-bench-")
	if err != nil {
		return row, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	var now atomic.Int64
	now.Store(time.Now().UnixMicro())
	s, err := rulesOn(filepath.Join(dir, "store"), c.most, &now)
	if err != nil {
		return row, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	t := &fanoutTrial{fanoutCase: c, o: o, s: s, now: &now, bodies: bodies, metrics: map[string]float64{}}
	if err := t.make(ctx); err != nil {
		return row, err
	}
	if err := t.send(ctx); err != nil {
		return row, err
	}
	return Row{c.name, t.metrics}, t.read(ctx)
}

// fanoutTrial is a case on its store.
type fanoutTrial struct {
	*fanoutCase
	o       *FanoutOptions
	s       *chat.Service
	now     *atomic.Int64
	bodies  *bodies
	rooms   []parley.ConversationID
	metrics map[string]float64
}

// userOf is the n-th user of a run: the first sends, the second reads.
func userOf(n int) parley.UserID { return parley.UserID(benchID('u', uint64(n))) }

// make makes the conversations, all with the same members.
func (t *fanoutTrial) make(ctx context.Context) error {
	owner := parley.Identity{User: userOf(0)}
	others := make([]parley.UserID, t.members-1)
	for i := range others {
		others[i] = userOf(i + 1)
	}
	for range t.o.Conversations {
		var c parley.ConversationID
		var err error
		if t.channel {
			if c, err = t.s.CreateChannel(ctx, owner, "channel"); err == nil {
				err = t.follow(ctx, owner, c, others)
			}
		} else {
			c, err = t.s.CreateGroup(ctx, owner, "group", others)
		}
		if err != nil {
			return err
		}
		t.rooms = append(t.rooms, c)
	}
	if err := settle(ctx, t.s.Engine()); err != nil {
		return err
	}
	return calm(ctx)
}

// calm waits, for a minute at most, until this process has next to nothing to do: behind what
// was stored Pebble works on by itself, and the collector.
func calm(ctx context.Context) error {
	for range 600 {
		before, err := readSelf()
		if err != nil {
			return err
		}
		if err := sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
		if after, err := readSelf(); err != nil || after.harness-before.harness < 5*time.Millisecond {
			return err
		}
	}
	return nil
}

func (t *fanoutTrial) follow(ctx context.Context, owner parley.Identity, c parley.ConversationID, users []parley.UserID) error {
	for len(users) > 0 {
		n := min(len(users), 1000)
		if err := insist(ctx, func() error { return t.s.Add(ctx, owner, c, users[:n]...) }); err != nil {
			return err
		}
		users = users[n:]
	}
	return nil
}

// send sends the messages, and measures what they cost until all is flushed and merged.
func (t *fanoutTrial) send(ctx context.Context) error {
	before, err := readSelf()
	if err != nil {
		return err
	}
	was := t.s.Engine().Stats()
	sender := sender{s: t.s, by: userOf(0), bodies: t.bodies, born: t.now.Load()}
	sent := 0
	for hour := 0; sent < t.o.Messages; hour++ {
		for n := range t.o.Hourly {
			for i, c := range t.rooms {
				if err := sender.add(ctx, c, uint32(i), parley.Number(hour*t.o.Hourly+n+1)); err != nil {
					return err
				}
				sent++
			}
		}
		if err := sender.flush(ctx); err != nil {
			return err
		}
		t.now.Add(time.Hour.Microseconds())
	}
	if err := settle(ctx, t.s.Engine()); err != nil {
		return err
	}
	after, err := readSelf()
	if err != nil {
		return err
	}
	is, messages := t.s.Engine().Stats(), float64(sent)
	t.metrics["row_writes_per_msg"] = float64(is.RowsFlushed-was.RowsFlushed) / messages
	t.metrics["list_writes_per_msg"] = float64(is.LinesFlushed-was.LinesFlushed) / messages
	t.metrics["engine_bytes_per_msg"] = float64(written(&is)-written(&was)) / messages
	t.metrics["cpu_us_per_msg"] = (after.harness - before.harness).Seconds() * 1e6 / messages
	return nil
}

// written is what an engine wrote for messages. What the process wrote besides, such as log files
// made ready for later, would hide it in a short run.
func written(s *engine.Stats) uint64 { return s.Log.Bytes + s.FlushedBytes + s.MergedBytes }

// read measures what the list costs a member.
func (t *fanoutTrial) read(ctx context.Context) error {
	h := newHistogram()
	for range listsRead {
		began := time.Now()
		page, err := t.s.List(ctx, parley.Identity{User: userOf(1)}, nil, chat.ListMax, false)
		if err != nil {
			return err
		}
		recordLatency(h, time.Since(began))
		if len(page.Entries) != len(t.rooms) {
			return fmt.Errorf("a member's list has %d of %d conversations", len(page.Entries), len(t.rooms))
		}
	}
	t.metrics["read_us_p50"] = float64(h.ValueAtPercentile(50))
	return nil
}

package shardlog

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

// Source is the raft log of a replica.
type Source interface {
	// Committed returns an index that no acknowledged entry exceeds while the replica leads.
	Committed() uint64
	// ReadCommitted returns entries from after an index up to another, of about size bytes, and the
	// index and term of the one before them. It starts later if the log was trimmed.
	ReadCommitted(after, upTo uint64, size int) (previous engine.Entry, entries []engine.Entry)
	// Shipped says that the log need not be kept up to an index.
	Shipped(index uint64)
}

// Leader is a shard that this node leads.
type Leader struct {
	Source
	Shard shard.ID
	Term  uint64
	Born  uint64 // the entry of the split that made the shard; 0 for shard 0

	// Ended is set by a node that stops: the term ended at that time, and Last is its final entry.
	Ended time.Time
	Last  uint64

	// Confirm returns nil if a majority still follows the leader. Without it, no fork is looked for.
	Confirm func(context.Context) error

	// Notices returns the objects for the erasures and revocations in the shard's store, from a time on.
	Notices func(since time.Time) ([]string, error)
}

// target returns how far a round that begins at a time ships the log.
func (l *Leader) target(now time.Time) claim {
	if !l.Ended.IsZero() {
		return claim{Index: l.Last, Term: l.Term, Until: l.Ended.UnixMicro(), Stopped: true}
	}
	return claim{Index: l.Committed(), Term: l.Term, Until: now.UnixMicro()}
}

// pieceSize is the size from which a piece ends although more entries are waiting.
const pieceSize = 4 << 20

// Faults that the tests of this package catch.
const (
	skipsNotices   mutant.Name = "shard-log-skips-notices"    // erasures do not travel with the log
	trustsAnyClaim mutant.Name = "shard-log-trusts-any-claim" // a mark vouches for pieces that are missing
	trustsItsStart mutant.Name = "shard-log-trusts-its-start" // erasures from before a first piece are not uploaded
	ignoresForks   mutant.Name = "shard-log-ignores-forks"    // a replay joins two histories
)

// ErrNotBegun says that no backup of the cluster has been made at the location; see Log.Begin.
var ErrNotBegun = errors.New("the location has no backup of this cluster")

// Shipper uploads the logs of the shards that one node leads.
type Shipper struct {
	// Now is the clock that Round's times come from. Set it before the first round. If it is nil, no
	// time passes during a round.
	Now func() time.Time

	// Forked, if not nil, is called before the location records that it has entries which a shard has lost. If the
	// location takes no writes, name is not 0, and the same on all nodes and in all terms.
	Forked func(id shard.ID, name uint64) error

	log    Log
	logger *slog.Logger
	gaps   atomic.Uint64

	// Owned by Round.
	begun   bool
	cursors map[shard.ID]*cursor
	mark    mark
	name    string // of the mark
	read    int64  // when this round had read the commit indexes, in microseconds
}

// cursor is how far a shard's log is shipped, during one term.
type cursor struct {
	leading     uint64 // the term
	expected    bool   // the node was shipping before this term, so a new shard must be shipped from its start
	known       bool   // the location has been asked
	index, term uint64 // of the entry that the next piece follows; 0 until that is chosen
	claim       claim
	until       int64           // of the newest piece before this term
	newest      int64           // the timestamp of the last command that upload has read
	notified    map[string]bool // by notifyStored, until the cursor moves on
}

// NewShipper returns the shipper of one process.
func NewShipper(l Log, logger *slog.Logger) *Shipper {
	return &Shipper{log: l, logger: logger, name: rand.Text(), mark: mark{}}
}

// Gaps returns how often entries were gone before they were shipped. It may be called from any goroutine.
func (s *Shipper) Gaps() uint64 { return s.gaps.Load() }

// Round uploads what the leaders have committed, and then the mark. An idle shard costs no request.
// The leaders must have led at the time now, unless they have Ended. After an error, the next round continues.
func (s *Shipper) Round(ctx context.Context, now time.Time, leaders []Leader) error {
	cursors, targets, busy := make(map[shard.ID]*cursor, len(leaders)), make([]claim, len(leaders)), []int(nil)
	for i, l := range leaders {
		c := s.cursors[l.Shard]
		if c == nil || c.leading != l.Term {
			c = &cursor{leading: l.Term, expected: s.begun}
		}
		cursors[l.Shard], targets[i] = c, l.target(now)
		if c.known && c.index == targets[i].Index {
			c.claim = targets[i]
		} else {
			busy = append(busy, i)
		}
	}
	if s.Now != nil {
		s.read = s.Now().UnixMicro()
	}
	if !s.begun {
		if _, err := s.log.Store.Stat(ctx, s.log.prefix()+begunObject); errors.Is(err, object.ErrNotFound) {
			return ErrNotBegun
		} else if err != nil {
			return err
		}
		s.begun = true
	}
	s.cursors = cursors
	fresh := slices.DeleteFunc(slices.Clone(busy), func(i int) bool { return cursors[leaders[i].Shard].known })
	if len(fresh) > 0 {
		if err := s.log.CheckNotForked(ctx); err != nil {
			return err
		}
	}
	failures := make([]error, len(leaders))
	forShards := func(some []int, do func(context.Context, *Leader, *cursor, claim) error) error {
		return each(len(some), func(k int) error {
			i := some[k]
			if failures[i] == nil {
				failures[i] = do(ctx, &leaders[i], cursors[leaders[i].Shard], targets[i])
			}
			if failures[i] != nil {
				return fmt.Errorf("shard %d: %w", leaders[i].Shard, failures[i])
			}
			return nil
		})
	}
	_ = forShards(fresh, s.locate) // the next call returns its errors
	if i := slices.IndexFunc(failures, func(err error) bool { return errors.Is(err, ErrForked) }); i >= 0 {
		return failures[i]
	}
	failed := forShards(busy, s.ship)
	for id, c := range cursors {
		if c.claim.Until != 0 {
			s.mark[id] = c.claim
		}
	}
	return errors.Join(failed, s.putMark(ctx))
}

func (s *Shipper) putMark(ctx context.Context) error {
	body, err := json.Marshal(s.mark)
	if err != nil {
		return err
	}
	return s.log.put(ctx, fmt.Sprint(s.log.Marks(), s.name, "-", s.Gaps()), body) // the claims from before a gap stay
}

// locate moves a new cursor to the end of the shipped log.
func (s *Shipper) locate(ctx context.Context, l *Leader, c *cursor, target claim) error {
	var newest piece
	resume := func(p piece) bool {
		newest, c.index, c.term, c.until = p, p.last, p.term, p.until
		return false
	}
	if err := s.log.newestFirst(ctx, l.Shard, resume); err != nil {
		return err
	}
	if c.index == 0 {
		if err := s.resume(ctx, l.Shard, c); err != nil {
			return err
		}
	}
	if err := s.checkFork(ctx, l, c, &newest, target); err != nil {
		return err
	}
	start, _ := l.ReadCommitted(0, 0, 0)
	afterRecovery := c.index != 0 && recovered(c.term, l.Term)
	lacksStart := c.index == 0 && c.expected && l.Born != 0 && start.Index > l.Born
	if afterRecovery || lacksStart {
		if err := s.skip(ctx, l, c); err != nil {
			return err
		}
	}
	c.known = c.term <= l.Term && c.index <= target.Index // a leader that could not confirm its majority is checked again
	return nil
}

// ship uploads a shard's entries up to a target.
func (s *Shipper) ship(ctx context.Context, l *Leader, c *cursor, target claim) error {
	if !c.known { // a later leader has shipped more
		return nil
	}
	for c.index != target.Index || c.term != l.Term {
		previous, entries := l.ReadCommitted(min(c.index, target.Index), target.Index, pieceSize)
		if c.index != 0 && (previous.Index != c.index || previous.Term != c.term) {
			if err := s.skip(ctx, l, c); err != nil {
				return err
			}
			continue
		}
		if c.index == 0 {
			if previous.Index > l.Born && !mutant.On(trustsItsStart) { // the earlier entries may never have been shipped
				if err := s.notifyStored(ctx, l, c); err != nil {
					return err
				}
			}
			c.index, c.term, c.notified = previous.Index, previous.Term, nil // so that a further trim is a gap
		}
		if len(entries) == 0 {
			break
		}
		if err := s.upload(ctx, l, c, previous.Term, entries, target); err != nil {
			return err
		}
	}
	if c.index == target.Index {
		c.claim = target
		l.Shipped(c.index)
	}
	return nil
}

// resume moves the cursor of a shard without pieces to its newest claim: the pieces may have been pruned.
func (s *Shipper) resume(ctx context.Context, id shard.ID, c *cursor) error {
	claims, err := s.log.claims(ctx)
	if err != nil && !errors.Is(err, ErrDamaged) { // a corrupt mark must not stop shipping
		return err
	}
	for _, x := range claims[id] {
		if x.Term > c.term || (x.Term == c.term && x.Index > c.index) {
			c.index, c.term, c.until = x.Index, x.Term, x.Until
		}
	}
	return nil
}

// clockSlack is how much older than the end of the shipped log a notice after it may look.
const clockSlack = 24 * time.Hour

// skip handles a log that does not continue the shipped one: it was trimmed, or a forced recovery
// has replaced its end. The erasures and revocations in between must not be lost with it.
func (s *Shipper) skip(ctx context.Context, l *Leader, c *cursor) error {
	if err := s.notifyStored(ctx, l, c); err != nil {
		return err
	}
	s.logger.Error("the shard's log does not continue the shipped one; take a new backup to close the gap",
		"shard", l.Shard, "shipped", c.index)
	s.gaps.Add(1)
	c.index, c.term = 0, 0
	return nil
}

// notifyStored uploads the store's erasures and revocations since the end of the shipped log, or all
// if that is unknown. They may be too many for one round.
func (s *Shipper) notifyStored(ctx context.Context, l *Leader, c *cursor) error {
	notices, err := l.Notices(time.UnixMicro(max(c.until, c.claim.Until)).Add(-clockSlack))
	if err != nil {
		return err
	}
	if c.notified == nil {
		c.notified = make(map[string]bool)
	}
	for some := range slices.Chunk(slices.DeleteFunc(notices, func(name string) bool { return c.notified[name] }), 4*requestsMax) {
		if err := s.notify(ctx, some); err != nil {
			return err
		}
		for _, name := range some {
			c.notified[name] = true
		}
	}
	return nil
}

func (s *Shipper) notify(ctx context.Context, notices []string) error {
	if mutant.On(skipsNotices) {
		return nil
	}
	return each(len(notices), func(i int) error { return s.log.put(ctx, notices[i], nil) })
}

// upload sends one piece, after its erasures and revocations. It ends at a split, so that a restore
// finds the shards from the names alone.
func (s *Shipper) upload(ctx context.Context, l *Leader, c *cursor, previousTerm uint64, entries []engine.Entry, target claim) error {
	p, notices := piece{shard: l.Shard, first: entries[0].Index}, []string(nil)
	for i := 0; i < len(entries) && p.split == 0; i++ {
		f, err := factsOf(&entries[i])
		if err != nil {
			return err
		}
		p.last, p.term, p.split, notices = entries[i].Index, entries[i].Term, f.split, append(notices, f.notices...)
		c.newest = cmp.Or(f.newest, c.newest)
	}
	// A restore to the piece's time takes all entries up to its end, so it has no time if a command was
	// written after the round began. A timestamp after its commit is from a wrong clock, and does not count.
	late := c.newest > target.Until && c.newest <= s.read
	if p.last == target.Index && p.split == 0 && !late { // after a split, the time says nothing about the upper half
		p.until = target.Until
	}
	if err := s.notify(ctx, notices); err != nil {
		return err
	}
	if err := s.log.put(ctx, s.log.nameOf(&p), encode(previousTerm, entries[:p.last-p.first+1])); err != nil {
		return err
	}
	c.index, c.term = p.last, p.term
	l.Shipped(p.last)
	return nil
}

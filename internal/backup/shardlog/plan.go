package shardlog

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// Base is one shard of a backup.
type Base struct {
	shard.Range
	Index  uint64    // its store has the entries up to here, and perhaps more; 0 if no log follows it
	Term   uint64    // of that entry
	Newest time.Time // its newest timestamp
}

// Target is a shard as a restore will leave it.
type Target struct {
	shard.Range
	// Path has the logs that lead there: that of a shard of the backup, and then one for each
	// split of which the target is in the upper half.
	Path  []Step
	Last  uint64    // the index of its last entry
	Until time.Time // it has everything that was acknowledged before this time
	Gap   bool      // later entries were shipped, but cannot be reached

	Term    uint64 // of its last entry, if the plan is for the end of the log
	Stopped bool   // it has everything that was acknowledged before its shard was stopped gracefully
}

// Step is the entries of one shard's log after an index, up to Last.
type Step struct {
	Shard       shard.ID
	After, Last uint64
}

// Plan returns the shards at a time, in order, each as far as its log goes. The zero time stands for the end.
func (l Log) Plan(ctx context.Context, bases []Base, to time.Time) ([]Target, error) {
	claims, err := l.claims(ctx) // before the pieces, which are uploaded first
	if err != nil {
		return nil, err
	}
	stopped, err := l.stoppedReplicas(ctx)
	if err != nil {
		return nil, err
	}
	targets, err := (&planner{log: l, bases: bases, claims: claims, stopped: stopped}).plan(ctx, to)
	if err != nil || len(targets) == 0 || !Stopped(targets) {
		return targets, err
	}
	last := slices.MaxFunc(targets, byUntil).Until
	for i := range targets { // those that stopped earlier have acknowledged nothing since
		targets[i].Until = last
	}
	return targets, nil
}

// lagMax is how far a shard's log may end before that of another, so that Cut still accepts them.
const lagMax = 30 * time.Second

// IncompleteError says that a shard's log ends before the time that is wanted.
type IncompleteError struct {
	Target Target // the one that ends first
}

// Error implements error.
func (e *IncompleteError) Error() string {
	what := "ends"
	if e.Target.Gap {
		what = "has a gap"
	}
	return fmt.Sprintf("the shipped log of shard %d %s; the latest time to which all shards can be restored is %s",
		e.Target.From, what, e.Target.Until.Format(time.RFC3339Nano))
}

// Cut is Plan, but returns an IncompleteError if a shard does not reach the given time. For the zero
// time, it does so if a log has a gap, or if the logs end far apart.
func (l Log) Cut(ctx context.Context, bases []Base, to time.Time) ([]Target, error) {
	targets, err := l.Plan(ctx, bases, to)
	if err != nil {
		return nil, err
	}
	first, last := Earliest(targets), slices.MaxFunc(targets, byUntil)
	if !to.IsZero() {
		if first.Until.Before(to.Truncate(time.Microsecond)) {
			return nil, &IncompleteError{first}
		}
		return targets, nil
	}
	if last.Until.Sub(first.Until) > lagMax || slices.ContainsFunc(targets, func(t Target) bool { return t.Gap }) {
		return nil, &IncompleteError{first}
	}
	return targets, nil
}

func byUntil(a, b Target) int { return a.Until.Compare(b.Until) }

// Earliest returns the target whose log ends first.
func Earliest(targets []Target) Target { return slices.MinFunc(targets, byUntil) }

// planner is a Plan in progress.
type planner struct {
	log     Log
	bases   []Base
	claims  map[shard.ID][]claim
	stopped map[shard.ID][]StoppedReplica
}

func (p *planner) plan(ctx context.Context, to time.Time) ([]Target, error) {
	limit := int64(math.MaxInt64)
	if !to.IsZero() {
		limit = to.UnixMicro()
	}
	found := make([][]Target, len(p.bases))
	err := each(len(p.bases), func(i int) (err error) {
		b := p.bases[i]
		t := Target{Range: b.Range, Path: []Step{{b.From, b.Index, b.Index}}, Last: b.Index, Until: b.Newest}
		found[i] = []Target{t}
		if b.Index != 0 {
			found[i], err = p.follow(ctx, t, b.Term, limit)
		}
		return err
	})
	all := slices.Concat(found...)
	slices.SortFunc(all, func(a, b Target) int { return cmp.Compare(a.From, b.From) })
	return all, err
}

// follow advances a target, whose last entry has a term, along its log up to a time, and returns it with those that split off.
func (p *planner) follow(ctx context.Context, t Target, term uint64, to int64) (all []Target, err error) {
	pieces, err := p.log.after(ctx, t.From, t.Last)
	if err != nil {
		return nil, err
	}
	pieces = slices.DeleteFunc(pieces, func(x piece) bool { return recovered(x.term, term) }) // of a discarded history
	// What was committed before the time counts, even if a wrong clock has put its timestamps in the future.
	committed := uint64(0)
	for _, x := range pieces {
		if (x.until != 0 && x.until <= to) || to == math.MaxInt64 {
			committed = x.last
		}
	}
	until, step := t.Until.UnixMicro(), &t.Path[len(t.Path)-1]
	for i := 0; i < len(pieces) && until <= to; i++ {
		x := &pieces[i]
		t.Gap = x.first > step.Last+1 || recovered(term, x.term)
		if t.Gap {
			break
		}
		term = x.term
		last := x.last
		if last > committed {
			last, err = p.lastBefore(ctx, x, step.Last, to)
			if err != nil {
				return nil, err
			}
		}
		step.Last = last
		if last < x.last {
			until = to
			break
		}
		until = max(until, x.until)
		if t.Has(x.split) && x.split != t.From {
			upper, err := p.follow(ctx, Target{
				Range: shard.Range{From: x.split, To: t.To}, Path: append(slices.Clone(t.Path), Step{x.split, last, last}),
				Last: last, Until: time.UnixMicro(until),
			}, term, to)
			if err != nil {
				return nil, err
			}
			all, t.To = append(all, upper...), x.split
		}
	}
	termShipped := false
	for _, c := range p.claims[t.From] {
		if (c.Index <= step.Last && !recovered(term, c.Term)) || mutant.On(trustsAnyClaim) {
			until = max(until, c.Until)
			termShipped = termShipped || (c.Stopped && c.Index == step.Last)
		}
	}
	t.Last, t.Term, t.Until = step.Last, term, time.UnixMicro(min(until, to)).UTC()
	t.Stopped = endsWithStop(&t, termShipped, p.stopped[t.From])
	return append(all, t), nil
}

// lastBefore returns the index before the first entry of a piece that is after an index and a time.
func (p *planner) lastBefore(ctx context.Context, x *piece, after uint64, to int64) (uint64, error) {
	entries, err := p.log.read(ctx, x)
	if err != nil {
		return 0, err
	}
	for i := range entries {
		if f, err := factsOf(&entries[i]); err != nil || (entries[i].Index > after && f.newest > to) {
			return entries[i].Index - 1, err
		}
	}
	return x.last, nil
}

package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// Keep says which backups stay: the newest one of each of the last so many days (weeks, months,
// years) that have any, in UTC, and the last so many of all. A backup stays if one of these
// rules wants it, and the newest always does.
type Keep struct {
	Last, Daily, Weekly, Monthly, Yearly int
}

// choose returns those of the ids that go, which are sorted by their time.
func (k Keep) choose(ids []string) (gone []string, err error) {
	rules := []struct {
		count  int
		period func(id string, at time.Time) string
		last   string
	}{
		{count: max(k.Last, 1), period: func(id string, _ time.Time) string { return id }},
		{count: k.Daily, period: func(_ string, at time.Time) string { return at.Format(time.DateOnly) }},
		{count: k.Weekly, period: func(_ string, at time.Time) string { y, w := at.ISOWeek(); return fmt.Sprint(y, " ", w) }},
		{count: k.Monthly, period: func(_ string, at time.Time) string { return at.Format("2006-01") }},
		{count: k.Yearly, period: func(_ string, at time.Time) string { return at.Format("2006") }},
	}
	for _, id := range slices.Backward(ids) {
		at, err := timeOf(id)
		if err != nil {
			return nil, err
		}
		stays := false
		for i := range rules {
			r := &rules[i]
			if period := r.period(id, at); r.count > 0 && period != r.last {
				r.count, r.last, stays = r.count-1, period, true
			}
		}
		if !stays {
			gone = append(gone, id)
		}
	}
	slices.Reverse(gone)
	return gone, nil
}

// PruneOptions tune Prune.
type PruneOptions struct {
	DryRun bool             // say what would go, and delete nothing
	Log    time.Duration    // how long the log stays that SendLog has sent; that behind the newest backup always does
	Now    func() time.Time // the clock. Default time.Now

	// Reclaim is for a full location. It deletes at once the files of pruned backups, which otherwise stay until they are a
	// day old, and the log before the oldest backup that stays. A running restore of a pruned backup then fails.
	Reclaim bool
}

// Pruned is what Prune took away.
type Pruned struct {
	Backups []string
	Objects int
	Bytes   int64
}

// orphanLife is how long an object stays that no list names: it may be that of a run.
const orphanLife = 24 * time.Hour

// Prune takes away the backups that are not to be kept, and then what no other needs. One that
// breaks off has harmed nothing, and the next one goes on. It may run beside Create.
//
// It keeps a backup with the last intact copy of a file. Unless the later backups are known to be damaged, it then returns
// its result together with an ErrDamaged.
func Prune(ctx context.Context, s object.Store, k Keep, o PruneOptions) (*Pruned, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	p := &pruning{store: encrypted.Of(s), o: o, decided: make(map[string]bool), unfinished: make(map[string]bool)}
	if err := p.prune(ctx, k); err != nil {
		return nil, fmt.Errorf("prune: %w", err)
	}
	return &p.done, p.spared
}

// pruning is a Prune on its way.
type pruning struct {
	store object.Store
	o     PruneOptions
	done  Pruned

	spared error // why a backup stays that was to go

	reaches []time.Time     // for each backup that stays, from when on a restore of it repeats revocations
	kept    []*Backup       // those backups, oldest first and without their files
	decided map[string]bool // their objects, and those that a dry run would have deleted

	unfinished map[string]bool // the IDs of the runs that have a partial list
}

func (p *pruning) prune(ctx context.Context, k Keep) error {
	keys, err := p.checkKeys(ctx)
	if err != nil {
		return err
	}
	ids, err := idsOf(ctx, p.store, backups)
	if err != nil {
		return err
	}
	if p.done.Backups, err = k.choose(ids); err != nil {
		return err
	}
	if p.done.Backups, err = p.spareFormerSeries(ctx, ids, p.done.Backups); err != nil {
		return err
	}
	p.done.Backups, err = p.spareLastIntact(ctx, ids, p.done.Backups)
	if err != nil {
		return err
	}
	if err := p.spareLastCopies(ctx, ids); err != nil {
		return err
	}
	if len(ids) > 1 {
		if err := p.checkComplete(ctx, ids); err != nil {
			return fmt.Errorf("nothing was deleted: %w", err)
		}
	}
	for _, id := range p.done.Backups {
		if err := p.delete(ctx, backups+id); err != nil {
			return err
		}
	}
	needed, err := p.needed(ctx)
	if err != nil {
		return err
	}
	if err := p.sweep(ctx, needed); err != nil {
		return err
	}
	if err := p.sweepRevocations(ctx); err != nil {
		return err
	}
	if err := p.sweepLog(ctx); err != nil {
		return err
	}
	return p.retireKeys(ctx, keys)
}

// sweepLog takes away the pieces of the log that are old, and not behind the newest backup.
func (p *pruning) sweepLog(ctx context.Context) error {
	newest, err := Read(ctx, p.store, "")
	if errors.Is(err, ErrNone) {
		return nil // whoever sends a log may be about to make the first
	}
	if err != nil {
		return err
	}
	behind := logOf(newest.Incarnation)
	for info, err := range p.store.List(ctx, logs) {
		if err != nil {
			return err
		}
		l, err := parsePiece(info)
		if err != nil {
			return err
		}
		recent := p.o.Now().Sub(info.Time) < p.o.Log && !p.reclaimsLog(info)
		if recent || strings.HasPrefix(info.Name, behind) && uint64(l.end()) > newest.Record+1 {
			continue
		}
		if err := p.drop(ctx, info); err != nil {
			return err
		}
	}
	if err := p.sweepShardLog(ctx, newest); err != nil {
		return err
	}
	return p.sweepFiles(ctx, newest)
}

// sweepFiles takes away the files of the log that was: what came before a backup is in it. The
// clocks of the place and of backups may differ by less than orphanLife.
func (p *pruning) sweepFiles(ctx context.Context, newest *Backup) error {
	for info, err := range p.store.List(ctx, files) {
		if err != nil {
			return err
		}
		recent := p.o.Now().Sub(info.Time) < p.o.Log+orphanLife && !p.reclaimsLog(info)
		if recent || newest.Time.Sub(info.Time) < orphanLife {
			continue
		}
		if err := p.drop(ctx, info); err != nil {
			return err
		}
	}
	return nil
}

func (p *pruning) drop(ctx context.Context, info object.Info) error {
	p.done.Objects, p.done.Bytes = p.done.Objects+1, p.done.Bytes+info.Size
	return p.delete(ctx, info.Name)
}

func (p *pruning) delete(ctx context.Context, name string) error {
	if p.o.DryRun {
		p.decided[name] = true
		return nil
	}
	return p.store.Delete(ctx, name)
}

// needed are the objects that lists name. Partial ones are read first: a run writes its backup
// before it takes its partial list away, so one of the two is seen.
func (p *pruning) needed(ctx context.Context) (map[string]bool, error) {
	needed := make(map[string]bool)
	for info, err := range p.store.List(ctx, partials) {
		if err != nil {
			return nil, err
		}
		if p.o.Now().Sub(info.Time) > partialLife {
			if err := p.delete(ctx, info.Name); err != nil {
				return nil, err
			}
			continue
		}
		p.unfinished[strings.TrimPrefix(info.Name, partials)] = true
		if err := p.need(ctx, needed, partials, strings.TrimPrefix(info.Name, partials)); err != nil {
			return nil, err
		}
	}
	ids, err := idsOf(ctx, p.store, backups)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if slices.Contains(p.done.Backups, id) {
			continue // of a dry run
		}
		if err := p.need(ctx, needed, backups, id); err != nil {
			return nil, err
		}
	}
	return needed, nil
}

func (p *pruning) need(ctx context.Context, needed map[string]bool, prefix, id string) error {
	b, err := read(ctx, p.store, prefix, id)
	if errors.Is(err, ErrNone) {
		return nil // it is over
	}
	if isDamaged(err) {
		return fmt.Errorf("%w; this manifest is corrupt, so delete the object %s at the location", err, prefix+id)
	}
	if err != nil {
		return err // what it needs is not known, so nothing may go
	}
	if prefix == backups {
		p.reaches = append(p.reaches, oldestShard(b, b.Newest))
		p.kept = append(p.kept, b)
	}
	for i := range b.Files {
		needed[b.Files[i].object()] = true
		if prefix == backups {
			p.decided[b.Files[i].object()] = true
		}
	}
	b.Files = nil
	return nil
}

func (p *pruning) sweep(ctx context.Context, needed map[string]bool) error {
	for info, err := range p.store.List(ctx, data) {
		if err != nil {
			return err
		}
		if needed[info.Name] || (p.o.Now().Sub(info.Time) < orphanLife && !p.reclaimsData(info.Name)) {
			continue
		}
		if err := p.drop(ctx, info); err != nil {
			return err
		}
	}
	return nil
}

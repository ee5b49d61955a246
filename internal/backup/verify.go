package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/base/sample"
	"github.com/parleychat/parley/tiering/object"
)

// VerifyOptions say how much is read.
type VerifyOptions struct {
	// Sample is the share of objects that are read, drawn by chance: 1 is all, 0 none. That all
	// of them are there, with their sizes, is looked at anyway.
	Sample float64

	// Progress is told how many bytes were read, and of how many, from one goroutine at a
	// time.
	Progress func(done, total int64)
}

// Report is what Verify found.
type Report struct {
	Backups int
	Objects int   // that they need
	Read    int   // of them
	Bytes   int64 // that were read

	// Flaws name each file that can not be restored, with a backup that has it, each corrupt object of the
	// shipped log, and a gap after the latest backup.
	Flaws []string
}

// Verify holds all backups to what is there. An error says that it could not be found out.
func Verify(ctx context.Context, s object.Store, o VerifyOptions) (*Report, error) {
	v := &verification{
		store: encrypted.Of(s), needed: make(map[string]*File), by: make(map[string]*Backup), stored: make(map[string]int64),
		oldest: make(map[parley.Incarnation]uint64), pairs: make(map[string][]attachmentPair),
	}
	if err := v.readLists(ctx); err != nil {
		return nil, err
	}
	if err := v.checkSizes(ctx); err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	if err := v.read(ctx, o); err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	if err := v.checkShardLogs(ctx, o.Sample); err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	if err := v.checkLog(ctx, o.Sample); err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	slices.Sort(v.report.Flaws)
	return &v.report, nil
}

// verification is a Verify on its way.
type verification struct {
	store   object.Store
	needed  map[string]*File   // by object
	by      map[string]*Backup // the newest backup that needs it
	stored  map[string]int64   // its size at the location
	shipped []*Backup          // the newest backup of each cluster that ships its log
	report  Report

	latest *Backup
	oldest map[parley.Incarnation]uint64 // the Record of each standalone store's first backup
	pairs  map[string][]attachmentPair   // by the object of either half
}

// readLists finds out which objects are needed.
func (v *verification) readLists(ctx context.Context) error {
	ids, err := idsOf(ctx, v.store, backups)
	if err != nil {
		return err
	}
	for _, id := range ids {
		b, err := Read(ctx, v.store, id)
		switch {
		case errors.Is(err, ErrNone):
			continue // it was taken away meanwhile
		case isDamaged(err):
			v.report.Flaws = append(v.report.Flaws, fmt.Sprintf("backup %s cannot be restored: %v", id, err))
			continue
		case err != nil:
			return err
		}
		v.report.Backups++
		v.noteShipped(b)
		v.notePairs(b)
		for i := range b.Files {
			f := &b.Files[i]
			v.needed[f.object()], v.by[f.object()] = f, b
			v.stored[f.object()] = encrypted.Of(v.store).StoredSize(b.Key, f.Size)
		}
	}
	v.report.Objects = len(v.needed)
	return nil
}

// checkSizes looks for every object, and needs no more of those with a flaw.
func (v *verification) checkSizes(ctx context.Context) error {
	sizes, err := sizesOf(ctx, v.store)
	if err != nil {
		return err
	}
	for name, want := range v.stored {
		if size, ok := sizes[name]; !ok {
			v.flaw(name, errors.New("missing"))
		} else if size != want {
			v.flaw(name, fmt.Errorf("size is %d bytes, expected %d", size, want))
		}
	}
	for name, f := range v.needed {
		if !f.Damaged {
			continue
		}
		if err := v.blame(ctx, name, errCopiedDamage); err != nil {
			return err
		}
	}
	return nil
}

func (v *verification) flaw(name string, err error) {
	v.report.Flaws = append(v.report.Flaws, fmt.Sprintf("%s of backup %s: object %s: %v", v.needed[name].Path, v.by[name].ID, name, err))
	delete(v.needed, name)
}

func (v *verification) read(ctx context.Context, o VerifyOptions) error {
	drawn := sample.Draw(slices.Collect(maps.Keys(v.needed)), o.Sample)
	slices.Sort(drawn)
	p := progress{tell: o.Progress}
	for _, name := range drawn {
		p.total += v.needed[name].Size
	}
	v.report.Read, v.report.Bytes = len(drawn), p.total
	damaged := make([]error, len(drawn))
	err := each(ctx, len(drawn), func(ctx context.Context, i int) error {
		f := v.needed[drawn[i]]
		err := v.by[drawn[i]].checkObject(ctx, v.store, f)
		if isGone(err) {
			damaged[i], err = err, nil
		}
		p.add(f.Size)
		return err
	})
	for i, flaw := range damaged {
		if flaw != nil {
			err = errors.Join(err, v.blame(ctx, drawn[i], flaw))
		}
	}
	return err
}

package backup

import (
	"context"
	"fmt"
	"slices"
)

// Releases up to 0.6.0 copied corrupt files without a mark, and later backups take such a copy over without reading it.
// So where a backup that is to go has a file with other bytes than those that stay, pruning reads the copies.

// keptCopies are the different copies of each file in the backups that stay.
type keptCopies struct {
	p      *pruning
	latest string                       // the ID of the latest backup
	byFile map[fileOfMember][]*keptCopy // newest first
	last   *Backup                      // the manifest that was read last; only one is kept in memory
}

type fileOfMember struct{ member, path string }

type keptCopy struct {
	backup, sum  string
	read, intact bool
}

// spareLastCopies takes the backups with the last intact copy of a file out of p.done.Backups, and describes one in p.spared.
func (p *pruning) spareLastCopies(ctx context.Context, ids []string) error {
	if len(p.done.Backups) == 0 {
		return nil
	}
	kept := keptCopies{p: p, latest: ids[len(ids)-1], byFile: make(map[fileOfMember][]*keptCopy)}
	chosen := slices.Clone(p.done.Backups)
	for _, id := range slices.Backward(ids) {
		if slices.Contains(chosen, id) {
			continue
		}
		b, err := readIfUsable(ctx, p.store, id)
		if err != nil {
			return err
		}
		kept.add(b)
	}
	for _, id := range slices.Backward(chosen) {
		b, err := readIfUsable(ctx, p.store, id)
		if err != nil {
			return err
		}
		f, err := kept.needs(ctx, b)
		if err != nil {
			return err
		}
		if f != nil {
			kept.add(b)
			p.done.Backups = slices.DeleteFunc(p.done.Backups, func(other string) bool { return other == id })
			p.spared = fmt.Errorf(`%w: kept backup %s, because it has the last intact copy of %s; run "parley backup verify", `+
				"delete the objects that it reports, and make a new backup; or delete the object %s to give that copy up",
				ErrDamaged, id, f.Path, backups+id)
		}
	}
	return nil
}

// add notes the files of a backup that stays. b is nil if it cannot be read.
func (k *keptCopies) add(b *Backup) {
	for i := 0; b != nil && i < len(b.Files); i++ {
		f := &b.Files[i]
		if name := (fileOfMember{b.memberOf(f.Path), f.Path}); !hasSum(k.byFile[name], f.SHA256) {
			k.byFile[name] = append(k.byFile[name], &keptCopy{backup: b.ID, sum: f.SHA256, read: f.Damaged})
		}
	}
}

func hasSum(copies []*keptCopy, sum string) bool {
	return slices.ContainsFunc(copies, func(c *keptCopy) bool { return c.sum == sum })
}

// needs returns a file that is intact in b, and corrupt in all backups that stay and have it, or nil.
func (k *keptCopies) needs(ctx context.Context, b *Backup) (*File, error) {
	for i := 0; b != nil && i < len(b.Files); i++ {
		f := &b.Files[i]
		copies := k.byFile[fileOfMember{b.memberOf(f.Path), f.Path}]
		if f.Damaged || len(copies) == 0 || hasSum(copies, f.SHA256) {
			continue
		}
		// Another version of a growing file repairs nothing. It matters only if the latest backup cannot be restored because of that file.
		if grows(f.Path) && copies[0].backup != k.latest {
			continue
		}
		if !isAttachment(f.Path) { // that never changes, and its record may have no checksum
			if intact, err := k.anyIntact(ctx, copies, f.Path); err != nil {
				return nil, err
			} else if intact {
				continue
			}
		}
		if err := b.checkObject(ctx, k.p.store, f); !isGone(err) {
			return f, err
		}
	}
	return nil, nil //nolint:nilnil // see above
}

func (k *keptCopies) anyIntact(ctx context.Context, copies []*keptCopy, path string) (bool, error) {
	for _, c := range copies {
		if !c.read {
			if k.last == nil || k.last.ID != c.backup {
				b, err := Read(ctx, k.p.store, c.backup)
				if err != nil {
					return false, err
				}
				k.last = b
			}
			err := k.last.checkObject(ctx, k.p.store, k.last.file(path))
			if err != nil && !isGone(err) {
				return false, err
			}
			c.read, c.intact = true, err == nil
		}
		if c.intact {
			return true, nil
		}
	}
	return false, nil
}

package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// If a file of the data directory is corrupt, a backup takes the first of these ways:
//
//  1. It takes an intact copy from an earlier backup, and marks it as File.Recovered.
//  2. For a file of the catalogue it fails, because no store could be restored from it. The previous backup and its log
//     then stay the latest.
//  3. It takes the file as it is, and marks it as File.Damaged. The rest of the file and all new data are still protected.

// read is inspect for a file of the data directory, which also compares an attachment with its record. It sets f.SHA256.
func (r *run) read(ctx context.Context, h vfs.File, f *File) (inspection, error) {
	found, err := inspect(f.Path, io.NewSectionReader(noted{paced{h, ctx, r.pace}, r}, 0, f.Size), f.Size)
	if err != nil {
		return found, err
	}
	f.SHA256 = found.sum
	switch {
	case isAttachment(f.Path):
		recorded := recordedSum(r.fs, r.data, f.Path)
		if recorded == "" {
			recorded = r.known.attachments[f.Path] // an attachment never changes
		}
		found.damage = compareSums(found.sum, recorded)
	case found.recorded != "":
		found.damage = compareSums(r.unchangedSum(strings.TrimSuffix(f.Path, attachmentRecord)), found.recorded)
	}
	return found, nil
}

// unchangedSum returns the SHA-256 of a file that this run need not read, or "".
func (r *run) unchangedSum(name string) string {
	info, err := r.fs.Stat(r.fs.PathJoin(r.data, name))
	if err != nil {
		return ""
	}
	f, _ := r.known.file(&r.backup, &File{Path: name, Size: info.Size(), Modified: info.ModTime().UnixNano()})
	return f.SHA256
}

// sendDamaged is send for a corrupt file.
func (r *run) sendDamaged(ctx context.Context, h vfs.File, f *File, damage error) error {
	if err := r.recover(ctx, f); err != nil || f.Recovered {
		return err
	}
	if inCatalogue(f.Path) {
		return fmt.Errorf("no backup was made, because a restore could not use this file: %w", damage)
	}
	f.Damaged = true
	return r.put(ctx, h, f)
}

func inCatalogue(name string) bool { return path.Base(path.Dir(name)) == "catalogue" }

// grows reports whether a file is appended to, so that backups have different versions under its name.
func grows(name string) bool {
	return path.Ext(name) == ".log" || strings.HasPrefix(path.Base(name), "MANIFEST-")
}

// recover replaces a corrupt file by its newest intact copy, if there is one.
func (r *run) recover(ctx context.Context, f *File) error {
	// An older version of a file that changes would not fit the others. Each snapshot that a member of a cluster
	// installs brings other files with the same names.
	changes := grows(f.Path) || f.Path == keysFile || isAttachmentRecord(f.Path)
	if changes || r.backup.Member != "" {
		return nil
	}
	copies, err := r.earlier()
	if err != nil {
		return err
	}
	for _, old := range copies[f.Path] {
		if old.SHA256 == f.SHA256 { // an earlier release has copied the damage
			continue
		}
		err := r.withScratchFile(func(h vfs.File) error { return r.sendCopy(ctx, h, &old, f) })
		if f.Recovered || (err != nil && !isGone(err) && !errors.Is(err, encrypted.ErrKey)) {
			return err
		}
	}
	return nil
}

// sendCopy sends an earlier copy in place of f, unless that is corrupt too. It goes through a scratch file, because its
// object may have another key, or be pruned during this run.
func (r *run) sendCopy(ctx context.Context, scratch vfs.File, old, f *File) error {
	body, err := r.store.Get(ctx, old.object(), 0, -1)
	if err != nil {
		return err
	}
	if err := errors.Join(copyChecked(scratch, body, old), body.Close()); err != nil {
		return err
	}
	recovered := File{Path: f.Path, Size: old.Size, Modified: f.Modified, Recovered: true}
	found, err := r.read(ctx, scratch, &recovered)
	if err != nil || found.damage != nil {
		return err
	}
	*f = recovered
	return r.put(ctx, scratch, f)
}

// earlierCopies returns the different copies that this store's backups have of each path, newest first.
func (r *run) earlierCopies(ctx context.Context) (map[string][]File, error) {
	ids, err := idsOf(ctx, r.store, backups)
	if err != nil {
		return nil, err
	}
	copies := make(map[string][]File)
	for _, id := range slices.Backward(ids) {
		b, err := readIfUsable(ctx, r.store, id)
		if err != nil {
			return nil, err
		}
		if b == nil || b.Incarnation != r.backup.Incarnation || b.Member != "" {
			continue
		}
		for _, f := range b.Files {
			if !f.Damaged && !slices.ContainsFunc(copies[f.Path], func(newer File) bool { return newer.object() == f.object() }) {
				copies[f.Path] = append(copies[f.Path], f)
			}
		}
	}
	return copies, nil
}

// readIfUsable is Read, but returns nil for a backup that is gone or corrupt, or whose key is missing.
func readIfUsable(ctx context.Context, s object.Store, id string) (*Backup, error) {
	b, err := Read(ctx, s, id)
	if errors.Is(err, ErrNone) || isDamaged(err) || errors.Is(err, encrypted.ErrKey) {
		return nil, nil //nolint:nilnil // see above
	}
	return b, err
}

// withScratchFile calls use with an empty file that has no name, so that a crash leaves nothing.
func (r *run) withScratchFile(use func(vfs.File) error) error {
	name := r.fs.PathJoin(r.data, "backup-"+rand.Text()+".tmp")
	h, err := r.fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	err = r.fs.Remove(name)
	if err == nil {
		err = use(h)
	}
	return errors.Join(err, h.Close())
}

// damage returns an ErrDamaged if a backup has files that are marked as Damaged.
func (b *Backup) damage() error {
	var paths []string
	for i := range b.Files {
		if b.Files[i].Damaged {
			paths = append(paths, b.Files[i].Path)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	what := paths[0]
	if len(paths) > 1 {
		what = fmt.Sprintf("%s and %d more files", what, len(paths)-1)
	}
	return fmt.Errorf("%w: backup %s was made, but the data directory has no intact copy of %s; repair the data directory",
		ErrDamaged, b.ID, what)
}

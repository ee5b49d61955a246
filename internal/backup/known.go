package backup

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// known is what a run need not send.
type known struct {
	store  *encrypted.Store
	key    string           // only objects with this key are used again
	newest string           // id of the newest backup; "" without one
	sizes  map[string]int64 // of the objects that are there
	files  map[knownFile]File
	runs   map[string]string // which run has sent a digest

	attachments map[string]string // their digests, by path
}

// knownFile is a file that has not changed. Files of a store are never written again under
// their names; another incarnation, or another member of a cluster, has others of the same names.
type knownFile struct {
	incarnation parley.Incarnation
	member      string
	path        string
	size        int64
	modified    int64
}

// Partial lists are honoured by Prune for partialLife. Create builds upon those that are younger
// than the half of it, and for no longer than that: so none goes meanwhile.
const partialLife = 7 * 24 * time.Hour

// recall reads the newest backup, and what runs have sent that did not end. From a list that is
// damaged nothing is known, and of an object that is gone or has another size.
func (k *known) recall(ctx context.Context, s object.Store, now time.Time) (err error) {
	k.store = encrypted.Of(s)
	k.files, k.runs = make(map[knownFile]File), make(map[string]string)
	k.attachments = make(map[string]string)
	if k.sizes, err = sizesOf(ctx, s); err != nil {
		return err
	}
	for info, err := range s.List(ctx, partials) {
		if err != nil {
			return err
		}
		if now.Sub(info.Time) > partialLife/2 {
			continue
		}
		b, err := read(ctx, s, partials, strings.TrimPrefix(info.Name, partials))
		if err := k.add(b, err); err != nil && !errors.Is(err, encrypted.ErrKey) {
			return err
		}
	}
	ids, err := idsOf(ctx, s, backups)
	if err != nil || len(ids) == 0 {
		return err
	}
	k.newest = ids[len(ids)-1]
	return k.add(Read(ctx, s, k.newest))
}

// sizesOf lists the objects that have the bytes of files.
func sizesOf(ctx context.Context, s object.Store) (map[string]int64, error) {
	sizes := make(map[string]int64)
	for info, err := range s.List(ctx, data) {
		if err != nil {
			return nil, err
		}
		sizes[info.Name] = info.Size
	}
	return sizes, nil
}

func (k *known) add(b *Backup, err error) error {
	if errors.Is(err, ErrNone) || isDamaged(err) {
		return nil
	}
	if err != nil || b.Key != k.key {
		return err
	}
	for _, f := range b.Files {
		if size, ok := k.sizes[f.object()]; !ok || size != k.store.StoredSize(b.Key, f.Size) {
			continue
		}
		k.runs[f.SHA256] = f.Run
		if f.Damaged { // it is read again, because it may have been repaired or misread
			continue
		}
		k.files[knownFile{b.Incarnation, b.memberOf(f.Path), f.Path, f.Size, f.Modified}] = f
		if isAttachment(f.Path) {
			k.attachments[f.Path] = f.SHA256
		}
	}
	return nil
}

// file is one that stands in an earlier list and has not changed since.
func (k *known) file(b *Backup, f *File) (File, bool) {
	is, ok := k.files[knownFile{b.Incarnation, b.memberOf(f.Path), f.Path, f.Size, f.Modified}]
	return is, ok
}

// run is which one has sent the bytes of a file.
func (k *known) run(f *File) (string, bool) {
	by, ok := k.runs[f.SHA256]
	return by, ok
}

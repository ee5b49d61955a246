package unattended

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"iter"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// Objects that this package adds to a location, as JSON.
const (
	gapObject        = "schedule/gap"         // when a gap in the shipped log was last found
	restoreToObjects = "schedule/restore-to/" // a restoreToUse for each time
	formerObjects    = "schedule/former/"     // a former for each store that has found one
	clockObject      = "schedule/clock"       // written only to read the location's clock
)

// manifests precedes the IDs of backups; see package backup.
const manifests = "backups/"

// Open opens a location. A directory is opened when it is first used, and again until that succeeds, so that a
// missing disk does not stop a server. Listing it does not create it.
func Open(location string) (object.Store, error) {
	if !isDirectory(location) {
		return object.Open(location)
	}
	return &lateDirectory{location: location}, nil
}

func isDirectory(location string) bool {
	return !strings.Contains(strings.TrimPrefix(location, "file://"), "://")
}

// Directory returns the path of a location, or "" if it is not a directory.
func Directory(location string) string {
	if !isDirectory(location) {
		return ""
	}
	if u, err := url.Parse(location); err == nil && u.Scheme == "file" {
		return u.Path
	}
	return location
}

// isMissing reports whether a location is a directory that does not exist.
func isMissing(location string) bool {
	if !isDirectory(location) {
		return false
	}
	_, err := os.Stat(Directory(location))
	return errors.Is(err, fs.ErrNotExist)
}

type lateDirectory struct {
	location string

	mu    sync.Mutex // guards store
	store object.Store
}

func (d *lateDirectory) open() (object.Store, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.store == nil {
		s, err := object.Open(d.location)
		if err != nil {
			return nil, err
		}
		d.store = s
	}
	return d.store, nil
}

// Put implements object.Store.
func (d *lateDirectory) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	s, err := d.open()
	if err != nil {
		return object.Info{}, err
	}
	return s.Put(ctx, name, body, size, o)
}

// Get implements object.Store.
func (d *lateDirectory) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	s, err := d.open()
	if err != nil {
		return nil, err
	}
	return s.Get(ctx, name, offset, length)
}

// Stat implements object.Store.
func (d *lateDirectory) Stat(ctx context.Context, name string) (object.Info, error) {
	s, err := d.open()
	if err != nil {
		return object.Info{}, err
	}
	return s.Stat(ctx, name)
}

// List implements object.Store.
func (d *lateDirectory) List(ctx context.Context, prefix string) iter.Seq2[object.Info, error] {
	if isMissing(d.location) {
		return func(func(object.Info, error) bool) {}
	}
	s, err := d.open()
	if err != nil {
		return func(yield func(object.Info, error) bool) { yield(object.Info{}, err) }
	}
	return s.List(ctx, prefix)
}

// Delete implements object.Store.
func (d *lateDirectory) Delete(ctx context.Context, name string) error {
	s, err := d.open()
	if err != nil {
		return err
	}
	return s.Delete(ctx, name)
}

// Close implements object.Store. It does not wait for an open that hangs.
func (d *lateDirectory) Close() error {
	if !d.mu.TryLock() {
		return nil
	}
	defer d.mu.Unlock()
	if d.store == nil {
		return nil
	}
	return d.store.Close()
}

// backupIDs lists the backups, newest first.
func backupIDs(ctx context.Context, s object.Store) (ids []string, err error) {
	for info, err := range encrypted.Of(s).List(ctx, manifests) {
		if err != nil {
			return nil, err
		}
		ids = append(ids, strings.TrimPrefix(info.Name, manifests))
	}
	slices.Reverse(ids)
	return ids, nil
}

// findBackup returns the newest undamaged backup that matches, without its files, or nil. It does not read known again.
func findBackup(ctx context.Context, s object.Store, known *backup.Backup, matches func(*backup.Backup) bool) (*backup.Backup, error) {
	ids, err := backupIDs(ctx, s)
	if err != nil {
		return nil, err
	}
	return findAmong(ctx, s, ids, known, matches)
}

// findAmong is findBackup for a result of backupIDs.
func findAmong(
	ctx context.Context, s object.Store, ids []string, known *backup.Backup, matches func(*backup.Backup) bool,
) (_ *backup.Backup, err error) {
	for _, id := range ids {
		b := known
		if known == nil || known.ID != id {
			b, err = backup.Read(ctx, s, id)
		}
		switch {
		case errors.Is(err, backup.ErrNone), errors.Is(err, backup.ErrDamaged), errors.Is(err, object.ErrCorrupt):
			err = nil
		case err != nil:
			return nil, err
		case matches(b):
			b.Files = nil
			return b, nil
		}
	}
	return nil, err
}

func anyBackup(*backup.Backup) bool { return true }

// getJSON reads a small object. It leaves v alone if there is none.
func getJSON(ctx context.Context, s object.Store, name string, v any) error {
	r, err := s.Get(ctx, name, 0, -1)
	if errors.Is(err, object.ErrNotFound) {
		return nil
	} else if err != nil {
		return err
	}
	return errors.Join(json.NewDecoder(io.LimitReader(r, 1<<10)).Decode(v), r.Close())
}

func putJSON(ctx context.Context, s object.Store, name string, v any) error {
	text, err := json.Marshal(v)
	if err == nil {
		_, err = s.Put(ctx, name, strings.NewReader(string(text)), int64(len(text)), object.PutOptions{})
	}
	return err
}

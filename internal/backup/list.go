package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// Backup is a copy of a store at one moment.
type Backup struct {
	ID          string             `json:"id"`
	Format      int                `json:"format"`
	Time        time.Time          `json:"time"` // when it was begun
	Incarnation parley.Incarnation `json:"incarnation,string"`
	Record      uint64             `json:"record"` // the last one of the log that it has
	Newest      time.Time          `json:"newest"` // the stamp of its newest command
	Files       []File             `json:"files"`  // by their paths

	// Key is the ID of the key with which the backup is encrypted, or "".
	Key string `json:"key,omitempty"`

	// Member is as in Source.
	Member string `json:"member,omitempty"`

	// Shards have each of the Partitions once. Both are set only for a cluster with several shards.
	Shards     []Shard `json:"shards,omitempty"`
	Partitions int     `json:"partitions,omitempty"`
}

// File is one file of a backup.
type File struct {
	Path     string `json:"path"` // in the data folder, with slashes
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // nanoseconds since 1970
	SHA256   string `json:"sha256"`
	Run      string `json:"run"` // which has sent it

	// Recovered and Damaged say that the file in the data directory was corrupt. A recovered one is an intact copy from an
	// earlier backup. A damaged one had none, and was stored as it was.
	Recovered bool `json:"recovered,omitempty"`
	Damaged   bool `json:"damaged,omitempty"`
}

const (
	format = 1

	backups  = "backups/"
	partials = "partial/"
	data     = "data/"
)

// ErrNone says that there is no such backup.
var ErrNone = errors.New("backup not found")

// ErrDamaged says that a backup can not be used as it is.
var ErrDamaged = errors.New("backup is corrupt")

// isDamaged reports whether an error says that a list can never be read.
func isDamaged(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, object.ErrCorrupt)
}

func (f *File) object() string { return data + f.Run + "/" + f.SHA256 }

// Size is that of all files, in bytes.
func (b *Backup) Size() (bytes int64) {
	for i := range b.Files {
		bytes += b.Files[i].Size
	}
	return bytes
}

// Sent is how much of it was not there before.
func (b *Backup) Sent() (files int, bytes int64) {
	seen := make(map[string]bool)
	for i := range b.Files {
		if f := &b.Files[i]; f.Run == b.ID && !seen[f.SHA256] {
			seen[f.SHA256] = true
			files, bytes = files+1, bytes+f.Size
		}
	}
	return files, bytes
}

const idTime = "2006-01-02T15-04-05.000"

// newID names a run that begins at a time, behind those of all earlier ones whatever their
// clocks said.
func newID(at time.Time, newest string) (string, error) {
	if newest != "" {
		last, err := timeOf(newest)
		if err != nil {
			return "", err
		}
		if least := last.Add(time.Millisecond); at.Before(least) {
			at = least
		}
	}
	return at.UTC().Format(idTime) + "-" + strings.ToLower(rand.Text()[:6]), nil
}

// timeOf is when the run of an id began.
func timeOf(id string) (time.Time, error) {
	at, err := time.Parse(idTime, id[:min(len(id), len(idTime))])
	if err != nil {
		return at, fmt.Errorf("%w: invalid backup ID %q", ErrDamaged, id)
	}
	return at, nil
}

// List returns all backups, oldest first. If manifests are corrupt or lack their key, it returns the other backups and an error.
func List(ctx context.Context, s object.Store) ([]*Backup, error) {
	ids, err := idsOf(ctx, s, backups)
	if err != nil {
		return nil, err
	}
	var all []*Backup
	var corrupt error
	for _, id := range ids {
		b, err := Read(ctx, s, id)
		if errors.Is(err, ErrNone) {
			continue // it was taken away meanwhile
		}
		if isDamaged(err) || errors.Is(err, encrypted.ErrKey) {
			corrupt = errors.Join(corrupt, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, corrupt
}

// Read returns one backup. Without an id it is the newest.
func Read(ctx context.Context, s object.Store, id string) (*Backup, error) {
	if id == "" {
		ids, err := idsOf(ctx, s, backups)
		if err != nil {
			return nil, err
		}
		if len(ids) == 0 {
			return nil, ErrNone
		}
		id = ids[len(ids)-1]
	}
	b, err := read(ctx, s, backups, id)
	if isDamaged(err) {
		err = fmt.Errorf("%w; this manifest is corrupt, so delete the object %s at the location to use the other backups", err, backups+id)
	}
	return b, err
}

// idsOf lists what is below a prefix, oldest first.
func idsOf(ctx context.Context, s object.Store, prefix string) (ids []string, err error) {
	for info, err := range encrypted.Of(s).List(ctx, prefix) {
		if err != nil {
			return nil, fmt.Errorf("backup: %w", err)
		}
		ids = append(ids, strings.TrimPrefix(info.Name, prefix))
	}
	return ids, nil
}

// IsEmpty reports whether a place has no backup, nor a part of one.
func IsEmpty(ctx context.Context, s object.Store) (bool, error) {
	for _, prefix := range []string{backups, partials} {
		for _, err := range encrypted.Of(s).List(ctx, prefix) {
			return false, err
		}
	}
	return true, nil
}

func read(ctx context.Context, s object.Store, prefix, id string) (*Backup, error) {
	r, err := encrypted.Of(s).Get(ctx, prefix+id, 0, -1)
	if errors.Is(err, object.ErrNotFound) || errors.Is(err, object.ErrName) {
		return nil, fmt.Errorf("%w: %s", ErrNone, id)
	}
	if err != nil {
		return nil, fmt.Errorf("backup %s: %w", id, err)
	}
	b, err := decode(r)
	if err := errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("backup %s: %w", id, err)
	}
	return b, b.check(id)
}

func decode(r io.Reader) (*Backup, error) {
	packed, err := io.ReadAll(r) // to its end, where the store checks it
	if err != nil {
		return nil, err
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	text, err := io.ReadAll(z) // to its end, where its checksum is
	b := new(Backup)
	if err := errors.Join(err, json.Unmarshal(text, b)); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return b, nil
}

// check refuses a list that would have files written outside of a folder.
func (b *Backup) check(id string) error {
	if b.Format != format && b.Format != shardsFormat {
		return fmt.Errorf("backup %s has format version %d, but this build supports versions %d and %d", id, b.Format, format, shardsFormat)
	}
	if err := checkShards(b.Shards, b.Partitions); err != nil && b.Format == shardsFormat {
		return fmt.Errorf("%w: backup %s: %w", ErrDamaged, id, err)
	}
	for i := range b.Files {
		if f := &b.Files[i]; b.ID != id || !filepath.IsLocal(filepath.FromSlash(f.Path)) {
			return fmt.Errorf("%w: backup %s has a mismatched ID or an invalid file path %q", ErrDamaged, id, f.Path)
		}
	}
	return nil
}

func (b *Backup) write(ctx context.Context, s object.Store, prefix string) error {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(z).Encode(b), z.Close()); err != nil {
		return err
	}
	_, err := s.Put(ctx, prefix+b.ID, bytes.NewReader(packed.Bytes()), int64(packed.Len()), object.PutOptions{})
	return err
}

package encrypted

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"filippo.io/age"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/tiering/object"
)

const (
	// The age format adds a tag to each chunk.
	chunkSize = 64 << 10
	tagSize   = 16

	// memoryMax is the largest object that is encrypted in memory. A piece of the log is smaller.
	memoryMax = 8 << 20

	// diskSpare is the space that a temporary file leaves for the server, or an eighth of a small volume.
	diskSpare = 256 << 20

	// The objects with the files of backups, and with the attachments of the shipped log; see package backup.
	backupFiles  = "data/"
	shippedFiles = "files/"
)

// Store is a backup location. Empty objects stay empty, and Stat and List report the stored sizes.
type Store struct {
	object.Store
	keys    Keys
	scratch string
	large   chan struct{} // held while a backup has a temporary file

	refusals atomic.Uint64

	mu     sync.Mutex // guards below
	state  State
	strays map[string]bool // that were logged
}

// Wrap returns a location that uses the keys. scratch is a directory for temporary files, or "" for the system's.
func (keys Keys) Wrap(s object.Store, scratch string) *Store {
	return &Store{Store: s, keys: keys, scratch: scratch, large: make(chan struct{}, 1), strays: make(map[string]bool)}
}

// Of returns s if it is a Store, and otherwise wraps it without keys.
func Of(s object.Store) *Store {
	if wrapped, ok := s.(*Store); ok {
		return wrapped
	}
	return Keys(nil).Wrap(s, "")
}

// StoredSize returns the size of an object that was written with one of the store's keys, or with none.
func (s *Store) StoredSize(id string, size int64) int64 {
	k, _ := s.keys.find(id, "") // the caller has read a manifest with that key
	if k == nil || size == 0 {
		return size
	}
	return k.header + size + (size+chunkSize-1)/chunkSize*tagSize
}

// Refusals counts the writes that the location has refused, as a full one does.
func (s *Store) Refusals() uint64 { return s.refusals.Load() }

// putRaw writes an object as it is.
func (s *Store) putRaw(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	info, err := s.Store.Put(ctx, name, body, size, o)
	if err != nil && ctx.Err() == nil && !errors.Is(err, object.ErrUnavailable) {
		s.refusals.Add(1)
	}
	return info, err
}

// Put implements object.Store.
func (s *Store) Put(ctx context.Context, name string, body io.ReaderAt, size int64, o object.PutOptions) (object.Info, error) {
	if size == 0 { // an erasure must be recorded even without the key
		return s.putRaw(ctx, name, body, size, o)
	}
	id, err := s.Current(ctx)
	if err != nil {
		return object.Info{}, err
	}
	if id == "" {
		return s.putRaw(ctx, name, body, size, o)
	}
	return s.putEncrypted(ctx, name, id, io.NewSectionReader(body, 0, size), size, o)
}

// Rewrite stores an object again, with the key that is in use. It reads the object twice: first for its size.
func (s *Store) Rewrite(ctx context.Context, name string) error {
	id, err := s.Current(ctx)
	if err != nil || id == "" {
		return err
	}
	body, err := s.Get(ctx, name, 0, -1)
	if err != nil {
		return err
	}
	size, err := io.Copy(io.Discard, body)
	if err := errors.Join(err, body.Close()); err != nil {
		return err
	}
	body, err = s.Get(ctx, name, 0, -1)
	if err != nil {
		return err
	}
	_, err = s.putEncrypted(ctx, name, id, body, size, object.PutOptions{})
	return errors.Join(err, body.Close())
}

// putEncrypted encrypts the whole object first, because a store reads a body several times, and age never gives the same
// bytes twice.
func (s *Store) putEncrypted(ctx context.Context, name, id string, body io.Reader, size int64, o object.PutOptions) (object.Info, error) {
	stored := s.StoredSize(id, size)
	if size <= memoryMax {
		b := bytes.NewBuffer(make([]byte, 0, stored))
		if err := s.encrypt(ctx, b, id, body, size); err != nil {
			return object.Info{}, fmt.Errorf("encrypt %s: %w", name, err)
		}
		return s.putRaw(ctx, name, bytes.NewReader(b.Bytes()), int64(b.Len()), o)
	}
	if strings.HasPrefix(name, backupFiles) { // the log does not wait for these
		select {
		case s.large <- struct{}{}:
			defer func() { <-s.large }()
		case <-ctx.Done():
			return object.Info{}, ctx.Err()
		}
	}
	f, err := s.temporary(stored)
	if err == nil {
		defer func() { _ = f.Close() }() // it has no name
		err = s.encrypt(ctx, f, id, body, size)
	}
	if err != nil {
		return object.Info{}, fmt.Errorf("encrypt %s: %w", name, err)
	}
	return s.putRaw(ctx, name, f, stored, o)
}

// temporary returns a file without a name, so that a crash leaves nothing.
func (s *Store) temporary(size int64) (*os.File, error) {
	disk, err := vfs.Default.GetDiskUsage(s.scratch)
	if need := uint64(size) + min(diskSpare, disk.TotalBytes/8); err == nil && disk.AvailBytes < need {
		return nil, fmt.Errorf("a temporary file needs %d free bytes in %s, which has %d", need, s.scratch, disk.AvailBytes)
	}
	f, err := os.CreateTemp(s.scratch, "backup-*.tmp")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (s *Store) encrypt(ctx context.Context, to io.Writer, id string, body io.Reader, size int64) error {
	k, err := s.keys.find(id, "the backup location")
	if err != nil {
		return err
	}
	w, err := age.Encrypt(to, k)
	if err != nil {
		return err
	}
	for buffer, read := make([]byte, min(size+1, 4*chunkSize)), int64(0); ; {
		n, err := body.Read(buffer) // to its end, where a store checks it
		read += int64(n)
		if _, failed := w.Write(buffer[:n]); failed != nil || ctx.Err() != nil {
			return errors.Join(failed, ctx.Err())
		}
		switch ended := err == io.EOF; { //nolint:errorlint // a lost connection can wrap io.EOF
		case ended && read == size:
			return w.Close()
		case ended:
			return fmt.Errorf("it has %d bytes instead of %d", read, size)
		case err != nil:
			return err
		}
	}
}

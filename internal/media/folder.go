package media

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
)

// Folder keeps files on a disk, and serves them by HTTP. Its methods may be called from
// any goroutine.
type Folder struct {
	// Fixed by New and Open.
	fs   vfs.FS
	dir  string
	opts Options
	key  key
	meta metadata

	notes *directNotes
	parts *parts

	shards *shards // nil on a standalone server

	stopped  chan struct{} // closed by Stop
	stopOnce sync.Once

	// records are written by one at a time, each under the lock of its id.
	records [64]sync.Mutex

	indexes    [64]indexStripe // by user; see indexLock. Taken before those of records
	indexSwept atomic.Int64    // the day on which sweepUserFiles last succeeded

	settling sync.Mutex // held while it is written that a day is settled, or no more

	mu      sync.Mutex // guards below; never held while waiting for a disk, but for a new day
	days    map[uint32]*day
	today   uint32
	quotas  map[parley.UserID]quota // of today
	damaged map[parley.MediaID]bool
	coming  map[parley.MediaID]bool
	comers  map[parley.UserID]int // how many of coming are his
	backend backendUploads
	promise int64 // bytes that coming still lack

	counters      counters
	releaseFailed atomic.Int64 // when the store last failed to delete a file, in seconds since 1970
	storeLogged   atomic.Int64 // when a store failure was last logged, likewise
}

// day is how much is there of a day.
type day struct {
	files, bytes int64
	settled      bool // every file is shown
	again        int  // how often it was said that it is to be swept again
}

// quota is what a user has asked to upload.
type quota struct {
	files int
	bytes int64
}

type counters struct {
	taken, takenBytes, served, servedBytes, directed, storeFailed, swept atomic.Uint64
	refusedSize, refusedQuota, refusedRoom, refusedUploads, refusedBytes atomic.Uint64

	diskFailed atomic.Uint64
}

// New makes a folder that is not open yet.
func New(fs vfs.FS, dir string, opts Options) *Folder {
	f := &Folder{
		fs: fs, dir: dir, opts: opts.withDefaults(), days: make(map[uint32]*day), quotas: make(map[parley.UserID]quota),
		damaged: make(map[parley.MediaID]bool), coming: make(map[parley.MediaID]bool), comers: make(map[parley.UserID]int),
		stopped: make(chan struct{}),
	}
	if f.meta = (localMetadata{f}); opts.Shared != nil {
		f.meta = newSharedMetadata(f)
	}
	f.shards = newShards(f)
	f.notes = newDirectNotes(f)
	f.parts = &parts{fs: fs, dir: f.path(partialDir, partsDir), now: f.now, byUser: make(map[parley.UserID][]*part)}
	return f
}

const (
	keyFile    = "key"
	partialDir = "partial"
	dayFormat  = "2006-01-02"
)

func (f *Folder) path(elem ...string) string {
	return f.fs.PathJoin(append([]string{f.dir}, elem...)...)
}

// Open makes the folder where it is missing, and counts what is there. Nobody else may have
// it open.
func (f *Folder) Open() error {
	if err := f.open(); err != nil {
		return fmt.Errorf("media: %w", err)
	}
	f.shards.serve()
	return nil
}

func (f *Folder) open() error {
	kept := partsDir
	if f.opts.Shared != nil { // an earlier leader on this node may still write to its parts
		kept = ""
	}
	if err := emptyDir(f.fs, f.path(partialDir), kept); err != nil {
		return err
	}
	if err := f.fs.MkdirAll(f.parts.dir, 0o700); err != nil {
		return err
	}
	if err := f.parts.load(); err != nil {
		return err
	}
	return f.meta.open()
}

func (f localMetadata) open() error {
	if err := errors.Join(f.sync(f.fs.PathDir(f.dir)), f.sync(f.dir)); err != nil {
		return err
	}
	if err := f.openKey(); err != nil {
		return err
	}
	names, err := f.fs.List(f.dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		at, err := time.Parse(dayFormat, name)
		if err != nil {
			continue
		}
		d, err := f.count(name)
		if err != nil {
			return err
		}
		f.days[uint32(at.Unix()/daySeconds)] = d
	}
	return nil
}

// openKey reads the key, or makes one.
func (f *Folder) openKey() error {
	b, err := f.read(f.path(keyFile))
	if errors.Is(err, fs.ErrNotExist) {
		b = make([]byte, len(f.key))
		_, _ = rand.Read(b)                    // never fails
		err = f.write(bytes.Clone(b), keyFile) // a vfs.File may change what it is given
	}
	if err == nil && len(b) != len(f.key) {
		err = fmt.Errorf("%s is %d bytes, expected %d; remove this file, which only invalidates the issued URLs", f.path(keyFile), len(b), len(f.key))
	}
	copy(f.key[:], b)
	return err
}

const daySeconds = 24 * 60 * 60

func dayName(d uint32) string { return time.Unix(int64(d)*daySeconds, 0).UTC().Format(dayFormat) }

func (f *Folder) now() int64 { return f.opts.Now().Unix() }

// newID draws the id of a file that comes today.
func (f *Folder) newID() (id parley.MediaID) {
	_, _ = rand.Read(id[4:]) // never fails
	binary.BigEndian.PutUint32(id[:], uint32(f.now()/daySeconds))
	return id
}

func (f *Folder) sync(dir string) error { return durable.SyncDir(f.fs, dir) }

func (f *Folder) read(path string) ([]byte, error) {
	file, err := f.fs.Open(path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(file, 1<<20))
	return b, errors.Join(err, file.Close())
}

// write puts a small file in place of what is there, or nothing.
func (f *Folder) write(b []byte, elem ...string) error {
	from := f.path(partialDir, rand.Text())
	file, err := f.fs.Create(from, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = file.Write(b)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = f.fs.Rename(from, f.path(elem...))
	}
	if err != nil {
		_ = f.fs.Remove(from) // else the next start does
		return err
	}
	return f.sync(f.fs.PathDir(f.path(elem...)))
}

// Stats returns the counts so far.
func (f *Folder) Stats() Stats {
	c := &f.counters
	s := Stats{
		BytesMax: f.opts.BytesMax, UploadsMax: f.opts.UploadsMax,
		Taken: c.taken.Load(), TakenBytes: c.takenBytes.Load(), Served: c.served.Load(), ServedBytes: c.servedBytes.Load(), Directed: c.directed.Load(), StoreFailed: c.storeFailed.Load(), Swept: c.swept.Load(),
		RefusedSize: c.refusedSize.Load(), RefusedQuota: c.refusedQuota.Load(), RefusedRoom: c.refusedRoom.Load(),
		RefusedUploads: c.refusedUploads.Load(), RefusedBytes: c.refusedBytes.Load(), DiskFailed: c.diskFailed.Load(),
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	s.Uploads, s.Damaged = len(f.coming), len(f.damaged)
	for _, d := range f.days {
		s.Files, s.Bytes = s.Files+d.files, s.Bytes+d.bytes
	}
	return s
}

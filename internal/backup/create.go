package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/tiering/object"
)

// CreateOptions tune Create. The zero value is ready for production.
type CreateOptions struct {
	// Rate bounds the bytes that are read of the disk in a second. What is sent is read two
	// or three times. 0 is no bound.
	Rate int64

	// Progress is told how many bytes are dealt with, and of how many, from one goroutine at
	// a time.
	Progress func(done, total int64)

	// Now is the clock. Default time.Now.
	Now func() time.Time
}

// run is a Create on its way.
type run struct {
	store    object.Store
	fs       vfs.FS
	data     string // the data directory, which also takes temporary files
	now      func() time.Time
	pace     *pace
	progress progress
	known    known
	earlier  func() (map[string][]File, error) // earlierCopies, read once

	begun atomic.Bool    // see beginShardLog
	saves sync.WaitGroup // lists that are being written beside the files

	mu     sync.Mutex // guards below
	backup Backup
	saved  time.Time // when its partial list was written
	saving bool
	failed error // of a list that was written beside
}

// saveEvery is how often a run writes down what it has sent.
const saveEvery = 5 * time.Minute

// Create makes a backup. What an earlier one has, or a run that did not end, is not sent
// again. When Create returns nil the backup is there and whole. After an error there is none,
// unless all that is missing is the answer of the object store; the next run goes on.
//
// Each file that is read is checked against its own checksums. A corrupt one is taken from an earlier backup if possible.
// Otherwise Create fails for a file of the catalogue. For any other it makes the backup, so that new data is protected,
// and returns it together with an ErrDamaged. See File.Recovered and File.Damaged.
func Create(ctx context.Context, s object.Store, from Source, o CreateOptions) (*Backup, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	at := o.Now().UTC()
	r := &run{store: s, fs: from.FS, data: from.Data, now: o.Now, pace: newPace(o.Rate), backup: Backup{
		Format: format, Time: at, Member: from.Member,
		Incarnation: from.Snapshot.Incarnation, Record: uint64(from.Snapshot.Record), Newest: from.Snapshot.Newest,
	}}
	if c := from.Cluster; c != nil {
		r.backup.Format, r.backup.Shards, r.backup.Partitions = shardsFormat, c.describe(), c.Partitions
	}
	r.earlier = sync.OnceValues(func() (map[string][]File, error) { return r.earlierCopies(ctx) })
	if err := r.create(ctx, from, o.Progress); err != nil {
		return nil, fmt.Errorf("backup: %w", err)
	}
	_ = writeNote(from.FS, from.FS.PathJoin(from.Data, notesFile), at) // else the server tells of an old one
	return &r.backup, r.backup.damage()
}

func (r *run) create(ctx context.Context, from Source, tell func(done, total int64)) error {
	all, err := from.items()
	if err != nil {
		return err
	}
	state, err := encrypted.Of(r.store).State(ctx)
	if err != nil {
		return err
	}
	r.backup.Key, r.known.key = state.Key, state.Key
	if err := r.known.recall(ctx, r.store, r.backup.Time); err != nil {
		return err
	}
	if r.backup.ID, err = newID(r.backup.Time, r.known.newest); err != nil {
		return err
	}
	all = r.keepLostAttachments(all)
	r.progress.tell = tell
	for i := range all {
		r.progress.total += all[i].Size
	}
	rest := r.takeOver(all)
	if err := r.save(ctx); err != nil {
		return err
	}
	if rest, err = r.takeDirectly(ctx, rest); err == nil {
		err = each(ctx, len(rest), func(ctx context.Context, i int) error { return r.take(ctx, &rest[i]) })
	}
	r.saves.Wait() // or one would come behind the end
	if err == nil {
		err = (&noticeSender{store: r.store, fs: from.FS, dir: from.notices(), cluster: from.Cluster}).send(ctx)
	}
	if err == nil && from.Cluster != nil {
		err = r.checkNotForked(ctx)
	}
	if err == nil {
		err = r.checkKeyUnchanged(ctx)
	}
	if err == nil && from.Member == "" {
		_ = writeOffer(from.FS, from.Data, offerFile, offer{r.backup.Incarnation, r.backup.Record}) // a full disk must not stop backups
	}
	if err == nil {
		slices.SortFunc(r.backup.Files, func(a, b File) int { return cmp.Compare(a.Path, b.Path) })
		// The ID is unique, so this needs no conditional put, which stores such as Backblaze B2 lack.
		err = r.backup.write(ctx, r.store, backups)
	}
	if err != nil {
		r.saveLast(ctx)
		return err
	}
	_ = r.store.Delete(ctx, partials+r.backup.ID) // or Prune does, in a week
	return nil
}

// takeOver names what is there already, and returns the others.
func (r *run) takeOver(all []item) (rest []item) {
	for _, i := range all {
		if f, ok := r.known.file(&r.backup, &i.File); ok {
			r.backup.Files = append(r.backup.Files, f)
			r.progress.add(i.Size)
		} else {
			rest = append(rest, i)
		}
	}
	return rest
}

// take sends a file, unless another one with the same bytes was.
func (r *run) take(ctx context.Context, i *item) error {
	if i.shard != nil {
		return r.takeOfShard(ctx, i)
	}
	h, err := r.fs.Open(i.at)
	if i.fleeting && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	f, expected := i.File, i.Size
	info, err := h.Stat()
	if err == nil {
		f.Size, f.Modified = info.Size(), info.ModTime().UnixNano()
		err = r.send(ctx, h, &f)
	}
	if err := errors.Join(err, h.Close()); err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	r.progress.add(expected)
	return r.took(ctx, f)
}

func (r *run) send(ctx context.Context, h vfs.File, f *File) error {
	found, err := r.read(ctx, h, f)
	if err != nil {
		return err
	}
	if found.damage != nil {
		return r.sendDamaged(ctx, h, f, found.damage)
	}
	return r.put(ctx, h, f)
}

// put uploads a file that has been read, unless an earlier run has uploaded the same bytes.
func (r *run) put(ctx context.Context, h vfs.File, f *File) error {
	if by, ok := r.known.run(f); ok && r.now().Sub(r.backup.Time) < partialLife/2 {
		f.Run = by
		return nil
	}
	f.Run = r.backup.ID
	_, err := r.store.Put(ctx, f.object(), noted{paced{h, ctx, r.pace}, r}, f.Size, object.PutOptions{})
	return err
}

// took notes a file that is there now.
func (r *run) took(ctx context.Context, f File) error {
	r.mu.Lock()
	r.backup.Files = append(r.backup.Files, f)
	r.mu.Unlock()
	return r.saveDue(ctx)
}

// noted is a file that is being sent. While it is read the run writes down what it has: one file
// may take longer than Prune leaves what no list names.
type noted struct {
	paced
	run *run
}

// ReadAt implements io.ReaderAt.
func (n noted) ReadAt(b []byte, off int64) (int, error) {
	if err := n.run.saveDue(n.ctx); err != nil {
		return 0, err
	}
	return n.paced.ReadAt(b, off)
}

// saveDue has the run write down what it has, if it is time for that. Nobody waits for it; an
// error is told to whoever asks next.
func (r *run) saveDue(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failed != nil || r.saving || r.now().Sub(r.saved) < saveEvery {
		return r.failed
	}
	r.saving, r.saved = true, r.now()
	b := r.backup
	b.Files = slices.Clone(b.Files)
	r.saves.Go(func() {
		err := b.write(ctx, r.store, partials)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.saving, r.failed = false, err
	})
	return nil
}

// save writes down what the run has, so that the next one can go on, and Prune leaves it.
// Nobody else may change that meanwhile.
func (r *run) save(ctx context.Context) error {
	r.saved = r.now()
	return r.backup.write(ctx, r.store, partials)
}

// lastTimeout is how long a run that has failed may take to write down what it has.
const lastTimeout = 10 * time.Second

func (r *run) saveLast(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastTimeout)
	defer cancel()
	_ = r.save(ctx) // else more is sent again
}

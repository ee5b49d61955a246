package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/tiering/object"
)

// Upload asks the machine that has a file of a shard to read or upload it.
type Upload struct {
	Run    string // the ID of the backup
	Rate   int64  // CreateOptions.Rate, which applies to each machine
	SHA256 string // upload the file under this checksum; if it is empty, only compute the checksum
	Path   string // of the file in its snapshot, which says how it is checked
}

// Uploader does the uploads of one machine. Its methods may be called from any goroutine.
type Uploader struct {
	store object.Store
	slots chan struct{}

	mu   sync.Mutex // guards below
	run  string     // the last one that was found in the store
	pace *pace      // of that run
}

// NewUploader returns one that uploads to a store.
func NewUploader(s object.Store) *Uploader {
	return &Uploader{store: s, slots: make(chan struct{}, workers)}
}

// Do returns the checksum of a file. Its error matches errors.ErrUnsupported if the backup goes to another store,
// and engine.ErrCorrupt if the file fails its own checksums.
func (u *Uploader) Do(ctx context.Context, file io.ReaderAt, size int64, q Upload) (string, error) {
	p, err := u.join(ctx, q)
	if err != nil {
		return "", err
	}
	select {
	case u.slots <- struct{}{}:
		defer func() { <-u.slots }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	body := paced{file, ctx, p}
	if q.SHA256 != "" {
		_, err := u.store.Put(ctx, (&File{Run: q.Run, SHA256: q.SHA256}).object(), body, size, object.PutOptions{})
		return q.SHA256, err
	}
	found, err := inspect(q.Path, io.NewSectionReader(body, 0, size), size)
	if err == nil && !engine.IsExpendable(q.Path) { // Verify reports the damage of such a file
		err = found.damage
	}
	if err != nil {
		return "", err
	}
	return found.sum, nil
}

// join looks for the run's partial list. Comparing URLs would not do: one path can be a different
// directory on each machine.
func (u *Uploader) join(ctx context.Context, q Upload) (*pace, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.pace != nil && u.run == q.Run {
		return u.pace, nil
	}
	if _, err := u.store.Stat(ctx, partials+q.Run); errors.Is(err, object.ErrNotFound) {
		return nil, fmt.Errorf("%w: the backup goes to another location than this node's", errors.ErrUnsupported)
	} else if err != nil {
		return nil, err
	}
	u.run, u.pace = q.Run, newPace(q.Rate)
	return u.pace, nil
}

// uploadsMax limits the uploads that a backup has asked for at once, in the whole cluster.
const uploadsMax = 256

// takeDirectly has the shards' machines upload their files, and returns the others.
func (r *run) takeDirectly(ctx context.Context, all []item) (rest []item, err error) {
	turns, shards := make(map[string]int), make(map[*ShardSource]int)
	var direct []item
	for _, i := range all {
		if i.shard == nil || i.shard.Upload == nil {
			rest = append(rest, i)
			continue
		}
		direct, turns[i.Path] = append(direct, i), shards[i.shard]
		shards[i.shard]++
	}
	// The shards take turns, so that all machines work at once.
	slices.SortStableFunc(direct, func(a, b item) int { return cmp.Compare(turns[a.Path], turns[b.Path]) })
	refused := make([]bool, len(direct))
	err = eachOf(ctx, min(workers*len(shards), uploadsMax), len(direct), func(ctx context.Context, i int) error {
		err := r.upload(ctx, &direct[i])
		refused[i] = errors.Is(err, errors.ErrUnsupported)
		if err != nil && !refused[i] {
			return fmt.Errorf("%s: %w", direct[i].Path, err)
		}
		return nil
	})
	r.saves.Wait() // they read the shards
	for i := range direct {
		if refused[i] {
			rest = append(rest, direct[i])
			r.backup.Shards[slices.IndexFunc(r.backup.Shards, func(s Shard) bool { return s.From == direct[i].shard.From })].Index = 0
		}
	}
	return rest, err
}

func (r *run) upload(ctx context.Context, i *item) (err error) {
	f, q := i.File, Upload{Run: r.backup.ID, Rate: r.pace.rate, Path: i.at}
	f.SHA256, err = i.shard.Upload(ctx, i.at, q)
	if err != nil {
		return err
	}
	if len(f.SHA256) != 2*sha256.Size || strings.Trim(f.SHA256, "0123456789abcdef") != "" {
		return fmt.Errorf("invalid checksum %.80q", f.SHA256)
	}
	if err := r.beginShardLog(ctx); err != nil {
		return err
	}
	by, known := r.known.run(&f)
	f.Run = by
	if !known || r.now().Sub(r.backup.Time) >= partialLife/2 {
		f.Run, q.SHA256 = r.backup.ID, f.SHA256
		if _, err := i.shard.Upload(ctx, i.at, q); err != nil {
			return err
		}
		if err := r.checkEncrypted(ctx, &f); err != nil {
			return err
		}
	}
	r.progress.add(f.Size)
	return r.took(ctx, f)
}

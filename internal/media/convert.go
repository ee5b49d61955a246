package media

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/tiering/object"
)

// Conversion moves the attachments of a stopped standalone server to a cluster: call Copy, and
// then Import. It changes nothing in the directory, so it can be repeated or abandoned.
type Conversion struct {
	folder *Folder
	days   []uint32
}

// NewConversion prepares that of a directory, which need not exist. The store may be nil,
// except for Missing.
func NewConversion(disk vfs.FS, dir string, store object.Store) (*Conversion, error) {
	c := &Conversion{folder: New(disk, dir, Options{Store: store})}
	names, err := disk.List(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("media: %w", err)
	}
	for _, name := range names {
		if at, err := time.Parse(dayFormat, name); err == nil {
			c.days = append(c.days, uint32(at.Unix()/daySeconds))
		}
	}
	return c, nil
}

// each calls do for the records of some days, except for local files that are missing.
func (c *Conversion) each(days []uint32, do func(r *Record) error) error {
	f := c.folder
	for _, d := range days {
		names, err := f.meta.list(d)
		if err != nil {
			return fmt.Errorf("media: %w", err)
		}
		for _, name := range names {
			text, isRecord := strings.CutSuffix(name, recordSuffix)
			id, err := parley.ParseMediaID(text)
			if !isRecord || err != nil {
				continue
			}
			r, err := f.load(id)
			if err == nil && !r.away {
				_, err = f.fs.Stat(f.pathOf(id))
			}
			if errors.Is(err, fs.ErrNotExist) {
				continue
			} else if err != nil {
				return fmt.Errorf("media: %w", err)
			}
			if err := do(r); err != nil {
				return err
			}
		}
	}
	return nil
}

// Missing counts the attachments that the server has moved to an object store, and those of them
// that the store of the conversion lacks.
func (c *Conversion) Missing(ctx context.Context) (missing, total int, err error) {
	for _, d := range c.days {
		stored := make(map[string]bool)
		for info, err := range c.folder.opts.Store.List(ctx, dayName(d)+"/") {
			if err != nil {
				return 0, 0, fmt.Errorf("media: list the object store: %w", err)
			}
			stored[info.Name] = true
		}
		err := c.each([]uint32{d}, func(r *Record) error {
			if r.away && !r.moving {
				total++
				if !stored[r.nameOf()] {
					missing++
				}
			}
			return nil
		})
		if err != nil {
			return 0, 0, err
		}
	}
	return missing, total, nil
}

// copiesMax is how many files Copy uploads at once.
const copiesMax = 8

// Copy puts the local files into the store, skipping those that it has. It fails if there
// are attachments and no store. Progress, which may be nil, is called after each file.
func (c *Conversion) Copy(ctx context.Context, progress func(files, filesTotal int, bytes, bytesTotal int64)) error {
	var all, total, done quota
	err := c.each(c.days, func(r *Record) error {
		if !r.moving {
			all.files++
		}
		if !r.away {
			total = quota{total.files + 1, total.bytes + r.Size}
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	if all.files > 0 && c.folder.opts.Store == nil {
		return fmt.Errorf("media: the server has %d attachments, "+
			"and a cluster keeps them in an object store that all nodes share; set --media-store", all.files)
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var (
		running sync.WaitGroup
		mu      sync.Mutex // guards done
		slots   = make(chan struct{}, copiesMax)
	)
	err = c.each(c.days, func(r *Record) error {
		if r.away {
			return nil
		}
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			if err := c.copy(ctx, r); err != nil {
				fail(fmt.Errorf("media: copy %s to the object store: %w", c.folder.pathOf(r.Media), err))
				return
			}
			mu.Lock()
			defer mu.Unlock()
			done = quota{done.files + 1, done.bytes + r.Size}
			if progress != nil {
				progress(done.files, total.files, done.bytes, total.bytes)
			}
		})
		return context.Cause(ctx)
	})
	running.Wait()
	if err != nil {
		return err
	}
	return context.Cause(ctx)
}

func (c *Conversion) copy(ctx context.Context, r *Record) error {
	f := c.folder
	if info, err := f.opts.Store.Stat(ctx, r.nameOf()); err == nil && info.Size == r.Size {
		return nil // a put is atomic
	}
	file, err := f.fs.Open(f.pathOf(r.Media))
	if err != nil {
		return err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	if err == nil && [sha256.Size]byte(sum.Sum(nil)) != r.SHA256 {
		err = errors.New("it does not match the SHA-256 in its .json record; restore both files from a backup, or delete them")
	}
	if err == nil {
		_, err = f.opts.Store.Put(ctx, r.nameOf(), file, r.Size, object.PutOptions{})
	}
	return errors.Join(err, file.Close())
}

// Import passes the attachment records and the ticket key to the store that is being converted.
func (c *Conversion) Import(set values.Setter) error {
	f := c.folder
	for _, d := range c.days {
		_, err := f.fs.Stat(f.path(dayName(d), settledFile))
		at := day{settled: err == nil}
		err = c.each([]uint32{d}, func(r *Record) error {
			r.away = true
			if !r.moving {
				at.files, at.bytes = at.files+1, at.bytes+r.Size
			}
			b, err := r.encode()
			if err != nil {
				return err
			}
			return set(recordKey(r.Media), b)
		})
		totals := dayValue(d, at)
		if err := errors.Join(err, set(totals.Key, totals.Value)); err != nil {
			return err
		}
	}
	err := f.meta.eachEntry(indexDir, func(at string) error {
		b, err := f.meta.readEntry(at)
		if err != nil {
			return fmt.Errorf("media: %w", err)
		}
		return set(sharedPrefix+at, b)
	})
	if err != nil {
		return err
	}
	b, err := f.read(f.path(keyFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil // the first leader makes one
	case err != nil:
		return fmt.Errorf("media: %w", err)
	case len(b) != len(f.key):
		return fmt.Errorf("media: %s is %d bytes, expected %d", f.path(keyFile), len(b), len(f.key))
	}
	return set(sharedTicketKey, b)
}

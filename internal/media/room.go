package media

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/fair"
)

// charge counts a file that a user wants to upload today.
func (f localMetadata) charge(file *File) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if today := uint32(f.now() / daySeconds); today != f.today {
		clear(f.quotas)
		f.today = today
	}
	q, err := f.spend(f.quotas[file.By], file)
	if err == nil {
		f.quotas[file.By] = q
	}
	return err
}

// spend returns a quota with one more file.
func (f *Folder) spend(q quota, file *File) (quota, error) {
	if q.files >= f.opts.UserFilesMax || q.bytes+file.Size > f.opts.UserBytesMax {
		f.counters.refusedQuota.Add(1)
		return q, fmt.Errorf("%w: daily upload quota exceeded (%d files and %d bytes so far today)", parley.OverQuota, q.files, q.bytes)
	}
	return quota{q.files + 1, q.bytes + file.Size}, nil
}

// Reserve is the free room on the disk below which no files are taken.
func (f *Folder) Reserve() int64 { return f.opts.ReserveBytes }

// room refuses a file for which there is none, beside those that are coming.
func (f *Folder) room(size int64) error {
	if f.opts.Shared != nil && f.opts.Store == nil {
		return errNoSharedStore
	}
	elsewhere := f.shards.elsewhere()
	f.mu.Lock()
	all, coming := size+f.promise+f.parts.bytes.Load()+elsewhere, f.promise
	for _, d := range f.days {
		all += d.bytes
	}
	f.mu.Unlock()
	if f.opts.BytesMax > 0 && all > f.opts.BytesMax {
		return f.full(errAtLimit, 0)
	}
	usage, err := f.fs.GetDiskUsage(f.dir)
	if errors.Is(err, vfs.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("media: %w", err)
	}
	if need := f.opts.ReserveBytes + coming + size; int64(usage.AvailBytes) < need {
		return f.full(errAtReserve, need)
	}
	return nil
}

// begin counts an upload that lacks so many bytes, which end ends.
func (f *Folder) begin(g *grant, missing int64) *problem {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch mine := f.comers[g.file.By]; {
	case len(f.coming) >= fair.WithReserve(f.opts.UploadsMax, 1).For(max(mine, f.backend.beside(g))+1),
		mine >= max(f.opts.UploadsMax/16, 2):
		f.counters.refusedUploads.Add(1)
		return problemBusy
	}
	f.coming[g.media] = true
	f.comers[g.file.By]++
	f.backend.begin(g)
	f.promise += missing
	return nil
}

func (f *Folder) end(g *grant, missing int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.coming, g.media)
	if f.comers[g.file.By]--; f.comers[g.file.By] == 0 {
		delete(f.comers, g.file.By)
	}
	f.backend.end(g)
	f.promise -= missing
}

// openDay makes the folder of a day where it is missing.
func (f localMetadata) openDay(d uint32) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.days[d] != nil {
		return nil
	}
	if err := f.fs.MkdirAll(f.path(dayName(d)), 0o700); err != nil {
		return err
	}
	if err := f.sync(f.dir); err != nil {
		return err
	}
	f.days[d] = &day{}
	return nil
}

// add counts files that came, or went.
func (f *Folder) add(d uint32, files, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := f.days[d]
	at.files, at.bytes = at.files+files, at.bytes+bytes
}

func (f *Folder) dayAt(d uint32) day {
	f.mu.Lock()
	defer f.mu.Unlock()
	return *f.days[d]
}

package segment

import (
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/directio"
)

// Finder finds rows in many segments at the same time. It is used by the goroutine
// that made it.
type Finder struct {
	queue *directio.Queue
	asked []asked
}

// asked is a row that is looked for in a block.
type asked struct {
	r     *Reader
	key   Key
	block int
	n     int
}

// NewFinder is for so many rows at once, of segments on fs; what is beyond is read one by
// one. Where there is no io_uring, width goroutines read; with a width of 1 nobody but
// the caller ever does. Else he keeps his thread until Close.
func NewFinder(fs vfs.FS, depth, width int) *Finder {
	return &Finder{queue: directio.NewQueue(fs, depth, width)}
}

// HasRing reports whether one call of the kernel does the reads (io_uring).
func (f *Finder) HasRing() bool { return f.queue.HasRing() }

// Close gives the io_uring back.
func (f *Finder) Close() { f.queue.Close() }

// Ask has Run look for a row, and tell of it as the n-th. It reports false if the
// filter or the index say that there is none. The segment must stay open until Run
// has returned.
func (f *Finder) Ask(r *Reader, k Key, n int) bool {
	if !r.filter.has(keyHash(k)) {
		return false
	}
	i := r.findRow(k)
	if i < 0 {
		return false
	}
	f.asked = append(f.asked, asked{r, k, i, n})
	return true
}

// Run reads what was asked for since the last, and calls found for each: image is that
// of the row, valid until found returns, and ok is false if there is none.
func (f *Finder) Run(found func(n int, image []byte, ok bool, err error)) {
	for _, a := range f.asked {
		at, size := a.r.rowBlock(a.block)
		f.queue.Add(a.r.rowFile(len(f.asked)), at, int(size))
	}
	f.queue.Run(func(i int, b []byte, err error) {
		a := &f.asked[i]
		image, ok, err := a.find(b, err)
		found(a.n, image, ok, err)
	})
	clear(f.asked)
	f.asked = f.asked[:0]
}

// directBatchMin is the number of rows from which a batch bypasses the page cache. Such a batch shows that the loaders
// are busy, and a read that misses the page cache takes twice the CPU of a direct one.
const directBatchMin = 32

// rowFile returns the descriptor for one row of a batch.
func (r *Reader) rowFile(batch int) *directio.Reader {
	started := r.rowsStarted.Load() > 0
	if started {
		r.rowsStarted.Add(-1)
	}
	if r.cached != nil && (started || batch < directBatchMin) {
		return r.cached
	}
	return r.file.(*directio.Reader) // only local segments have rows
}

// find looks for the row in its block, which was read with an error or none.
func (a *asked) find(b []byte, err error) (image []byte, ok bool, _ error) {
	at, size := a.r.rowBlock(a.block)
	if err != nil {
		return nil, false, a.r.readError(err, at, int(size))
	}
	rows, err := a.r.rowsOf(a.block, b)
	if err != nil {
		return nil, false, a.r.evictIfBad(at, size, err)
	}
	return rows.find(a.key)
}

// CachedRow looks for a row in the page cache. image is in buf, or nil if the segment has no such row. known is false
// if a Finder must look, because the block is not cached, is larger than buf, or is damaged.
func (r *Reader) CachedRow(k Key, buf []byte) (image []byte, known bool) {
	if !r.filter.has(keyHash(k)) {
		return nil, true
	}
	a := asked{r: r, key: k, block: r.findRow(k)}
	if a.block < 0 {
		return nil, true
	}
	at, size := r.rowBlock(a.block)
	if r.cached == nil || size > int64(len(buf)) {
		return nil, false
	}
	if !r.cached.TryReadAt(buf[:size], at) {
		r.rowsStarted.Add(1)
		return nil, false
	}
	image, _, err := a.find(buf[:size], nil)
	return image, err == nil
}

package segment

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/directio"
)

// Reader reads one segment. Its methods may be called from any goroutine until
// Close. It holds the indexes and the filter in memory: some two bytes for each
// conversation, and one for each five messages or so.
type Reader struct {
	named
	file       source
	info       Info
	blocks     int64 // where the message blocks begin
	end        int64 // where they end, and the row index begins
	rowIndex   []byte
	blockIndex []byte
	filter     filter
	cache      *BlockCache
	number     uint64 // in the cache
	charged    int64  // to the cache, for short blocks

	// cached is the same file through the page cache, or nil. Scans, merges and verification never use it.
	cached *directio.Reader
	// rowsStarted estimates the reads that CachedRow has started and no Finder has finished. A direct read would repeat them.
	rowsStarted atomic.Int64
}

// source is where the bytes of a segment are, as directio.Reader reads them.
type source interface {
	ReadAt(b []byte, off int64) error
	Size() int64
	Close() error
}

// named is what the blocks of a segment are held to: one of another segment, or at another
// place, is damage.
type named struct {
	name    string // of the file
	id      uint64
	onError func(error) // may be nil
}

// ReaderOptions says how a segment is read.
type ReaderOptions struct {
	// Cache keeps the message blocks that Messages and Run use repeatedly. It may be shared by readers. With a cache,
	// those two and a Finder also read through the page cache. Nil: none.
	Cache *BlockCache
}

// Open is OpenWith without a cache.
func Open(fs vfs.FS, path string) (*Reader, error) {
	return OpenWith(fs, path, ReaderOptions{})
}

// OpenWith reads the footer, the indexes and the filter of a segment. It returns
// ErrCorrupt for a file that is not whole, or of another version.
func OpenWith(fs vfs.FS, path string, o ReaderOptions) (*Reader, error) {
	f, err := directio.Open(fs, path)
	if err != nil {
		return nil, fmt.Errorf("segment: open: %w", err)
	}
	r, err := openSource(fs.PathBase(path), f, o)
	if err == nil && o.Cache != nil && f.IsDirect() {
		r.cached = directio.OpenCached(path)
	}
	return r, err
}

func openSource(name string, f source, o ReaderOptions) (*Reader, error) {
	r := &Reader{named: named{name: name}, file: f, cache: o.Cache}
	if err := r.load(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	if r.cache != nil {
		r.number = r.cache.readers.Add(1)
	}
	return r, nil
}

// OnError has f called with each later CorruptError and ReadError, by the goroutine that gets
// it. f must not wait. Call OnError before the reader is shared.
func (r *Reader) OnError(f func(error)) { r.onError = f }

// Info tells what the segment holds.
func (r *Reader) Info() Info { return r.info }

// MayHave reports false only if the segment has neither a row nor a run of the
// conversation. It reads nothing.
func (r *Reader) MayHave(p parley.PartitionID, c parley.ConversationID) bool {
	return r.filter.has(keyHash(Key{p, c}))
}

// Close releases the file, and what the cache has of it.
func (r *Reader) Close() error {
	if r.cache != nil {
		r.cache.drop(r.number)
		r.cache.index.Add(-r.charged)
	}
	if r.cached != nil {
		return errors.Join(r.cached.Close(), r.file.Close())
	}
	return r.file.Close()
}

func (n *named) corrupt(offset int64, format string, args ...any) error {
	return n.report(&CorruptError{File: n.name, Offset: offset, Reason: fmt.Sprintf(format, args...)})
}

func (n *named) report(err error) error {
	if n.onError != nil {
		n.onError(err)
	}
	return err
}

// footer is what the last bytes of a file say.
type footer struct {
	blocks int64 // where the message blocks begin
	index  int64 // where they end, and the row index begins
	lines  int   // of the filter
	info   Info
}

// packed is Info.Packed.
func (f *footer) packed() uint64 {
	return uint64(f.index-f.blocks) + uint64(f.info.Blocks)*blockEntrySize
}

func (f *footer) append(b []byte, sum uint32) []byte {
	at := len(b)
	b = binary.LittleEndian.AppendUint64(b, uint64(f.blocks))
	b = binary.LittleEndian.AppendUint64(b, uint64(f.index))
	b = binary.LittleEndian.AppendUint64(b, uint64(f.info.RowBlocks))
	b = binary.LittleEndian.AppendUint32(b, f.info.Blocks)
	b = binary.LittleEndian.AppendUint32(b, uint32(f.lines))
	b = binary.LittleEndian.AppendUint64(b, f.info.Messages)
	b = binary.LittleEndian.AppendUint32(b, f.info.Rows)
	b = binary.LittleEndian.AppendUint32(b, f.info.Runs)
	b = binary.LittleEndian.AppendUint64(b, f.info.Raw)
	b = binary.LittleEndian.AppendUint64(b, f.info.ID)
	b = binary.LittleEndian.AppendUint64(b, f.info.First)
	b = binary.LittleEndian.AppendUint32(b, crc32.Update(sum, castagnoli, b[at:]))
	return append(b, footMagic...)
}

// parseFooter reports false where the numbers are too large to reckon with.
func parseFooter(b []byte) (f footer, ok bool) {
	blocks, index := binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])
	rowBlocks, messageBlocks := binary.LittleEndian.Uint64(b[16:]), binary.LittleEndian.Uint32(b[24:])
	lines := binary.LittleEndian.Uint32(b[28:])
	if blocks > offsetMax || index > offsetMax || rowBlocks > blocksMax || messageBlocks > blocksMax || lines > blocksMax {
		return f, false
	}
	return footer{blocks: int64(blocks), index: int64(index), lines: int(lines), info: Info{
		RowBlocks: uint32(rowBlocks), Blocks: messageBlocks,
		Messages: binary.LittleEndian.Uint64(b[32:]),
		Rows:     binary.LittleEndian.Uint32(b[40:]), Runs: binary.LittleEndian.Uint32(b[44:]),
		Raw: binary.LittleEndian.Uint64(b[48:]),
		ID:  binary.LittleEndian.Uint64(b[56:]), First: binary.LittleEndian.Uint64(b[64:]),
	}}, true
}

func (r *Reader) load() error {
	size := r.file.Size()
	if size < headerSize+footerSize {
		return r.corrupt(size, "file too short (%d bytes)", size)
	}
	head := directio.Buffer(headerSize)
	if err := r.readAt(head, 0); err != nil {
		return err
	}
	id, first, err := r.parseHeader(head)
	if err != nil {
		return err
	}
	var foot [footerSize]byte
	if err := r.readAt(foot[:], size-footerSize); err != nil {
		return err
	}
	if string(foot[footerSize-8:]) != footMagic {
		return r.corrupt(size-footerSize, "missing footer")
	}
	f, ok := parseFooter(foot[:])
	tail := int64(f.info.RowBlocks)*rowEntrySize + int64(f.info.Blocks)*blockEntrySize + int64(f.lines)*lineSize
	if !ok || f.blocks < headerSize || f.blocks%sector != 0 || f.index < f.blocks || f.index+tail+footerSize != size {
		return r.corrupt(size-footerSize, "footer does not match the file size of %d bytes", size)
	}
	if err := r.loadTail(&f, foot[:]); err != nil {
		return err
	}
	if id != f.info.ID || first != f.info.First || first == 0 || first > id {
		return r.corrupt(16, "header covers segments %d to %d, but footer covers %d to %d", first, id, f.info.First, f.info.ID)
	}
	r.info, r.id = f.info, f.info.ID
	r.info.Size, r.info.Packed = size, f.packed()
	return r.checkIndexes()
}

func (r *Reader) parseHeader(head []byte) (id, first uint64, err error) {
	if string(head[:8]) != headMagic {
		return 0, 0, r.corrupt(0, "bad header")
	}
	if v := binary.LittleEndian.Uint32(head[8:]); v != formatVersion {
		return 0, 0, r.corrupt(8, "unsupported format version %d (this build supports %d)", v, formatVersion)
	}
	if binary.LittleEndian.Uint32(head[12:]) != headerSum(head) {
		return 0, 0, r.corrupt(0, "bad header")
	}
	return binary.LittleEndian.Uint64(head[16:]), binary.LittleEndian.Uint64(head[24:]), nil
}

// checkTail holds the footer to its magic, and to the sum of what stands between the
// blocks and it.
func (r *Reader) checkTail(sum uint32, foot []byte) error {
	if string(foot[footerSize-8:]) != footMagic {
		return r.corrupt(r.file.Size()-footerSize, "missing footer")
	}
	if crc32.Update(sum, castagnoli, foot[:footerSize-12]) != binary.LittleEndian.Uint32(foot[footerSize-12:]) {
		return r.corrupt(r.end, "bad index")
	}
	return nil
}

// loadTail reads the indexes and the filter.
func (r *Reader) loadTail(f *footer, foot []byte) error {
	r.blocks, r.end = f.blocks, f.index
	at, sum := f.index, uint32(0)
	for _, part := range []struct {
		to *[]byte
		n  int64
	}{
		{&r.rowIndex, int64(f.info.RowBlocks) * rowEntrySize},
		{&r.blockIndex, int64(f.info.Blocks) * blockEntrySize},
		{(*[]byte)(&r.filter), int64(f.lines) * lineSize},
	} {
		b := make([]byte, part.n)
		*part.to = b
		for len(b) > 0 { // in steps: what is read past the page cache is copied once
			n := min(len(b), scanSize)
			if err := r.readAt(b[:n], at); err != nil {
				return err
			}
			sum = crc32.Update(sum, castagnoli, b[:n])
			at += int64(n)
			b = b[n:]
		}
	}
	return r.checkTail(sum, foot)
}

// ReadAt reads the file as it is: for who copies it. It implements io.ReaderAt.
func (r *Reader) ReadAt(b []byte, off int64) (n int, err error) {
	if rest := max(r.info.Size-off, 0); off >= 0 && int64(len(b)) > rest {
		b, err = b[:rest], io.EOF
	}
	if err := r.readAt(b, off); err != nil {
		return 0, err
	}
	return len(b), err
}

func (r *Reader) readAt(b []byte, off int64) error {
	if err := r.file.ReadAt(b, off); err != nil {
		return r.readError(err, off, len(b))
	}
	return nil
}

// evictIfBad returns the result of a block's check. It drops a bad block from the page cache, since the disk may have a good one.
func (r *Reader) evictIfBad(at, size int64, err error) error {
	if err != nil && r.cached != nil {
		r.cached.Evict(at, size)
	}
	return err
}

// readError says where n bytes could not be read.
func (r *Reader) readError(err error, off int64, n int) error {
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return r.corrupt(off, "file is truncated: cannot read %d bytes", n)
	}
	return r.report(&ReadError{File: r.name, Offset: off, Err: err})
}

// checkBlock checks the header and the sum of a block that stands whole in b,
// and returns its payload.
func (n *named) checkBlock(b []byte, offset int64, kind byte) (payload []byte, err error) {
	if binary.LittleEndian.Uint32(b) != blockSum(n.id, offset, b[4:]) {
		return nil, n.corrupt(offset, "bad block")
	}
	if b[9] != kind {
		return nil, n.corrupt(offset, "block has kind %d, expected %d", b[9], kind)
	}
	if key := binary.LittleEndian.Uint32(b[12:]); key != 0 {
		return nil, n.corrupt(offset, "encrypted with key %d", key)
	}
	length := int64(binary.LittleEndian.Uint32(b[4:]))
	if length > int64(len(b)-blockHeaderSize) || kind == kindMessages && length != int64(len(b)-blockHeaderSize) {
		return nil, n.corrupt(offset, "invalid payload length %d", length)
	}
	return b[blockHeaderSize : blockHeaderSize+length], nil
}

package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
)

// A directory says where the messages of each conversation are in a segment. It is made of the segment,
// and stays here when that goes far away, little-endian:
//
//	+--------+-----+--------+-----+--------+
//	| leaf 0 | ... | leaf n | top | footer |
//	+--------+-----+--------+-----+--------+
//
// A leaf is 4096 bytes, and has a line for each piece of a run, in their order. Its crc is that
// of the segment's id, the leaf's place in the file (8 bytes each), and everything behind it;
// offset is that of the block with the first piece:
//
//	0     4       6        12
//	+-----+-------+--------+-------+-------+
//	| crc | lines | offset | lines | zeros |
//	+-----+-------+--------+-------+-------+
//
// A line begins with a byte of flags, and numbers are varints:
//
//	1 run    key (18 bytes) and the segment before it follow; else they are those of the line before
//	2 block  the size of its block follows, which stands behind that of the line before; else it is the same
//	         the first sequence of the piece; with no flag 1 what it is beyond that of the line before
//
// The first line of a leaf has both flags. The top has the key (18 bytes) and the sequence (8, both
// big-endian) of each leaf's first line. The footer, whose crc is that of everything from the top on:
//
//	0        4    12      20     28    32           40
//	+--------+----+-------+------+-----+------------+
//	| leaves | id | first | size | crc | "PARLYDIR" |
//	+--------+----+-------+------+-----+------------+
const (
	directoryMagic      = "PARLYDIR"
	directoryFooterSize = 40
	leafSize            = 4096
	leafHeaderSize      = 12
	leafStartSize       = keySize + 8
	lineSizeMax         = 1 + keySize + 3*binary.MaxVarintLen64

	lineRun   = 1
	lineBlock = 2
)

// place is where a piece is. First is its own.
type place struct {
	Run
	at, size int64 // of its block
}

// directoryWriter writes leaves as they are full.
type directoryWriter struct {
	id     uint64
	to     vfs.File
	leaves int
	leaf   []byte
	lines  int
	last   place
	top    []byte
}

// WriteDirectory reads a segment whole, and makes its directory, which is synced; the name is the
// caller's to make durable. pace is called before each read with its bytes, and may be nil.
func WriteDirectory(fs vfs.FS, path string, r *Reader, pace func(bytes int) error) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("segment: directory: %w", err)
	}
	w := directoryWriter{id: r.id, to: f}
	err = w.write(r, pace)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func (w *directoryWriter) write(r *Reader, pace func(bytes int) error) error {
	c := runCursor{scan: scan{r: r, limit: r.end, pace: pace}}
	for {
		ok, err := c.next()
		if err != nil {
			return err
		}
		if !ok {
			break
		}
		at, size := r.messageBlock(c.block - 1)
		if err := w.add(place{c.piece.Run, at, size}); err != nil {
			return err
		}
	}
	if err := w.flush(); err != nil {
		return err
	}
	b := binary.LittleEndian.AppendUint32(w.top, uint32(w.leaves))
	b = binary.LittleEndian.AppendUint64(b, r.info.ID)
	b = binary.LittleEndian.AppendUint64(b, r.info.First)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.info.Size))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	_, err := w.to.Write(append(b, directoryMagic...))
	return err
}

func (w *directoryWriter) add(p place) error {
	if len(w.leaf)+lineSizeMax > leafSize {
		if err := w.flush(); err != nil {
			return err
		}
	}
	flags := byte(0)
	if w.lines == 0 {
		w.leaf = append(w.leaf[:0], make([]byte, leafHeaderSize)...)
		put48(w.leaf[6:], p.at)
		w.top = binary.BigEndian.AppendUint64(appendKey(w.top, p.key()), uint64(p.First))
		flags = lineRun | lineBlock
	}
	if p.key() != w.last.key() {
		flags |= lineRun
	}
	if p.at != w.last.at {
		flags |= lineBlock
	}
	w.leaf = append(w.leaf, flags)
	first := uint64(p.First)
	if flags&lineRun != 0 {
		w.leaf = binary.AppendUvarint(appendKey(w.leaf, p.key()), p.Previous)
	} else {
		first -= uint64(w.last.First)
	}
	if flags&lineBlock != 0 {
		w.leaf = binary.AppendUvarint(w.leaf, uint64(p.size))
	}
	w.leaf = binary.AppendUvarint(w.leaf, first)
	w.last = p
	w.lines++
	return nil
}

func (w *directoryWriter) flush() error {
	if w.lines == 0 {
		return nil
	}
	b := append(w.leaf, make([]byte, leafSize-len(w.leaf))...)
	binary.LittleEndian.PutUint16(b[4:], uint16(w.lines))
	binary.LittleEndian.PutUint32(b, blockSum(w.id, int64(w.leaves)*leafSize, b[4:]))
	w.lines = 0
	w.leaves++
	_, err := w.to.Write(b)
	return err
}

// Directory finds the runs of one segment. It holds 26 bytes in memory for each hundred of them or so, and
// reads 4 KiB for one, through the page cache. Its methods may be called from any goroutine until Close.
type Directory struct {
	named
	file   vfs.File
	leaves int
	top    []byte
	info   Info // ids and size

	damaged atomic.Bool
}

// OpenDirectory opens what WriteDirectory wrote. It returns ErrCorrupt for a file that is not whole. Leaves are
// checked when they are read.
func OpenDirectory(fs vfs.FS, path string) (*Directory, error) {
	f, err := fs.Open(path, vfs.RandomReadsOption)
	if err != nil {
		return nil, fmt.Errorf("segment: directory: %w", err)
	}
	d := &Directory{named: named{name: fs.PathBase(path)}, file: f}
	if err := d.load(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return d, nil
}

// Info tells the ids of the segment and its size, and nothing else.
func (d *Directory) Info() Info { return d.info }

// Close releases the file.
func (d *Directory) Close() error { return d.file.Close() }

// Damaged reports whether somebody met what can not be read.
func (d *Directory) Damaged() bool { return d.damaged.Load() }

// Verify reads all of it, and returns the first error. pace is called before each read with its bytes, and may be nil.
// Its error ends it, too, and says nothing about the directory.
func (d *Directory) Verify(pace func(bytes int) error) error {
	size := int64(d.leaves) * leafSize
	b := make([]byte, min(scanSize, size))
	for from := int64(0); from < size; from += scanSize {
		b = b[:min(scanSize, size-from)]
		if pace != nil {
			if err := pace(len(b)); err != nil {
				return err
			}
		}
		err := d.readAt(b, from)
		for at := 0; at < len(b) && err == nil; at += leafSize {
			_, _, err = d.parseLeaf(b[at:][:leafSize], from+int64(at), Key{})
		}
		if err != nil {
			d.damaged.Store(true)
			return err
		}
	}
	return nil
}

// Run is Reader.Run.
func (d *Directory) Run(p parley.PartitionID, c parley.ConversationID) (Run, bool, error) {
	k := Key{p, c}
	for i := d.find(k, 0); i < d.leaves; i++ {
		if start, _ := d.start(i); start.Compare(k) > 0 {
			break
		}
		if places, err := d.places(i, k); err != nil || len(places) > 0 {
			if err != nil {
				return Run{}, false, err
			}
			return places[0].Run, true, nil
		}
	}
	return Run{}, false, nil
}

func (d *Directory) load() error {
	stat, err := d.file.Stat()
	if err != nil {
		return err
	}
	size := stat.Size()
	if size < directoryFooterSize {
		return d.corrupt(size, "directory file too short (%d bytes)", size)
	}
	foot := make([]byte, directoryFooterSize)
	if err := d.readAt(foot, size-directoryFooterSize); err != nil {
		return err
	}
	leaves := int64(binary.LittleEndian.Uint32(foot))
	if string(foot[32:]) != directoryMagic || leaves*(leafSize+leafStartSize)+directoryFooterSize != size {
		return d.corrupt(size-directoryFooterSize, "missing directory footer")
	}
	b := make([]byte, leaves*leafStartSize+28)
	if err := d.readAt(b, leaves*leafSize); err != nil {
		return err
	}
	if crc32.Checksum(b, castagnoli) != binary.LittleEndian.Uint32(foot[28:]) {
		return d.corrupt(leaves*leafSize, "bad directory root")
	}
	d.leaves, d.top, d.id = int(leaves), b[:leaves*leafStartSize], binary.LittleEndian.Uint64(foot[4:])
	d.info = Info{ID: d.id, First: binary.LittleEndian.Uint64(foot[12:]), Size: int64(binary.LittleEndian.Uint64(foot[20:]))}
	return nil
}

func (d *Directory) readAt(b []byte, off int64) error {
	if n, err := d.file.ReadAt(b, off); n < len(b) {
		return &ReadError{File: d.name, Offset: off, Err: err}
	}
	return nil
}

func (d *Directory) start(i int) (Key, parley.Seq) {
	b := d.top[i*leafStartSize:]
	return parseKey(b), parley.Seq(binary.BigEndian.Uint64(b[keySize:]))
}

// find is the first leaf that may have the piece with a message.
func (d *Directory) find(k Key, seq parley.Seq) int {
	var b [leafStartSize]byte
	key := binary.BigEndian.AppendUint64(appendKey(b[:0], k), uint64(seq))
	i := sort.Search(d.leaves, func(i int) bool { return bytes.Compare(d.top[i*leafStartSize:][:leafStartSize], key) > 0 })
	return max(i-1, 0)
}

var leaves = sync.Pool{New: func() any { return new([leafSize]byte) }}

// places are those of a conversation in a leaf.
func (d *Directory) places(i int, k Key) ([]place, error) {
	found, err := d.leaf(i, k)
	if err != nil {
		d.damaged.Store(true)
	}
	return found, err
}

func (d *Directory) leaf(i int, k Key) ([]place, error) {
	off := int64(i) * leafSize
	pooled := leaves.Get().(*[leafSize]byte)
	defer leaves.Put(pooled)
	if err := d.readAt(pooled[:], off); err != nil {
		return nil, err
	}
	found, _, err := d.parseLeaf(pooled[:], off, k)
	return found, err
}

// parseLeaf also returns the first key after k, or else the last of the leaf.
func (d *Directory) parseLeaf(b []byte, off int64, k Key) (found []place, last Key, err error) {
	if blockSum(d.id, off, b[4:]) != binary.LittleEndian.Uint32(b) {
		return nil, last, d.corrupt(off, "bad directory leaf")
	}
	lines, l := int(binary.LittleEndian.Uint16(b[4:])), line{at: get48(b[6:])}
	c := cursor{b: b, at: leafHeaderSize}
	var key [keySize]byte
	appendKey(key[:0], k)
	for n, order := 0, 0; n < lines; n++ {
		begins := l.read(&c, n == 0)
		if c.bad {
			return nil, last, d.corrupt(off, "corrupt directory entries")
		}
		if begins {
			order = bytes.Compare(l.key, key[:])
		}
		if order > 0 {
			break
		}
		if order == 0 {
			found = append(found, place{Run{k.Partition, k.Conversation, l.previous, parley.Seq(l.first)}, l.at, l.size})
		}
	}
	if lines > 0 {
		last = parseKey(l.key)
	}
	return found, last, nil
}

// line is one of a leaf: a place, of which the key is where it was read.
type line struct {
	key             []byte
	previous, first uint64
	at, size        int64
}

// read makes l the next line, and reports whether that begins a run. Of the first one the place is known.
func (l *line) read(c *cursor, begins bool) (run bool) {
	flags := c.take(1)
	if flags == nil || flags[0] > lineRun|lineBlock || begins && flags[0] != lineRun|lineBlock {
		c.bad = true
		return false
	}
	run = flags[0]&lineRun != 0
	if run {
		l.key, l.previous, l.first = c.take(keySize), c.uvarint(), 0
	}
	if flags[0]&lineBlock != 0 {
		if !begins {
			l.at += l.size
		}
		l.size = int64(c.uvarint())
	}
	l.first += c.uvarint()
	c.bad = c.bad || l.size < blockHeaderSize || l.size > blockMax || l.at > offsetMax
	return run
}

package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// read reads a file and checks it, past the page cache where that can be. An error
// is one of reading; what is wrong with the file itself is in c.err.
func (s *scanner) read(c *contents) error {
	path := s.fs.PathJoin(s.dir, c.file.name)
	if s.direct {
		if h, ok := readDirect(path); ok {
			if s.readFrom(h, c) == nil {
				return nil
			}
		}
	}
	h, err := s.fs.Open(path, vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	return s.readFrom(h, c)
}

// readFrom reads, checks and closes. The buffer that it gives the file is as large
// as that, like the one of a file that is written.
func (s *scanner) readFrom(h vfs.File, c *contents) (err error) {
	defer func() { _ = h.Close() }()
	f := c.file
	*c = contents{file: f}
	info, err := h.Stat()
	if err != nil {
		return err
	}
	if f.size = int(info.Size()); f.size == 0 {
		return nil
	}
	if f.buffer = s.takeSpare(f.size); f.buffer == nil {
		if f.buffer, err = newBuffer(f.size); err != nil {
			return err
		}
	}
	r := &reading{h: h, b: f.buffer}
	defer r.close()
	begun, err := c.readHeader(r)
	if err == nil && begun {
		err = c.check(r)
	}
	if err != nil {
		freeBuffer(f.buffer)
		f.buffer = nil
	}
	return err
}

// readHeader reports false for a file that was never begun under its number, and
// for one with a header that is wrong.
func (c *contents) readHeader(r *reading) (begun bool, err error) {
	f := c.file
	if f.size < 2*blockSize {
		return false, nil
	}
	if err := r.upTo(blockSize); err != nil {
		return false, err
	}
	h, version, ok := parseFileHeader(f.buffer)
	if !ok || h.number != f.number {
		b, err := r.apart(f.size-blockSize, blockSize)
		if err != nil {
			return false, err
		}
		h, version, ok = parseFileHeader(b)
	}
	switch {
	case !ok || h.number != f.number:
		return false, nil
	case version != formatVersion:
		c.err = fmt.Errorf("%w: %s has version %d, but this build supports version %d", ErrVersion, f.name, version, formatVersion)
	case h.size < uint64(f.size):
		reason := fmt.Sprintf("file is %d bytes, but its header says %d (truncating it to that size loses no record)", f.size, h.size)
		c.err = &CorruptError{File: f.name, Offset: int64(f.size), Reason: reason}
	case h.size != uint64(f.size):
		c.err = &CorruptError{File: f.name, Offset: int64(f.size), Reason: fmt.Sprintf("file is %d bytes, but its header says %d", f.size, h.size)}
	}
	f.epoch = h.epoch
	return c.err == nil, nil
}

// reading is a file on its way into its buffer: as far as its frames go, for to
// have memory for the rest costs more than to look at that.
type reading struct {
	h      vfs.File
	b      []byte // the buffer
	n      int    // bytes in it
	window []byte // what is looked at apart; nil until there is some
}

const (
	readPiece  = 1 << 20   // what is read at once, in bytes
	windowSize = 256 << 10 // what is looked at apart; it fits a processor's cache
)

// upTo reads on until the first n bytes of the file are in the buffer.
func (r *reading) upTo(n int) error {
	for r.n < n {
		to := min(r.n+readPiece, len(r.b))
		if err := r.at(r.b[r.n:to], r.n); err != nil {
			return err
		}
		r.n = to
	}
	return nil
}

func (r *reading) at(b []byte, off int) error {
	n, err := r.h.ReadAt(b, int64(off))
	if n == len(b) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read %d of %d bytes at offset %d: %w", n, len(b), off, err)
}

// apart reads a stretch of the file, at most windowSize, beside the buffer. It is
// valid until the next one.
func (r *reading) apart(off, n int) (b []byte, err error) {
	if r.window == nil {
		if r.window, err = newBuffer(windowSize); err != nil {
			return nil, err
		}
	}
	return r.window[:n], r.at(r.window[:n], off)
}

func (r *reading) close() { freeBuffer(r.window) }

// limit is where frames must end.
func (r *reading) limit() int { return len(r.b) - blockSize }

// claimed is the buffer from off on, up to the limit; what a frame there has, by
// its length, was read.
func (r *reading) claimed(off int) ([]byte, error) {
	if err := r.upTo(off + blockSize); err != nil {
		return nil, err
	}
	end := uint64(off+frameHeaderSize) + uint64(binary.LittleEndian.Uint32(r.b[off+8:]))
	if end <= uint64(r.limit()) {
		if err := r.upTo(int(end)); err != nil {
			return nil, err
		}
	}
	return r.b[off:r.limit()], nil
}

// frame is the frame at off, if a whole one stands there.
func (r *reading) frame(off int, epoch uint64) (h frameHeader, whole bool, err error) {
	if err := r.upTo(off + blockSize); err != nil || !bearsEpoch(r.b[off:], epoch) {
		return h, false, err
	}
	b, err := r.claimed(off)
	if err != nil {
		return h, false, err
	}
	h, whole = parseFrame(b, epoch)
	return h, whole, nil
}

// later is the highest first LSN of the whole frames from off on, 0 where there is
// none. Each block is looked at, and those behind the buffer's end stay outside it.
func (r *reading) later(off int, epoch uint64) (highest LSN, err error) {
	for off < r.limit() {
		b := r.b[min(off, r.n):min(r.n, r.limit())]
		if len(b) == 0 {
			if b, err = r.apart(off, min(windowSize, r.limit()-off)); err != nil {
				return 0, err
			}
		}
		for at := 0; at < len(b); at += blockSize {
			if !bearsEpoch(b[at:], epoch) {
				continue
			}
			h, whole, err := r.frame(off+at, epoch)
			if err != nil {
				return 0, err
			}
			if whole {
				highest = max(highest, h.first)
			}
		}
		off += len(b)
	}
	return highest, nil
}

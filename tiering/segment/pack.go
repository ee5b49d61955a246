package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"github.com/parleychat/parley/internal/base/invariant"
)

// packer compresses columns; it is one writer's. Snappy's encoder finds what
// repeats, and that is written as a zstd frame. This takes half the time of the
// encoder of zstd at its default level and gives 5 % more bytes; the fastest level
// takes longer than this and gives 12 % more.
type packer struct {
	convert zstd.SnappyConverter
	snappy  []byte // a stream of Snappy's, with what begins one
	in      bytes.Reader
	out     frame
	again   []byte // what was unpacked
}

const (
	snappyBegins = "\xff\x06\x00\x00sNaPpY"
	snappyChunk  = 64 << 10 // the most that one may hold
	// snappyHeader is that of a chunk: its kind (0: compressed), its length and a
	// sum, at which nobody looks here.
	snappyHeader = 8
)

func newPacker() *packer { return &packer{snappy: []byte(snappyBegins)} }

// pack appends the frame of raw to dst. It reports false where that gains less
// than 6 %: then raw is to be stored.
func (p *packer) pack(dst, raw []byte) ([]byte, bool) {
	at := len(dst)
	b := p.snappy[:len(snappyBegins)]
	for from := 0; from < len(raw); from += snappyChunk {
		chunk := raw[from:min(from+snappyChunk, len(raw))]
		b = slices.Grow(b, snappyHeader+s2.MaxEncodedLen(len(chunk)))
		begins := len(b)
		n := len(s2.EncodeSnappy(b[begins+snappyHeader:cap(b)], chunk))
		b = b[:begins+snappyHeader+n]
		binary.LittleEndian.PutUint64(b[begins:], uint64(n+snappyHeader/2)<<8)
	}
	p.snappy = b
	p.in.Reset(b)
	p.out = dst
	_, err := p.convert.Convert(&p.in, &p.out)
	dst, p.out = p.out, nil
	whole := err == nil || errors.Is(err, io.EOF) // of what it read
	return dst, whole && len(dst)-at <= len(raw)-len(raw)/16 && p.reads(dst[at:], raw)
}

// reads unpacks a frame again and compares: what it was made from is deleted soon.
// The converter has none of the bytes from before Snappy's encoder. Where a part
// becomes larger they are what it wants to store, and it stores nothing.
func (p *packer) reads(packed, raw []byte) bool {
	p.again = slices.Grow(p.again[:0], len(raw)+unpackSlack)[:len(raw)]
	return unpack(p.again, packed, len(raw)) && bytes.Equal(p.again, raw)
}

// frame takes what is packed.
type frame []byte

// Write implements io.Writer.
func (f *frame) Write(b []byte) (int, error) {
	*f = append(*f, b...)
	return len(b), nil
}

// decoder is shared: it holds one state for each processor. It is made when the
// program starts, for what it waits on belongs to whoever makes it, which must be
// no test with a time of its own.
var decoder = func() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(blockMax),
		zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxWindow(blockMax))
	if err != nil {
		invariant.Violated("invalid zstd options: %v", err)
	}
	return d
}()

// unpackSlack is what the decoder wants to have behind the end, to be fast: it
// may scribble there.
const unpackSlack = 32

// A packer's frame begins with the magic number, a descriptor without flags, and one byte for the window size.
const (
	frameBegins      = "\x28\xb5\x2f\xfd\x00"
	frameHeaderSize  = len(frameBegins) + 1
	frameHasSizeFlag = 0x80 // four bytes of content size follow the window size
)

var sizedFrames = sync.Pool{New: func() any { return new([]byte) }}

// unpack decodes a frame of exactly n bytes into dst, which has a capacity of
// unpackSlack more, or fails.
func unpack(dst, packed []byte, n int) bool {
	// The decoder uses the slack only if the frame states its size, which the packer's do not.
	if len(packed) > frameHeaderSize && string(packed[:len(frameBegins)]) == frameBegins {
		sized := sizedFrames.Get().(*[]byte)
		defer sizedFrames.Put(sized)
		b := append((*sized)[:0], packed[:frameHeaderSize]...)
		b[len(frameBegins)-1] = frameHasSizeFlag
		packed = append(binary.LittleEndian.AppendUint32(b, uint32(n)), packed[frameHeaderSize:]...)
		*sized = packed
	}
	out, err := decoder.DecodeAll(packed, dst[:0:n+unpackSlack])
	return err == nil && len(out) == n
}

const (
	sampleMin = 32 // a shorter body is taken to compress
	sampleMax = 96 // of a longer one no more is looked at, from its middle
)

// various is from how many different bytes among n on something is noise: 0.85
// of what there are among n random ones.
var various = func() (table [sampleMax + 1]uint64) {
	for n := range table {
		table[n] = uint64(math.Ceil(0.85 * 256 * (1 - math.Pow(255.0/256, float64(n)))))
	}
	return table
}()

// compresses guesses whether a body does. Random bytes are more various than
// text of any language: of 96 about 80 differ, where text has less than 60.
func compresses(body []byte) bool {
	if len(body) < sampleMin {
		return true
	}
	if n := len(body); n > sampleMax {
		body = body[(n-sampleMax)/2:][:sampleMax]
	}
	var seen [256]byte
	for _, b := range body {
		seen[b] = 1
	}
	n := uint64(0)
	for at := 0; at < len(seen); at += 8 {
		n += binary.LittleEndian.Uint64(seen[at:])
	}
	return n*0x0101010101010101>>56 < various[len(body)]
}

package bench

import (
	"bytes"
	"io"
	"sync"
)

// fileCheck verifies a download as it arrives. Keeping whole files would cost the generator more than the server.
type fileCheck struct {
	head    [bodyHead]byte
	stamp   stamp
	size    int
	differs bool
}

var downloadBuffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

func checkFile(body io.Reader) (*fileCheck, error) {
	buffer := downloadBuffers.Get().(*[64 << 10]byte)
	defer downloadBuffers.Put(buffer)
	c := new(fileCheck)
	_, err := io.CopyBuffer(c, io.LimitReader(body, fileMax+1), buffer[:])
	return c, err
}

// Write compares the next bytes with those that the file's head calls for.
func (c *fileCheck) Write(b []byte) (int, error) {
	rest := b
	if c.size < bodyHead {
		n := copy(c.head[c.size:], b)
		c.size, rest = c.size+n, b[n:]
		c.stamp, _ = readStamp(c.head[:], fileNoise)
	}
	pool, start := c.stamp.fill(fileNoise)
	for len(rest) > 0 {
		want := pool[(start+c.size-bodyHead)%len(pool):]
		n := min(len(rest), len(want))
		c.differs = c.differs || !bytes.Equal(rest[:n], want[:n])
		c.size, rest = c.size+n, rest[n:]
	}
	return len(b), nil
}

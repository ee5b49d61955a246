package sockets

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"time"
)

// A body is random bytes from a pool, as incompressible as ciphertext. Its start is XORed with these
// fields, little-endian:
//
//	0      8        12             16   24
//	+------+--------+--------------+----+
//	| run  | number | conversation | at |
//	+------+--------+--------------+----+
//
// run is random for each process, conversation is an index in it, and at is when the message was due.
// A message that is sent again has the same body.
const bodyHead = 24

// poolSize is the distance at which a conversation's bytes repeat. It is far larger than a compressed block.
const poolSize = 1 << 20

func newPool() []byte {
	pool := make([]byte, poolSize+SizeMax)
	_, _ = rand.NewChaCha8([32]byte{}).Read(pool) // never fails
	return pool
}

// noise returns a message's part of the pool.
func (c *clients) noise(t *conversation, number uint32) []byte {
	const golden = 0x9E3779B9 // spreads the conversations over the pool
	return c.pool[(uint32(t.index)*golden>>12+number*uint32(c.Size))%poolSize:][:c.Size]
}

func (c *clients) appendBody(dst []byte, t *conversation, number uint32) []byte {
	noise := c.noise(t, number)
	for i, field := range [...]uint64{c.run, uint64(t.index)<<32 | uint64(number), uint64(t.flight(number).at)} {
		dst = binary.LittleEndian.AppendUint64(dst, field^word(noise, i))
	}
	return append(dst, noise[bodyHead:]...)
}

// fits reports whether a body is that of a message, and when the message was due.
func (c *clients) fits(body []byte, t *conversation, number uint32) (at time.Duration, ok bool) {
	noise := c.noise(t, number)
	if len(body) != len(noise) || !bytes.Equal(body[bodyHead:], noise[bodyHead:]) {
		return 0, false
	}
	field := func(i int) uint64 { return word(body, i) ^ word(noise, i) }
	return time.Duration(field(2)), field(0) == c.run && field(1) == uint64(t.index)<<32|uint64(number)
}

func word(b []byte, i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }

// Package mlswire parses the two MLS messages (RFC 9420) that the server inspects: key
// packages, and the header of private messages. It decrypts nothing and holds no secrets.
package mlswire

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
)

// Values from the registries in RFC 9420.
const (
	versionMLS10       = 1
	formatPrivate      = 2
	formatKeyPackage   = 5
	contentApplication = 1
	cipherSuite        = 1 // MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519
	credentialBasic    = 1
	sourceKeyPackage   = 1
)

// UserHash returns the first half of the identity in a user's MLS credentials.
// The second half is the device ID.
func UserHash(subject string) [16]byte {
	var buf [160]byte
	sum := sha256.Sum256(append(append(buf[:0], "parley user\x00"...), subject...))
	return [16]byte(sum[:16])
}

var (
	errNotPrivate     = errors.New("not an MLS 1.0 private message")
	errPrivateFraming = errors.New("malformed MLS private message")
	errNotApplication = errors.New("the MLS private message does not carry application data")
)

// ParsePrivateMessage checks that b is exactly one MLSMessage with a PrivateMessage of
// application data, and returns its group ID and epoch. The group ID aliases b.
// It does not allocate.
func ParsePrivateMessage(b []byte) (group []byte, epoch uint64, err error) {
	r := reader{b: b}
	if r.u16() != versionMLS10 || r.u16() != formatPrivate {
		return nil, 0, errNotPrivate
	}
	group, epoch = r.vector(), r.u64()
	content := r.u8()
	r.vector() // authenticated_data
	senderData, ciphertext := r.vector(), r.vector()
	switch {
	case !r.done() || len(senderData) == 0 || len(ciphertext) == 0:
		return nil, 0, errPrivateFraming
	case content != contentApplication:
		return nil, 0, errNotApplication
	}
	return group, epoch, nil
}

// AppendVector appends v with the variable-size length of RFC 9420, section 2.1.2.
// v must be shorter than 1 GiB.
func AppendVector(b, v []byte) []byte {
	switch n := len(v); {
	case n < 1<<6:
		b = append(b, byte(n))
	case n < 1<<14:
		b = binary.BigEndian.AppendUint16(b, uint16(n)|1<<14)
	default:
		b = binary.BigEndian.AppendUint32(b, uint32(n)|2<<30)
	}
	return append(b, v...)
}

// reader decodes the TLS presentation language. After an error, every read returns zero.
type reader struct {
	b   []byte
	bad bool
}

// done reports whether all input was read without an error.
func (r *reader) done() bool { return !r.bad && len(r.b) == 0 }

func (r *reader) take(n int) []byte {
	if r.bad || n > len(r.b) {
		r.b, r.bad = nil, true
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

func (r *reader) number(size int) (v uint64) {
	for _, c := range r.take(size) {
		v = v<<8 | uint64(c)
	}
	return v
}

func (r *reader) u8() uint8   { return uint8(r.number(1)) }
func (r *reader) u16() uint16 { return uint16(r.number(2)) }
func (r *reader) u64() uint64 { return r.number(8) }

// vector reads a variable-size vector, whose length must have the shortest encoding.
func (r *reader) vector() []byte {
	first := r.u8()
	n, least := uint64(first&0x3f), uint64(0)
	switch first >> 6 {
	case 1:
		n, least = n<<8|r.number(1), 1<<6
	case 2:
		n, least = n<<24|r.number(3), 1<<14
	case 3:
		r.bad = true
	}
	r.bad = r.bad || n < least
	return r.take(int(n))
}

package link

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
)

// A frame, in little-endian order:
//
//	0        4      5            4+length
//	+--------+------+------------+
//	| length | kind | fields     |
//	+--------+------+------------+
const (
	lengthSize = 4
	headerSize = lengthSize + 1

	// frameMax bounds length. The largest has the members of a group of 10,000, which
	// are 8 MiB.
	frameMax = 16 << 20
)

// kind says what a frame is. Numbers are never given twice.
type kind uint8

// Either way.
const kindBeat kind = 1 // the process lives

// From a gateway.
const (
	kindGateway       kind = 10 + iota // who it is; the first frame
	kindAuthenticate                   // a call
	kindOpened                         // a session is there
	kindSubmit                         // requests of a session
	kindEnded                          // a session is gone, or none came of a call
	kindStats                          // figures of the gateway, as JSON
	kindAskPartitions                  // a call, in version 2
	kindRegister                       // its name in the connection registry
	kindIdle                           // may a session be detached?
	kindCheck                          // a call: would a sync find nothing?
)

// To a gateway.
const (
	kindStore         kind = 40 + iota // whose store it is; the first frame
	kindAuthenticated                  // the answer to a call
	kindReply                          // the answer to a request
	kindPush
	kindHint
	kindEndDevice
	kindEndSession
	kindLost       // pushes were dropped
	kindRefused    // why the gateway is not accepted; in place of kindStore
	kindPartitions // the answer to kindAskPartitions
	kindReach      // which of its registry entries the leader cannot read
	kindRelease    // yes to kindIdle
	kindChecked    // the answer to kindCheck
	kindReceipts   // the answers to successful sends
)

var (
	errFrame = errors.New("link: malformed frame")
	errLarge = fmt.Errorf("%w: longer than %d bytes", errFrame, frameMax)
)

// beginFrame appends the header of a frame; endFrame fills in its length.
func beginFrame(b []byte, k kind) []byte { return append(b, 0, 0, 0, 0, byte(k)) }

func endFrame(b []byte, start int) []byte {
	binary.LittleEndian.PutUint32(b[start:], uint32(len(b)-start-lengthSize))
	return b
}

// The fields of frames: numbers, ids, and bytes after their length.

func appendU32(b []byte, v uint32) []byte { return binary.LittleEndian.AppendUint32(b, v) }
func appendU64(b []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(b, v) }

func appendBytes[T ~string | ~[]byte](b []byte, v T) []byte {
	return append(appendU32(b, uint32(len(v))), v...)
}

func appendIdentity(b []byte, who parley.Identity) []byte {
	return append(appendU32(b, uint32(who.Tenant)), who.User[:]...)
}

func appendMember(b []byte, who parley.Identity, d parley.DeviceID) []byte {
	return append(appendIdentity(b, who), d[:]...)
}

// fields reads them. After the first that is not whole, all are zero and err
// reports it.
type fields struct {
	b    []byte
	torn bool
}

func (f *fields) take(n int) []byte {
	if n < 0 || n > len(f.b) {
		f.torn = true
		f.b = nil
		return nil
	}
	b := f.b[:n:n]
	f.b = f.b[n:]
	return b
}

func (f *fields) u32() uint32 {
	if b := f.take(4); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (f *fields) u64() uint64 {
	if b := f.take(8); b != nil {
		return binary.LittleEndian.Uint64(b)
	}
	return 0
}

// bytes are borrowed from the frame.
func (f *fields) bytes() []byte { return f.take(int(f.u32())) }

func (f *fields) id() (id [16]byte) {
	copy(id[:], f.take(16))
	return id
}

func (f *fields) identity() parley.Identity {
	return parley.Identity{Tenant: parley.TenantID(f.u32()), User: parley.UserID(f.id())}
}

// rest is what is left, to the frame's end.
func (f *fields) rest() []byte { return f.take(len(f.b)) }

// err reports a frame that was too short or too long.
func (f *fields) err(k kind) error {
	if f.torn || len(f.b) > 0 {
		return fmt.Errorf("%w: wrong length for kind %d", errFrame, k)
	}
	return nil
}

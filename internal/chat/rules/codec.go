package rules

import (
	"encoding/binary"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Decoder reads little-endian fields one after the other. Past the end it
// yields zeros and is bad.
type Decoder struct {
	Rest []byte
	Bad  bool
}

func (d *Decoder) take(n int) []byte {
	if d.Bad || n > len(d.Rest) {
		d.Bad = true
		return make([]byte, n)
	}
	out := d.Rest[:n:n]
	d.Rest = d.Rest[n:]
	return out
}

// U8 reads one byte.
func (d *Decoder) U8() uint8 { return d.take(1)[0] }

// U16 reads two bytes.
func (d *Decoder) U16() uint16 { return binary.LittleEndian.Uint16(d.take(2)) }

// U32 reads four bytes.
func (d *Decoder) U32() uint32 { return binary.LittleEndian.Uint32(d.take(4)) }

// U64 reads eight bytes.
func (d *Decoder) U64() uint64 { return binary.LittleEndian.Uint64(d.take(8)) }

func (d *Decoder) u40() uint64 { return u40(d.take(5)) }

// Varint reads a number of seven bits a byte, lowest first. Only the shortest form
// is one.
func (d *Decoder) Varint() uint64 {
	v, n := binary.Uvarint(d.Rest)
	if d.Bad || n <= 0 || (n > 1 && d.Rest[n-1] == 0) {
		d.Bad = true
		return 0
	}
	d.Rest = d.Rest[n:]
	return v
}

// User reads a user ID.
func (d *Decoder) User() parley.UserID     { return parley.UserID(d.take(16)) }
func (d *Decoder) device() parley.DeviceID { return parley.DeviceID(d.take(16)) }
func (d *Decoder) digest() [16]byte        { return [16]byte(d.take(16)) }

// Conversation reads a conversation ID.
func (d *Decoder) Conversation() parley.ConversationID { return parley.ConversationID(d.take(16)) }

// Text is a length in one byte and as many bytes, or longMark and a long text.
func (d *Decoder) Text() string {
	if n := d.U8(); n != longMark {
		return string(d.take(int(n)))
	}
	s := d.LongText()
	d.Bad = d.Bad || len(s) < longMark
	return s
}

// longMark is longer than any text that rules version 1 accepts.
const longMark = 255

// LongText is a length in two bytes and as many bytes.
func (d *Decoder) LongText() string { return string(d.take(int(d.U16()))) }

// Users is a count in two bytes and as many ids.
func (d *Decoder) Users() []parley.UserID {
	n := int(d.U16())
	if d.Bad || n*16 > len(d.Rest) {
		d.Bad = true
		return nil
	}
	out := make([]parley.UserID, n)
	for i := range out {
		out[i] = d.User()
	}
	return out
}

// Whole reports whether all was read and nothing was missing.
func (d *Decoder) Whole() bool { return !d.Bad && len(d.Rest) == 0 }

// AppendU16 appends two bytes, little-endian.
func AppendU16(b []byte, v uint16) []byte { return binary.LittleEndian.AppendUint16(b, v) }

// AppendU32 appends four bytes, little-endian.
func AppendU32(b []byte, v uint32) []byte { return binary.LittleEndian.AppendUint32(b, v) }
func append40(b []byte, v uint64) []byte {
	return append(b, byte(v), byte(v>>8), byte(v>>16), byte(v>>24), byte(v>>32))
}

// AppendU64 appends eight bytes, little-endian.
func AppendU64(b []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(b, v) }

// AppendVarint appends what Decoder.Varint reads.
func AppendVarint(b []byte, v uint64) []byte { return binary.AppendUvarint(b, v) }

// AppendLongText appends what Decoder.LongText reads.
func AppendLongText(b []byte, s string) []byte {
	return append(AppendU16(b, uint16(len(s))), s...)
}

// AppendText appends what Decoder.Text reads.
func AppendText(b []byte, s string) []byte {
	if len(s) >= longMark {
		return AppendLongText(append(b, longMark), s)
	}
	return append(append(b, byte(len(s))), s...)
}

func appendUsers(b []byte, users []parley.UserID) []byte {
	b = AppendU16(b, uint16(len(users)))
	for _, u := range users {
		b = append(b, u[:]...)
	}
	return b
}

func one(on bool) uint64 {
	if on {
		return 1
	}
	return 0
}

// textLimit is how many bytes apply accepts for a text of at most chars characters.
// Rules version 1 has one byte per character, which is too few for most scripts.
func textLimit(tx *engine.Tx, chars int) int {
	if enabled(tx, Version2) {
		return chars * utf8.UTFMax
	}
	return chars
}

// RFC 3339, and therefore JSON, has no notation for times outside this range.
var (
	FirstTime = time.Date(1, 1, 1, 0, 0, 0, 0, time.UTC)
	LastTime  = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

	firstMicros, lastMicros = FirstTime.UnixMicro(), LastTime.UnixMicro()
)

// TimeOf converts a stored time. It clamps, because the first release stored any value.
func TimeOf(micros int64) time.Time {
	return time.UnixMicro(min(max(micros, firstMicros), lastMicros)).UTC()
}

// Micros converts a time for a command. Times before 1970, and the zero time, become 0.
func Micros(t time.Time) int64 {
	switch {
	case t.Before(time.UnixMicro(0)):
		return 0
	case t.After(LastTime):
		return lastMicros
	}
	return t.UnixMicro()
}

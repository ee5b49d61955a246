package gateway

import (
	"bytes"
	"crypto/tls"
	"reflect"
	"runtime"
	"strings"
	"unsafe"
)

// A tls.Conn keeps its two input buffers at the largest size that they ever had, up to 40 and 64 KiB, and has no call to release
// them. So they are reached by their offsets. See docs/internals/decisions/0017-tls.md.
var (
	recordsField   = tlsFieldOf[bytes.Buffer]("rawInput") // encrypted records, which are decrypted in place
	plainField     = tlsFieldOf[bytes.Reader]("input")    // the unread plain text in there
	handshakeField = tlsFieldOf[bytes.Buffer]("hand")     // an incomplete handshake message
)

// reviewedGo is the release in whose crypto/tls only plainField refers to the memory of recordsField. With any other release no field is
// touched. Sessions then take more memory, which a test reports.
const reviewedGo = "go1.27"

// tlsField is the offset of a T in a tls.Conn, or -1.
type tlsField[T any] int

func tlsFieldOf[T any](name string) tlsField[T] {
	f, ok := reflect.TypeFor[tls.Conn]().FieldByName(name)
	if !ok || len(f.Index) != 1 || f.Type != reflect.TypeFor[T]() || !strings.HasPrefix(runtime.Version(), reviewedGo) {
		return -1
	}
	return tlsField[T](f.Offset) //nolint:gosec // an offset in a struct
}

// of returns a connection's field. It must exist.
func (f tlsField[T]) of(conn *tls.Conn) *T {
	return (*T)(unsafe.Add(unsafe.Pointer(conn), int(f))) //nolint:gosec // tlsFieldOf has checked the type
}

var reachesTLSBuffers = recordsField >= 0 && plainField >= 0 && handshakeField >= 0

// tlsRoom is a poller's memory for decrypting, which it lends to one connection at a time. Between loans, records is all zeros and
// no connection refers to it. Either rule alone keeps a connection from reading another's bytes.
type tlsRoom struct {
	records [2 * readBufferSize]byte // one read, with the start of a record before it and space for its end
	plain   [recordMax]byte          // a whole record, so that no plain text stays in records after a read
}

// handshakeRestMax limits an incomplete message after the handshake. Only key updates are valid then, of 5 bytes.
const handshakeRestMax = 64

// lend has crypto/tls read its records in the poller's memory, starting with what the last read left. It returns the
// part of that memory which those bytes and s.incoming can reach.
func (s *secured) lend(room *tlsRoom, to *session) (lent []byte) {
	if !reachesTLSBuffers {
		return nil
	}
	records := recordsField.of(s.conn)
	b := append(room.records[:0], records.Bytes()...) // net/http may have left some
	if to.record != nil {
		b = append(b, to.record.B...)
		to.record = replaced(to.record, nil)
	}
	*records = *bytes.NewBuffer(b)
	return room.records[:min(len(b)+len(s.incoming), len(room.records))]
}

// reclaim undoes lend. The session keeps an incomplete record, and counts it.
func (s *secured) reclaim(lent []byte, to *session) {
	if !reachesTLSBuffers {
		return
	}
	plainField.of(s.conn).Reset(nil) // it has unread bytes only after an error
	records := recordsField.of(s.conn)
	to.record, s.midRecord = replaced(nil, records.Bytes()), records.Len() > 0
	*records = bytes.Buffer{}
	clear(lent)
}

// trimHandshake releases the buffer that held the client's hello.
func (s *secured) trimHandshake() error {
	if !reachesTLSBuffers {
		return nil
	}
	b := handshakeField.of(s.conn)
	if b.Len() > handshakeRestMax {
		*b = bytes.Buffer{}
		return errHandshakeRest
	}
	if b.Cap() > 2*handshakeRestMax {
		*b = *bytes.NewBuffer(bytes.Clone(b.Bytes()))
	}
	return nil
}

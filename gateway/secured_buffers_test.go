package gateway

import (
	"bytes"
	"crypto/cipher"
	"crypto/tls"
	"encoding/binary"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// The content types of TLS records.
const (
	alertRecord     = 21
	handshakeRecord = 22
	dataRecord      = 23
)

var tlsSuites = map[string]*tls.Config{
	"1.2 AES":    {MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}},
	"1.2 ChaCha": {MaxVersion: tls.VersionTLS12, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256}},
	"1.3":        {MinVersion: tls.VersionTLS13},
}

// borrower is both ends of a session. The test takes the place of its idle poller, to choose the order of the reads.
type borrower struct {
	client *tls.Conn
	server *nbioConn
}

func newBorrower(t *testing.T, s *Server, l *Listener, name string, config *tls.Config) borrower {
	t.Helper()
	config = config.Clone()
	config.InsecureSkipVerify = true
	conn, err := tls.Dial("tcp", l.Addr().String(), config)
	if err != nil {
		t.Fatal(err)
	}
	enter(t, conn, name, wire.Binary)
	eventually(t, "the takeover", func() bool { return nbioOf(s, name) != nil })
	b := borrower{conn, nbioOf(s, name)}
	// The takeover ends by asking for a flush, which can be queued behind the first barrier.
	b.server.poller.barrier()
	eventually(t, "the first flush", func() bool { return !b.server.poller.lane.flusher.waits() })
	b.server.poller.barrier()
	// Ending a session changes the counters of its lane, so it must not overlap with the reads of the next subtest.
	t.Cleanup(func() {
		b.server.poller.barrier()
		_ = conn.NetConn().Close()
		eventually(t, "the end of the session", func() bool { return nbioOf(s, name) == nil })
		b.server.poller.barrier()
	})
	return b
}

// suspendFlushes keeps the poller from writing to its connections until the test ends. No client can sign in meanwhile.
func (b borrower) suspendFlushes(t *testing.T) {
	f, ignore := &b.server.poller.lane.flusher, func() {}
	wake := f.wake.Swap(&ignore)
	b.server.poller.barrier()
	t.Cleanup(func() { f.start(*wake) })
}

func (b borrower) read(room *tlsRoom, records ...[]byte) error {
	return b.server.secured.open(slices.Concat(records...), room, b.server.session)
}

// seal returns the client's next record. crypto/tls has no call that writes any type but data.
func (b borrower) seal(kind byte, plain ...byte) []byte {
	out, state := reflect.ValueOf(b.client).Elem().FieldByName("out"), b.client.ConnectionState()
	aead := (*(*any)(out.FieldByName("cipher").Addr().UnsafePointer())).(cipher.AEAD)
	seq := (*[8]byte)(out.FieldByName("seq").Addr().UnsafePointer())[:]
	defer binary.BigEndian.PutUint64(seq, binary.BigEndian.Uint64(seq)+1)
	header := func(kind byte, n int) []byte { return []byte{kind, 3, 3, byte(n >> 8), byte(n)} }
	if state.Version == tls.VersionTLS13 {
		h := header(dataRecord, len(plain)+1+aead.Overhead())
		return aead.Seal(slices.Clone(h), seq, append(slices.Clone(plain), kind), h)
	}
	var body []byte
	if strings.Contains(tls.CipherSuiteName(state.CipherSuite), "GCM") {
		body = slices.Clone(seq)
	}
	body = aead.Seal(body, seq, plain, slices.Concat(seq, header(kind, len(plain))))
	return append(header(kind, len(body)), body...)
}

// longFrame is the start of a frame that the tests never finish, so the session keeps all that it receives.
func longFrame(text string) []byte {
	return append(wire.AppendHeader(nil, wire.Header{Fin: true, Opcode: wire.OpBinary, Masked: true, Length: 60_000}), text...)
}

// With TLS 1.2, data inside a handshake message fails a read, and stays unread in the lent memory. The poller can read the
// socket again before it closes the connection.
func TestFailedTLSConnectionReadsNothingOfAnother(t *testing.T) {
	strict.Test(t)
	for _, suite := range []string{"1.2 AES", "1.2 ChaCha"} {
		t.Run(suite, func(t *testing.T) {
			s, l := newSecured(t, Options{Pollers: 1})
			ann, bob := newBorrower(t, s, l, "ann", tlsSuites[suite]), newBorrower(t, s, l, "bob", tlsSuites[suite])
			ann.suspendFlushes(t)
			room, own := new(tlsRoom), longFrame("ann's")
			if ann.read(room, ann.seal(dataRecord, own...), ann.seal(handshakeRecord, 1), ann.seal(dataRecord, make([]byte, 64)...)) == nil {
				t.Fatal("data inside a handshake message was accepted")
			}
			if err := bob.read(room, bob.seal(dataRecord, longFrame(strings.Repeat("bob's secret ", 100))...)); err != nil {
				t.Fatal(err)
			}
			_ = ann.read(room, []byte{dataRecord}) // it may fail again
			if got := ann.server.session.partial.B; !bytes.Equal(got, own) {
				t.Errorf("ann's session received %q", got)
			}
		})
	}
}

func TestLentMemoryComesBackEmpty(t *testing.T) {
	data := func(b borrower) []byte { return b.seal(dataRecord, bytes.Repeat([]byte{'x'}, 9000)...) }
	inputs := map[string]func(b borrower) [][]byte{
		"data":             func(b borrower) [][]byte { return [][]byte{data(b), data(b), data(b)} },
		"half a record":    func(b borrower) [][]byte { return [][]byte{data(b), data(b)[:5000]} },
		"corrupt record":   func(b borrower) [][]byte { return [][]byte{append(data(b)[:9000], make([]byte, 100)...)} },
		"no record":        func(borrower) [][]byte { return [][]byte{[]byte("these bytes are no record")} },
		"close":            func(b borrower) [][]byte { return [][]byte{data(b), b.seal(alertRecord, 1, 0), data(b)} },
		"warning":          func(b borrower) [][]byte { return [][]byte{data(b), b.seal(alertRecord, 1, 90), data(b)} },
		"key update":       func(b borrower) [][]byte { return [][]byte{b.seal(handshakeRecord, 24, 0, 0, 1, 1)} },
		"renegotiation":    func(b borrower) [][]byte { return [][]byte{b.seal(handshakeRecord, 0, 0, 0, 0), data(b)} },
		"half a handshake": func(b borrower) [][]byte { return [][]byte{b.seal(handshakeRecord, 24, 0)} },
		"data inside one":  func(b borrower) [][]byte { return [][]byte{b.seal(handshakeRecord, 24, 0), data(b)} },
	}
	for suite, config := range tlsSuites {
		s, l := newSecured(t, Options{})
		for name, input := range inputs {
			t.Run(suite+"/"+name, func(t *testing.T) {
				b, room := newBorrower(t, s, l, name, config), new(tlsRoom)
				b.suspendFlushes(t)
				start := b.seal(dataRecord, longFrame("")...)
				for _, part := range [][]byte{start[:9], start[9:]} {
					if err := b.read(room, part); err != nil {
						t.Fatal(err)
					}
					checkReturned(t, b, room)
				}
				_ = b.read(room, input(b)...) // most of them end the connection
				checkReturned(t, b, room)
			})
		}
	}
}

func TestLentMemoryComesBackAfterAPanic(t *testing.T) {
	s, l := newSecured(t, Options{})
	b, room := newBorrower(t, s, l, "ann", tlsSuites["1.2 AES"]), new(tlsRoom)
	b.suspendFlushes(t)
	c := b.server.session
	lane := c.lane
	defer func() {
		c.lane = lane
		if recover() == nil {
			t.Error("a session without a lane did not panic")
		}
		checkReturned(t, b, room)
	}()
	c.lane = nil
	_ = b.read(room, b.seal(dataRecord, 'x'), b.seal(alertRecord, 1, 90), b.seal(dataRecord, 'y')) // it does not return
}

func checkReturned(t *testing.T, b borrower, room *tlsRoom) {
	t.Helper()
	if room.records != [len(room.records)]byte{} {
		t.Error("the connection's bytes are still in the lent memory")
	}
	start, seen := reflect.ValueOf(room).Pointer(), map[reflect.Value]bool{}
	var search func(path string, v reflect.Value)
	search = func(path string, v reflect.Value) {
		if seen[v] || path == "Conn.conn" || path == "Conn.config" { // those two are the gateway's
			return
		}
		seen[v] = true
		kind := v.Kind()
		refers := kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.String || kind == reflect.UnsafePointer
		if refers && v.Pointer()-start < reflect.TypeFor[tlsRoom]().Size() {
			t.Errorf("%s refers to the lent memory", path)
		}
		switch kind {
		case reflect.Pointer, reflect.Interface:
			search(path, v.Elem())
		case reflect.Struct:
			for i := range v.NumField() {
				search(path+"."+v.Type().Field(i).Name, v.Field(i))
			}
		case reflect.Slice, reflect.Array:
			for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
				search(path, v.Index(i))
			}
		default:
		}
	}
	search("Conn", reflect.ValueOf(b.server.secured.conn))
}

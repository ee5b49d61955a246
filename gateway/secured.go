package gateway

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/valyala/bytebufferpool"
)

// secured is TLS on a connection of the poller, without a goroutine. crypto/tls
// reads and writes a net.Conn, an accepted; from the takeover on that comes here.
//
//	poller → incoming → read → tls.Conn → session
//	session → tls.Conn → send → poller
//
// Where incoming is used up, read returns an error that calls itself temporary.
// crypto/tls keeps such an error to itself, and half a record for the next time.
type secured struct {
	conn *tls.Conn
	out  io.Writer // the poller's connection; it takes all that is written

	// Owned by the poller.
	incoming  []byte // lent by it
	midRecord bool   // the last read ended inside a record
	failed    bool   // a read has failed, and the connection is being closed

	// held is what was written and the kernel has not taken, in bytes of records. A
	// write of the session holds one more while it is made. When nothing is held, the
	// session is told of what it wrote: plain.
	held, plain atomic.Int64

	mu       sync.Mutex // guards below
	gathered *bytebufferpool.ByteBuffer
	writing  bool
	unasked  int // records that were written in no write of the session
}

const (
	recordMax = 16 << 10 // of plain bytes in a record

	// unaskedMax bounds the records that crypto/tls writes by itself: its part of a
	// change of keys, and the end. A client that asks for new keys all the time, and
	// reads nothing, would fill our memory.
	unaskedMax = 64
)

var records bytebufferpool.Pool

// dry is the error of a read when the bytes of the poller are used up.
type dry struct{}

func (dry) Error() string   { return "gateway: no buffered data to read" }
func (dry) Timeout() bool   { return true }
func (dry) Temporary() bool { return true }

var (
	errUnasked       = errors.New("gateway: too many TLS key updates from the client")
	errHandshakeRest = errors.New("gateway: long TLS handshake message after the handshake")
)

// open decrypts what the poller has read, record by record, and gives it to the
// session. It borrows b and room. An error says that the connection is at its end.
func (s *secured) open(b []byte, room *tlsRoom, to *session) error {
	if s.failed || (s.midRecord && to.record == nil) { // in the second case, a closing session has dropped the start of the record
		return nil
	}
	err := s.decrypt(b, room, to)
	to.hold()
	err = cmp.Or(s.trimHandshake(), err)
	s.failed = err != nil
	return err
}

func (s *secured) decrypt(b []byte, room *tlsRoom, to *session) error {
	s.incoming = b
	defer func() { s.incoming = nil }()
	lent := s.lend(room, to)
	defer s.reclaim(lent, to)
	for {
		n, err := s.conn.Read(room.plain[:])
		if n > 0 {
			to.received(room.plain[:n])
		}
		if err != nil && !errors.Is(err, dry{}) {
			return err
		}
		if err != nil {
			return nil
		}
	}
}

// read implements the reading of the connection below TLS.
func (s *secured) read(b []byte) (int, error) {
	if len(s.incoming) == 0 {
		return 0, dry{}
	}
	n := copy(b, s.incoming)
	s.incoming = s.incoming[n:]
	return n, nil
}

// write encrypts b. All its records leave in one write. The caller tells written
// of one more byte then.
func (s *secured) write(b []byte) error {
	s.held.Add(1)
	s.plain.Store(int64(len(b)))
	s.begin(len(b) > recordMax)
	defer s.end()
	_, err := s.conn.Write(b)
	return err
}

func (s *secured) begin(gather bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = true
	if gather {
		s.gathered = records.Get()
	}
}

func (s *secured) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writing = false
	if s.gathered != nil {
		_, _ = s.out.Write(s.gathered.B)
		records.Put(s.gathered)
		s.gathered = nil
	}
}

// send implements the writing of the connection below TLS. The lock keeps the
// records in their order.
func (s *secured) send(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.writing {
		if s.unasked++; s.unasked > unaskedMax {
			return 0, errUnasked
		}
	}
	s.held.Add(int64(len(b)))
	if s.gathered != nil {
		return s.gathered.Write(b)
	}
	_, _ = s.out.Write(b) // after an error the poller says that the connection has ended
	return len(b), nil
}

// written says how much the session has written that the kernel has taken since
// the last time, of n bytes of records that it took now.
func (s *secured) written(n int) int {
	if s.held.Add(-int64(n)) > 0 {
		return 0
	}
	return int(s.plain.Swap(0))
}

// finish tells the client that nothing more comes. It is false if that waits
// behind what the client does not read.
func (s *secured) finish() bool {
	_ = s.conn.CloseWrite()
	return s.held.Load() == 0
}

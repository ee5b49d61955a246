package link

import (
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/parleychat/parley/internal/shard/mux"
)

// inletSize is what is read at once; a longer frame has the buffer grow until it
// is over.
const inletSize = 256 << 10

// inletFirst is the size of a new buffer. Most of a large cluster's links never fill it.
const inletFirst = 16 << 10

// quietInletFirst replaces it on a quiet link, whose reads cost no system call.
const quietInletFirst = 1 << 10

// inlet is the reading half of a link.
type inlet struct {
	conn net.Conn
	from io.Reader // conn, behind what was read of it with the handshake
	buf  []byte
	held int    // bytes in buf
	now  fields // of the frame that is handled

	quiet bool
	size  int // that buf grows to, and returns to after a longer frame
}

func newInlet(conn net.Conn, from io.Reader) *inlet {
	if _, quiet := conn.(*mux.Stream); quiet {
		return &inlet{conn: conn, from: from, buf: make([]byte, quietInletFirst), quiet: true, size: quietKeptMax}
	}
	return &inlet{conn: conn, from: from, buf: make([]byte, inletFirst), size: inletSize}
}

// run handles frames, whose memory is borrowed, until the link or a frame
// fails. batch is called when all that was read is handled.
func (in *inlet) run(handle func(k kind, f *fields) error, batch func()) error {
	for {
		if err := in.read(); err != nil {
			return err
		}
		if err := in.frames(handle); err != nil {
			return err
		}
		batch()
	}
}

func (in *inlet) read() error {
	if !in.quiet {
		if err := in.conn.SetReadDeadline(time.Now().Add(silentAfter)); err != nil {
			return err
		}
	}
	n, err := in.from.Read(in.buf[in.held:])
	in.held += n
	if n > 0 {
		return nil
	}
	return err
}

// frames handles all that are whole and keeps the rest.
func (in *inlet) frames(handle func(k kind, f *fields) error) error {
	b := in.buf[:in.held]
	need := headerSize
	for len(b) >= headerSize {
		length := binary.LittleEndian.Uint32(b)
		if length < 1 || length > frameMax {
			return errLarge
		}
		if need = lengthSize + int(length); len(b) < need {
			break
		}
		k := kind(b[lengthSize])
		in.now = fields{b: b[headerSize:need:need]}
		if err := handle(k, &in.now); err != nil {
			return err
		}
		if err := in.now.err(k); err != nil {
			return err
		}
		b, need = b[need:], headerSize
	}
	into := in.buf
	if need > len(into) {
		into = make([]byte, need)
	} else if len(into) > in.size && need <= in.size || len(into) < in.size && in.held == len(into) {
		into = make([]byte, in.size)
	}
	in.held = copy(into, b)
	in.buf = into
	return nil
}

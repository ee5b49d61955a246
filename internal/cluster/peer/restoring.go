package peer

import (
	"bytes"
	"cmp"
	"io"
	"net"
)

// StateRestoring is the state of a node that takes part in a restore. It answers only requests for its status.
const StateRestoring = "restoring"

// AnswerStatus wraps what Credentials.Listen has opened for the node at an address. A connection that speaks this
// package's protocol is answered by its first Read, which then returns io.EOF. Others pass unchanged.
func AnswerStatus(l net.Listener, address string, status func() *Status) net.Listener {
	return &statusListener{Listener: l, self: newEndpoint(nil, nil, address).identity(0), status: status}
}

type statusListener struct {
	net.Listener
	self   identity
	status func() *Status
}

// Accept implements net.Listener.
func (l *statusListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &statusConn{Conn: conn, listener: l}, nil
}

func (l *statusListener) answer(c *Conn) error {
	var h hello
	if err := c.Receive(&h); err != nil {
		return err
	}
	if h.Purpose != forStatus {
		return c.send(magic, reply{identity: l.self, Error: toRemote(errNotRunning)})
	}
	if err := c.send(magic, reply{identity: l.self}); err != nil {
		return err
	}
	return c.Send(l.status())
}

type statusConn struct {
	net.Conn
	listener *statusListener
	rest     io.Reader // nil until the first bytes have shown another protocol
}

// Read implements net.Conn.
func (c *statusConn) Read(b []byte) (int, error) {
	if c.rest == nil {
		start := make([]byte, len(magic))
		if _, err := io.ReadFull(c.Conn, start); err != nil {
			return 0, err
		}
		if string(start) == magic {
			return 0, cmp.Or(c.listener.answer(&Conn{conn: c.Conn, timeout: handshakeTimeout}), io.EOF)
		}
		c.rest = io.MultiReader(bytes.NewReader(start), c.Conn)
	}
	return c.rest.Read(b)
}

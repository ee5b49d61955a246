package peer

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
)

const (
	// pingInterval is the longest that a healthy stream is silent, and silenceMax the time
	// after which a silent one is replaced.
	pingInterval = 250 * time.Millisecond
	silenceMax   = 1500 * time.Millisecond

	// transferSilenceMax applies to file transfers, which may wait for a disk.
	transferSilenceMax = 10 * time.Second

	frameHeaderSize = 4
	frameMax        = 1 << 20
)

// Conn exchanges frames: a 4-byte length and that many bytes. Empty frames are pings, which
// readers skip. It does not read ahead, so the connection can be handed on after any frame.
type Conn struct {
	conn    net.Conn
	timeout time.Duration // for one frame
	in, out []byte
	unbind  func() bool // from its route; nil if it was accepted
}

// ReadFrame returns the next frame, which is valid until the next call.
func (c *Conn) ReadFrame() (frame []byte, err error) {
	for len(frame) == 0 {
		if err := c.conn.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
			return nil, err
		}
		frame, err = readFrame(c.conn, c.in, frameMax)
		if err != nil {
			return nil, err
		}
		c.in = frame
	}
	return frame, nil
}

func readFrame(r io.Reader, buffer []byte, limit uint32) ([]byte, error) {
	buffer = slices.Grow(buffer[:0], frameHeaderSize)[:frameHeaderSize]
	if _, err := io.ReadFull(r, buffer); err != nil {
		return nil, err
	}
	size := binary.LittleEndian.Uint32(buffer)
	if size > limit {
		return nil, fmt.Errorf("received a frame of %d bytes, the limit is %d", size, limit)
	}
	buffer = slices.Grow(buffer[:0], int(size))[:size]
	_, err := io.ReadFull(r, buffer)
	return buffer, err
}

// WriteFrame sends a frame of at most 1 MiB.
func (c *Conn) WriteFrame(frame []byte) error { return c.write("", frame) }

func (c *Conn) write(prefix string, frame []byte) error {
	if err := c.conn.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	c.out = append(binary.LittleEndian.AppendUint32(append(c.out[:0], prefix...), uint32(len(frame))), frame...)
	_, err := c.conn.Write(c.out)
	return err
}

// Receive decodes the next frame as JSON.
func (c *Conn) Receive(v any) error {
	frame, err := c.ReadFrame()
	if err != nil {
		return err
	}
	return json.Unmarshal(frame, v)
}

// Send sends a value as JSON.
func (c *Conn) Send(v any) error { return c.send("", v) }

func (c *Conn) send(prefix string, v any) error {
	frame, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return c.write(prefix, frame)
}

// Busy runs f, which must not use the connection, and pings the other side meanwhile.
func (c *Conn) Busy(f func() error) error {
	var pinging sync.WaitGroup
	defer pinging.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	pinging.Go(func() {
		for timing.Sleep(ctx, pingInterval) && c.WriteFrame(nil) == nil {
		}
	})
	return f()
}

// Close closes the connection without waiting.
func (c *Conn) Close() {
	c.leaveRoute()
	abort(c.conn)
}

func (c *Conn) leaveRoute() {
	if c.unbind != nil {
		c.unbind()
	}
}

// abort skips TLS's closing alert, which can block.
func abort(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	_ = conn.Close() // nothing depends on it
}

// release returns the connection for another protocol. It is closed when ctx ends.
func (c *Conn) release(ctx context.Context) net.Conn {
	conn := c.conn
	_ = conn.SetDeadline(time.Time{}) // fails only if it is closed, which its user will see
	unbind := context.AfterFunc(ctx, c.Close)
	stop := func() {
		unbind()
		c.leaveRoute()
	}
	return &released{conn, stop}
}

type released struct {
	net.Conn
	stop func()
}

func (c *released) Close() error {
	c.stop()
	abort(c.Conn)
	return nil
}

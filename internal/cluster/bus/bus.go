// Package bus carries connections to the cluster ports of other regions over NATS, so that the
// number of long-distance connections does not grow with the fleet. What it carries is the cluster
// port's own protocol, mutual TLS included, so NATS sees no message and cannot forge one.
// docs/internals/format/cluster-port.md specifies the frames.
package bus

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

const (
	// tunnelsMax limits the connections of one process.
	tunnelsMax = 16384
	// askMax limits how long a dial waits to learn a node's region before it connects directly.
	askMax = time.Second
)

// Options configure a bus.
type Options struct {
	Servers     string // NATS URLs of this region, separated by commas
	Credentials string // a NATS credentials file, or ""
	CA          string // a file with the CA certificates of the NATS servers, or "" for the system's
	Region      string
	Logger      *slog.Logger
}

// Bus is one process's connection to NATS. Its methods may be called from any goroutine.
type Bus struct {
	region  string
	nats    *nats.Conn
	logger  *slog.Logger
	inbox   string // the prefix of its tunnels' subjects
	running sync.WaitGroup

	mu      sync.Mutex // guards below
	tunnels map[string]*tunnel
	opened  uint64
	remote  map[string]bool // by address: whether the node is in another region, if that is known
	closed  bool
}

// Open returns without waiting for NATS, and reconnects for as long as it is open.
func Open(o Options) (*Bus, error) {
	options := []nats.Option{
		nats.Name("parley"), nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(),
		nats.ReconnectWait(250 * time.Millisecond), nats.PingInterval(2 * time.Second),
		nats.ReconnectBufSize(-1), // a tunnel ends when a frame is lost, so nothing is worth keeping
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
			if err != nil {
				o.Logger.Warn("NATS is unreachable, and with it the other regions", "err", err)
			}
		}),
		nats.ReconnectHandler(func(*nats.Conn) { o.Logger.Info("connected to NATS") }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			o.Logger.Warn("NATS reported an error", "err", err)
		}),
	}
	if o.Credentials != "" {
		options = append(options, credentials(o.Credentials))
	}
	if o.CA != "" {
		options = append(options, nats.ClientTLSConfig(nil, func() (*x509.CertPool, error) { return textfile.CertPool(o.CA) }))
	}
	conn, err := nats.Connect(o.Servers, options...)
	if err != nil {
		return nil, fmt.Errorf("NATS: %w", err)
	}
	if !conn.IsConnected() {
		o.Logger.Warn("NATS is unreachable or refuses this process; retrying")
	}
	b := &Bus{
		region: o.Region, nats: conn, logger: o.Logger, inbox: "parley.tunnel." + rand.Text() + ".",
		tunnels: map[string]*tunnel{}, remote: map[string]bool{},
	}
	if _, err := conn.Subscribe(b.inbox+"*", b.receive); err != nil {
		conn.Close()
		return nil, fmt.Errorf("NATS: %w", err)
	}
	return b, nil
}

// Close ends all tunnels.
func (b *Bus) Close() {
	b.mu.Lock()
	b.closed = true
	for _, t := range b.tunnels {
		t.cancel()
	}
	b.mu.Unlock()
	b.running.Wait()
	b.nats.Close()
}

func nodeSubject(address string) string { return "parley.node." + hex.EncodeToString([]byte(address)) }

// Serve passes the tunnels for a node's address to its cluster port, which listens on local.
func (b *Bus) Serve(address, local string) error {
	_, err := b.nats.Subscribe(nodeSubject(address), func(m *nats.Msg) {
		answer := kindClose
		if string(m.Data) == b.region {
			answer = kindDirect
		} else if b.accept(m.Reply, local) == nil {
			return
		}
		_ = m.Respond(frame(nil, answer, 0, 0)) // the caller gives up by itself
	})
	return err
}

func (b *Bus) accept(caller, local string) error {
	t, err := b.newTunnel()
	if err != nil {
		return err
	}
	conn, err := net.DialTimeout("tcp", local, askMax)
	if err != nil {
		t.cancel()
		return err
	}
	t.start(caller, conn)
	return b.nats.PublishRequest(caller, t.subject, frame(nil, kindAccept, 0, 0))
}

var errSameRegion = errors.New("the node is in this region")

// Dial connects to the cluster port at an address: through NATS if its node is in another region,
// and directly if it is in this one or has never answered there.
func (b *Bus) Dial(ctx context.Context, address string) (net.Conn, error) {
	b.mu.Lock()
	remote, known := b.remote[address]
	b.mu.Unlock()
	if remote || !known {
		conn, err := b.open(ctx, address)
		if same := errors.Is(err, errSameRegion); same || err == nil {
			b.mu.Lock()
			b.remote[address], remote = !same, !same
			b.mu.Unlock()
		}
		if remote && err != nil {
			return nil, fmt.Errorf("dial %s through NATS: %w", address, err)
		} else if remote {
			return conn, nil
		}
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

func (b *Bus) open(ctx context.Context, address string) (_ net.Conn, err error) {
	t, err := b.newTunnel()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			t.cancel()
		}
	}()
	if !b.nats.IsConnected() {
		return nil, nats.ErrDisconnected
	}
	if err := b.nats.PublishRequest(nodeSubject(address), t.subject, []byte(b.region)); err != nil {
		return nil, err
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(askMax):
		return nil, nats.ErrTimeout
	case m := <-t.answer:
		switch {
		case len(m.Data) > 0 && m.Data[0] == kindDirect:
			return nil, errSameRegion
		case len(m.Data) == 0 || m.Data[0] != kindAccept: // NATS itself answers if nobody listens
			return nil, errors.New("the node is not running")
		}
		ours, theirs := net.Pipe()
		t.start(m.Reply, ours)
		return pipeEnd{theirs}, nil
	}
}

// pipeEnd accepts a deadline after the other end has closed, as a TCP connection does. A reader such as TLS
// may still have the last bytes in its buffer then. Nothing blocks on a closed pipe, so it needs no deadline.
type pipeEnd struct{ net.Conn }

func (p pipeEnd) SetDeadline(t time.Time) error {
	_ = p.Conn.SetDeadline(t)
	return nil
}

func (p pipeEnd) SetReadDeadline(t time.Time) error {
	_ = p.Conn.SetReadDeadline(t)
	return nil
}

// newTunnel returns a tunnel that receives frames until it is cancelled.
func (b *Bus) newTunnel() (*tunnel, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return nil, net.ErrClosed
	} else if len(b.tunnels) >= tunnelsMax {
		return nil, fmt.Errorf("the limit of %d connections between regions is reached", tunnelsMax)
	}
	b.opened++
	t := newTunnel(b.nats, b.logger, b.inbox+strconv.FormatUint(b.opened, 10))
	b.tunnels[t.subject] = t
	b.running.Go(func() {
		t.run()
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.tunnels, t.subject)
	})
	return t, nil
}

func (b *Bus) receive(m *nats.Msg) {
	b.mu.Lock()
	t := b.tunnels[m.Subject]
	b.mu.Unlock()
	if t != nil {
		t.receive(m)
	}
}

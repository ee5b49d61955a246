package redistest

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// Endpoint is like the host name of a managed Redis: new connections reach the current primary,
// and open ones stay with their server.
type Endpoint struct {
	listener net.Listener
	primary  atomic.Pointer[Cluster]
	running  sync.WaitGroup
}

// NewEndpoint returns an endpoint for a standalone server.
func NewEndpoint(primary *Cluster) (*Endpoint, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	e := &Endpoint{listener: listener}
	e.primary.Store(primary)
	e.running.Go(func() {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			out, err := net.Dial("tcp", e.primary.Load().Addresses()[0])
			if err != nil {
				_ = in.Close()
				continue
			}
			for _, ends := range [][2]net.Conn{{in, out}, {out, in}} {
				e.running.Go(func() {
					_, _ = io.Copy(ends[0], ends[1])
					_ = ends[0].Close()
				})
			}
		}
	})
	return e, nil
}

// Addresses returns the endpoint's one address.
func (e *Endpoint) Addresses() []string { return []string{e.listener.Addr().String()} }

// FailOver makes another server the primary, and the former one its replica.
func (e *Endpoint) FailOver(to *Cluster) error {
	host, port, _ := net.SplitHostPort(to.Addresses()[0])
	_, err := e.primary.Swap(to).AskMaster(0, "REPLICAOF", host, port)
	return err
}

// Close returns when the clients have closed their connections.
func (e *Endpoint) Close() {
	_ = e.listener.Close() // it is closed once
	e.running.Wait()
}

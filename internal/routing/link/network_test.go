package link

import (
	"context"
	"net"
	"path/filepath"
	"testing"

	"github.com/parleychat/parley/internal/test/memnet"
)

// network has the addresses of the tests that run on simulated time.
var network memnet.Network

// socketPath returns the address of a Unix socket. It is for the tests under load, which use the real
// clock: they break links in the middle of any step, and only a socket takes direct writes. A
// time-out is one more broken link to them, so a stall does not fail them.
func socketPath(t testing.TB) string { return filepath.Join(t.TempDir(), "s") }

func listen(address string) (net.Listener, error) {
	if filepath.IsAbs(address) {
		return net.Listen("unix", address)
	}
	return network.Listen(address)
}

func dialer(address string) Dial {
	return func(ctx context.Context) (net.Conn, error) {
		if filepath.IsAbs(address) {
			return new(net.Dialer).DialContext(ctx, "unix", address)
		}
		return network.Dial(ctx, address)
	}
}

// durableMutex is a mutex that lets simulated time pass while a goroutine waits for it.
type durableMutex chan struct{}

func newDurableMutex() durableMutex { return make(durableMutex, 1) }

func (m durableMutex) Lock()   { m <- struct{}{} }
func (m durableMutex) Unlock() { <-m }

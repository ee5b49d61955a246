package peer

import (
	"context"
	"crypto/tls"
	"net"
)

// Listen opens a cluster address with the credentials' TLS, but without this package's protocol. It
// is for the processes of a restore, which use the addresses before the nodes do.
func (c *Credentials) Listen(address string) (net.Listener, error) {
	if err := CheckAddress(address, c); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", address)
	if err != nil || c == nil {
		return l, err
	}
	return tls.NewListener(l, c.current()), nil
}

// Dial connects to what Listen has opened.
func (c *Credentials) Dial(ctx context.Context, address string) (net.Conn, error) {
	if err := CheckAddress(address, c); err != nil {
		return nil, err
	}
	if c == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	return (&tls.Dialer{Config: c.current()}).DialContext(ctx, "tcp", address)
}

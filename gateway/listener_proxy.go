package gateway

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"
)

// The header of the PROXY protocol, version 2, all numbers in network order:
//
//	0           12     13       14       16
//	+-----------+------+--------+--------+-----------+
//	| signature | 0x2c | family | length | addresses |
//	+-----------+------+--------+--------+-----------+
//
// c is the command: 0 is the load balancer's own connection, for its health
// check, 1 a client's. The addresses are source, destination and both ports, with
// fields behind them that do not concern us.
const (
	proxySignature = "\r\n\r\n\x00\r\nQUIT\n"
	proxyFixed     = 16
	proxyMax       = 1 << 10 // of the addresses and what follows; senders keep to 520

	proxyLocal = 0x20
	proxyProxy = 0x21
	proxyTCP4  = 0x11
	proxyTCP6  = 0x21

	// The other valid families: unspecified, UDP over IPv4 and IPv6, and Unix sockets.
	// The specification has a receiver accept them and ignore their addresses.
	proxyOtherFamilies = "\x00\x12\x22\x31\x32"

	proxyV1Signature = "PROXY "
)

var errProxy = errors.New("gateway: missing or unsupported PROXY protocol header")

// isProxy reports whether an address is of a load balancer that says who its
// clients are.
func (l *Listener) isProxy(a *net.TCPAddr) bool {
	from := a.AddrPort().Addr().Unmap()
	for _, p := range l.options.ProxyFrom {
		if p.Contains(from) {
			return true
		}
	}
	return false
}

// startsProxyHeader reports whether b starts with a PROXY header of either version.
func startsProxyHeader(b []byte) bool {
	return bytes.HasPrefix(b, []byte(proxySignature)) || bytes.HasPrefix(b, []byte(proxyV1Signature))
}

// refuseProxy counts a connection whose PROXY header does not match the configuration.
// It logs at most one warning a second, because any client can cause one.
func (l *Listener) refuseProxy(from net.Addr, warning string) {
	n := l.counters.proxy.Add(1)
	if now := time.Now().Unix(); l.proxyLogged.Swap(now) != now {
		l.options.Logger.Warn(warning, "from", from, "times", n)
	}
}

// readProxyHeader reads the header and not a byte more. The client is invalid if
// the connection is the load balancer's own, or the header names no TCP client.
func readProxyHeader(r io.Reader) (client netip.AddrPort, err error) {
	var b [proxyFixed + proxyMax]byte
	if _, err := io.ReadFull(r, b[:proxyFixed]); err != nil {
		return client, err
	}
	length := int(binary.BigEndian.Uint16(b[14:]))
	if string(b[:12]) != proxySignature || length > proxyMax {
		return client, errProxy
	}
	rest := b[proxyFixed:][:length]
	if _, err := io.ReadFull(r, rest); err != nil {
		return client, err
	}
	switch {
	case b[12] == proxyLocal, b[12] == proxyProxy && strings.IndexByte(proxyOtherFamilies, b[13]) >= 0:
		return client, nil
	case b[12] == proxyProxy && b[13] == proxyTCP4 && length >= 12:
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(rest)), binary.BigEndian.Uint16(rest[8:])), nil
	case b[12] == proxyProxy && b[13] == proxyTCP6 && length >= 36:
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(rest)).Unmap(), binary.BigEndian.Uint16(rest[32:])), nil
	}
	return client, errProxy
}

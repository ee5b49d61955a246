package oidcrelay

import (
	"net/http"
	"net/netip"
	"sync"
)

const inFlightMax = 64

// shares limits the requests in flight. An address gets a place only while it has fewer than are free.
// So a proxy in front of all users gets half of the places, and a few busy addresses always leave some to the others.
type shares struct {
	mu    sync.Mutex // guards below
	taken map[netip.Prefix]int
	total int
}

func (s *shares) take(from netip.Prefix) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken[from] >= inFlightMax-s.total {
		return false
	}
	s.taken[from]++
	s.total++
	return true
}

func (s *shares) release(from netip.Prefix) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken[from]--
	s.total--
	if s.taken[from] == 0 {
		delete(s.taken, from)
	}
}

// origin returns a client's IPv4 address, or its IPv6 network. All clients without an address get the zero value.
func origin(q *http.Request, behindGateway bool) netip.Prefix {
	peer, _ := netip.ParseAddrPort(q.RemoteAddr)
	address := peer.Addr()
	if behindGateway {
		address, _ = netip.ParseAddr(q.Header.Get("X-Forwarded-For"))
	}
	address = address.Unmap()
	network, _ := address.Prefix(min(address.BitLen(), 64))
	return network
}

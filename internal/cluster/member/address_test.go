package member

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAddress(t *testing.T) {
	m := machine{
		name: "parley-1",
		interfaces: func() ([]net.Addr, error) {
			return []net.Addr{&net.IPNet{IP: net.ParseIP("192.0.2.2"), Mask: net.CIDRMask(24, 32)}}, nil
		},
		lookup: func(host string) ([]netip.Addr, error) {
			ip, ok := map[string]string{"a": "192.0.2.1", "b": "192.0.2.2", "localhost": "127.0.0.1"}[host]
			if !ok {
				return nil, errors.New("no such host " + host)
			}
			return []netip.Addr{netip.MustParseAddr(ip)}, nil
		},
	}
	for _, c := range []struct{ listen, peers, want, fails string }{
		{"127.0.0.1:2", "127.0.0.1:1,127.0.0.1:2", "127.0.0.1:2", ""},
		{"127.0.0.1:2", "localhost:1,localhost:2", "localhost:2", ""},
		{":2", "localhost:1,localhost:2", "localhost:2", ""},
		{"192.0.2.1:7", "a:7,b:7", "a:7", ""},
		{"0.0.0.0:7", "a:7,b:7,down:7", "b:7", ""},
		{"[::]:7", "192.0.2.1:7,192.0.2.2:7", "192.0.2.2:7", ""},
		{":7", "parley-0.parley:7,parley-1.parley:7,parley-10.parley:7", "parley-1.parley:7", ""},
		{":7", "a:7,b:8", "", "matches no entry"},
		{":7", "a:7,down:7", "", "no such host down"},
		{":7", "b:7,localhost:7", "", "several entries"},
		{"7", "a:7", "", "expected HOST:PORT"},
	} {
		got, err := m.address(c.listen, strings.Split(c.peers, ","))
		if got != c.want || (c.fails != "" && (err == nil || !strings.Contains(err.Error(), c.fails))) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}

func TestAddressWhileDNSLags(t *testing.T) {
	const own, other = "192.0.2.2", "192.0.2.1"
	for name, c := range map[string]struct {
		listen, last string
		stale        map[string]string // the records for the time of lag
		lag, took    time.Duration
		want         string
	}{
		"known":                 {":7", "b:7", nil, 0, 0, "b:7"},
		"first start":           {":7", "", nil, 0, resolveSettle, "b:7"},
		"no record":             {":7", "b:7", nil, 10 * time.Second, 10 * time.Second, "b:7"},
		"another node's record": {":7", "b:7", map[string]string{"a": own, "b": other}, 30 * time.Second, 30 * time.Second, "b:7"},
		"the same, when wiped":  {":7", "", map[string]string{"a": own, "b": other}, 10 * time.Second, 10*time.Second + resolveSettle, "b:7"},
		"listens on its name":   {"b:7", "", map[string]string{"b": other}, 10 * time.Second, 10 * time.Second, "b:7"},
		"another node's disk":   {":7", "a:7", nil, 0, resolveWaitMax, "b:7"},
		"never a record":        {":7", "b:7", nil, time.Hour, resolveWaitMax, ""},
		"wrong port":            {":8", "b:7", nil, 0, 0, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			m := machine{
				interfaces: func() ([]net.Addr, error) {
					return []net.Addr{&net.IPNet{IP: net.ParseIP(own), Mask: net.CIDRMask(24, 32)}}, nil
				},
				lookup: func(host string) ([]netip.Addr, error) {
					records := map[string]string{"a": other, "b": own}
					if time.Since(began) < c.lag {
						records = c.stale
					}
					if records[host] == "" {
						return nil, errors.New("no such host " + host)
					}
					return []netip.Addr{netip.MustParseAddr(records[host])}, nil
				},
			}
			got, err := m.awaitAddress(&Options{Listen: c.listen, Peers: []string{"a:7", "b:7"}, Logger: slog.New(slog.DiscardHandler)}, c.last)
			if got.address != c.want || (err != nil) != (c.want == "") || time.Since(began) != c.took {
				t.Errorf("%s: got %+v, %v after %v", name, got, err, time.Since(began))
			}
			d := &dataDirectory{directory: directory{path: t.TempDir()}}
			check(t, got.keep(d))
			if kept := readResolved(d.path); got.resolved && kept != c.want {
				t.Errorf("%s: kept %q", name, kept)
			}
		})
	}
}

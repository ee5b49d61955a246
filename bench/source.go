package bench

import (
	"net"
	"net/url"
	"runtime"

	"github.com/parleychat/parley/client"
)

// addresses is how many the users of a process connect from where the server is on this
// machine: one address has 28,000 ports, and servers bound what comes from one.
const addresses = 250

// loopbackSources are addresses of this machine from which a server can be reached that is
// on it, others for each process. They are none for a server that is elsewhere, and where
// the system has only one such address.
func loopbackSources(server string, part int) []net.IP {
	u, err := url.Parse(server)
	if err != nil || runtime.GOOS != "linux" {
		return nil
	}
	if ip := net.ParseIP(u.Hostname()).To4(); ip == nil || !ip.IsLoopback() {
		return nil
	}
	all := make([]net.IP, addresses)
	for i := range all {
		all[i] = net.IPv4(127, 0, byte(part), byte(1+i))
	}
	return all
}

// dialOptions say who connects, and from where.
func (u *user) dialOptions() client.DialOptions {
	o := client.DialOptions{Token: u.token, TLS: u.run.trust}
	if from := u.run.Sources; len(from) > 0 {
		o.LocalAddr = &net.TCPAddr{IP: from[int(u.index)%len(from)]}
	}
	return o
}

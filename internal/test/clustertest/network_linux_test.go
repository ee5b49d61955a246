package clustertest

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"
)

// partition separates one node from the others. Its clients still reach it.
type partition struct {
	node    *node
	pid     int
	only    *partition // if set, only the link to that node is broken
	rejects bool       // connections across it are closed, as by a firewall, instead of falling silent
	callers sync.Map   // whether the node opened a connection
}

// listen handles connections until the listener is closed or the test ends.
func (c *cluster) listen(address string, handle func(net.Conn)) net.Listener {
	l, err := net.Listen("tcp", address)
	c.must(err)
	c.t.Cleanup(func() { _ = l.Close() }) // it may be closed already
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				handle(conn)
			}()
		}
	}()
	return l
}

// forwardTo connects to a node's cluster port. As in TCP, data that cannot cross a partition
// is delivered when the partition ends. Processes of other regions are refused, as by a firewall.
func (c *cluster) forwardTo(n *node, conn net.Conn) {
	if n.region != "" && c.fromOtherRegion(conn, n.region) {
		return
	}
	forward(conn, n.listen, func() {
		if p := c.isolated.Load(); p != nil && p.separates(conn, n) {
			if p.rejects {
				_ = conn.Close() // it may be closed already
				return
			}
			for c.isolated.Load() == p {
				time.Sleep(10 * time.Millisecond)
			}
		}
	})
}

func (c *cluster) fromOtherRegion(conn net.Conn, region string) bool {
	for pid, other := range c.regions.Range {
		if other != region && openedBy(conn, pid.(int)) {
			return true
		}
	}
	return false
}

// balance connects to a random healthy node, as a layer-4 load balancer does.
func balance(conn net.Conn, nodes []*node) {
	for _, i := range rand.Perm(len(nodes)) {
		if n := nodes[i]; n.healthy.Load() && forward(conn, n.Address, func() {}) {
			return
		}
	}
}

// forward copies between a connection and an address until either side closes, and calls wait
// after each read. It returns false if the address cannot be reached.
func forward(conn net.Conn, address string, wait func()) bool {
	target, err := net.Dial("tcp", address)
	if err != nil {
		return false
	}
	relay := func(to, from net.Conn) {
		defer to.Close()
		for buffer := make([]byte, 32<<10); ; {
			n, err := from.Read(buffer)
			wait()
			if err == nil {
				_, err = to.Write(buffer[:n])
			}
			if err != nil {
				return
			}
		}
	}
	go relay(target, conn)
	relay(conn, target)
	return true
}

// separates reports whether a connection to a node's proxy crosses the partition.
func (p *partition) separates(conn net.Conn, to *node) bool {
	if p.only != nil {
		return (to == p.only.node && p.opened(conn)) || (to == p.node && p.only.opened(conn))
	}
	return p.opened(conn) != (to == p.node)
}

func (p *partition) opened(conn net.Conn) bool {
	inside, known := p.callers.Load(conn)
	if !known {
		inside = openedBy(conn, p.pid)
		p.callers.Store(conn, inside)
	}
	return inside.(bool)
}

// openedBy reports whether a process has the other end of a loopback connection.
func openedBy(conn net.Conn, pid int) bool {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	socket := callerSocket(conn)
	return slices.ContainsFunc(files, func(file string) bool {
		target, err := os.Readlink(file)
		return err == nil && target == socket
	})
}

// callerSocket returns the name in /proc/PID/fd of the other end of a loopback connection, or ""
// if that is closed. Nothing else identifies the caller of an encrypted connection, and
// /proc/net/tcp is too slow. See sock_diag(7) and linux/inet_diag.h.
func callerSocket(conn net.Conn) string {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return ""
	}
	defer func() { _ = syscall.Close(fd) }()
	const sockDiagByFamily, requestSize, inodeOffset = 20, 72, 84
	from, to, m := conn.RemoteAddr().(*net.TCPAddr), conn.LocalAddr().(*net.TCPAddr), make([]byte, 1024)
	binary.NativeEndian.PutUint32(m, requestSize)
	binary.NativeEndian.PutUint16(m[4:], sockDiagByFamily)
	binary.NativeEndian.PutUint16(m[6:], syscall.NLM_F_REQUEST)
	m[16], m[17] = syscall.AF_INET, syscall.IPPROTO_TCP
	binary.BigEndian.PutUint16(m[24:], uint16(from.Port))
	binary.BigEndian.PutUint16(m[26:], uint16(to.Port))
	copy(m[28:], from.IP.To4())
	copy(m[44:], to.IP.To4())
	binary.NativeEndian.PutUint64(m[64:], math.MaxUint64) // no cookie
	_, err = syscall.Write(fd, m[:requestSize])
	if err == nil {
		_, err = syscall.Read(fd, m)
	}
	if err != nil || binary.NativeEndian.Uint16(m[4:]) != sockDiagByFamily {
		return ""
	}
	return fmt.Sprintf("socket:[%d]", binary.NativeEndian.Uint32(m[inodeOffset:]))
}

package e2eetest

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// deployment is a standalone server or a cluster.
type deployment struct {
	t       *testing.T
	nodes   server.Group
	cluster *server.Cluster       // nil for a standalone server
	hosts   map[platform]*process // for devices that need no process of their own
	tokens  []string
	devices int
}

func deploy(t *testing.T, size int, flags ...string) *deployment {
	testenv.Require(t, "node", "chromium", "clients/js/node_modules", "internal/test/e2eetest/node_modules")
	t.Helper()
	must(t, build())
	flags = append([]string{"--origin", "*", "--partitions", "4", "--disk-reserve", "8MiB", "--media-reserve", "16MiB"}, flags...)
	if size > 1 {
		c := server.StartCluster(t, size, flags...)
		return &deployment{t: t, nodes: c.Nodes, cluster: c}
	}
	s := server.Start(t, server.Serve(t.TempDir(), append(flags, "--listen", server.FreeAddress())...))
	return &deployment{t: t, nodes: server.Group{s}}
}

// startHosts has all later Go devices share one process, and all Node.js devices another.
func (d *deployment) startHosts() {
	d.hosts = make(map[platform]*process)
	for _, p := range []platform{goSDK, nodeJS} {
		cmd := p.actor()
		cmd.Stderr = openLog(d.t, string(p))
		d.hosts[p] = startProcess(d.t, cmd)
		d.t.Cleanup(d.hosts[p].kill)
	}
}

// lend returns the same servers and hosts for a subtest, which must use other user names.
func (d *deployment) lend(t *testing.T) *deployment {
	return &deployment{t: t, nodes: d.nodes, cluster: d.cluster, hosts: d.hosts}
}

// run runs a parley command and returns its output.
func (d *deployment) run(args ...string) string {
	out, err := server.Run(d.t.Context(), args...)
	must(d.t, err)
	return out
}

func (d *deployment) leader() *server.Process {
	leader, err := d.cluster.AwaitLeader(d.t.Context())
	must(d.t, err)
	return leader
}

// token returns a token that no other device has, because revoking a device revokes its token.
func (d *deployment) token(user string) (token string) {
	await(d.t, func() (err error) {
		token, err = server.DevToken(d.t.Context(), d.nodes[0].Address, user)
		return errors.Join(err, unless(!slices.Contains(d.tokens, token), "no new token for %s", user))
	})
	d.tokens = append(d.tokens, token)
	return token
}

// network is one device's route to any running node.
type network struct {
	url string

	mu      sync.Mutex // guards below
	offline bool
	conns   []net.Conn
	filter  *filter // nil passes bytes
}

func (d *deployment) newNetwork() *network {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(d.t, err)
	n := &network{url: "ws://" + listener.Addr().String() + "/ws"}
	d.devices++
	nodes := slices.Concat(d.nodes[d.devices%len(d.nodes):], d.nodes)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go n.forward(conn, nodes)
		}
	}()
	d.t.Cleanup(func() {
		must(d.t, listener.Close())
		n.setOffline(true)
	})
	return n
}

func (n *network) forward(conn net.Conn, nodes server.Group) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := 0; i < len(nodes) && !n.offline; i++ {
		if node, err := net.Dial("tcp", nodes[i].Address); err == nil {
			n.conns = append(n.conns, conn, node)
			if n.filter != nil {
				go n.filter.serve(conn, node)
			} else {
				go relay(conn, node)
				go relay(node, conn)
			}
			return
		}
	}
	_ = conn.Close()
}

// setOffline cuts all connections, and sets whether new ones fail.
func (n *network) setOffline(offline bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.conns {
		_ = conn.Close() // most are closed already
	}
	n.offline, n.conns = offline, nil
}

// setFilter applies to later connections.
func (n *network) setFilter(f *filter) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.filter = f
}

func relay(to net.Conn, from io.Reader) {
	_, _ = io.Copy(to, from) // either side may be killed
	_ = to.Close()
}

package gatewaytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// deployment is a cluster, its gateways and their load balancer.
type deployment struct {
	*server.Cluster
	t        *testing.T
	balancer string
}

const haproxyConfig = `
global
	nbthread 1
	maxconn 256
defaults
	mode tcp
	timeout connect 30s
	timeout client 2m
	timeout server 2m
listen parley
	bind %s
	balance roundrobin
	option httpchk GET /readyz
	timeout check 30s
	default-server check inter 1s downinter 100ms rise 1
	server one %s
	server two %s
`

func deploy(t *testing.T) *deployment {
	haproxy, err := exec.LookPath("haproxy")
	if err != nil {
		haproxy, err = exec.LookPath("/usr/sbin/haproxy") // not on an ordinary user's PATH in Debian
	}
	if err != nil {
		t.Fatalf("%v; run make tools", err)
	}
	d := &deployment{server.StartCluster(t, 3, "--head-size", "4MiB"), t, server.FreeAddress()}
	one, two := server.Start(t, d.AddGateway()), server.Start(t, d.AddGateway())
	d.leader()
	d.must(d.Gateways.AwaitReady())
	config := filepath.Join(d.Dir, "haproxy.cfg")
	d.must(os.WriteFile(config, fmt.Appendf(nil, haproxyConfig, d.balancer, one.Address, two.Address), 0o600))
	balancer := &server.Process{Name: "haproxy", Binary: haproxy, Args: []string{"-db", "-f", config}, Address: d.balancer}
	balancer.Cleanup(t)
	d.must(balancer.Launch())
	d.must(balancer.AwaitReady())
	return d
}

func (d *deployment) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// leader waits until all three nodes can vote, and returns the leader.
func (d *deployment) leader() *server.Process {
	leader, err := d.AwaitLeader(d.t.Context())
	d.must(err)
	return leader
}

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// cluster operates a cluster through the parley command. Node i has the data directory nodeDir(i).
type cluster struct{ *server.Cluster }

// newCluster returns nodes that are not started yet: one for each address, and count more.
func newCluster(t *testing.T, dir string, count int, addresses []string, flags ...string) cluster {
	t.Helper()
	c, err := server.NewCluster(dir)
	must(t, err)
	t.Cleanup(c.Close)
	c.Peers = addresses
	c.AddNodes(count, slices.Concat(storeFlags, flags)...)
	return cluster{c}
}

func nodeDir(i int) string { return fmt.Sprint("node", i+1) }

func (c cluster) api(i int) *api { return apiOf(c.Nodes[i]) }

func (c cluster) initArgs(i int) []string {
	return c.tool("init", "--data", nodeDir(i), "--cluster-listen", c.Peers[i], "--head-size", "1MiB", "--media-store", c.Media)
}

// start starts nodes without waiting until they are ready.
func (c cluster) start(t *testing.T, nodes ...int) {
	t.Helper()
	for _, i := range nodes {
		server.Start(t, c.Nodes[i])
	}
}

// clusterStatus is the output of parley cluster status --json.
type clusterStatus struct {
	Cluster, Leader string
	Available       bool
	Reachable       int `json:"reachable_voters"`
	Voters          int
	Nodes           []struct {
		Address, ID, Role, Digest, Release string
		Applied                            uint64
	}
}

// tool returns the arguments of a parley cluster command.
func (c cluster) tool(args ...string) []string {
	return slices.Concat([]string{"cluster"}, args, c.Flags())
}

// status also checks that the exit status agrees with the output.
func (c cluster) status(t *testing.T) (s clusterStatus) {
	t.Helper()
	out, err := command(t, c.Dir, c.tool("status", "--json")...).Command(t.Context()).Output()
	must(t, json.Unmarshal(out, &s))
	if s.Available != (err == nil) {
		t.Fatalf("parley cluster status: exit status %v with %s", err, out)
	}
	return s
}

// awaitVoters waits until the given nodes are the reachable voters of a cluster, and ready.
func (c cluster) awaitVoters(t *testing.T, nodes ...int) (s clusterStatus) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprint("the voters ", nodes), func() bool {
		s = c.status(t)
		return s.Available && s.Reachable == len(nodes)
	})
	for _, i := range nodes {
		must(t, c.Nodes[i].AwaitReady())
	}
	return s
}

// follower returns a running node that does not lead.
func (c cluster) follower(t *testing.T) int {
	t.Helper()
	for _, n := range c.status(t).Nodes {
		if n.Role == "follower" {
			return slices.Index(c.Peers, n.Address)
		}
	}
	t.Fatal("no follower")
	return 0
}

// releasedCluster converts the data directory of 0.1.0, and starts three nodes.
func releasedCluster(t *testing.T) (cluster, *expected) {
	t.Helper()
	dir, want := unpack(t, "0.1.0", "data")
	must(t, os.Rename(filepath.Join(dir, "data"), filepath.Join(dir, nodeDir(0))))
	c := newCluster(t, dir, 3, nil)
	run(t, dir, c.initArgs(0)...)
	c.start(t, 0, 1, 2)
	c.awaitVoters(t, 0, 1, 2)
	return c, want
}

// send posts a message as ann, and returns its sequence number.
func (s *api) send(t *testing.T, conversation, text string) uint64 {
	t.Helper()
	var sent struct{ Seq uint64 }
	s.call(t, s.token(t, "ann"), "POST", conversation+"/messages", `{"text": "`+text+`"}`, &sent)
	return sent.Seq
}

func (s *api) last(t *testing.T, conversation string) uint64 {
	t.Helper()
	var c struct{ Last uint64 }
	s.call(t, s.token(t, "ann"), "GET", conversation, "", &c)
	return c.Last
}

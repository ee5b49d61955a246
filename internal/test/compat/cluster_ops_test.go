package compat

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
)

func TestClusterCommands(t *testing.T) {
	t.Parallel()
	c, want := releasedCluster(t)
	dir := c.Dir

	// Settings come from the command line only.
	config := "retention: 2h\npeers: [" + c.Peers[1] + "]\ncluster-credentials: " + c.Credentials + "\n"
	must(t, os.WriteFile(filepath.Join(dir, "parley.yaml"), []byte(config), 0o600))
	run(t, dir, "cluster", "set", "--edit-window", "2d", "--config", "parley.yaml")
	refused(t, dir, "at least 1h", c.tool("set", "--retention", "5m")...)

	c.AddNodes(1, storeFlags...)
	c.start(t, 3)
	if out := run(t, dir, c.tool("add", c.Peers[3])...); !strings.Contains(out, "the cluster has 4 voters") {
		t.Errorf("add printed %q", out)
	}
	var s clusterStatus
	testenv.Eventually(t, "the transfer", func() bool { // a stalled node is refused, and an election may undo it
		_, err := command(t, dir, c.tool("transfer", c.Peers[3])...).Run(t.Context())
		s = c.awaitVoters(t, 0, 1, 2, 3)
		return err == nil && s.Leader == c.Peers[3]
	})
	testenv.Eventually(t, "equal digests", func() bool {
		s = c.status(t)
		equal := 0
		for _, n := range s.Nodes {
			if n.Digest == "equal" && n.Applied > 0 && n.Release != "" {
				equal++
			}
		}
		return equal == 4
	})
	var settings map[string]string
	must(t, json.Unmarshal([]byte(run(t, dir, c.tool("set", "--json")...)), &settings))
	if settings["edit-window"] != "48h" || settings["retention"] != "0s" {
		t.Errorf("the new leader has the settings %v", settings)
	}

	refused(t, dir, "is not a member", c.tool("remove", "127.0.0.1:1")...)
	for _, n := range s.Nodes {
		if n.Address == c.Peers[3] {
			run(t, dir, c.tool("remove", n.ID)...)
		}
	}
	s = c.awaitVoters(t, 0, 1, 2)
	if s.Voters != 3 || s.Leader == c.Peers[3] {
		t.Errorf("after the leader was removed: %+v", s)
	}
	c.Peers = c.Peers[:3]
	testenv.Eventually(t, "another leader", func() bool {
		before := c.awaitVoters(t, 0, 1, 2).Leader
		_, err := command(t, dir, c.tool("transfer")...).Run(t.Context())
		return err == nil && c.awaitVoters(t, 0, 1, 2).Leader != before
	})
	checkReads(t, c.api(0), want)

	down := c.follower(t)
	c.Nodes[down].Kill()
	up := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == down })
	c.awaitVoters(t, up...)
	refused(t, dir, "would be reachable", c.tool("remove", c.Peers[up[0]])...)
	c.Nodes[up[0]].Kill()
	testenv.Eventually(t, "the loss of the majority", func() bool { return c.status(t).Reachable == 1 })
	refused(t, dir, "no majority: 1 of 3", c.tool("status")...)
}

func TestClusterBackupAndRestore(t *testing.T) {
	t.Parallel()
	c, want := releasedCluster(t)
	dir, conversation, follower := c.Dir, want.Conversations[0].Path, c.follower(t)
	yan, id := connect(t, c.api(0))
	before := incarnationOf(t, yan, id)
	must(t, yan.Close())
	founded := c.status(t).Cluster
	refused(t, dir, "does not support log shipping", "backup", "log", "copies", "--data", nodeDir(follower))

	// These are only in the cluster's log when the follower is asked for its first backup.
	run(t, dir, c.tool("set", "--edit-window", "15m")...)
	key := run(t, dir, "key", "create", "second", "--scope", "users,read", "--data", nodeDir(0))
	doomed := run(t, dir, "key", "create", "doomed", "--scope", "users,read", "--data", nodeDir(0))
	c.api(0).call(t, c.api(0).token(t, "zoe"), "GET", "/v1/conversations", "", new(any))
	first := strings.Fields(run(t, dir, "backup", "create", "copies", "--data", nodeDir(follower)))[1]

	// Another node's backup reports an erasure and a revocation, which also hold for the first backup.
	run(t, dir, "admin", "erase", "zoe", "--url", c.Nodes[0].URL(), "--key", key)
	for line := range strings.Lines(run(t, dir, "key", "list", "--data", nodeDir(0))) {
		if strings.Contains(line, "doomed") {
			run(t, dir, "key", "revoke", strings.Fields(line)[0], "--data", nodeDir(0))
		}
	}
	run(t, dir, "backup", "create", "copies", "--data", nodeDir((follower+1)%3))
	checkRestored := func(s *api) {
		t.Helper()
		for _, q := range []struct {
			key, user string
			status    int
		}{{key, "ann", http.StatusOK}, {key, "zoe", http.StatusNotFound}, {doomed, "ann", http.StatusUnauthorized}} {
			if status, body := request(t, q.key, "GET", s.URL()+"/v1/admin/users/"+q.user, ""); status != q.status {
				t.Errorf("user %s: status %d, want %d: %s", q.user, status, q.status, body)
			}
		}
	}
	run(t, dir, "backup", "restore", "copies", "data", "--backup", first)
	run(t, dir, "verify", "data")
	standalone := serve(t, dir, "--media-store", c.Media)
	checkRestored(standalone)
	checkReads(t, standalone, want)
	must(t, standalone.Stop())

	// All nodes die. A message that is only in their raft logs survives through the backup of one.
	// Only a node that leads after the send is sure to have it.
	seq := c.api(0).send(t, conversation, "the last one")
	leader := -1
	testenv.Eventually(t, "a leader", func() bool {
		leader = slices.Index(c.Peers, c.status(t).Leader)
		return leader >= 0
	})
	c.Nodes.Kill()
	run(t, dir, "backup", "create", "copies", "--data", nodeDir(leader))
	run(t, dir, "verify", nodeDir(leader))
	for i := range c.Nodes {
		must(t, os.RemoveAll(filepath.Join(dir, nodeDir(i))))
	}
	run(t, dir, "backup", "verify", "copies")
	run(t, dir, "backup", "restore", "copies", nodeDir(1))
	c = newCluster(t, dir, 2, nil)
	run(t, dir, c.initArgs(1)...)
	c.start(t, 0, 1)
	if s := c.awaitVoters(t, 0, 1); s.Cluster == founded {
		t.Errorf("the restored cluster has the old ID %s", founded)
	}
	restored := c.api(0)
	checkRestored(restored)
	if last := restored.last(t, conversation); last != seq {
		t.Errorf("the conversation ends at %d, want %d", last, seq)
	}
	checkReads(t, restored, &expected{Attachments: want.Attachments, release: want.release})
	if out := run(t, dir, c.tool("set")...); !strings.Contains(out+"\n", " 15m\n") {
		t.Errorf("the restored cluster has the settings\n%s", out)
	}
	yan, id = connect(t, restored)
	if incarnationOf(t, yan, id) == before {
		t.Error("the restored cluster has the old incarnation")
	}
	run(t, dir, "backup", "create", "copies", "--data", nodeDir(1))
	run(t, dir, "backup", "create", "copies", "--data", nodeDir(0))
}

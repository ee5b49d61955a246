package clustertest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

func (c *cluster) restartWith(n *node, flags ...string) {
	c.kill(n)
	n.Args = append(n.Args, flags...)
	c.start(n)
}

func (c *cluster) awaitStatusText(text string) {
	c.await("the status to say: "+text, func() bool {
		out, _ := c.tool("cluster", "status") // it fails during an election
		return strings.Contains(out, text)
	})
}

func TestNewClusterNeedsOneBackupDirectory(t *testing.T) {
	testenv.LongOnly(t)
	c := newCluster(t)
	for _, n := range c.addNodes(3, "") {
		n.Args = append(n.Args, "--backup-location", t.TempDir())
	}
	c.wantRefusal("--backup-location is a directory that this node does not share")
}

func TestNodesReportWhatTheyDisagreeAbout(t *testing.T) {
	c := newCluster(t)
	c.start(c.addNodes(3, "", "--backup-location", t.TempDir())...)
	c.settle()
	odd := c.followers()[0]
	before := slices.Clone(odd.Args)
	c.restartWith(odd, "--backup-location", t.TempDir(), "--erase-within", "77h")
	for _, n := range c.nodes {
		c.awaitReason(n, "/healthz", "do not share the directory of --backup-location")
		c.awaitReason(n, "/healthz", "disagree about --erase-within")
	}
	c.awaitStatusText("degraded")
	c.awaitStatusText("disagree about --erase-within")
	odd.Args = before
	c.restartWith(odd)
	for _, n := range c.nodes {
		c.await(n.Name+" to report no breach", func() bool {
			breaches, err := n.Metric("parley_config_breaches")
			return err == nil && breaches == 0
		})
	}
}

func TestClusterEncryptsOnceAllNodesCan(t *testing.T) {
	testenv.LongOnly(t)
	d, c := startUnattended(t, startS3(t).URL("backups"), 2)
	keys := filepath.Join(t.TempDir(), "backup.key")
	_, err := d.run(c.nodes[0], "backup", "keygen", keys)
	c.must(err)
	for _, n := range c.nodes[:2] {
		c.restartWith(n, "--backup-key-file", keys)
		c.settleShards()
	}
	c.leadShard(0, c.nodes[0].Peer)
	c.awaitReason(c.nodes[0], "/healthz", "not encrypted with the last key")
	c.awaitReason(c.nodes[2], "/healthz", "disagree about --backup-key-file")
	_, err = d.run(c.nodes[1], "backup", "create", d.location, "--data", c.nodes[1].Data, "--backup-key-file", keys)
	if err == nil || !strings.Contains(err.Error(), "the log is shipped there without it") {
		t.Errorf("a command with a key that a node lacks: %v", err)
	}
	d.awaitRestorable(c) // without the key

	c.restartWith(c.nodes[2], "--backup-key-file", keys)
	c.await("an encrypted backup", func() bool {
		out, err := d.run(c.nodes[0], "backup", "list", d.location, "--backup-key-file", keys)
		return err == nil && strings.Contains(out, "KEY")
	})
	sends := d.loseAll(c)
	c.setFlags("--backup-key-file=")
	c.wantRefusal("set --backup-key-file")
	c.setFlags("--backup-key-file", keys)
	c.start(c.nodes...)
	c.settleShards()
	d.current.Store(c)
	d.wantAcknowledged(c, sends)
}

func TestNewClusterWritesNoPlaintextIfOneNodeHasAKey(t *testing.T) {
	testenv.LongOnly(t)
	c, location, keys := newCluster(t), t.TempDir(), filepath.Join(t.TempDir(), "backup.key")
	_, err := server.Run(t.Context(), "backup", "keygen", keys)
	c.must(err)
	nodes := c.addNodes(3, "", "--backup-location", location, "--backup-every", "1h")
	nodes[2].Args = append(nodes[2].Args, "--backup-key-file", keys)
	c.start(nodes...)
	c.settle()
	for _, n := range nodes {
		c.leadShard(0, n.Peer)
		c.awaitReason(n, "/healthz", "there is no backup yet")
	}
}

func TestServerReportsBreaches(t *testing.T) {
	c, dir := newCluster(t), t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	p := server.Serve(in("data"))
	for _, p := range []*server.Process{p, server.Serve(in("stranger"))} {
		c.must(server.Start(t, p).Stop())
	}
	for _, args := range [][]string{
		{"keygen", in("key")},
		{"create", in("encrypted"), "--data", p.Data, "--backup-key-file", in("key")},
		{"create", in("foreign"), "--data", in("stranger")},
	} {
		_, err := server.Run(t.Context(), append([]string{"backup"}, args...)...)
		c.must(err)
	}
	c.must(os.WriteFile(in("file"), nil, 0o600))
	for want, flags := range map[string][]string{
		"--backup-key-file is not set": {in("encrypted")},
		"belongs to another server":    {in("foreign")},
		"is not a directory":           {in("file/backups")},
		"--archive-keep":               {in("new"), "--archive", in("archive"), "--backup-every", "1h", "--backup-keep-monthly", "12"},
	} {
		p := server.Start(t, server.Serve(p.Data, append([]string{"--backup-location"}, flags...)...))
		c.await(want, func() bool {
			var body strings.Builder
			err := server.Request(t.Context(), server.Web, "GET", p.URL()+"/readyz", "", "", &body)
			return err == nil && strings.Contains(body.String(), `"degraded"`) && strings.Contains(body.String(), want)
		})
		p.Kill()
	}
}

package clustertest

import (
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// startWithLog starts three nodes that ship the logs of two shards to a directory, and writers for a room in each.
func startWithLog(t *testing.T) (*disaster, *cluster) {
	d := &disaster{t: t, location: t.TempDir()}
	c := d.newCluster(3, "--shards", "2")
	c.start(c.nodes...)
	c.settleShards()
	d.balancer = c.listen("127.0.0.1:0", func(conn net.Conn) {
		if c := d.current.Load(); c != nil {
			balance(conn, c.nodes)
		}
	}).Addr().String()
	d.current.Store(c)
	names := []string{"ann", "bob"}
	for _, name := range names {
		c.signIn(d.balancer, name)
		d.writers = append(d.writers, d.open(name, nil))
	}
	for _, r := range evenShards(2) {
		d.rooms = append(d.rooms, c.signIn(d.balancer, "owner").createIn(r, names...))
	}
	c.backUp(c.nodes[0], d.location)
	return d, c
}

// stopAtOnce sends SIGTERM to all nodes before it waits for any.
func (c *cluster) stopAtOnce(nodes ...*node) {
	for _, n := range nodes {
		c.must(n.Signal(syscall.SIGTERM))
	}
	for _, n := range nodes {
		c.must(n.Exits(0))
	}
	c.kill(nodes...)
}

func (d *disaster) wantAcknowledged(c *cluster, sends []send) {
	defer strict.Check(d.t)
	stored, acknowledged := d.converge(c), 0
	for _, s := range sends {
		if s.seq == 0 {
			continue
		}
		acknowledged++
		if stored[s.place] != s.text {
			d.t.Errorf("the cluster has %q in the place of %+v", stored[s.place], s)
		}
	}
	d.t.Logf("checked %d acknowledged messages", acknowledged)
}

// restoreLatest runs the manual's command for a restore on all nodes, and returns its output.
func (d *disaster) restoreLatest(c *cluster) string {
	const line = "sudo -u parley parley cluster restore s3://chat-backup/parley --config /etc/parley/parley.yaml"
	return d.runLine(c, c.nodes, line, time.Time{})
}

// TestRestoreAfterCleanStop stops all nodes under load, and restores onto new ones. Every round must keep all messages.
// The restore cannot confirm that if a stopping node has just won an election, so only one round must say so.
func TestRestoreAfterCleanStop(t *testing.T) {
	testenv.LongOnly(t)
	confirmed := false
	for round := 0; round < 10 && !confirmed && !t.Failed(); round++ {
		t.Run("round", func(t *testing.T) {
			confirmed = strings.Contains(restoreAfterCleanStop(t), "log      ends with a graceful stop")
		})
	}
	if !confirmed {
		t.Error("no restore says that the log ends with a graceful stop")
	}
}

// restoreAfterCleanStop returns the output of the restore.
func restoreAfterCleanStop(t *testing.T) string {
	d, c := startWithLog(t)
	stop := d.load(c)
	for range 20 {
		d.progress(c)
	}
	c.stopAtOnce(c.nodes...)
	d.current.Store(nil)
	stop()
	sends := d.sends()

	c = d.newCluster(3)
	out := d.restoreLatest(c)
	c.start(c.nodes...)
	c.settleShards()
	d.current.Store(c)
	d.wantAcknowledged(c, sends)
	return out
}

// TestRecoverPastStaleDisk loses two disks while the third node is down, and follows the manual.
func TestRecoverPastStaleDisk(t *testing.T) {
	testenv.LongOnly(t)
	d, c := startWithLog(t)
	lost, stale := c.nodes[:2], c.nodes[2]
	stop := d.load(c)
	d.progress(c)
	c.terminate(stale)
	for range 5 {
		d.progress(c)
	}
	stop()
	sends := d.sends()
	d.current.Store(nil)
	c.stopAtOnce(lost...)
	for _, n := range lost {
		c.must(os.RemoveAll(n.Data))
	}
	c.start(c.nodes...)

	steps := pageCommands(t, "Losing a shard")
	c.dryRun("Compared: the replica on "+stale.Peer, steps[0]...)
	c.dryRun("Compared: the backup at "+d.location, append(steps[0], "--from", d.location)...)
	for _, step := range []string{"restoring shard", "recovering shard"} {
		c.interruptRecovery(step)
		c.kill(stale)
		c.start(stale)
	}
	c.dryRun("continues from the replica on "+stale.Peer, steps[0]...)
	t.Log(c.mustTool(steps[1]...))
	for _, s := range c.settleShards() {
		c.compareDigests(s)
	}
	d.current.Store(c)
	d.wantAcknowledged(c, sends)
}

package clustertest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func startS3(t *testing.T) *s3test.Server {
	s3, err := s3test.Start(filepath.Join(t.TempDir(), "s3"), s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s3.Close() })
	return s3
}

// startUnattended starts three nodes that have --restore-from from their first day, and writers for a room in each shard.
func startUnattended(t *testing.T, location string, shards int, flags ...string) (*disaster, *cluster) {
	d := &disaster{t: t, location: location}
	c := d.newCluster(3, append(flags, "--shards", fmt.Sprint(shards), "--backup-every", "1h", "--restore-from", location)...)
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
	for _, r := range evenShards(shards) {
		d.rooms = append(d.rooms, c.signIn(d.balancer, "owner").createIn(r, names...))
	}
	d.awaitRestorable(c)
	return d, c
}

func (d *disaster) backups(c *cluster) []string {
	out, err := d.run(c.nodes[0], "backup", "list", d.location)
	c.must(err)
	return slices.DeleteFunc(strings.Split(out, "\n"), func(line string) bool { return !strings.HasPrefix(line, "2") })
}

// awaitRestorable waits until the location has a backup, and a log from there to the present.
func (d *disaster) awaitRestorable(c *cluster) {
	now := time.Now()
	c.await("a backup that the log continues", func() bool {
		out, err := d.run(c.nodes[0], "backup", "list", d.location)
		c.must(err)
		_, text, _ := strings.Cut(out, "shipped until ")
		until, err := time.Parse(time.RFC3339, strings.TrimSpace(text)) // a gap is noted after it
		return err == nil && until.After(now)
	})
}

// loseAll sends some messages, stops all nodes gracefully and deletes their data.
func (d *disaster) loseAll(c *cluster) []send {
	stop := d.load(c)
	d.progress(c)
	d.progress(c)
	c.stopAtOnce(c.nodes...)
	stop()
	d.destroy(c)
	return d.sends()
}

// awaitUnready waits until a node is alive and not ready, for a reason.
func (c *cluster) awaitUnready(n *node, why string) {
	c.await(n.Name+" to say: "+why, func() bool {
		status, ok := errors.AsType[*server.StatusError](n.Ready())
		return ok && status.Code == http.StatusServiceUnavailable && strings.Contains(status.Body, why) &&
			server.Request(c.t.Context(), server.Web, http.MethodGet, n.URL()+"/healthz", "", "", nil) == nil
	})
}

func (c *cluster) setFlags(flags ...string) {
	for _, n := range c.nodes {
		n.Args = append(n.Args, flags...)
	}
}

// wantRefusal starts all nodes, each of which must exit with a cause.
func (c *cluster) wantRefusal(cause string) {
	c.start(c.nodes...)
	for _, n := range c.nodes {
		c.must(n.Exits(1))
		_, err := n.AwaitLog(cause)
		c.must(err)
	}
	c.kill(c.nodes...)
}

func phaseOf(n *node) restore.Phase {
	phase, _ := restore.PhaseOf(n.Data) // the caller asks again
	return phase
}

// TestRestoreAtStart loses all disks again and again, and changes nothing but settings.
func TestRestoreAtStart(t *testing.T) {
	testenv.LongOnly(t)
	s3 := startS3(t)
	d, c := startUnattended(t, s3.URL("backups"), 4)
	sends := d.loseAll(c)

	c.setFlags("--restore-from=")
	c.wantRefusal("set --restore-from")
	c.setFlags("--restore-from", d.location)

	// Nothing begins without the last node, or without the location.
	c.start(c.nodes[:2]...)
	c.awaitUnready(c.nodes[0], "waiting for its peers")
	c.must(s3.Kill())
	c.start(c.nodes[2])
	c.awaitUnready(c.nodes[0], "waiting for the backup location")
	c.terminate(c.nodes[1])
	c.must(s3.Restart())
	c.start(c.nodes[1])

	// Each node is killed or stopped in each phase that it is caught in.
	for _, phase := range []restore.Phase{restore.Due, restore.Planned, restore.Planned, restore.Committed} {
		for _, i := range rand.Perm(3) {
			n := c.nodes[i]
			c.await(fmt.Sprint(n.Name, " to reach phase ", phase), func() bool { return phaseOf(n) >= phase || c.ready(n) || isRestored(n) })
			if t.Logf("interrupting %s in phase %d", n.Name, phaseOf(n)); phase == restore.Due {
				// A node that has already been restored and has led fails a stop that precedes a backup which its log continues.
				logged := len(n.Log.String())
				if err := n.Stop(); err != nil && !strings.Contains(n.Log.String()[logged:], "until the cluster has made") {
					t.Fatal(err)
				}
			}
			c.kill(n)
			c.start(n)
		}
	}
	c.settleShards()
	d.current.Store(c)
	d.wantAcknowledged(c, sends)
	d.awaitRestorable(c)

	// The restored cluster ships its log, and can go back to a time.
	chosen := time.Now()
	stop := d.load(c)
	d.progress(c)
	stop()
	sends = d.loseAll(c)
	c.setFlags("--restore-to", chosen.UTC().Format(time.RFC3339Nano))
	c.start(c.nodes...)
	c.settleShards()
	d.current.Store(c)
	d.awaitRestorable(c)
	stored := d.converge(c)
	for _, s := range sends {
		if s.seq != 0 && s.called.After(chosen) && stored[s.place] == s.text {
			t.Fatalf("after a restore to %v, the cluster has %+v", chosen, s)
		}
	}

	c.stopAtOnce(c.nodes...)
	d.destroy(c)
	c.wantRefusal("would discard the backups")
}

func isRestored(n *node) bool {
	_, err := os.Stat(filepath.Join(n.Data, restore.StateFile))
	return err == nil && phaseOf(n) == restore.None
}

// TestRestoreSettingIsHarmless wipes some nodes of a cluster that has --restore-from, and at last all, one after the other.
func TestRestoreSettingIsHarmless(t *testing.T) {
	testenv.LongOnly(t)
	d, c := startUnattended(t, startS3(t).URL("backups"), 1)
	stop := d.load(c)
	d.progress(c)
	stop()
	id := func() string {
		status, err := c.Client.Status(t.Context())
		c.must(err)
		return status.Cluster.String()
	}
	wipe := func(nodes ...*node) {
		for _, n := range nodes {
			c.must(os.RemoveAll(n.Data))
		}
	}
	before := id()

	// One is wiped, and starts while the others are down.
	c.stopAtOnce(c.nodes...)
	wipe(c.nodes[0])
	c.start(c.nodes[0])
	c.awaitUnready(c.nodes[0], "waiting for its peers")
	c.start(c.nodes[1:]...)
	if c.settle(); id() != before {
		t.Fatal("the cluster was replaced")
	}
	d.awaitRestorable(c)

	// Two are wiped.
	sends := d.sends()
	d.current.Store(nil)
	c.stopAtOnce(c.nodes...)
	wipe(c.nodes[:2]...)
	c.start(c.nodes...)
	for _, n := range c.nodes[:2] {
		_, err := n.AwaitLog("not restoring.*parley cluster recover")
		c.must(err)
	}

	// The third follows, while they run.
	c.kill(c.nodes[2])
	wipe(c.nodes[2])
	c.start(c.nodes[2])
	d.awaitRestorable(c)
	c.settleShards()
	d.current.Store(c)
	d.wantAcknowledged(c, sends)
}

// TestScheduleFollowsTheLeader kills the node that makes the backups.
func TestScheduleFollowsTheLeader(t *testing.T) {
	testenv.LongOnly(t)
	d := &disaster{t: t, location: startS3(t).URL("backups")}
	c := d.newCluster(3, "--backup-every", "3s", "--backup-keep-last", "2")
	c.start(c.nodes...)
	leader := c.settle()
	c.await("a backup", func() bool { return len(d.backups(c)) > 0 })
	c.kill(leader)
	killed := time.Now()
	for _, n := range c.nodes {
		c.await(n.Name+" to report later backups", func() bool {
			newest, err := n.Metric("parley_backup_newest_seconds")
			return n == leader || (err == nil && int64(newest) > killed.Unix()+6)
		})
	}
	c.await("the older backups to be pruned", func() bool { return len(d.backups(c)) == 2 })
	_, err := d.run(leader, "backup", "verify", d.location)
	c.must(err)
}

// TestStandaloneRestoresAtStart does without a shell beside a server with gateway processes.
func TestStandaloneRestoresAtStart(t *testing.T) {
	testenv.LongOnly(t)
	c, location, data := newCluster(t), startS3(t).URL("backups"), filepath.Join(t.TempDir(), "data")
	p := server.Start(t, server.Serve(data, "--gateways", "1", "--partitions", fmt.Sprint(partitions),
		"--backup-location", location, "--backup-every", "1h", "--restore-from", location))
	_, err := p.AwaitLog("made a scheduled backup")
	c.must(err)
	c.signIn(p.Address, "ann")
	room := c.signIn(p.Address, "owner").createIn(evenShards(1)[0], "ann")
	_, err = (&server.Process{Args: []string{"backup", "create", location, "--data", data}}).Run(t.Context())
	c.must(err)
	_, err = (&server.Process{Args: []string{"backup", "log", location, "--data", data, "--once"}}).Run(t.Context())
	if !strings.Contains(fmt.Sprint(err), "a server with --backup-location does that itself") {
		t.Errorf("a second shipper: %v", err)
	}
	for range 2 {
		last := c.signIn(p.Address, "owner").say(room, "before").seq
		c.must(errors.Join(p.Stop(), os.RemoveAll(data), p.Start()))
		_, err = p.AwaitLog("made a scheduled backup")
		c.must(err)
		if next := c.signIn(p.Address, "owner").say(room, "after").seq; next != last+1 {
			t.Fatalf(strict.Marker+"message %d follows message %d", next, last)
		}
	}
}

// A directory that was rolled back cannot ship its log, and the supervisor's exit status must say so.
func TestSupervisorReportsAFailedStop(t *testing.T) {
	c, data, older := newCluster(t), filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "older")
	p := server.Start(t, server.Serve(data, "--gateways", "1", "--partitions", fmt.Sprint(partitions),
		"--backup-location", t.TempDir(), "--backup-every", "1h"))
	_, err := p.AwaitLog("made a scheduled backup")
	c.must(err)
	c.signIn(p.Address, "ann")
	room := c.signIn(p.Address, "owner").createIn(evenShards(1)[0], "ann")
	c.must(errors.Join(p.Stop(), os.CopyFS(older, os.DirFS(data)), p.Start()))
	c.signIn(p.Address, "owner").say(room, "lost")
	c.must(errors.Join(p.Stop(), os.RemoveAll(data), os.Rename(older, data), p.Start()))
	c.must(errors.Join(p.Signal(syscall.SIGTERM), p.Exits(1)))
	_, err = p.AwaitLog("cannot ship the end of the log")
	c.must(err)
}

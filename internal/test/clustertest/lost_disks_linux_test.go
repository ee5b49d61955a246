package clustertest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// diskLoss is one way of losing disks among three nodes. Node 0 leads the first shard and node 1 the second,
// so each of them stands for a leader and for a current follower at once. Node 2 follows both.
//
// Messages are sent in three rounds.
type diskLoss struct {
	name    string
	lost    []int
	stale   int    // the first round that node 2 misses; 0 for none
	shipped [2]int // the last round in the log of each shard
}

var diskLosses = []diskLoss{
	{"one disk, and both survivors are current", []int{0}, 0, [2]int{1, 1}},
	{"one disk, and a survivor is stale", []int{0}, 2, [2]int{1, 3}},
	{"the disk of a stale node", []int{2}, 2, [2]int{1, 3}},
	{"two disks, and the survivor is current", []int{1, 2}, 2, [2]int{1, 2}},
	{"two disks, and the log is level with the survivor", []int{1, 2}, 2, [2]int{3, 3}},
	{"two disks, and the log is ahead of a stale survivor", []int{0, 1}, 2, [2]int{3, 2}},
	{"two disks, and the log is ahead in one shard only", []int{0, 1}, 3, [2]int{1, 3}},
	{"three disks", []int{0, 1, 2}, 0, [2]int{3, 2}},
}

// TestEveryLossOfDisks follows the table at the top of docs/operate/recovery.md, and expects every message that a
// surviving disk or the log had.
func TestEveryLossOfDisks(t *testing.T) {
	testenv.LongOnly(t)
	for _, loss := range diskLosses {
		for _, startEmpty := range []bool{false, true} {
			for shards := 1; shards <= 2; shards++ {
				// A cluster of one shard has no placement plan, so its lost nodes return in another way.
				if (shards == 1 && (!startEmpty || len(loss.lost) != 2)) || (len(loss.lost) == 3 && !startEmpty) {
					continue
				}
				t.Run(fmt.Sprintf("%s/empty=%t/shards=%d", loss.name, startEmpty, shards), func(t *testing.T) {
					loss.run(t, shards, startEmpty)
				})
			}
		}
	}
}

func (l diskLoss) run(t *testing.T, shards int, startEmpty bool) {
	d := &disaster{t: t, location: t.TempDir()}
	c := d.newCluster(3, "--shards", fmt.Sprint(shards))
	c.start(c.nodes...)
	settle := func() {
		if shards == 1 {
			c.settle()
		} else {
			c.settleShards()
		}
	}
	settle()
	c.signIn(c.nodes[0].Address, "ann")
	owner := c.signIn(c.nodes[0].Address, "owner")
	for i, r := range evenShards(shards) {
		d.rooms = append(d.rooms, owner.createIn(r, "ann"))
		c.leadShard(r.From, c.nodes[i].Peer)
	}
	c.backUp(c.nodes[0], d.location)

	// The log of a shard falls behind by losing its later pieces.
	lists := t.TempDir()
	for round := 1; round <= 3; round++ {
		if round == l.stale {
			d.awaitLevel(c, shards)
			c.kill(c.nodes[2])
		}
		for _, room := range d.rooms {
			owner.say(room, fmt.Sprint("round ", round))
		}
		if slices.Contains(l.shipped[:shards], round) {
			d.awaitShipped(c)
			d.keepLog(c, filepath.Join(lists, fmt.Sprint(round)))
		}
	}
	var lost, survivors []*node
	for i, n := range c.nodes {
		if slices.Contains(l.lost, i) {
			lost = append(lost, n)
		} else {
			survivors = append(survivors, n)
		}
	}
	c.kill(lost...)
	for _, n := range lost {
		c.must(os.RemoveAll(n.Data))
	}
	for i, r := range evenShards(shards) {
		d.revertLog(c, filepath.Join(lists, fmt.Sprint(l.shipped[i])), fmt.Sprintf("%05d", r.From))
	}

	if l.stale != 0 && !slices.Contains(l.lost, 2) {
		c.start(c.nodes[2])
	}
	switch len(lost) {
	case 1: // every shard elects a leader
		if startEmpty {
			c.start(lost...)
		}
	case 2:
		if startEmpty {
			c.start(lost...)
		}
		steps := pageCommands(t, "Losing a shard")
		c.await("a dry run with all shards", func() bool {
			out, err := c.tool(steps[0]...)
			return err == nil && strings.Count(out, "Compared: the backup") == shards
		})
		t.Log(c.mustTool(steps[1]...))
	default:
		c = d.newCluster(3)
		if !strings.Contains(d.restoreLatest(c), "may be missing") {
			d.t.Error("the restore does not say that messages may be missing")
		}
		c.start(c.nodes...)
		survivors = c.nodes
	}
	if startEmpty {
		settle()
	}

	reader := c.signIn(survivors[0].Address, "owner")
	for i, room := range d.rooms {
		reader.say(room, "afterwards")
		want := []string{"round 1", "round 2", "round 3"}[:max(l.shipped[i], l.onDisk())]
		if got := reader.texts(room); !slices.Equal(got, append(want, "afterwards")) {
			t.Errorf(strict.Marker+"shard %d of %d has %q, want %q", i+1, shards, got, want)
		}
	}
}

// onDisk returns the last round that a surviving disk has.
func (l diskLoss) onDisk() int {
	switch {
	case len(l.lost) == 3:
		return 0
	case slices.Equal(l.lost, []int{0, 1}):
		return l.stale - 1
	}
	return 3
}

// awaitLevel waits until all replicas have what was sent.
func (d *disaster) awaitLevel(c *cluster, shards int) {
	for _, r := range evenShards(shards) {
		c.await("all replicas to apply their logs", func() bool {
			var commits []uint64
			for _, a := range c.Client.Shard(r.From).Ask(c.t.Context(), c.Peers) {
				if a.Err != nil {
					return false
				}
				commits = append(commits, a.Status.Commit)
			}
			return slices.Min(commits) == slices.Max(commits)
		})
	}
}

// awaitShipped waits until the location has what was acknowledged.
func (d *disaster) awaitShipped(c *cluster) {
	now := time.Now()
	location, err := object.Open(d.location)
	c.must(err)
	defer func() { _ = location.Close() }()
	b, err := backup.Read(c.t.Context(), location, "")
	c.must(err)
	c.await("the log to be shipped", func() bool {
		until, _, err := b.Shipped(c.t.Context(), location)
		return err == nil && until.After(now)
	})
}

func (d *disaster) logPieces(c *cluster, shard string) []string {
	pieces, err := filepath.Glob(filepath.Join(d.location, "shard-log", "*", shard, "*"))
	c.must(err)
	return pieces
}

// keepLog writes the names of the shipped pieces to a file.
func (d *disaster) keepLog(c *cluster, file string) {
	c.must(os.WriteFile(file, []byte(strings.Join(d.logPieces(c, "0*"), "\n")), 0o600))
}

// revertLog deletes the pieces of a shard that keepLog has not seen.
func (d *disaster) revertLog(c *cluster, file, shard string) {
	kept, err := os.ReadFile(file)
	c.must(err)
	for _, piece := range d.logPieces(c, shard) {
		if !slices.Contains(strings.Split(string(kept), "\n"), piece) {
			c.must(os.RemoveAll(piece))
		}
	}
}

// texts returns those of a small room, in order.
func (u caller) texts(room parley.ConversationID) (all []string) {
	var page struct {
		Messages []struct {
			Seq  int
			Text string
		}
	}
	u.must(fmt.Sprintf("GET /conversations/%v/messages?limit=100", room), "", &page)
	bySeq := make([]string, 100)
	for _, m := range page.Messages {
		bySeq[m.Seq] = m.Text
	}
	return slices.DeleteFunc(bySeq, func(text string) bool { return text == "" })
}

package clustertest

import (
	"bytes"
	"context"
	secure "crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestGrowWithKills grows a cluster while its nodes and the commands are killed.
func TestGrowWithKills(t *testing.T) {
	testenv.LongOnly(t)
	grow(t, 8)
}

// TestGrowPauses does the same without kills. With -v it prints how long conversations pause.
func TestGrowPauses(t *testing.T) {
	testenv.LongOnly(t)
	grow(t, 0)
}

// grow goes from one shard on three nodes to four on six, and drains a node. Each of the three
// commands is interrupted up to kills times.
func grow(t *testing.T, kills int) {
	c, flags := newCluster(t), []string{"--events", "--erase-within", "1m"}
	c.start(c.addNodes(3, "", flags...)...)
	c.settleShards()
	backend := c.backend(c.nodes[0].Address)
	events := backend.follow("now")
	secret, author := secure.Text(), c.signIn(c.nodes[1].Address, "author")
	c.signIn(c.nodes[1].Address, "reader")
	author.must("PATCH /profile", `{"name":"`+secret+`"}`, nil)
	var secrets []place
	for _, r := range evenShards(4) {
		secrets = append(secrets, author.say(author.createIn(r, "reader"), secret))
	}
	l := c.startLoad(4, evenShards(4), c.nodes...)
	periods := []period{during("before", func() {
		time.Sleep(10 * time.Second)
		c.flowing(l, l.rooms)
	})}
	member := caller{c, c.nodes[2].Address, l.users[0].token}
	before := member.fullSync("")

	drained := c.nodes[rand.IntN(3)]
	c.join(c.addNodes(3, "", flags...))
	var shards []placement.State
	for _, args := range [][]string{{"split", "--into", "4"}, {"rebalance"}, {"drain", drained.Peer}} {
		if args[0] == "drain" && c.checkAbsent(drained, secret) == nil {
			t.Fatalf("%s does not have the text before it is drained", drained.Name)
		}
		periods = append(periods, during(args[0], func() {
			c.interrupt(l, kills, append([]string{"cluster"}, args...))
			shards = c.settleShards()
			c.flowing(l, l.rooms)
		}))
		for _, n := range c.nodes {
			holds := slices.DeleteFunc(slices.Clone(shards), func(s placement.State) bool { return !slices.Contains(s.Replicas, n.Peer) })
			if len(shards) != 4 || (args[0] == "rebalance" && len(holds) != 2) || (args[0] == "drain" && n == drained && len(holds) != 0) {
				t.Fatalf("after %v, %s holds %d of the shards %+v", args, n.Name, len(holds), shards)
			}
		}
	}
	backend.erase("author")
	c.finish(l)
	if kills == 0 {
		for _, p := range periods {
			c.reportLatency(l, p, func(*user) bool { return true })
		}
	}

	if !maps.Equal(c.awaitEvents(events, l), c.awaitEvents(backend.follow(events.start), l)) {
		t.Error("events have other IDs when they are read again with the cursor from before the splits")
	}
	if since, all := member.fullSync(before.cursor), member.fullSync(""); !maps.Equal(since.last, all.last) || len(all.last) != len(l.rooms) {
		t.Errorf("a sync with the cursor from before the splits returns %+v, and a full one %+v", since, all)
	}
	for _, p := range secrets {
		backend.checkDeleted(p)
	}
	for _, n := range c.nodes {
		c.awaitErased(n, secret)
	}
}

// interrupt runs a command to its end. Before that it runs it up to kills times, and kills it and a node at a random step.
func (c *cluster) interrupt(l *load, kills int, args []string) {
	for range kills {
		ctx, kill := context.WithCancel(c.t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			defer kill()
			_, _ = c.Run(ctx, args...) // the last run must succeed
		})
		var r *placement.Report
		c.await("the plan to be stored", func() bool { r = c.plan(); return (r != nil && r.Pending) || ctx.Err() != nil })
		time.Sleep(rand.N(200 * time.Millisecond))
		victim := anyNode(c)
		r = c.plan()
		if r != nil && len(r.Steps) > 0 && rand.IntN(4) > 0 { // mostly one that has a part in the step
			step := r.Steps[0]
			leader, _ := c.Client.Shard(step.Shard).Leader()
			if i := slices.Index(c.Peers, []string{step.Node, leader.Address}[rand.IntN(2)]); i >= 0 {
				victim = c.nodes[i]
			}
		}
		kill()
		victim.broken.Store(true)
		c.kill(victim)
		running.Wait()
		if r != nil {
			c.t.Logf("%s killed %s and the command %s, with %d steps left", time.Now().Format("15:04:05.000"), victim.Name, args[1], len(r.Steps))
		}
		if rand.IntN(2) == 0 {
			c.progress(l)
		}
		c.start(victim)
		c.await(victim.Name+" to be ready", func() bool { return c.ready(victim) })
		victim.broken.Store(false)
		victim.healthy.Store(true)
		if r != nil && !r.Pending {
			break
		}
	}
	c.mustTool(args...)
}

// erase erases a user with their messages.
func (u caller) erase(name string) {
	for cursor := ""; ; {
		var reply struct{ Cursor string }
		err := u.call(u.c.t.Context(), "DELETE /admin/users/"+name+"?messages=true&cursor="+url.QueryEscape(cursor), "", &reply)
		if status, ok := errors.AsType[*server.StatusError](err); (ok && status.Code == 404) || (err == nil && reply.Cursor == "") {
			return // a 404 follows an attempt whose reply was lost
		} else if isFinal(err) {
			u.c.t.Fatalf("erasing %s: %v", name, err)
		} else if err == nil {
			cursor = reply.Cursor
		}
		time.Sleep(sendInterval)
	}
}

// checkDeleted waits until a message is deleted.
func (u caller) checkDeleted(p place) {
	u.c.t.Helper()
	u.c.await("an erased user's message to be deleted", func() bool {
		var page struct {
			Messages []struct {
				Seq     parley.Seq
				Deleted bool
			}
		}
		u.must("GET /admin/conversations/"+p.room.String()+"/messages", "", &page)
		for _, m := range page.Messages {
			if m.Seq == p.seq {
				return m.Deleted
			}
		}
		return false
	})
}

// awaitErased waits until a text is in no file of a node.
func (c *cluster) awaitErased(n *node, text string) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute + patience); ; time.Sleep(time.Second) {
		if err := c.checkAbsent(n, text); err == nil {
			return
		} else if time.Now().After(deadline) {
			c.t.Fatalf("%s still has the erased text: %v", n.Name, err)
		}
	}
}

// checkAbsent returns an error if a text is in a file of a node, whether plain or compressed.
func (c *cluster) checkAbsent(n *node, text string) error {
	if files := filesWith(c, n.Data, text); len(files) > 0 {
		return fmt.Errorf("it is in %v", files)
	}
	if report, err := server.Run(c.t.Context(), "tier", "verify", "--deep", text, "--data", n.Data); err != nil {
		return fmt.Errorf("%w\n%s", err, report)
	}
	return nil
}

// filesWith lists the files below a directory, which may be in use, that contain a text.
func filesWith(c *cluster, dir, text string) (found []string) {
	c.must(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = os.ReadFile(path)
		}
		if bytes.Contains(content, []byte(text)) {
			found = append(found, path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	}))
	return found
}

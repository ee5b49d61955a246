package clustertest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

const (
	restoredShards = 8
	lostMax        = 5 * time.Second
)

// disaster is clients that outlive their clusters.
type disaster struct {
	t        *testing.T
	location string
	current  atomic.Pointer[cluster] // nil while clients reach none
	balancer string
	rooms    []parley.ConversationID
	writers  []*writer
}

// writer is a client of the Go SDK that records its sends.
type writer struct {
	*client.Client
	mu      sync.Mutex // guards below
	sends   map[uint64]*send
	stopped error
}

// TestRestoreCluster destroys a cluster under load, and follows the manual to restore it from S3: once to
// the latest time, and once to a second before an erasure.
func TestRestoreCluster(t *testing.T) {
	testenv.LongOnly(t)
	s3, err := s3test.Start(filepath.Join(t.TempDir(), "s3"), s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s3.Close() })
	d := &disaster{t: t, location: s3.URL("backups")}
	c := d.newCluster(4, "--shards", fmt.Sprint(restoredShards/2))
	d.balancer = c.listen("127.0.0.1:0", func(conn net.Conn) {
		if c := d.current.Load(); c != nil {
			balance(conn, c.nodes)
		}
	}).Addr().String()
	c.start(c.nodes...)
	c.settleShards()
	d.current.Store(c)

	names := []string{"ann", "bob", "cy", "erased"}
	admin, erased := c.backend(d.balancer), c.signIn(d.balancer, "erased")
	for _, name := range names[:3] {
		c.signIn(d.balancer, name)
		d.writers = append(d.writers, d.open(name, nil))
	}
	for _, r := range evenShards(restoredShards) {
		d.rooms = append(d.rooms, c.signIn(d.balancer, "owner").createIn(r, names...))
		erased.say(d.rooms[len(d.rooms)-1], "secret in the backup")
	}
	stolen := client.NewMemoryStore()
	thief := d.open("robbed", stolen)
	c.await("the device to sign in", func() bool { _, err := thief.CreateGroup(t.Context(), "own"); return err == nil })
	c.must(thief.Close())
	stop := d.load(c)

	// The log leads from a backup of four shards through splits, moves and a failover.
	out, err := d.run(c.nodes[0], "backup", "create", d.location, "--data", c.nodes[0].Data)
	if c.must(err); !strings.Contains(out, "shipped for 4 of 4 shards") {
		t.Fatalf("the first backup:\n%s", out)
	}
	c.mustTool("cluster", "split", "--into", fmt.Sprint(restoredShards))
	c.mustTool("cluster", "rebalance")
	c.kill(c.nodes[1])
	d.progress(c)
	c.start(c.nodes[1])
	c.settleShards()
	for _, room := range d.rooms {
		erased.say(room, "secret in the log")
	}
	chosen := time.Now().Truncate(time.Second).Add(time.Second)
	c.await("the chosen second", func() bool { return time.Now().After(chosen) })
	d.progress(c)
	for cursor, done := "", false; !done; done = cursor == "" {
		var answer struct{ Cursor string }
		admin.must("DELETE /admin/users/erased?messages=true&cursor="+cursor, "", &answer)
		cursor = answer.Cursor
	}
	admin.must("DELETE /admin/users/robbed/devices", "", nil)
	decided := time.Now()
	c.await("the decisions to be older than what may be lost", func() bool { return time.Since(decided) > lostMax })
	d.progress(c)
	destroyed := time.Now()
	d.destroy(c)
	stop()
	sends := d.sends()

	c = d.restore(5, time.Time{})
	stored, lost, oldest := d.converge(c), 0, time.Duration(0)
	for _, s := range sends {
		if s.seq != 0 && stored[s.place] != s.text {
			lost, oldest = lost+1, max(oldest, destroyed.Sub(s.returned))
		}
	}
	t.Logf("%d of %d messages are lost; the oldest was acknowledged %v before the end", lost, len(sends), oldest.Round(time.Millisecond))
	if oldest > lostMax {
		t.Errorf(strict.Marker+"more than the last %v are lost", lostMax)
	}
	d.checkDecisions(c, admin.token, stored, stolen)
	d.destroy(c)

	c = d.restore(4, chosen)
	stored = d.converge(c)
	for _, s := range sends {
		if has := stored[s.place] == s.text; s.seq != 0 && ((s.returned.Before(chosen) && !has) || (s.called.After(chosen) && has)) {
			t.Fatalf("after a restore to %v, the cluster has %q in the place of %+v", chosen, stored[s.place], s)
		}
	}
	d.checkDecisions(c, admin.token, stored, stolen)
	out, err = d.run(c.nodes[0], "backup", "verify", d.location)
	c.must(err)
	t.Logf("parley backup verify:\n%s", out)
}

func (d *disaster) newCluster(nodes int, flags ...string) *cluster {
	c := newCluster(d.t)
	c.addNodes(nodes, "", append(flags, "--backup-location", d.location)...)
	return c
}

func (d *disaster) destroy(c *cluster) {
	d.current.Store(nil)
	c.kill(c.nodes...)
	for _, n := range c.nodes {
		c.must(os.RemoveAll(n.Data))
	}
}

func (d *disaster) run(n *node, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(d.t.Context(), 4*patience)
	defer cancel()
	return (&server.Process{Binary: n.Binary, Args: args}).Run(ctx)
}

// restore runs the commands of the manual on new nodes.
func (d *disaster) restore(nodes int, to time.Time) *cluster {
	c := d.newCluster(nodes)
	page, err := os.ReadFile("../../../docs/reference/backups.md")
	c.must(err)
	_, section, _ := strings.Cut(string(page), "## Losing a region or a whole cluster")
	section, _, _ = strings.Cut(section, "\n##")
	began := time.Now()
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		lines, on := strings.Split(strings.TrimSpace(block[1]), "\n"), c.nodes
		if strings.Contains(block[1], "cluster restore") && strings.Contains(block[1], "--to") == to.IsZero() {
			continue
		} else if lines[0] == "# On one node" {
			on = c.nodes[nodes-1:]
		}
		for _, line := range lines[1:] {
			line = strings.TrimSpace(line)
			if line != "sudo systemctl start parley" {
				d.runLine(c, on, line, to)
				continue
			}
			c.start(on...)
			if n := len(c.settleShards()); n != restoredShards {
				d.t.Fatalf("the restored cluster has %d shards", n)
			}
		}
	}
	d.t.Logf("the manual's steps took %v", time.Since(began).Round(time.Second))
	for _, n := range c.nodes {
		if ids, err := member.Stores(n.Data); err != nil || len(ids) == 0 || len(ids) == restoredShards {
			d.t.Fatalf("%s holds the shards %v: %v", n.Name, ids, err)
		}
	}
	d.current.Store(c)
	return c
}

// runLine runs a command of the manual on some nodes at once, and returns the output of the first.
func (d *disaster) runLine(c *cluster, on []*node, line string, to time.Time) string {
	args, ok := strings.CutPrefix(line, "sudo -u parley parley ")
	if !ok {
		d.t.Fatalf("the manual has the unknown command %q", line)
	}
	outputs, failures := make([]string, len(on)), make([]error, len(on))
	var running sync.WaitGroup
	for i, n := range on {
		config := n.Data + ".yaml"
		c.must(os.WriteFile(config, fmt.Appendf(nil, "data: %s\ncluster-listen: %s\npeers: [%s]\ncluster-credentials: %s\nbackup-location: %q\n",
			n.Data, n.Peer, strings.Join(c.Peers, ", "), c.Credentials, d.location), 0o600))
		own := strings.NewReplacer("s3://chat-backup/parley", d.location, "/etc/parley/parley.yaml", config, "/var/lib/parley", n.Data,
			"2026-12-24T18:00:00Z", to.UTC().Format(time.RFC3339))
		words := strings.Fields(args)
		for k := range words {
			words[k] = own.Replace(words[k])
		}
		running.Go(func() { outputs[i], failures[i] = d.run(n, words...) })
	}
	running.Wait()
	d.t.Logf("%s\n%s", line, outputs[0])
	c.must(errors.Join(failures...))
	return outputs[0]
}

// open starts a client. It asks for a token each time, because a restore replaces the development key.
func (d *disaster) open(name string, store client.Store) *writer {
	device, err := client.Open(client.Options{
		URL: "ws://" + d.balancer + "/ws", Store: store, Logger: slog.New(slog.DiscardHandler), CatchUpMax: 1 << 20, BackoffMax: time.Second,
		Token: func(ctx context.Context) (string, error) { return server.DevToken(ctx, d.balancer, name) },
	})
	if err != nil {
		d.t.Fatal(err)
	}
	w := &writer{Client: device, sends: make(map[uint64]*send)}
	var receiving sync.WaitGroup
	d.t.Cleanup(func() { _ = device.Close(); receiving.Wait() }) // it may be closed already
	receiving.Go(func() {
		for e := range device.Events(d.t.Context()) {
			w.mu.Lock()
			switch e := e.(type) {
			case client.DraftChanged:
				if s := w.sends[e.Draft.ID]; s != nil && s.seq == 0 && e.Draft.Status == client.Sent {
					s.seq, s.returned = e.Draft.Seq, time.Now()
				}
			case client.Stopped:
				w.stopped = e.Err
			}
			w.mu.Unlock()
		}
	})
	return w
}

// load has each writer send to the rooms in turn, until the result is called.
func (d *disaster) load(c *cluster) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	for i, w := range d.writers {
		c.await("a writer to see the rooms", func() bool { return len(w.Conversations()) == len(d.rooms) })
		running.Go(func() {
			for n := 0; timing.Sleep(ctx, 2*sendInterval); n++ {
				s := &send{place: place{room: d.rooms[n%len(d.rooms)]}, text: fmt.Sprint("message ", n, " of ", i), called: time.Now()}
				if len(w.Drafts(s.room)) >= 3 {
					continue
				}
				w.mu.Lock()
				draft, err := w.SendText(s.room, s.text)
				w.sends[draft.ID] = s
				w.mu.Unlock()
				if err != nil {
					d.t.Errorf("send: %v", err)
					return
				}
			}
		})
	}
	stop = func() { cancel(); running.Wait() }
	d.t.Cleanup(stop)
	return stop
}

func (d *disaster) sends() (all []send) {
	for _, w := range d.writers {
		w.mu.Lock()
		for _, s := range w.sends {
			all = append(all, *s)
		}
		w.mu.Unlock()
	}
	return all
}

// progress waits until each room has acknowledged a new message.
func (d *disaster) progress(c *cluster) {
	began := time.Now()
	for _, room := range d.rooms {
		c.await("a new message", func() bool {
			return slices.ContainsFunc(d.sends(), func(s send) bool { return s.room == room && s.seq != 0 && s.called.After(began) })
		})
	}
}

// converge waits until all writers hold what a new device reads from the cluster, and returns those texts.
func (d *disaster) converge(c *cluster) map[place]string {
	defer strict.Check(d.t)
	stored, owner, fresh := make(map[place]string), c.signIn(d.balancer, "owner"), d.open("ann", nil)
	c.await("a new device to sync", func() bool { return len(fresh.Conversations()) == len(d.rooms) })
	texts := func(messages []client.Message) (all []string) {
		for _, m := range messages {
			if m.Kind == parley.KindText && m.Text() != "" {
				all = append(all, fmt.Sprint(m.Seq, m.Text()))
			}
		}
		return all
	}
	for _, room := range d.rooms {
		last := owner.say(room, "after the restore").seq
		var history []client.Message
		for from := parley.Seq(1); from <= last; from += 200 {
			c.must(persist(func() error {
				page, err := fresh.History(d.t.Context(), room, parley.SeqRange{From: from, To: min(from+199, last)})
				if err == nil {
					history = append(history, page...)
				}
				return err
			}))
		}
		for _, m := range history {
			stored[place{room, m.Seq}] = m.Text()
		}
		for i, w := range d.writers {
			c.await(fmt.Sprint("writer ", i, " to converge in ", room), func() bool {
				held, holes, err := w.Messages(room, parley.SeqRange{From: 1, To: last})
				for _, hole := range holes {
					_, _ = w.History(d.t.Context(), room, hole) // the next attempt shows the result
				}
				return err == nil && slices.Equal(texts(held), texts(history))
			})
		}
	}
	c.must(fresh.Close())
	return stored
}

// checkDecisions checks that the erased user is still erased, and the revoked device revoked.
func (d *disaster) checkDecisions(c *cluster, key string, stored map[place]string, stolen client.Store) {
	defer strict.Check(d.t)
	for p, text := range stored {
		if strings.Contains(text, "secret") {
			d.t.Errorf("the erased user's message %+v is back", p)
		}
	}
	err := persist(func() error {
		return caller{c, d.balancer, key}.call(d.t.Context(), "GET /admin/users/erased/export", "", nil)
	})
	if status, ok := errors.AsType[*server.StatusError](err); !ok || status.Code != http.StatusNotFound {
		d.t.Errorf("the export of the erased user: %v", err)
	}
	thief := d.open("robbed", stolen)
	c.await("the revoked device to be refused", func() bool {
		thief.mu.Lock()
		defer thief.mu.Unlock()
		return errors.Is(thief.stopped, client.ErrRevoked)
	})
	c.must(thief.Close())
}

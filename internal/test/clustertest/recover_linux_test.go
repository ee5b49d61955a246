package clustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/recovery/coordinator"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// pageCommands returns the arguments of the commands in one section of docs/operate/recovery.md.
func pageCommands(t *testing.T, heading string) (commands [][]string) {
	page, err := os.ReadFile("../../../docs/operate/recovery.md")
	_, section, found := strings.Cut(string(page), "# "+heading+"\n")
	if err != nil || !found {
		t.Fatalf("docs/operate/recovery.md has no section %q: %v", heading, err)
	}
	section, _, _ = strings.Cut(section, "\n#")
	for _, m := range regexp.MustCompile(`(?m)^ *parley (.*)$`).FindAllStringSubmatch(section, -1) {
		commands = append(commands, strings.Fields(m[1]))
	}
	return commands
}

func (c *cluster) refuses(why string, args ...string) {
	c.t.Helper()
	c.await(fmt.Sprintf("%v to be refused with %q", args, why), func() bool {
		_, err := c.tool(args...)
		return err != nil && strings.Contains(err.Error(), why)
	})
}

// dryRun repeats one until the survivors have noticed the loss.
func (c *cluster) dryRun(want string, args ...string) {
	c.t.Helper()
	c.await(fmt.Sprintf("a dry run that says %q", want), func() bool {
		out, err := c.tool(args...)
		if err == nil && strings.Contains(out, want) {
			c.t.Log(out)
		}
		return err == nil && strings.Contains(out, want)
	})
}

func (c *cluster) backUp(n *node, location string) {
	_, err := (&server.Process{Args: []string{"backup", "create", location, "--data", n.Data}}).Run(c.t.Context())
	c.must(err)
}

func (c *cluster) loseShippedLog(location string, id shard.ID) {
	pieces, err := filepath.Glob(filepath.Join(location, "shard-log", "*", fmt.Sprintf("%05d", id)))
	c.must(err)
	for _, dir := range pieces {
		c.must(os.RemoveAll(dir))
	}
}

// device is a client of the Go SDK that may see a restore.
type device struct {
	*client.Client
	c *cluster
}

func (c *cluster) device(address, name string) device {
	d := device{c.openDevice(&user{token: c.token(address, name)}, address), c}
	go func() {
		for range d.Events(c.t.Context()) { //nolint:revive // the SDK waits for its reader
		}
	}()
	return d
}

// awaitRoom must precede a room's messages, because a device fetches no older ones by itself.
func (d device) awaitRoom(room parley.ConversationID) {
	d.c.await("a device to see a room", func() bool { _, err := d.Conversation(room); return err == nil })
}

// awaitTexts waits until the device has exactly these messages of a room.
func (d device) awaitTexts(room parley.ConversationID, want ...string) {
	d.c.t.Helper()
	defer strict.Check(d.c.t)
	var have []string
	defer func() {
		if !slices.Equal(have, want) {
			d.c.t.Logf("the device has %q", have)
		}
	}()
	d.c.await(fmt.Sprintf("a device to have %q in partition %d", want, partitionOf(room)), func() bool {
		messages, _, _ := d.Messages(room, parley.SeqRange{From: 1, To: 1000}) // an unknown room has none
		have = nil
		for _, m := range messages {
			if m.Kind == parley.KindText && !m.Deleted {
				have = append(have, m.Text())
			}
		}
		return slices.Equal(have, want)
	})
}

// consumer reads the pull feed on demand.
type consumer struct {
	caller
	cursor string
	seen   []string // the texts of messages, and the reasons of gaps
	ids    map[string]bool
}

func (f *consumer) await(want ...string) {
	f.c.t.Helper()
	defer strict.Check(f.c.t)
	f.c.await(fmt.Sprintf("the events %q", want), func() bool {
		var page struct {
			Events []struct {
				ID   string
				Data struct{ Text, Reason string }
			}
			Cursor string
		}
		f.must("GET /admin/events?types=message.created&cursor="+url.QueryEscape(f.cursor), "", &page)
		for _, e := range page.Events {
			if f.ids[e.ID] {
				f.c.t.Fatalf("the event ID %s was used twice", e.ID)
			}
			f.ids[e.ID], f.seen = true, append(f.seen, e.Data.Text+e.Data.Reason)
		}
		f.cursor = page.Cursor
		return !slices.ContainsFunc(want, func(text string) bool { return !slices.Contains(f.seen, text) })
	})
}

func (u caller) awaitStatus(route string, want int) {
	u.c.t.Helper()
	u.c.await(fmt.Sprintf("HTTP %d for %s", want, route), func() bool {
		err := u.call(u.c.t.Context(), route, "", nil)
		if err == nil {
			u.c.t.Fatalf("%s succeeded, want HTTP %d", route, want)
		}
		status, ok := errors.AsType[*server.StatusError](err)
		return ok && status.Code == want
	})
}

// interruptRecovery runs one up to a step.
func (c *cluster) interruptRecovery(step string) {
	ctx, cancel := context.WithCancel(c.t.Context())
	defer cancel()
	var p *coordinator.Plan
	var stop sync.Once
	c.await("a plan for the recovery", func() bool {
		var err error
		p, err = coordinator.Prepare(ctx, coordinator.Options{Client: c.Client, Peers: c.Peers,
			Progress: func(next string) {
				if strings.HasPrefix(next, step) {
					stop.Do(cancel)
				}
			},
			Leader: func(ctx context.Context, id shard.ID, method, path string, in, out any) (err error) {
				body, _ := json.Marshal(in)
				for err = ctx.Err(); ctx.Err() == nil; timing.Sleep(ctx, 50*time.Millisecond) {
					err = server.Request(ctx, c.LeaderClient(id), method, "http://leader"+path, "", string(body), out)
					if err == nil {
						break
					}
				}
				return err
			},
		})
		return err == nil
	})
	if _, err := p.Run(ctx); err == nil || ctx.Err() == nil {
		c.t.Fatalf("the recovery was not interrupted before %q: %v", step, err)
	}
}

// TestRecover follows docs/operate/recovery.md after a shard has lost its majority, with messages that devices
// and an event consumer have seen. It loses each of two shards, and a cluster's only one.
func TestRecover(t *testing.T) {
	testenv.LongOnly(t)
	for _, lost := range evenShards(2) {
		t.Run(fmt.Sprint("shard", lost.From), func(t *testing.T) { recoverShard(t, evenShards(2), lost) })
	}
	t.Run("single", func(t *testing.T) { recoverShard(t, evenShards(1), evenShards(1)[0]) })
}

func recoverShard(t *testing.T, shards shard.Map, lost shard.Range) {
	c, several, steps := newCluster(t), len(shards) > 1, pageCommands(t, "Losing a shard")
	other, backups := shards[len(shards)-1-slices.Index(shards, lost)], filepath.Join(t.TempDir(), "backups")
	c.must(os.Mkdir(backups, 0o700))
	flags := []string{"--events", "--shards", fmt.Sprint(len(shards)), "--backup-location", backups}
	c.start(c.addNodes(1+2*len(shards), "", flags...)...)
	address, door := c.startGateway("").Address, c.startGateway("") // the second is down during the recovery
	victims := c.nodes[:2]
	if c.settleShards(); several {
		victims = c.majorityOf(lost.From)
	}
	members := c.settleShards()[slices.Index(shards, lost)].Replicas
	survivor := c.nodeAt(members[slices.IndexFunc(members, func(a string) bool { return !slices.Contains(victims, c.nodeAt(a)) })])
	c.refuses("has a leader", "cluster", "recover", fmt.Sprint(lost.From), "--confirm")

	backend, oldKey := c.backend(address), c.backend(address)
	events := &consumer{caller: backend, ids: map[string]bool{}}
	names := []string{nameIn(other, "ann"), nameIn(lost, "bob"), nameIn(other, "eve"), nameIn(lost, "sam")}
	ann, bob, eve, sam := c.device(address, names[0]), c.device(address, names[1]), c.signIn(address, names[2]), c.signIn(address, names[3])
	c.signIn(address, names[0])
	c.signIn(address, names[1])
	owner := c.signIn(address, nameIn(other, "owner"))
	room, safe := owner.createIn(lost, names...), owner.createIn(other, names[0])
	var pests []string // some of their conversations with the owner are in the lost shard
	for i := range 8 {
		pests = append(pests, nameIn(other, fmt.Sprint("pest", i)))
		c.signIn(address, pests[i])
	}
	offline := c.device(door.Address, names[0])
	for _, d := range []device{ann, bob, offline} {
		d.awaitRoom(room)
	}
	offline.awaitRoom(safe)
	owner.say(room, "kept")
	erased := eve.say(room, "erased")
	owner.say(safe, "safe")
	c.backUp(survivor, backups) // from now on the logs are shipped
	c.compareDigests(placement.State{Shard: placement.Shard{Range: lost, Replicas: members}})

	// The survivor misses what follows.
	c.terminate(survivor)
	bob.awaitTexts(room, "kept", "erased")
	_, err := bob.SendText(room, "lost 1")
	c.must(err)
	ann.awaitTexts(room, "kept", "erased", "lost 1")
	owner.say(room, "lost 2")
	events.await("lost 1", "lost 2")
	owner.must(fmt.Sprintf("POST /conversations/%v/members", safe), `{"users":["`+names[1]+`"]}`, nil)
	for _, pest := range pests {
		owner.must("PUT /blocks/"+pest, "", nil)
	}
	backend.erase(names[2])
	backend.must(fmt.Sprintf("PUT /admin/conversations/%v/bans/%s", room, names[3]), "", nil)
	c.mustTool("key", "revoke", strings.Split(oldKey.token, "_")[1])
	for _, d := range []device{ann, bob, offline} {
		d.awaitTexts(room, "kept", "lost 1", "lost 2")
	}
	c.await("the revocations to be shipped", func() bool {
		bans, _ := filepath.Glob(filepath.Join(backups, "revocations", "*-ban"))
		erasures, _ := filepath.Glob(filepath.Join(backups, "erased", "*"))
		keys, _ := filepath.Glob(filepath.Join(backups, "revoked", "*"))
		return len(bans) > 0 && len(erasures) > 0 && len(keys) > 0
	})
	c.kill(victims[0], victims[1], door)
	c.loseShippedLog(backups, lost.From) // otherwise nothing would be lost
	c.start(survivor)

	c.dryRun("continues from the replica on "+survivor.Peer, steps[0]...)
	if _, led := c.Client.Shard(lost.From).Leader(); led {
		t.Fatal("the dry run has given the shard a leader")
	}
	for _, step := range []string{"changing the incarnation", "recovering shard", "repeating erasures"} {
		c.interruptRecovery(step)
		c.kill(survivor)
		c.start(survivor)
	}
	c.dryRun("serves no clients", steps[0]...)
	c.await("the status to name the unfinished recovery", func() bool {
		v, _, err := c.watch.status(t.Context())
		return err == nil && v.of(lost.From).Cause == "recovering"
	})
	sam.awaitStatus(fmt.Sprintf("GET /conversations/%v/messages", room), http.StatusServiceUnavailable)
	t.Log(c.mustTool(steps[1]...))

	backend.checkDeleted(erased)
	oldKey.awaitStatus("GET /admin/users", http.StatusUnauthorized)
	if err := sam.call(t.Context(), fmt.Sprintf("POST /conversations/%v/messages", room), `{"text":"banned"}`, nil); err == nil {
		t.Error("a banned user has sent a message")
	}
	for _, pest := range pests {
		var direct struct{ Blocked bool }
		if owner.must("POST /conversations", `{"kind":"direct","peer":"`+pest+`"}`, &direct); !direct.Blocked {
			t.Errorf("%s is no longer blocked", pest)
		}
	}
	var texts []string
	for i := range 6 { // they reuse the lost sequences, and go beyond them
		texts = append(texts, fmt.Sprint("new ", i))
		owner.say(room, texts[i])
	}
	events.await(append(texts, "restored")...)
	texts = append([]string{"kept"}, texts...)
	ann.awaitTexts(room, texts...)
	bob.awaitTexts(room, texts...)
	drafts := bob.Drafts(room)
	if len(drafts) != 1 || drafts[0].Status != client.Failed {
		t.Fatalf("the sender of a lost message has the drafts %+v", drafts)
	}
	_, err = bob.Resend(drafts[0].ID)
	c.must(err)
	texts = append(texts, "lost 1")
	c.start(door)
	offline.awaitTexts(room, texts...)
	offline.awaitTexts(safe, "safe")
	if several && c.signIn(address, names[1]).fullSync("").last[safe] == 0 {
		t.Error("a user of the recovered shard has lost a conversation in another")
	}

	// One old member returns with its disk, and the other empty.
	c.must(os.RemoveAll(victims[1].Data))
	c.start(victims...)
	for _, s := range c.settleShards() {
		c.compareDigests(s)
	}
	c.mustTool(steps[2]...)
	c.kill(survivor)
	owner.say(room, "after")
	bob.awaitTexts(room, append(texts, "after")...)
	c.dryRun("nothing to recover", steps[0]...)
}

// TestRecoverFromBackup loses every replica of a shard, and then gives all nodes new addresses.
func TestRecoverFromBackup(t *testing.T) {
	testenv.LongOnly(t)
	c, shards, backups := newCluster(t), evenShards(2), t.TempDir()
	c.start(c.addNodes(2, "", "--shards", "2", "--replicas", "1", "--backup-location", backups)...)
	c.must(c.AwaitShards(t.Context(), 2))
	placed := c.plan().Shards
	kept, victim := c.nodeAt(placed[0].Replicas[0]), c.nodeAt(placed[1].Replicas[0])
	name := nameIn(shards[0], "ann")
	c.signIn(kept.Address, name)
	ann, owner := c.device(kept.Address, name), c.signIn(kept.Address, nameIn(shards[0], "owner"))
	room := owner.createIn(shards[1], name)
	ann.awaitRoom(room)
	owner.say(room, "backed up")
	c.backUp(kept, backups)
	owner.say(room, "shipped")
	said := time.Now()
	c.await("the log to be shipped", func() bool {
		own, err := c.Client.Order(t.Context(), kept.Peer, peer.Order{})
		c.must(err)
		r, err := c.Client.Order(t.Context(), kept.Peer, peer.Order{
			Restore: &peer.Restore{Range: shards[1], Location: backups, Store: own.Survivors[0].Store, DryRun: true},
		})
		return err == nil && len(r.Survivors) == 1 && r.Survivors[0].Newest.After(said)
	})
	c.kill(victim)
	c.must(os.RemoveAll(victim.Data))

	c.dryRun("is restored on "+kept.Peer, "cluster", "recover", "--all")
	command := pageCommands(t, "No surviving replica")[0]
	command[slices.Index(command, "LOCATION")] = backups
	c.dryRun("is restored on "+kept.Peer, command...)
	t.Log(c.mustTool(append(command, "--confirm")...))
	owner.say(room, "new")
	ann.awaitTexts(room, "backed up", "shipped", "new")
}

// TestNewAddresses moves one node of a cluster with two shards, and then all.
func TestNewAddresses(t *testing.T) {
	testenv.LongOnly(t)
	c, shards := newCluster(t), evenShards(2)
	c.start(c.addNodes(3, "", "--shards", "2")...)
	c.settleShards()
	c.signIn(c.nodes[0].Address, "ann")
	ann, owner := c.device(c.nodes[0].Address, "ann"), c.signIn(c.nodes[0].Address, "owner")
	room, command := owner.createIn(shards[1], "ann"), pageCommands(t, "Changing a node's address")[0]
	ann.awaitRoom(room)
	var texts []string
	for _, moving := range [][]*node{c.nodes[2:], c.nodes} {
		c.kill(moving...)
		old := slices.Clone(c.Peers)
		for _, n := range moving {
			c.Peers[slices.Index(c.nodes, n)] = server.FreeAddress()
		}
		for _, n := range moving {
			i := slices.Index(c.nodes, n)
			n.Peer, n.Args[slices.Index(n.Args, "--peers")+1] = c.Peers[i], strings.Join(c.Peers, ",")
			n.Args = append(n.Args, "--cluster-advertise", n.Peer, command[len(command)-2], old[i])
		}
		c.start(moving...)
		credentials, err := peer.Load(c.Credentials)
		c.must(err)
		c.Client.Close()
		c.Client = peer.NewClient(c.Peers, credentials)
		c.await("the plan and the shards to have only the new addresses", func() bool {
			r := c.plan()
			return r != nil && len(r.Nodes) == 3 &&
				!slices.ContainsFunc(r.Nodes, func(n placement.Node) bool { return !slices.Contains(c.Peers, n.Address) })
		})
		c.settleShards()
		texts = append(texts, fmt.Sprint("after ", len(moving)))
		owner.say(room, texts[len(texts)-1])
		ann.awaitTexts(room, texts...)
	}
}

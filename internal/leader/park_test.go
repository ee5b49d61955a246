package leader

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/wire"
)

// writeGate holds writes, and counts them.
type writeGate struct {
	held   sync.RWMutex
	writes atomic.Int64
}

func (g *writeGate) pass() {
	g.held.RLock()
	defer g.held.RUnlock()
	g.writes.Add(1)
}

func (g *writeGate) hold(t *testing.T) (release func()) {
	g.held.Lock()
	g.writes.Store(0)
	release = sync.OnceFunc(g.held.Unlock)
	t.Cleanup(release)
	return release
}

// gatedDisk is a file system on which the log's commits pass a gate.
type gatedDisk struct {
	vfs.FS
	gate *writeGate
}

func (d gatedDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	return d.wrap(name, f), err
}

func (d gatedDisk) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := d.FS.OpenReadWrite(name, c, o...)
	return d.wrap(name, f), err
}

func (d gatedDisk) wrap(name string, f vfs.File) vfs.File {
	if f == nil || !strings.Contains(name, ".wal") {
		return f
	}
	return gatedFile{f, d.gate}
}

type gatedFile struct {
	vfs.File
	gate *writeGate
}

func (f gatedFile) SyncData() error {
	f.gate.pass()
	return f.File.SyncData()
}

const (
	changers = 48 // several times the workers
	changeID = 1_000_000
)

// readBesideChanges has every user but the first submit a change that waits at the gate. The first then reads a page.
func readBesideChanges(t *testing.T, c *talk, gate *writeGate, change func(user int) *wire.Request) {
	t.Helper()
	release := gate.hold(t)
	for u := 1; u <= changers; u++ {
		q := change(u)
		q.Id = changeID
		c.router.Submit(wire.SessionID(u+1), c.users[u], []*wire.Request{q})
	}
	if m := c.ask(0, &wire.Request{History: &wire.History{Conversation: c.id}}); m.Page == nil {
		t.Fatalf("history: %v", m)
	}
	isReply := func(m *wire.ServerMessage) bool { return m.ReplyTo == changeID }
	for u := 1; u <= changers; u++ {
		if slices.ContainsFunc(c.sockets.await(t, wire.SessionID(u+1), func([]*wire.ServerMessage) bool { return true }), isReply) {
			t.Fatalf("user %d was answered before the commit", u)
		}
	}
	release()
	for u := 1; u <= changers; u++ {
		told := c.sockets.await(t, wire.SessionID(u+1), func(told []*wire.ServerMessage) bool { return slices.ContainsFunc(told, isReply) })
		if m := told[slices.IndexFunc(told, isReply)]; m.Error != nil {
			t.Fatalf("user %d: %v", u, m.Error)
		}
	}
}

func TestHistoryIsAnsweredWhileChangesWaitForTheLog(t *testing.T) {
	for name, change := range map[string]func(c *talk, user int, seq uint64) *wire.Request{
		"reaction": func(c *talk, _ int, seq uint64) *wire.Request {
			return &wire.Request{React: &wire.React{Conversation: c.id, Seq: seq, Emoji: "+1"}}
		},
		"reply in a thread": func(c *talk, user int, seq uint64) *wire.Request { return c.draft(user, &wire.Send{Thread: seq}) },
		"new group": func(*talk, int, uint64) *wire.Request {
			return &wire.Request{Create: &wire.Create{Title: "new", Members: []string{"0"}}}
		},
		"profile": func(*talk, int, uint64) *wire.Request {
			return &wire.Request{SetProfile: &wire.SetProfile{Name: new("new")}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var names []string
			for u := range changers + 1 {
				names = append(names, fmt.Sprint(u))
			}
			gate := &writeGate{}
			h := openOnDisk(t, gatedDisk{vfs.NewMem(), gate}, Options{}, chat.Options{}, names...)
			c := h.talkIn(h.group(0, names[1:]...))
			seq := c.send(0, &wire.Send{})
			readBesideChanges(t, c, gate, func(user int) *wire.Request { return change(c, user, seq) })
			// Only those that had a worker beside the read can have missed the commit that follows the held one.
			if commits := gate.writes.Load(); name == "reaction" && (commits == 0 || commits > 12) {
				t.Errorf("%d reactions took %d commits", changers, commits)
			}
		})
	}
}

type gatedTable struct {
	table
	gate *writeGate
}

func (t *gatedTable) Set(changes ...values.Value) error {
	t.gate.pass()
	return t.table.Set(changes...)
}

// A user's home must record a partition before they get a conversation in it. All changes add the same user, and so wait for one lock.
func TestHistoryIsAnsweredWhileChangesWaitForAHome(t *testing.T) {
	for _, home := range []string{"this shard", "another shard"} {
		t.Run(home, func(t *testing.T) {
			p, gate := &pair{T: t, cluster: shardtest.New(t, shard.NewMap(4, 2))}, &writeGate{}
			p.near = open(t, Options{}, chat.Options{Shard: p.cluster.Lead(p.cluster.Map()[0]), Shared: &gatedTable{gate: gate}})
			p.far = open(t, Options{}, chat.Options{Shard: p.cluster.Lead(p.cluster.Map()[1]), Shared: &gatedTable{gate: gate}})
			var names []string
			for range changers + 1 {
				names = append(names, p.name(p.near))
				p.connect(names[len(names)-1])
			}
			c := p.near.talkIn(p.nearGroup(0, names[1:]...))
			for u := 1; u <= changers; u++ {
				c.ask(0, &wire.Request{SetRole: &wire.SetRole{Conversation: c.id, User: names[u], Role: wire.Role_ROLE_ADMIN}})
			}
			at := map[string]*house{"this shard": p.near, "another shard": p.far}[home]
			added, _ := p.offline(at)
			for chat.HomePartition(0, added, 4) == shard.Partition(0, [16]byte(c.id), 4) {
				added, _ = p.offline(at)
			}
			readBesideChanges(t, c, gate, func(int) *wire.Request {
				return &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: []string{added}}}
			})
		})
	}
}

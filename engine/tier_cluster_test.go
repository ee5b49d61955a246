package engine

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

// tierCluster is three replicas in manual mode that share an archive. In place of a consensus
// protocol it commits whatever the current leader proposes. A deposed leader learns of its
// successor only when it waits for the log.
type tierCluster struct {
	*testing.T
	rng     *rand.Rand
	clock   time.Time
	archive object.Store
	nodes   []*tierNode
	leader  *tierNode
	entries []Entry // from index 2
	term    uint64

	sent   map[int][]string // bodies by conversation
	erased map[[2]int]bool  // by conversation and sequence
}

type tierNode struct {
	c     *tierCluster
	e     *Engine
	opts  Options
	fed   uint64                               // the last index
	term  uint64                               // in which it believes to lead
	fault func(call, name string) object.Fault // of its archive; may be nil
	child *vfs.MemFS                           // of its last split

	mu     sync.Mutex // guards below, because the catalogue writes on goroutines of its own
	disk   *vfs.MemFS
	cutIn  int        // writes until the power is cut; 0: never
	remain *vfs.MemFS // what that cut left
}

const tierKeep = 3 * day

// newTierCluster converts a standalone store, after prepare has used it, and starts the other
// replicas from snapshots. The nodes disagree on all options that they can.
func newTierCluster(t *testing.T, seed uint64, prepare func(c *tierCluster)) *tierCluster {
	t.Helper()
	c := &tierCluster{
		T: t, rng: rand.New(rand.NewPCG(seed, 24)), clock: time.Unix(0, 0).Add(20_000 * day), archive: object.NewMemory(time.Now),
		term: 1, sent: make(map[int][]string), erased: make(map[[2]int]bool),
	}
	for i, opts := range []Options{
		{SealEvery: 2 * day, SealAfter: day, ArchiveAfter: 4 * day, EraseWithin: 2 * day, MergeRaw: true},
		{SealEvery: 5 * day, SealAfter: 3 * day, ArchiveAfter: 5 * day, EraseWithin: day, ArchiveLocal: 1 << 20},
		{SealEvery: day, SealAfter: 1, ArchiveAfter: 3 * day, EraseWithin: 3 * day, MergeRaw: true, ArchiveLocal: 8 << 10},
	} {
		n := &tierNode{c: c, opts: opts, disk: vfs.NewCrashableMem()}
		n.opts.Manual, n.opts.ArchiveKeep, n.opts.Now = true, tierKeep, func() time.Time { return c.clock }
		n.opts.Random = rand.NewChaCha8([32]byte{byte(i), byte(seed)})
		n.opts.Archive = &object.Faulty{Store: c.archive, Fault: func(call, name string) object.Fault {
			if n.fault == nil {
				return object.None
			}
			return n.fault(call, name)
		}}
		c.nodes = append(c.nodes, n)
	}
	first := c.nodes[0]
	c.leader, first.e = first, open(t, first.disk, testDir, marking{}, first.opts)
	if prepare != nil {
		prepare(c)
	}
	c.must(Replicate(t.Context(), first.e, nil, nil))
	first.open()
	for _, n := range c.nodes[1:] {
		n.install(first)
	}
	t.Cleanup(func() {
		for _, n := range c.nodes {
			n.close()
		}
	})
	c.elect(first)
	return c
}

func (c *tierCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (n *tierNode) Proposed()          {}
func (n *tierNode) Flushed(ReplicaCut) {}
func (n *tierNode) Renew()             {}
func (n *tierNode) Renewed() bool      { return true }

func (n *tierNode) open() {
	n.opts.Replicated = true
	n.e = open(n.c, hooked(n.disk, n.beforeWrite), testDir, marking{}, n.opts)
	r := ReplicaOf(n.e)
	n.fed, n.term, r.Drive = r.Cut().Index, 0, n.drive
	r.Start(n)
}

func (n *tierNode) close() {
	if n.e != nil {
		ReplicaOf(n.e).Stop()
		closeEngine(n.c, n.e)
	}
}

func (n *tierNode) beforeWrite(op errorfs.Op) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cutIn > 0 && changesDisk(op) {
		n.cutIn--
		if n.cutIn == 0 {
			n.remain = n.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rand.New(rand.NewPCG(1, 2))})
		}
	}
	return nil
}

// cutPower cuts the power before the given write of f, restarts the node from what was left, and
// reports whether there were so many writes.
func (n *tierNode) cutPower(write int, f func()) bool {
	n.mu.Lock()
	n.cutIn, n.remain = write, nil
	n.mu.Unlock()
	f()
	n.mu.Lock()
	remain := n.remain
	n.cutIn = 0
	n.mu.Unlock()
	if remain == nil {
		return false
	}
	n.close()
	n.disk = remain
	if n.open(); n.c.leader == n {
		n.c.elect(n)
	}
	return true
}

// install replaces the node's store by a snapshot of another's.
func (n *tierNode) install(from *tierNode) {
	n.close()
	from.catchUp()
	n.c.must(from.disk.RemoveAll("snapshot"))
	_, err := from.e.Snapshot(n.c.Context(), "snapshot")
	n.c.must(err)
	n.disk = vfs.NewCrashableMem()
	_, err = vfs.Clone(from.disk, n.disk, "snapshot", "copy", vfs.CloneSync)
	n.c.must(errors.Join(err, n.disk.Rename("copy", testDir)))
	n.open()
}

// drive commits the node's next proposal, or feeds it the next entry.
func (n *tierNode) drive() bool {
	c, r := n.c, ReplicaOf(n.e)
	if n.term != 0 && n.term != c.term {
		n.term = 0
		r.Resign()
		return true
	}
	if r.Splitting() != nil {
		n.finishSplit()
		return true
	}
	if data := r.Take(n.term); data != nil {
		c.entries = append(c.entries, Entry{Index: uint64(len(c.entries)) + 2, Term: c.term, Data: data})
	}
	if n.fed > uint64(len(c.entries)) {
		return false
	}
	n.fed++
	c.must(r.Feed(c.entries[n.fed-2]))
	return true
}

// catchUp applies and flushes the log, and does no other work.
func (n *tierNode) catchUp() {
	for n.e.Step(PieceApply) || n.e.Step(PieceFlush) || n.drive() {
	}
}

func (n *tierNode) settle() error {
	n.catchUp()
	return n.e.Settle(n.c.Context())
}

func (c *tierCluster) elect(n *tierNode) {
	c.term++
	c.entries = append(c.entries, Entry{Index: uint64(len(c.entries)) + 2, Term: c.term})
	n.catchUp()
	c.leader, n.term = n, c.term
	ReplicaOf(n.e).Elected(c.term)
	if !ReplicaOf(n.e).Lead(c.term) {
		c.Fatal("the elected node does not lead")
	}
}

// settle lets the leader decide, and all nodes follow.
func (c *tierCluster) settle() {
	c.Helper()
	for _, n := range slices.Concat([]*tierNode{c.leader}, c.nodes) {
		c.must(n.settle())
	}
}

func (c *tierCluster) pass(d time.Duration) { c.clock = c.clock.Add(d) }

// send sends messages with some padding, in one head.
func (c *tierCluster) send(conversation, count, padding int) {
	for range count {
		seq := len(c.sent[conversation]) + 1
		body := fmt.Sprintf("<%d/%d>%s", conversation, seq, strings.Repeat(".", padding))
		c.sent[conversation] = append(c.sent[conversation], body)
		send(c, c.leader.e, room(conversation), born(1, 1), parley.Number(seq), body)
	}
	c.must(c.leader.e.Checkpoint(c.Context()))
}

func (c *tierCluster) erase(conversation, from, to int) {
	erase(c, c.leader.e, room(conversation), parley.Seq(from), parley.Seq(to))
	for seq := from; seq <= to; seq++ {
		c.erased[[2]int{conversation, seq}] = true
	}
	c.must(c.leader.e.Checkpoint(c.Context()))
}

// checkReads reads every message on a node.
func (c *tierCluster) checkReads(n *tierNode) {
	c.Helper()
	defer strict.Check(c)
	n.catchUp()
	for conversation, sent := range c.sent {
		all, err := readAll(c, n.e, room(conversation), 1)
		if err != nil || len(all) != len(sent) {
			c.Fatalf("node %d read %d of %d messages of conversation %d: %v", slices.Index(c.nodes, n), len(all), len(sent), conversation, err)
		}
		for i, m := range all {
			if got := string(PlainBody(m)); got != sent[i] && (got != "" || !c.erased[[2]int{conversation, i + 1}]) {
				c.Fatalf("message %d of conversation %d is %.40q", i+1, conversation, got)
			}
		}
	}
}

// pagesOf describes a node's page segments as far as they must be equal on all nodes.
func pagesOf(n *tierNode) (list []string) {
	for _, o := range n.e.segments.current.Load().pages {
		place := "local"
		if o.away != 0 {
			place = o.object()
		}
		list = append(list, fmt.Sprintf("heads %d-%d, %d messages, %s", o.first, o.id, o.messages, place))
	}
	return list
}

// checkEqual checks that all nodes have the same digest and page segments, and all messages.
func (c *tierCluster) checkEqual() {
	c.Helper()
	defer strict.Check(c)
	for _, n := range c.nodes {
		c.checkReads(n)
		if got, want := pagesOf(n), pagesOf(c.leader); !slices.Equal(got, want) {
			c.Fatalf("node %d has the page segments\n%s\nand the leader\n%s",
				slices.Index(c.nodes, n), strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
		if got, want := ReplicaOf(n.e).Cut(), ReplicaOf(c.leader.e).Cut(); got.Index != want.Index || got.Digest != want.Digest {
			c.Fatalf("a node is at %+v, and the leader at %+v", got, want)
		}
	}
}

// finish lets all deadlines pass. Then everything is archived, no erased body is left anywhere,
// and the archive has no unused object.
func (c *tierCluster) finish() {
	c.Helper()
	for range 5 {
		c.pass(2 * tierKeep)
		c.settle()
	}
	c.checkEqual()
	objects := objectsIn(c, c.archive)
	for i, n := range c.nodes {
		if s := n.e.Stats(); s.Erasing != 0 || s.Pages != 0 || s.Archive.Segments != len(objects) || s.Archive.Leaving != 0 || len(objects) == 0 {
			c.Fatalf("node %d: %d erasures wait, %d page segments are local, and the archive has %d objects; %+v",
				i, s.Erasing, s.Pages, len(objects), s.Archive)
		}
		for _, folder := range roleFolders {
			for _, name := range names(c.T, n.disk, testDir, folder) {
				if strings.HasSuffix(strings.TrimSuffix(name, asideSuffix), ".seg") {
					c.checkErased(n.disk, n.disk.PathJoin(testDir, folder, name))
				}
			}
		}
	}
	copies := vfs.NewMem()
	for name, b := range objects {
		f, err := copies.Create(copies.PathBase(name), vfs.WriteCategoryUnspecified)
		c.must(err)
		_, err = f.Write(b)
		c.must(errors.Join(err, f.Close()))
		c.checkErased(copies, copies.PathBase(name))
	}
}

func (c *tierCluster) checkErased(fs vfs.FS, path string) {
	c.Helper()
	r, err := segment.Open(fs, path)
	c.must(err)
	defer func() { c.must(r.Close()) }()
	for m, err := range r.All() {
		c.must(err)
		if c.erased[[2]int{int(m.Conversation[15]), int(m.Message.Seq)}] && bytes.Contains(m.Body[plainHeaderSize:], []byte("<")) {
			c.Fatalf("%s still has %.40q", path, m.Body[plainHeaderSize:])
		}
	}
}

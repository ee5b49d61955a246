package engine

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/segment"
)

// marking is erasing with a command that gives a conversation all other kinds of data: a small
// row, an agenda entry, an entry in a user's list, and a list of its own.
type marking struct{ erasing }

const markKind = 5

var marker = parley.UserID{1}

type textRow string

func (r textRow) AppendTo(dst []byte) []byte { return append(dst, r...) }

func (m marking) Apply(tx *Tx, c *Command) Result {
	if c.Kind != markKind {
		return m.erasing.Apply(tx, c)
	}
	id := parley.ConversationID(c.Body)
	tx.Insert(Key{Table: 2, A: id}, textRow(c.Body[16:]))
	tx.Plan(tx.Conversation(id), 0, 7)
	tx.Touch(marker, id, 0)
	tx.Touch(parley.UserID(id), parley.ConversationID(marker), 0)
	return Result{}
}

func (m marking) Conversation(c *Command) (parley.ConversationID, bool) {
	if c.Kind == markKind {
		return parley.ConversationID(c.Body), true
	}
	return m.erasing.Conversation(c)
}

func (marking) DecodeRow(_ Key, b []byte) (Row, error) { return textRow(b), nil }

func (c *tierCluster) mark(conversation int) {
	id, e := room(conversation), c.leader.e
	_, err := e.AppendWait(c.Context(), Command{
		Partition: e.Partition(0, id),
		Kind:      markKind,
		Body:      fmt.Appendf(id[:], "<%d/row>", conversation),
	})
	c.must(err)
}

func (c *tierCluster) partition(conversation int) parley.PartitionID {
	return c.leader.e.Partition(parley.DefaultTenant, room(conversation))
}

// finishSplit copies the child to a disk of its own.
func (n *tierNode) finishSplit() {
	r := ReplicaOf(n.e)
	n.c.must(r.WriteChild("child"))
	n.child = vfs.NewCrashableMem()
	_, err := vfs.Clone(n.disk, n.child, "child", testDir, vfs.CloneSync)
	n.c.must(errors.Join(err, n.disk.RemoveAll("child"), r.FinishSplit()))
}

// split leaves c the lower half, and returns the upper one.
func (c *tierCluster) split(at parley.PartitionID) *tierCluster {
	c.must(ReplicaOf(c.leader.e).ProposeSplit(c.term, at, c.must))
	for _, n := range slices.Concat([]*tierNode{c.leader}, c.nodes) {
		n.catchUp()
	}
	child := &tierCluster{T: c.T, clock: c.clock, archive: c.archive, term: c.term, sent: maps.Clone(c.sent), erased: c.erased}
	maps.DeleteFunc(c.sent, func(conversation int, _ []string) bool { return c.partition(conversation) >= at })
	maps.DeleteFunc(child.sent, func(conversation int, _ []string) bool { return c.partition(conversation) < at })
	for _, parent := range c.nodes {
		n := &tierNode{c: child, opts: parent.opts, disk: parent.child}
		n.opts.Now = func() time.Time { return child.clock }
		n.open()
		c.Cleanup(n.close)
		child.nodes, child.entries = append(child.nodes, n), slices.Clone(c.entries[:n.fed-1])
	}
	child.elect(child.nodes[1])
	return child
}

// connectShards lets the nodes of some shards ask the others' leaders.
func connectShards(shards ...*tierCluster) {
	for _, c := range shards {
		for _, n := range c.nodes {
			ReplicaOf(n.e).SetArchivePeers(func(_ context.Context, names []string) (used []string, err error) {
				for _, other := range shards {
					if other != c {
						some, failed := ReplicaOf(other.leader.e).ArchiveUses(names)
						used, err = append(used, some...), errors.Join(err, failed)
					}
				}
				return used, err
			})
		}
	}
}

const splitConversations = 9

// fillAllTiers leaves messages in the archive, in page segments, in the rest segment, in young
// segments and in the head. The first conversations are marked before the store is replicated.
func fillAllTiers(t *testing.T) *tierCluster {
	talk := func(c *tierCluster, count int) {
		for conversation := range splitConversations {
			c.send(conversation, count, 0)
		}
	}
	c := newTierCluster(t, 1, func(c *tierCluster) {
		talk(c, segment.PageMessages)
		for conversation := range 5 {
			c.mark(conversation)
		}
		c.pass(7 * day)
		c.must(c.leader.e.Settle(t.Context()))
	})
	for _, days := range []time.Duration{7, 3} {
		talk(c, segment.PageMessages)
		c.pass(days * day)
		c.settle()
	}
	talk(c, 2)
	for conversation := range splitConversations {
		c.erase(conversation, 2, 3)
	}
	for conversation := 5; conversation < splitConversations; conversation++ {
		c.mark(conversation)
	}
	if s := c.leader.e.Stats(); s.Archive.Segments != 2 || s.Pages != 1 || s.Erasing == 0 {
		t.Fatalf("%d segments are archived, %d page segments are local, and %d erasures wait", s.Archive.Segments, s.Pages, s.Erasing)
	}
	return c
}

// checkOnlyOwn checks that every way to list data shows the shard's conversations, and no others.
func (c *tierCluster) checkOnlyOwn(n *tierNode) {
	c.Helper()
	defer strict.Check(c)
	e, ctx, found := n.e, c.Context(), map[string]map[int]bool{}
	add := func(how string, id parley.ConversationID) {
		if found[how] == nil {
			found[how] = map[int]bool{}
		}
		found[how][int(id[15])] = true
	}
	list, listErr := e.Conversations(ctx, marker)
	for _, l := range list {
		add("Conversations", l.Conversation)
	}
	common, commonErr := e.Common(ctx, marker, marker, 100)
	for _, id := range common {
		add("Common", id)
	}
	agenda, agendaErr := e.Agenda(ctx, math.MaxUint32, 100)
	for _, d := range agenda {
		add("Agenda", d.Conversation)
	}
	scanned, _, scanErr := Scan(ctx, e, nil, 100, func([]byte) bool { return true })
	for _, at := range scanned {
		add("Scan", at.Conversation)
	}
	c.must(errors.Join(listErr, commonErr, agendaErr, scanErr))
	for row, err := range e.Rows(ctx) {
		c.must(err)
		add("Rows", row.Conversation)
	}
	for conversation := range splitConversations {
		id, p := room(conversation), c.partition(conversation)
		e.View(p, func(v *View) { v.Each(2, func(k Key, _ *Slot) { add("Each", k.A) }) })
		if own, err := e.Conversations(ctx, parley.UserID(id)); err != nil || len(own) > 0 {
			add("a conversation's list", id)
		}
		if err := e.Look(ctx, p, id, func(*View, *Conversation) {}); !errors.Is(err, ErrForeign) {
			add("Look", id)
		}
	}
	want := slices.Sorted(maps.Keys(c.sent))
	for how, got := range found {
		if len(found) != 8 || !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
			c.Fatalf("%s shows %v in the partitions %v, want %v (%d ways show any)", how, got, Owned(e), want, len(found))
		}
	}
	if rows := e.rowCount.Load(); rows != int64(len(want)) {
		c.Fatalf("%d small rows are counted, want %d", rows, len(want))
	}
}

// texts returns all message bodies in a directory's segments, and the bytes of its other files.
func (c *tierCluster) texts(fs vfs.FS, path string) (all []byte) {
	if info, err := fs.Stat(path); err == nil && info.IsDir() {
		names, err := fs.List(path)
		c.must(err)
		for _, name := range names {
			all = append(all, c.texts(fs, fs.PathJoin(path, name))...)
		}
		return all
	}
	r, err := segment.Open(fs, path)
	if err != nil {
		info, err := fs.Stat(path)
		if err != nil { // the catalogue has just deleted it
			return nil
		}
		all, _ = readSmall(fs, path, int(info.Size()))
		return all
	}
	for m, err := range r.All() {
		c.must(err)
		all = append(all, m.Body...)
	}
	c.must(r.Close())
	return all
}

// checkPurged checks that a node has no text of other shards, and no key.
func (c *tierCluster) checkPurged(n *tierNode) {
	c.Helper()
	n.close() // Pebble deletes files in the background
	all := c.texts(n.disk, testDir)
	if n.open(); c.leader == n {
		c.elect(n)
	}
	for conversation := range splitConversations {
		_, own := c.sent[conversation]
		for _, text := range []string{"<%d/", "<%d/row>"} {
			text = fmt.Sprintf(text, conversation)
			if bytes.Contains(all, []byte(text)) != own {
				c.Fatalf("a node with the partitions %v has %s: %v", Owned(n.e), text, !own)
			}
		}
	}
	for table, each := range map[byte]int{keyListed: 2, keyDue: 1, keyRow: 1, keyErasure: 0, keyPurge: 0} {
		keys := 0
		c.must(n.e.catalogue.each(table, func(_, _ []byte) error { keys++; return nil }))
		if keys != each*len(c.sent) {
			c.Fatalf("the catalogue has %d keys %q for %d conversations", keys, table, len(c.sent))
		}
	}
}

func TestSplitForgets(t *testing.T) {
	t.Parallel()
	c := fillAllTiers(t)
	e := c.leader.e
	e.KeepSummary(marker, []byte("of both halves"))
	c.must(ValuesOf(e).Set(t.Context(), Value{"home/0", []byte{0}}, Value{"home/2", []byte{2}}))
	floor := e.Floor()
	c.pass(-time.Hour)
	child := c.split(1)
	last := child.split(2)
	for i, half := range []*tierCluster{c, child, last} {
		for _, n := range half.nodes {
			half.checkOnlyOwn(n)
			summary, err := n.e.Summary(marker)
			if own := Owned(n.e); own != (shard.Range{From: parley.PartitionID(i), To: parley.PartitionID(i + 1)}) ||
				summary != nil || err != nil || n.e.Floor() < floor {
				t.Fatalf("shard %d has the partitions %v, the summary %q (%v) and the floor %d, which was %d", i, own, summary, err, n.e.Floor(), floor)
			}
		}
		for conversation := range half.sent {
			half.send(conversation, 1, 0)
			all, err := readAll(t, half.leader.e, room(conversation), parley.Seq(len(half.sent[conversation])))
			if err != nil || all[0].Time < floor {
				t.Fatalf("a message after the split is older than a cursor from before it: %v", err)
			}
		}
		half.checkEqual()
		values := ValuesOf(half.leader.e)
		half.must(values.Prune(t.Context(), "home/", func(v Value) bool { return int(v.Value[0]) != i }))
		if left, err := values.List("home/", "", 10); err != nil || len(left) != 1-i%2 {
			t.Errorf("shard %d has the values %v (%v)", i, left, err)
		}
	}
	_, err := e.AppendWait(t.Context(), Command{Partition: 2, Kind: markKind})
	if !errors.Is(err, ErrForeign) || !errors.Is(err, parley.Unavailable) {
		t.Errorf("a foreign command returned %v", err)
	}
}

// A leader takes commands until it has applied the split.
func TestCommandAfterSplit(t *testing.T) {
	t.Parallel()
	c := newTierCluster(t, 1, nil)
	conversation := 0
	for c.partition(conversation) == 0 {
		conversation++
	}
	c.send(conversation, 1, 0)
	e := c.leader.e
	c.must(ReplicaOf(e).ProposeSplit(c.term, 1, c.must))
	c.entries = append(c.entries, Entry{Index: uint64(len(c.entries)) + 2, Term: c.term, Data: ReplicaOf(e).Take(c.term)})
	results, err := e.AppendWait(t.Context(), PlainAppend(e, room(conversation), born(1, 1), 2, []byte("late")))
	if err != nil || results[0].Code != parley.Unavailable {
		t.Fatalf("a command after the split got %+v, %v", results, err)
	}
	clear(c.sent)
	c.must(e.Checkpoint(t.Context()))
	c.checkEqual()
}

func TestSplitPurges(t *testing.T) {
	t.Parallel()
	c := fillAllTiers(t)
	inherited := objectsIn(t, c.archive)
	child := c.split(1)
	halves := []*tierCluster{c, child}
	connectShards(halves...)
	work := func(halves ...*tierCluster) {
		for range 5 {
			for _, half := range halves {
				half.pass(2 * tierKeep)
				half.settle()
			}
		}
	}
	work(c)
	child.checkEqual() // from the objects that it shares
	work(child)
	for conversation := range child.sent {
		child.erase(conversation, 1, 120)
	}
	work(halves...)

	used, objects := 0, objectsIn(t, c.archive)
	for _, half := range halves {
		half.checkEqual()
		used += len(pagesOf(half.leader))
		for _, n := range half.nodes {
			half.checkPurged(n)
		}
	}
	copies := vfs.NewMem()
	for name, b := range objects {
		f, err := copies.Create("object", vfs.WriteCategoryUnspecified)
		c.must(err)
		_, err = f.Write(b)
		c.must(errors.Join(err, f.Close()))
		if c.checkErased(copies, "object"); inherited[name] != nil || len(objects) != used {
			t.Errorf("the archive has %s and %d other objects, of which %d are used", name, len(objects)-1, used)
		}
	}
}

// The lower half has uploaded the shared objects, and must keep them while it cannot ask the other.
func TestSharedObjectsAwaitAnswer(t *testing.T) {
	t.Parallel()
	c := fillAllTiers(t)
	child := c.split(2)
	for round := range 4 {
		if round == 2 {
			ReplicaOf(c.leader.e).SetArchivePeers(func(context.Context, []string) ([]string, error) { return nil, shard.ErrUnreachable })
		}
		c.pass(2 * tierKeep)
		c.must(c.leader.settle())
	}
	child.checkEqual()
}

func TestPurgeWithPowerCuts(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	c := fillAllTiers(t)
	c.split(2)
	n, split := c.nodes[1], c.nodes[1].disk.CrashClone(vfs.CrashCloneCfg{})
	for write, cut := 1, true; cut; write += testenv.Depth(11, 3, 1) {
		n.close()
		n.disk = split.CrashClone(vfs.CrashCloneCfg{})
		n.open()
		cut = n.cutPower(write, func() { c.must(n.settle()) })
		c.checkOnlyOwn(n)
		c.must(n.settle())
		c.checkReads(n)
		for o := range n.e.segments.current.Load().each() {
			if state, _ := n.e.catalogue.purging(); !state.catalogue || (o.reader != nil && n.e.catalogue.hasForeign(o)) {
				t.Fatalf("after a power cut before write %d, the purge is at %+v with %s", write, state, o.files[0])
			}
		}
	}
}

func TestDetachRefusesShard(t *testing.T) {
	t.Parallel()
	c := newTierCluster(t, 1, nil)
	c.split(1)
	disk := c.leader.disk
	_, err := c.leader.e.Snapshot(t.Context(), "copy")
	c.must(err)
	err = Detach(t.Context(), open(t, disk, "copy", marking{}, Options{Detached: true}))
	if err == nil || !strings.Contains(err.Error(), "partitions 0-0") {
		t.Errorf("Detach returned %v", err)
	}
}

// Earlier releases accept only list entries without a partition.
func TestDetachRestoresListEntries(t *testing.T) {
	t.Parallel()
	c := newTierCluster(t, 1, nil)
	c.send(1, 1, 0)
	c.mark(1)
	disk := c.leader.disk
	_, err := c.leader.e.Snapshot(t.Context(), "copy")
	c.must(err)
	c.must(Detach(t.Context(), open(t, disk, "copy", marking{}, Options{Detached: true})))
	e := open(t, disk, "copy", marking{}, Options{})
	defer closeEngine(t, e)
	v, err := e.catalogue.get(appendListedKey(nil, touch{marker, room(1)}))
	if err != nil || len(v) != stampSize || binary.LittleEndian.Uint32(v) == 0 {
		t.Errorf("the list entry is %x (%v)", v, err)
	}
}

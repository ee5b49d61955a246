package clustersim

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/simdisk"
)

// node is a machine. It outlives its processes.
type node struct {
	w       *world
	number  int
	address string
	disk    *simdisk.Inode
	release int            // the newest rules version that it knows
	skew    time.Duration  // of its clock
	clock   *clock.Monitor // of its last process; nil unless the run is timed

	// Its process.
	mount   *mount              // nil while none runs
	members [partitions]*member // by shard
	raft    *replica.Node       // nil in an old release
	mail    []*replica.Message  // for raft

	wanted    bool   // its process is started again
	leaving   bool   // its removal from a cluster of one shard was requested
	powerless bool   // its process ended, or will end, with a power cut
	onDisk    func() // damages the disk once the process is gone
	fuse      int    // for the mount of its next process

	// Steps.
	startAt, stopAt                                      int
	pausedUntil, slowLogUntil, slowApplyUntil, fullUntil int
	slowStateUntil                                       int

	// By partition, so that a child inherits them.
	behind     [partitions]bool // the disk was damaged or replaced, and the replica has not caught up
	badSegment [partitions]bool // the store has damage that it may not have met yet

	catchUpTo [partitions]uint64 // each shard's commit index at the time of the damage
}

// mark sets a flag of all partitions in a range.
func mark[T any](flags *[partitions]T, r shard.Range, to T) {
	for i := r.From; i < r.To; i++ {
		flags[i] = to
	}
}

func (n *node) String() string { return n.address }

func (n *node) impaired() bool { return slices.Contains(n.behind[:], true) }

func (n *node) alive() bool { return n.mount != nil && !n.mount.dead }

// running returns the node's member of a shard if it is alive and has a group that runs.
func (n *node) running(id shard.ID) *member {
	if p := n.members[id]; p != nil && !p.mount.dead && p.group != nil && !isClosed(p.group.Done()) {
		return p
	}
	return nil
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (n *node) now() time.Time {
	return epoch.Add(time.Duration(n.w.now)*stepTime + n.w.skipped + n.skew)
}

// options differ between nodes and lives. None of them may change what is applied.
func (n *node) options() chat.Options {
	w := n.w
	o := chat.Options{Rules: n.release, EditWindow: time.Duration(1+n.number) * 24 * time.Hour, Engine: engine.Options{
		Replicated: true, Manual: true, Now: n.now, Random: w.entropy, Logger: w.logger(n),
		Partitions: partitions, HeadSize: 64 << 10, HeadsMax: 2 + w.random.IntN(3), MergeRaw: true,
		HeadRowsMax: pick(w, []int{0, 0, 8}), RowMemory: pick(w, []int{0, 0, 20_000, 3000}),
	}}
	if w.timed {
		o.Retention = retention
	}
	if n.clock != nil {
		o.Engine.Now, o.Engine.Clock = n.clock.Now, n.clock
	}
	if w.seals {
		o.Engine.SealAfter, o.Engine.SealEvery = time.Second, time.Second
	}
	if w.erases {
		o.Engine.EraseWithin = 4 * time.Second
	}
	return o
}

const (
	dataDir       = "data"
	deletedSuffix = ".deleted"
)

func dirOf(id shard.ID) string { return dataDir + "/" + strconv.Itoa(int(id)) }

// found creates a standalone store on the first node, and converts it. An old one may have any rules version,
// which the first leader has to raise.
func (w *world) found(size int, old bool) {
	n := w.nodes[0]
	m, o := newMount(n.disk, 0), n.options()
	o.Engine.Replicated, o.Engine.RowMemory = false, 0
	var addresses []string
	for _, n := range w.nodes[:size] {
		addresses, o.Rules = append(addresses, n.address), min(o.Rules, n.release)
	}
	if old {
		o.Rules = 1 + w.random.IntN(o.Rules)
	}
	s, err := chat.OpenAtAnyRules(m, dirOf(0), o)
	if err == nil {
		w.incarnation, w.settings, w.rules = s.Engine().Incarnation(), chat.SettingsOf(s), o.Rules
		err = errors.Join(w.createClients(s), w.setTimers(s), w.createVictim(s),
			replica.Found(context.Background(), m, dirOf(0), s.Engine(), addresses, true, w.entropy, nil))
	}
	if err != nil {
		w.fail("found: %w", err)
	}
}

// tend starts and stops the node's process and its members, and does what may wait in them.
func (n *node) tend() {
	w := n.w
	switch {
	case w.err != nil:
	case n.mount == nil && n.onDisk != nil:
		n.reap()
	case n.mount == nil:
		if n.wanted && w.now >= n.startAt {
			n.start()
		}
	case n.mount.dead:
		n.reap()
	case w.now < n.pausedUntil:
	case n.stopAt != 0 && w.now >= n.stopAt:
		for _, p := range n.members {
			if p != nil {
				p.check("stop", p.close())
			}
		}
		n.kill(false)
	default:
		for _, p := range n.members {
			if p != nil && !n.mount.dead {
				p.tend()
			}
		}
		if w.now%(2*stepsPerTick) == 0 && !n.mount.dead {
			n.followMemberships()
		}
	}
}

func (n *node) start() {
	w := n.w
	n.mount = newMount(n.disk, n.fuse)
	n.mount.Full = w.now < n.fullUntil
	n.fuse, n.stopAt, n.powerless = 0, 0, n.fuse != 0 && w.chance(50)
	n.release = max(n.release, w.rules) // only for one that joins late: package member refuses it until it is upgraded
	n.startClock()
	n.startNode()
	w.event(n, "starts")
	for _, name := range n.stored() {
		if id, err := strconv.Atoi(name); err == nil {
			n.host(shard.ID(id), partitions)
		} else if strings.HasSuffix(name, deletedSuffix) && n.removeDurably(dataDir+"/"+name) != nil {
			return // only a dead process cannot delete
		}
	}
}

// stored returns the names of the replicas' directories.
func (n *node) stored() []string {
	if data := n.disk.Names[dataDir]; data != nil {
		return data.List()
	}
	return nil
}

func (n *node) removeDurably(dir string) error {
	return errors.Join(durable.SyncDir(n.mount, dataDir), n.mount.RemoveAll(dir), durable.SyncDir(n.mount, dataDir))
}

// host gives the node a member of a shard, unless it has one. The member starts when it is tended.
func (n *node) host(id, end shard.ID) {
	if n.members[id] == nil {
		n.members[id] = &member{w: n.w, node: n, mount: n.mount, shard: id, dir: dirOf(id), end: end}
	}
}

// followMemberships joins the shards that list or invite the node, and leaves those that have removed it.
func (n *node) followMemberships() {
	for _, r := range n.w.shards {
		p, h := n.members[r.From], &n.w.histories[r.From]
		switch listed := h.lists(n); {
		case n.covers(r.From):
			// The members that it knows may all have left, so that none reports its removal.
			if p != nil && !listed && h.members.Version > p.version && p.group != nil && n.w.sharded && n.w.chance(5) {
				p.check("run", replica.ErrReleased)
			}
		case listed:
			n.host(r.From, r.To)
		case h.members.Version > 0:
			mark(&n.behind, r, false)
			mark(&n.badSegment, r, false)
		}
	}
}

// covers reports whether a member has the shard, or may yet make it by applying a split.
func (n *node) covers(id shard.ID) bool {
	return slices.ContainsFunc(n.members[:id+1], func(p *member) bool { return p != nil && id < p.end })
}

// kill ends the process at once. Its memory is released later, by reap.
func (n *node) kill(power bool) {
	if m := n.mount; m != nil {
		m.Do(func() { m.dead = true })
		n.powerless = n.powerless || power
	}
}

// killAfter ends the process just before that many more changes to the disk, or never if that is 0.
func (n *node) killAfter(changes int) {
	if m := n.mount; m != nil {
		m.Do(func() { m.fuse = changes })
	}
}

func (n *node) updateDiskSpace() { n.mount.Do(func() { n.mount.Full = n.w.now < n.fullUntil }) }

func (n *node) reap() {
	w := n.w
	if n.mount != nil {
		for _, p := range n.members {
			if p != nil {
				_ = p.close() // its disk is gone
			}
		}
		n.mount, n.members = nil, [partitions]*member{}
		if n.powerless {
			n.disk.CutWrites(w.random)
		}
	}
	if n.startAt < w.now {
		n.startAt = w.after(1)
		if w.faulty {
			n.startAt = w.after(pick(w, []int{1, 5, 20, 100}))
		}
	}
	if damage := n.onDisk; damage != nil {
		n.onDisk = nil
		damage()
	}
}

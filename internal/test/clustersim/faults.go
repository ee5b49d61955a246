package clustersim

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/simdisk"
)

// fault is something that goes wrong with a node for some ticks. It reports false if it cannot happen now.
type fault struct {
	name   string
	weight int
	inject func(w *world, n *node, ticks int) bool
}

func always(f func(w *world, n *node, ticks int)) func(*world, *node, int) bool {
	return func(w *world, n *node, ticks int) bool { f(w, n, ticks); return true }
}

var faults = []fault{
	{"lossy network", 4, always(func(w *world, _ *node, ticks int) { w.network.lossyUntil = w.after(ticks) })},
	{"isolated node", 5, always((*world).isolate)},
	{"one-way partition", 3, always((*world).cutOneWay)},
	{"partition", 3, always((*world).partition)},
	{"broken link", 4, always((*world).breakLink)},
	{"pause", 5, always(func(w *world, n *node, ticks int) { n.pausedUntil = w.after(ticks) })},
	{"slow log", 3, always(func(w *world, n *node, ticks int) { n.slowLogUntil = w.after(ticks / 2) })},
	{"slow state files", 3, always(func(w *world, n *node, ticks int) { n.slowStateUntil = w.after(ticks) })},
	{"slow apply", 4, always(func(w *world, n *node, ticks int) { n.slowApplyUntil = w.after(ticks) })},
	{"full disk", 2, always(func(w *world, n *node, ticks int) { n.fullUntil = w.after(2 * ticks) })},
	{"clock skew", 10, always((*world).skewClock)},
	{"kill", 3, always(func(_ *world, n *node, _ int) { n.kill(false) })},
	{"power cut", 3, always(func(w *world, n *node, _ int) { w.cutPowerSoon(n) })},
	{"power cut of all nodes", 1, always((*world).blackout)},
	{"planned restart or upgrade", 2, (*world).restart},
	{"leadership transfer", 3, (*world).transfer},
	{"member added", 1, (*world).addMember},
	{"member removed", 2, (*world).removeMember},
	{"replica moved", 2, (*world).moveReplica},
	{"disk replaced", 2, func(w *world, n *node, _ int) bool { return w.impair(n, n.wipe) }},
	{"file damaged", 4, func(w *world, n *node, _ int) bool { return w.impair(n, func() { n.damage("") }) }},
	{"log damaged while the leader has the only other copy", 2, (*world).damageQuorum},
}

func (w *world) injectFault() {
	n := w.anyNode()
	if p := w.leader(w.anyShard()); p != nil && w.chance(40) {
		n = p.node
	}
	total := 0
	for _, f := range faults {
		total += f.weight
	}
	at := w.random.IntN(total)
	for _, f := range faults {
		at -= f.weight
		if at < 0 {
			if ticks := pick(w, []int{10, 40, 90, 150}); f.inject(w, n, ticks) {
				w.event(n, "fault: "+f.name, ticks)
			}
			return
		}
	}
}

// duringElection may inject a fault at a node that has just moved to a new term.
func (w *world) duringElection(n *node) {
	switch x := w.random.IntN(100); {
	case x < 3:
		w.event(n, "fault: kill during an election")
		n.kill(w.chance(50))
		n.startAt = w.after(1)
	case x < 10:
		w.event(n, "fault: kill while a vote waits for the disk")
		n.slowStateUntil = w.after(3)
		w.later(2, func() { n.kill(false); n.startAt = w.after(1) })
	case x < 35:
		w.event(n, "fault: slow apply during an election")
		n.slowApplyUntil = w.after(20)
	}
}

func (w *world) anyNode() *node {
	return pick(w, slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !n.wanted }))
}

func (w *world) stopFaults() {
	w.faulty, w.timers, w.network.lossyUntil, w.network.cutUntil = false, nil, 0, [nodesMax][nodesMax]int{}
	for _, n := range w.nodes {
		n.startAt, n.pausedUntil, n.slowLogUntil, n.slowApplyUntil, n.fullUntil, n.fuse = 0, 0, 0, 0, 0, 0
		n.slowStateUntil = 0
		n.killAfter(0)
		n.killIfDoomed()
	}
	w.splitsDue = nil
	if w.timed {
		w.setClocks(0)
	}
}

func (w *world) cutOneWay(n *node, ticks int) {
	inbound := w.chance(50)
	for _, other := range w.nodes {
		if inbound {
			w.cut(other, n, ticks)
		} else {
			w.cut(n, other, ticks)
		}
	}
}

// breakLink separates a node from one other, for long enough that the shards must go on meanwhile.
func (w *world) breakLink(n *node, ticks int) {
	other := w.anyNode()
	if other != n && len(w.shards) > 1 {
		w.counts["broken links with several shards"]++
	}
	w.cut(n, other, 3*ticks)
	w.cut(other, n, 3*ticks)
}

// partition splits the nodes in two, but leaves some links between the halves.
func (w *world) partition(_ *node, ticks int) {
	side := w.random.Uint32()
	for i, a := range w.nodes {
		for j, b := range w.nodes[:i] {
			if side>>i&1 != side>>j&1 && w.chance(80) {
				w.cut(a, b, ticks)
				w.cut(b, a, ticks)
			}
		}
	}
}

// cutPowerSoon cuts the power in the middle of a change to the disk, and maybe again during the next start.
func (w *world) cutPowerSoon(n *node) {
	if n.mount != nil {
		n.killAfter(1 + w.random.IntN(8))
		n.powerless = true
	}
	if w.chance(20) {
		n.fuse = 1 + w.random.IntN(30)
	}
}

// blackout lets logs fall behind or tear, and then cuts the power of all nodes.
func (w *world) blackout(*node, int) {
	for _, n := range w.nodes {
		if w.chance(50) {
			n.slowLogUntil = w.after(5)
		} else {
			w.cutPowerSoon(n)
		}
	}
	w.later(4, func() {
		for _, n := range w.nodes {
			n.kill(true)
		}
	})
}

func (w *world) restart(n *node, _ int) bool {
	if !n.alive() {
		return false
	}
	for _, r := range w.shards {
		if p := n.running(r.From); p != nil {
			p.group.Leave()
		}
	}
	n.stopAt, n.release = w.after(5), chat.NewestRules
	return true
}

func (w *world) transfer(n *node, _ int) bool {
	p := w.leader(w.anyShard())
	if p != nil {
		p.group.Transfer(n.address, func(error) {})
	}
	return p != nil
}

func (w *world) impaired() (count int) {
	for _, n := range w.nodes {
		if n.impaired() {
			count++
		}
	}
	return count
}

// impair damages the disk of a node, as long as that leaves a majority of each shard intact.
func (w *world) impair(n *node, damage func()) bool {
	ok := w.impairLater(n, damage)
	if ok {
		n.killIfDoomed()
	}
	return ok
}

// killIfDoomed ends the process if damage is waiting for that.
func (n *node) killIfDoomed() {
	if n.onDisk != nil {
		n.kill(n.w.chance(50))
	}
}

// impairLater is impair for the time when the node's process ends.
func (w *world) impairLater(n *node, damage func()) bool {
	if n.impaired() || n.leaving {
		return false
	}
	for _, r := range w.shards {
		h := &w.histories[r.From]
		n.catchUpTo[r.From] = h.commit
		if w.impaired() >= (h.stableVoters()-1)/2 {
			return false
		}
	}
	mark(&n.behind, allPartitions, true)
	n.onDisk = damage
	return true
}

func (n *node) wipe() { n.disk, n.badSegment = simdisk.NewWrites(), [partitions]bool{} }

func (n *node) loseCatalogue(id shard.ID) {
	m := newMount(n.disk, 0)
	if _, err := m.Stat(dirOf(id)); errors.Is(err, os.ErrNotExist) { // the replica has moved away
		return
	}
	if err := errors.Join(m.RemoveAll(dirOf(id)+"/catalogue"), durable.SyncDir(m, dirOf(id))); err != nil {
		n.w.fail("%v: damage: %w", n, err)
	}
}

// damage flips a bit in a file, or truncates it. Of the catalogue only the newest log is the
// same in every run of a seed.
func (n *node) damage(suffix string) {
	w := n.w
	kind := pick(w, []string{".wal", ".wal", ".wal", "STATE-A", "STATE-B", ".seg", ".seg", ".log"})
	if suffix != "" {
		kind = suffix
	}
	var files []*simdisk.Inode
	dir := "/" + dataDir + "/" + pick(w, n.stored()) + "/"
	n.disk.Walk("", func(name string, f *simdisk.Inode) {
		// A file of the log without records has only a header at each end.
		if strings.HasPrefix(name, dir) && strings.HasSuffix(name, kind) && len(f.Data) > 0 &&
			(kind != ".wal" || (len(f.Data) > 8192 && used(f.Data[:len(f.Data)-4096]) > 512)) {
			files = append(files, f)
		}
	})
	if len(files) == 0 {
		return
	}
	f := files[len(files)-1]
	if kind != ".log" && w.chance(50) {
		f = pick(w, files)
	}
	size := len(f.Data)
	if kind == ".wal" {
		size = used(f.Data[:size-4096])
	}
	at, what := w.random.IntN(size), "bit flipped in "
	if w.chance(30) {
		at = size - 1 - w.random.IntN(min(size, 64))
	}
	if w.chance(60) {
		f.Data[at] ^= 1 << w.random.IntN(8)
	} else {
		f.Data, what = f.Data[:pick(w, []int{0, at})], "truncated "
		f.Sync()
	}
	if kind == ".seg" { // other shards may have hard links to it
		mark(&n.badSegment, allPartitions, true)
	}
	w.event(n, "damage: "+what+strings.TrimRight(kind, "-AB"), at)
}

func used(data []byte) int { return len(bytes.TrimRight(data, "\x00")) }

// damageQuorum lets one follower fall behind, and then takes the leader away from it and
// from another follower, which has lost its log.
func (w *world) damageQuorum(behind *node, _ int) bool {
	leader, damaged := w.leader(w.anyShard()), w.anyNode()
	if leader == nil || leader.node == behind || leader.node == damaged || behind == damaged {
		return false
	}
	w.isolate(behind, 15)
	w.later(15, func() {
		if w.impair(damaged, func() { damaged.damage(".wal"); damaged.startAt = 0 }) {
			w.isolate(leader.node, 120)
		}
	})
	return true
}

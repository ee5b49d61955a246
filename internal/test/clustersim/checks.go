package clustersim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/simdisk"
)

// checkEnd runs once the faults have stopped.
func (w *world) checkEnd() {
	w.clients.active = false
	w.addDraft(pick(w, w.clients.boxes))
	w.await("all members to recover", w.settled)
	for _, n := range w.nodes {
		if n.leaving {
			n.wanted = false
			n.kill(false)
		}
	}
	if w.chance(30) && !slices.ContainsFunc(w.shards, func(r shard.Range) bool { return w.histories[r.From].stableVoters() < 3 }) {
		w.counts["ends with a broken link"]++
		w.breakLink(w.anyNode(), patience)
	}
	w.await("all messages to be acknowledged", w.allAcknowledged)
	w.network.cutUntil = [nodesMax][nodesMax]int{}
	w.await("the erasure of a user", func() bool { return !w.victim.due })
	if w.chance(25) {
		w.checkRest()
	}
	w.checkSyncs()
	for converged := shard.Map(nil); w.err == nil && !slices.Equal(converged, w.shards); { // a split may still be in a log
		converged = w.shards
		w.converge()
	}
	w.counts[fmt.Sprintf("seeds with %d shards", len(w.shards))]++
	for _, r := range w.shards {
		for _, p := range w.members(r.From, anyMember) {
			if w.err == nil {
				w.checkContents(p, r)
				w.checkVictim(p, r)
			}
		}
	}
	switch n := w.random.IntN(8); {
	case w.err != nil:
	case w.timed:
		w.checkClocks()
	case w.erases:
		w.checkErasure()
	case n == 0:
		w.checkDivergence()
	case n == 1:
		w.checkUnknownCommand()
	}
}

func (w *world) allAcknowledged() bool {
	return !slices.ContainsFunc(w.clients.boxes, func(b *outbox) bool { return b.acked < len(b.drafts) })
}

// checkpoint has a shard's leader close its head, and returns the index of that cut.
func (w *world) checkpoint(id shard.ID) (index uint64) {
	w.await("a checkpoint", func() bool {
		p := w.leader(id)
		if p == nil || w.call(p, p.engine.Checkpoint) != nil || isClosed(p.term.Done()) {
			return false
		}
		index = engine.ReplicaOf(p.engine).Cut().Index
		return true
	})
	return index
}

// converge waits until all replicas of each shard have flushed the same cut and have the same state.
func (w *world) converge() {
	var indexes [partitions]uint64
	for _, r := range w.shards {
		indexes[r.From] = w.checkpoint(r.From)
	}
	w.await("equal cuts and hashes", func() bool {
		return w.settled() && !slices.ContainsFunc(w.shards, func(r shard.Range) bool { return !w.equalFrom(r.From, indexes[r.From]) })
	})
}

func (w *world) equalFrom(id shard.ID, index uint64) bool {
	all := w.members(id, func(p *member) bool { return engine.ReplicaOf(p.engine).Cut().Index >= index })
	if len(all) != w.histories[id].stableVoters() {
		return false
	}
	states := make(map[string]bool)
	for _, p := range all {
		hash, err := p.engine.Hash()
		if err != nil {
			w.fail("%v: hash: %w", p, err)
		}
		cut := engine.ReplicaOf(p.engine).Cut()
		states[fmt.Sprint(hash, cut.Index, cut.Digest)] = true
	}
	return len(states) == 1
}

// checkContents reads every conversation from a replica: each draft must be there once, in
// the order of its stream, and under the sequence of its receipt. Other shards' must be errors.
func (w *world) checkContents(p *member, own shard.Range) {
	address, next := p.String(), make(map[*outbox]int)
	sealed, _ := p.mount.List(p.dir + "/pages") // only counted
	w.counts["files of sealed segments at the end"] += len(sealed)
	for _, r := range w.clients.rooms {
		for from, last := parley.Seq(1), parley.Seq(1); from <= last; {
			page, err := p.service.History(context.Background(), r.members[0].Identity, r.id, parley.SeqRange{From: from, To: 1 << 40}, false)
			if !own.Has(r.partition) {
				if !errors.Is(err, engine.ErrForeign) {
					w.fail("%s answers a read of the foreign partition %d with: %v", address, r.partition, err)
				}
				break
			}
			if err != nil {
				w.fail("%s: history: %w", address, err)
				return
			}
			for i := range page.Items {
				if m := &page.Items[i].Message; m.Kind == parley.KindText {
					box := w.clients.boxes[uint32(m.Stream)]
					next[box]++
					w.checkMessage(address, box, next[box], m)
				}
			}
			from, last = max(page.Range.To, from)+1, page.Last
		}
	}
	for _, box := range w.clients.boxes {
		if own.Has(box.room.partition) && next[box] != len(box.drafts) {
			w.fail("lost: %s has %d messages of a stream, but %d were acknowledged", address, next[box], len(box.drafts))
		}
	}
	if got := w.valueOf(p); got < w.clients.valueSet[p.shard] {
		w.fail("lost: %s has value %d, but %d was acknowledged", address, got, w.clients.valueSet[p.shard])
	}
	if got := chat.SettingsOf(p.service); got != w.settings {
		w.fail("%s has the settings %+v, but the cluster was founded with %+v", address, got, w.settings)
	}
}

func (w *world) checkMessage(address string, box *outbox, number int, m *parley.Message) {
	if int(m.Number) != number || number > len(box.drafts) {
		w.fail("duplicated or reordered: %s has number %d of a stream in place of %d", address, m.Number, number)
		return
	}
	switch d := box.drafts[number-1]; {
	case d.seq != 0 && d.seq != m.Seq:
		w.fail("%s has %.12s at sequence %d, but its receipt says %d", address, d.body, m.Seq, d.seq)
	case m.Deleted && !d.deleting, !m.Deleted && (d.deleted || string(m.Body) != d.body):
		w.fail("%s has %.12q (deleted: %v) in place of %.12s (deleted: %v)", address, m.Body, m.Deleted, d.body, d.deleted)
	}
}

// checkErasure waits until no running node's disk has the text of a deleted message.
func (w *world) checkErasure() {
	erased := make(map[string]bool)
	for _, box := range w.clients.boxes {
		for _, d := range box.drafts {
			if d.deleted {
				erased[d.body[len(marker):bytes.IndexByte([]byte(d.body), ':')]] = true
			}
		}
	}
	if w.victim.erased {
		erased[victimText] = true
	}
	var where string
	next := 0
	w.await("erased text to leave all disks", func() bool {
		if w.now < next {
			return false
		}
		next, where = w.after(100), ""
		w.skipped += 3 * time.Hour // past the fastest clock, and the hour for which a start keeps unnamed segments
		for _, n := range w.nodes {
			if !n.alive() {
				continue
			}
			n.mount.Do(func() {
				n.disk.Walk(n.address, func(name string, f *simdisk.Inode) {
					for _, part := range bytes.Split(f.Data, []byte(marker))[1:] {
						if number, _, ok := bytes.Cut(part[:min(len(part), 8)], []byte(":")); ok && erased[string(number)] {
							where = name
						}
					}
				})
			})
		}
		return where == "" && w.settled()
	})
	if w.err != nil {
		w.err = fmt.Errorf("%w\nerased text is in %q", w.err, where)
	}
	w.counts["erased messages found on no disk"] += len(erased)
	if len(w.shards) > 1 {
		w.counts["erased messages found on no disk, with several shards"] += len(erased)
	}
}

// checkDivergence changes a command on its way to one follower, which must stop, alone.
func (w *world) checkDivergence() {
	box := pick(w, w.clients.boxes)
	id := w.shards.Owner(box.room.partition).From
	leader := w.leader(id)
	victim := pick(w, w.members(id, func(p *member) bool { return p != leader }))
	w.network.victim, w.network.target, w.finished = victim.node, box.room.id[:], true
	w.addDraft(box)
	w.await("a message", w.allAcknowledged)
	w.checkpoint(id)
	w.await("a diverged replica to stop", func() bool { return victim.group.Err() != nil })
	for _, n := range w.nodes {
		// A seal may notice before the digests do.
		if p := n.members[id]; n.wanted && p != nil && strings.Contains(fmt.Sprint(p.group.Err()), "diverged") != (p == victim) {
			w.fail("%s has diverged, and the group of %s says: %v", victim.node.address, n.address, p.group.Err())
		}
	}
	w.counts["injected divergences that stopped the replica"]++
}

// checkUnknownCommand has the leader act like a newer release. The followers must stop.
func (w *world) checkUnknownCommand() {
	leader := w.leader(w.anyShard())
	followers := w.members(leader.shard, func(p *member) bool { return p != leader })
	w.finished = true
	w.await("a command of a newer release", func() bool {
		batch := &engine.Batch{
			Commands: []engine.Command{{Partition: leader.shard, Kind: 200, Version: 1}},
			Done:     func(*engine.Batch) {},
		}
		return leader.engine.Append(batch) == nil
	})
	w.await("a follower to stop at an unknown command", func() bool {
		return slices.ContainsFunc(followers, func(p *member) bool { return errors.Is(p.group.Err(), engine.ErrNewerRules) })
	})
	w.counts["unknown commands that stopped a follower"]++
}

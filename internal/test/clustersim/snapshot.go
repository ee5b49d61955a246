package clustersim

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/simdisk"
)

// The directories of a snapshot on its source and on its target, below the member's.
const (
	outgoing = "/outgoing"
	incoming = "/" + replica.Incoming
)

// fetch is the progress of a member towards a store.
type fetch struct {
	at      int    // the step of the next attempt
	joined  bool   // a leader has said that it is a member
	refused bool   // one has said that it is not
	copied  bool   // replica.Incoming is complete
	oldest  uint64 // see replica.OldestSnapshot; 0 unless the store is intact
	repair  bool   // the member goes on as a follower until then
}

// fetchSnapshot takes the next step: it joins, copies a snapshot, or installs it.
func (p *member) fetchSnapshot() {
	w, n := p.w, p.node
	if w.now < p.fetch.at {
		return
	}
	p.fetch.at = w.after(1 + w.random.IntN(4))
	n.updateDiskSpace()
	if p.fetch.refused && w.sharded && !p.history().lists(n) {
		p.delete()
		return
	}
	if p.fetch.copied {
		p.install()
		return
	}
	peer := pick(w, w.members(p.shard, func(q *member) bool { return q != p && w.connected(n, q.node) }))
	if peer == nil {
		return
	}
	status := peer.group.Status()
	switch {
	case p.fetch.joined && status.Leader == status.Self, votes(status, p.id) && status.Leader == 0 && !p.fetch.repair:
		index := engine.ReplicaOf(peer.engine).Cut().Index
		err := p.copySnapshot(peer)
		if err == nil && index < p.fetch.oldest {
			w.event(p, "snapshots refused as too old")
			p.fetch = fetch{}
			p.check("start", p.start())
			return
		}
		p.fetch.copied = err == nil
		w.reached(stepCopied)
		if w.faulty && (p.fetch.repair || w.chance(20)) {
			p.fetch.at = w.after(w.random.IntN(100))
		}
	case p.inheritID(status):
	default:
		peer.group.Join(p.id, n.address, func(err error) {
			p.fetch.joined, p.fetch.refused = p.fetch.joined || err == nil, errors.Is(err, parley.NotAllowed)
		})
	}
}

func votes(s *replica.Status, id replica.ID) bool {
	return slices.ContainsFunc(s.Members, func(m replica.MemberStatus) bool { return m.ID == id && !m.Learner })
}

// inheritID reports whether the member has taken the ID of a parent that missed the split, has failed to, or must wait for it.
func (p *member) inheritID(s *replica.Status) bool {
	for id := range p.shard {
		parent := p.node.running(id)
		if m := p.node.members[id]; m != nil && parent == nil && p.group == nil && m.id != p.id && votes(s, m.id) {
			return true
		}
		if parent == nil || p.group != nil || parent.id == p.id || !votes(s, parent.id) {
			continue
		}
		passed, err := parent.group.PassID(p.shard)
		if p.check("inherit an ID", err); passed && err == nil {
			p.id, p.fetch = parent.id, fetch{}
			p.history().released[p.node.number] = true // its request to join may have removed that ID
			p.w.event(p, "IDs inherited after a missed split")
		}
		if passed || err != nil {
			return true
		}
	}
	return false
}

func (p *member) copySnapshot(from *member) error {
	outgoing, incoming := from.dir+outgoing, p.dir+incoming
	if err := errors.Join(from.mount.RemoveAll(outgoing), p.mount.RemoveAll(incoming)); err != nil {
		return err
	}
	err := p.w.call(from, func(ctx context.Context) error {
		_, err := from.engine.Snapshot(ctx, outgoing)
		return err
	})
	if dir, _ := from.mount.Find(outgoing); err == nil {
		dir.Walk(incoming, func(name string, file *simdisk.Inode) {
			if err == nil && from.node.badSegment[p.shard] {
				err = engine.ReplicaOf(from.engine).CheckFile(context.Background(), outgoing, name[len(incoming)+1:])
			}
			if err == nil && !strings.HasSuffix(name, ".wal") {
				err = writeFile(p.mount, name, file.Data)
			}
		})
	}
	return errors.Join(err, from.mount.RemoveAll(outgoing))
}

func writeFile(fs vfs.FS, name string, data []byte) error {
	if err := fs.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(fs, path.Dir(name)))
}

// installChanges is about how many changes to the disk an install and the start after it make.
const installChanges = 70

func (p *member) install() {
	w, n := p.w, p.node
	if w.faulty && w.chance(40) {
		n.killAfter(1 + w.random.IntN(installChanges))
		n.powerless = w.chance(50)
	}
	intact := p.fetch.repair && p.report() != nil && !p.report().Suspect
	_ = p.close() // the store is replaced
	err := replica.Install(p.mount, p.dir)
	switch {
	case p.mount.dead:
		w.event(p, "kills during a snapshot install")
	case err == nil:
		w.event(p, "snapshots installed")
		w.reached(stepInstalled)
		end := p.end
		err = p.open()
		if p.engine != nil {
			own := engine.Owned(p.engine)
			// A snapshot from before a split does not repair the child that this node has made.
			if i := slices.IndexFunc(n.members[own.From+1:own.To], func(child *member) bool { return child != nil }); i >= 0 {
				own.To = own.From + 1 + shard.ID(i)
			}
			mark(&n.badSegment, own, false)
		}
		if p.end < end && p.history().terms[p.id] > 0 {
			w.event(p, "snapshots from after a split")
		}
	}
	if intact && err == nil && p.group != nil && p.report() != nil {
		w.event(p, fmt.Sprint("repairs of a running follower; log kept: ", !p.report().Suspect))
	}
	p.check("install", err)
}

// scrub stands in for the scrubber, which would take days to find a damaged segment, and
// starts the repair of a follower.
func (p *member) scrub() {
	n, r := p.node, engine.ReplicaOf(p.engine)
	if p.fetch.repair && p.term == nil {
		p.fetchSnapshot()
		return
	}
	if !n.badSegment[p.shard] || p.w.random.IntN(100) > 0 {
		return
	}
	var names []string
	p.mount.Do(func() {
		dir, _ := p.mount.Find(p.dir) // it is open
		dir.Walk("", func(name string, _ *simdisk.Inode) { names = append(names, name[1:]) })
	})
	for _, name := range names {
		if strings.HasSuffix(name, ".seg") {
			_ = r.CheckFile(context.Background(), p.dir, name) // Damage reports it, if the store uses the file
		}
	}
	p.fetch.repair = r.Damage() != nil
	mark(&n.badSegment, p.w.shards.Owner(p.shard), p.fetch.repair)
	if p.group.Resting() { // it publishes no new status, at which its recovery would be noted
		p.status = nil
	}
}

package member

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// A forced recovery discards a group whose majority may come back. Every node stores the fences
// that say so, and asks each node that it meets for more. It opens no replica before it has asked.

const fencesFile = "fences.json"

// fenceInterval is the pause before a node is asked again, for its fences or about a new group.
const fenceInterval = 500 * time.Millisecond

// fenceWaitMax is how long a starting node waits for peers that may be running but do not answer.
const fenceWaitMax = 10 * time.Second

type storedFences struct {
	Cluster replica.ID   `json:"cluster"`
	Fences  []peer.Fence `json:"fences"`
}

// fencing is the part of a Host that keeps discarded groups from running.
type fencing struct {
	asked chan struct{} // closed when the peers have been asked once
	held  sync.Map      // the *heldReplica for each shard.ID

	restoring sync.Mutex // held while a shard is restored from a backup

	writing sync.Mutex // held from reading list until it is replaced
	mu      sync.Mutex // guards below
	list    []peer.Fence
}

func (f *fencing) all() []peer.Fence {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.list
}

// of returns the newest fence of a shard, or the zero value.
func (f *fencing) of(id shard.ID) (newest peer.Fence) {
	for _, x := range f.all() {
		if x.Has(id) && x.Term > newest.Term && !mutant.On(mutant.RecoveryFenceIgnored) {
			newest = x
		}
	}
	return newest
}

// startFencing reads the node's fences, and begins to learn those of the others.
func (h *Host) startFencing() {
	var stored storedFences
	if err := h.data.readJSON(fencesFile, &stored); err != nil {
		h.opts.Logger.Warn("cannot read the fences of recovered shards; asking the other nodes", "err", err)
	} else if stored.Cluster == h.data.marked().Cluster && !mutant.On(mutant.RecoveryFenceForgotten) {
		h.fencing.list = stored.Fences
	}
	h.fencing.asked = make(chan struct{})
	joined := h.data.marked().Cluster != 0
	h.running.Go(func() {
		asked := map[string]bool{h.address: true}
		if joined {
			h.awaitFences(asked)
		}
		close(h.fencing.asked)
		h.followFences(asked)
	})
}

// awaitFences asks the peers at the start. It repeats that for those that are slow or whose names do not reach them
// yet, unless another peer runs a replica: that one has waited already, and has followed the fences since.
func (h *Host) awaitFences(asked map[string]bool) {
	for began := time.Now(); ; {
		answers, _ := h.askForFences(h.opts.Peers, asked)
		doubt := slices.ContainsFunc(answers, func(a peer.Answer) bool { return peer.Unanswered(a.Err) })
		informed := slices.ContainsFunc(answers, func(a peer.Answer) bool {
			return a.Err == nil && a.Status.Cluster == h.data.marked().Cluster &&
				slices.ContainsFunc(a.Status.Node(a.Status.Self).Shards, func(s peer.Hosted) bool { return s.State == peer.StateRunning })
		})
		if !doubt || informed || time.Since(began) >= fenceWaitMax || !timing.Sleep(h.ctx, formInterval) {
			return
		}
		for _, a := range answers { // it may be running by the next round
			asked[a.Address] = false
		}
	}
}

// followFences asks each node again whenever it has become reachable.
func (h *Host) followFences(asked map[string]bool) {
	for timing.Sleep(h.ctx, formInterval) {
		changed := h.client.Changed()
		var connected []string
		still := map[string]bool{h.address: true}
		for _, n := range h.client.Nodes() {
			connected, still[n.Address] = append(connected, n.Address), asked[n.Address]
		}
		asked = still
		if h.data.marked().Cluster != 0 {
			if _, complete := h.askForFences(connected, asked); !complete {
				timing.Sleep(h.ctx, fenceInterval)
				continue
			}
		}
		select {
		case <-changed:
		case <-h.ctx.Done():
		}
	}
}

// askForFences asks the nodes that are not marked as asked, and reports whether all have answered.
func (h *Host) askForFences(addresses []string, asked map[string]bool) (answers []peer.Answer, complete bool) {
	answers, complete = h.client.Ask(h.ctx, slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return asked[a] })), true
	for _, a := range answers {
		err := a.Err
		if err == nil && a.Status.Cluster == h.data.marked().Cluster && !mutant.On(mutant.RecoveryFenceNotLearned) {
			err = h.addFences(a.Status.Fences)
			if err != nil {
				h.opts.Logger.Warn("cannot store the fences of recovered shards; retrying", "err", err)
			}
		}
		asked[a.Address], complete = err == nil, complete && err == nil
	}
	return answers, complete
}

// addFences stores fences, and stops the groups that they cover. It stops them also after an error.
func (h *Host) addFences(fences []peer.Fence) error {
	if len(fences) == 0 {
		return nil
	}
	f := &h.fencing
	f.writing.Lock()
	defer f.writing.Unlock()
	list := slices.Clone(f.all())
	for _, x := range fences {
		if i := slices.IndexFunc(list, func(y peer.Fence) bool { return y.Range == x.Range }); i < 0 {
			list = append(list, x)
		} else {
			list[i].Term = max(list[i].Term, x.Term)
		}
	}
	var stored storedFences
	err := h.data.readJSON(fencesFile, &stored)
	if cluster := h.data.marked().Cluster; err != nil || stored.Cluster != cluster || !slices.Equal(stored.Fences, list) {
		err = h.data.writeJSON(fencesFile, storedFences{cluster, list})
	}
	f.mu.Lock()
	f.list = list
	f.mu.Unlock()
	for _, m := range h.Members() {
		m.enforceFence()
	}
	return err
}

// enforceFence stops the member's group if it was discarded.
func (m *Member) enforceFence() {
	if g := m.Group(); g != nil {
		g.Fence(m.host.fencing.of(m.id).Term)
	}
}

// replaced reports whether the group that began at a fence has a leader.
func (h *Host) replaced(ctx context.Context, f peer.Fence) bool {
	s := h.client.Shard(f.From)
	l, led := s.Leader()
	if !led {
		return mutant.On(mutant.RecoveryDeletesEarly)
	}
	a := s.Ask(ctx, []string{l.Address})[0]
	return a.Err == nil && a.Status.Leader == l.Address && a.Status.Term >= f.Term
}

// discarded reports whether a member without a usable store was one of a group that has been
// replaced. It must not join the new one under its old ID, to which other old members still send.
func (m *Member) discarded(ctx context.Context) bool {
	f := m.host.fencing.of(m.id)
	if f.Term == 0 {
		return false
	}
	term := replica.ReadTerm(vfs.Default, m.dir.path)
	return term != 0 && term < f.Term && m.host.replaced(ctx, f)
}

// readJSON leaves v alone if the file is missing.
func (d *dataDirectory) readJSON(name string, v any) error {
	b, err := os.ReadFile(d.join(name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// writeJSON replaces a file atomically and durably.
func (d *dataDirectory) writeJSON(name string, v any) error {
	return durable.ReplacePrivate(d.join(name), ".new", func(w io.Writer) error { return json.NewEncoder(w).Encode(v) })
}

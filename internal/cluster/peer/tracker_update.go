package peer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// A view costs the tracker only as much as the shards that it names. All functions of this file
// except update are called with the lock held.

// update records a view or a failure, and reports false for a view of another cluster.
func (t *tracker) update(w *watch, v view, err error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.watches[w.address] != w { // it is no longer watched
		return true
	}
	before := t.cluster
	t.cluster = cmp.Or(t.client.self.Load().Cluster, t.cluster, v.Cluster)
	if t.cluster != before {
		t.shardMap.Store(nil)
		t.dropOtherClusters()
	}
	otherCluster := v.Cluster != 0 && v.Cluster != t.cluster
	if otherCluster || (v.Delta && !w.connected) { // the latter after dropOtherClusters
		return false
	}
	relinked, refused := w.connected != (err == nil), (refusal(w.err) == nil) != (refusal(err) == nil)
	if relinked {
		signal(t.client.stale)
	}
	if err == nil {
		w.lost = time.Time{}
	} else if relinked {
		w.lost, w.loss = time.Now(), lossOf(err, w.view.Stopping)
	}
	w.err, w.connected = err, err == nil
	followed := t.cluster
	t.followMajority()
	if t.cluster != followed {
		t.shardMap.Store(nil)
		t.dropOtherClusters()
	}
	if v.Cluster != 0 && v.Cluster != t.cluster {
		v, w.connected = view{}, false
	}
	t.replace(w, v)
	t.extendMap(&v)
	t.followNodes()
	if refused {
		t.notifyGroups()
	}
	if err == nil || relinked || refused || t.cluster != before {
		t.notify()
	}
	return err != nil || w.connected
}

func (t *tracker) dropOtherClusters() {
	for _, w := range t.watches {
		if w.view.Cluster != t.cluster && w.view.Cluster != 0 {
			t.replace(w, view{})
			w.connected = false
		}
	}
}

// replace applies a node's view, or its changes.
func (t *tracker) replace(w *watch, v view) {
	gone := v.Gone
	if !v.Delta {
		stale := maps.Clone(w.shards)
		for _, s := range v.Shards {
			delete(stale, s.From)
		}
		gone = slices.Collect(maps.Keys(stale))
	}
	t.name(v.Nodes, 1)
	t.name(w.view.Nodes, -1)
	for _, s := range v.Shards {
		g := t.group(s.From)
		before, known := g.views[w]
		if known && s.equal(&before) {
			continue
		}
		t.name(s.Members, 1)
		t.name(before.Members, -1)
		g.views[w], w.shards[s.From] = s, struct{}{}
		t.followGroup(g)
	}
	for _, id := range gone {
		g := t.group(id)
		t.name(g.views[w].Members, -1)
		delete(g.views, w)
		delete(w.shards, id)
		t.followGroup(g)
	}
	v.Shards, v.Gone = nil, nil
	w.view = v
}

func (t *tracker) group(id shard.ID) *group {
	g := t.groups[id]
	if g == nil {
		g = &group{views: make(map[*watch]shardView), term: term{end: func() {}}}
		t.groups[id] = g
	}
	return g
}

func (g *group) notify() {
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

func (t *tracker) extendMap(v *view) {
	if v.Partitions <= 0 {
		return
	}
	known := t.shardMap.Load()
	if known == nil {
		known = new(shard.NewMap(v.Partitions))
	}
	bounds := func(p shard.ID) bool { return int(p) >= known.Partitions() || known.Owner(p).From == p }
	var added []shard.Range
	for _, s := range v.Shards {
		if !bounds(s.From) || !bounds(s.To) {
			added = append(added, s.Range)
		}
	}
	if len(added) > 0 {
		known = new(known.With(added...))
	}
	t.shardMap.Store(known)
}

// followGroup finds a shard's newest term and membership.
func (t *tracker) followGroup(g *group) {
	number := uint64(0)
	g.newest = shardView{}
	for _, v := range g.views {
		number = max(number, v.Term)
		if v.Version >= g.newest.Version {
			g.newest = v
		}
	}
	if number != 0 && (number != g.term.number || t.cluster != g.term.cluster) {
		t.begin(g, number)
	}
	if led := number != 0; led && !g.led {
		g.led, t.led = true, t.led+1
	} else if !led && g.led {
		g.led, t.led = false, t.led-1
	}
	g.notify()
}

func (t *tracker) name(addresses []string, by int) {
	for _, address := range addresses {
		before := t.named[address]
		t.named[address] += by
		if before+by == 0 {
			delete(t.named, address)
		}
		t.renamed = t.renamed || before == 0 || before+by == 0
	}
}

// followNodes watches the nodes that any view names. While a shard has a leader, it stops watching the others.
func (t *tracker) followNodes() {
	for t.renamed {
		for address := range t.named {
			t.watch(address)
		}
		if t.led == 0 {
			return
		}
		t.renamed = false
		for address, w := range t.watches {
			if t.named[address] == 0 {
				w.cancel()
				t.replace(w, view{})
				delete(t.watches, address)
				signal(t.client.stale)
			}
		}
	}
}

// followMajority changes to the cluster that most of the given peers belong to. The first node
// to answer may have been a stray one, or the cluster was restored from a backup.
func (t *tracker) followMajority() {
	votes := make(map[replica.ID]int)
	for _, address := range t.client.peers {
		e, ok := errors.AsType[*remoteError](t.watches[address].err)
		if !ok || !errors.Is(e, ErrOtherCluster) {
			continue
		}
		votes[e.cluster]++
		if votes[e.cluster] > len(t.client.peers)/2 {
			t.cluster = cmp.Or(t.client.self.Load().Cluster, e.cluster)
		}
	}
}

func (t *tracker) begin(g *group, number uint64) {
	g.term.end()
	connections, closeAll := context.WithCancel(t.ctx)
	current, cancel := context.WithCancel(connections)
	g.term = term{t.cluster, number, current, connections, func() {
		cancel()
		time.AfterFunc(deposedGrace, closeAll)
	}}
}

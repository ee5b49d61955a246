package member

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// Loss names an event after which the cluster needs a new incarnation. It is the incarnation in which
// entries were lost, or a random number for a copied data directory. All who notice one event give it one name.
type Loss uint64

const lossesFile = "losses.json"

// storedLosses is the content of lossesFile.
type storedLosses struct {
	Pending []Loss `json:"pending,omitempty"` // that the cluster has yet to announce
	Copy    Loss   `json:"copy,omitempty"`    // the data directory is a copy that may be outdated
}

// losses is the part of a Host that remembers what clients must learn. Package participant tells them.
type losses struct {
	data     *dataDirectory
	reported chan struct{}
	began    Loss         // Copy at the start of this process
	unkept   atomic.Int32 // diverged replicas that could not be set aside
	doubted  atomic.Bool  // only the shards in trusted serve clients
	trusted  sync.Map
	lostLog  atomic.Uint64 // the last Loss that ReportLostLog has stored

	mu sync.Mutex // guards below
	storedLosses
}

// open reads the file. copied is not 0 if the data directory has just turned out to be a copy.
func (l *losses) open(data *dataDirectory, copied Loss) (err error) {
	l.data, l.reported = data, make(chan struct{}, 1)
	if err := data.readJSON(lossesFile, &l.storedLosses); err != nil {
		return fmt.Errorf("read %s: %w; delete it", data.join(lossesFile), err)
	}
	if copied != 0 {
		err = l.change(func() { l.Copy = copied })
	}
	l.began = l.Copy
	l.doubted.Store(l.Copy != 0)
	return err
}

// change takes effect even if it cannot be stored.
func (l *losses) change(f func()) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	return l.data.writeJSON(lossesFile, l.storedLosses)
}

func (l *losses) report(x Loss) error {
	defer signal(l.reported)
	return l.change(func() {
		if !slices.Contains(l.Pending, x) {
			l.Pending = append(l.Pending, x)
		}
	})
}

func (l *losses) get() storedLosses {
	l.mu.Lock()
	defer l.mu.Unlock()
	return storedLosses{slices.Clone(l.Pending), l.Copy}
}

// ReportLostLog says that a shard which this node leads lacks entries that an earlier leader has shipped.
// name, unless it is 0, names a loss that later leaders will report again.
func (h *Host) ReportLostLog(id shard.ID, name uint64) error {
	m := h.Member(id)
	if m == nil {
		return fmt.Errorf("the node has no replica of shard %d", id)
	}
	loss := cmp.Or(h.losses.began, Loss(name), Loss(m.ledIn.Load()))
	if Loss(h.losses.lostLog.Load()) == loss {
		return nil
	}
	err := h.losses.report(loss)
	if err == nil {
		h.losses.lostLog.Store(uint64(loss))
	}
	return err
}

// MayServe reports false while a shard's leader on this node might reuse message IDs without clients noticing.
func (h *Host) MayServe(id shard.ID) bool {
	if !h.losses.doubted.Load() {
		return true
	}
	_, trusted := h.losses.trusted.Load(id)
	return trusted
}

const (
	// lossInterval is the pause between two attempts of AnnounceLosses.
	lossInterval = 250 * time.Millisecond

	// originalsWait is how long a shard that has a leader waits for the voters that could vouch for a copy.
	originalsWait = 5 * time.Second
)

// Announcement asks for a new incarnation, unless the cluster has started one for any of Names.
type Announcement struct {
	Names  []Loss `json:"names"`
	Covers []Loss `json:"covers,omitempty"` // other losses that need none after this one
}

// AnnounceLosses calls announce for each loss until it succeeds, and returns when ctx ends.
func (h *Host) AnnounceLosses(ctx context.Context, announce func(context.Context, Announcement) error) {
	waiting := make(map[shard.ID]time.Time)
	for warned := time.Now(); ; {
		if open := h.losses.get(); len(open.Pending) > 0 || open.Copy != 0 {
			err := h.announceNext(ctx, open, waiting, announce)
			if err != nil && time.Since(warned) > detailInterval && ctx.Err() == nil {
				warned = time.Now()
				h.opts.Logger.Warn("cannot notify clients yet that messages may be lost; retrying", "err", err)
			}
			if !timing.Sleep(ctx, lossInterval) {
				return
			}
			continue
		}
		select {
		case <-h.losses.reported:
		case <-ctx.Done():
			return
		}
	}
}

func (h *Host) announceNext(
	ctx context.Context, open storedLosses, waiting map[shard.ID]time.Time, announce func(context.Context, Announcement) error,
) error {
	l, nodes := &h.losses, h.surveyCopies(ctx)
	loss := open.Copy
	if len(open.Pending) > 0 {
		loss = open.Pending[0]
	} else if doubt, complete := h.checkVoters(nodes, waiting); !doubt && !complete {
		return nil
	} else if !doubt {
		h.opts.Logger.Info("the other nodes have confirmed the copied data directory")
		l.doubted.Store(false)
		return l.change(func() { l.Copy = 0 })
	}
	a := Announcement{Names: []Loss{loss}, Covers: nodes.tokens}
	if loss == open.Copy { // copies that start together are one loss
		a = Announcement{Names: append(nodes.tokens, loss)}
	}
	if err := announce(ctx, a); err != nil {
		return err
	}
	h.opts.Logger.Warn("the cluster has a new incarnation, because messages may be lost; all clients sync in full")
	if loss == open.Copy {
		l.doubted.Store(false)
	}
	return l.change(func() {
		l.Pending = slices.DeleteFunc(l.Pending, func(x Loss) bool { return x == loss })
		if loss == l.Copy {
			l.Copy = 0
		}
	})
}

// copies is what the other nodes say about their data directories.
type copies struct {
	copied map[string]bool // for each node that has answered
	tokens []Loss
}

func (h *Host) surveyCopies(ctx context.Context) copies {
	ctx, cancel := context.WithTimeout(ctx, attemptMax)
	defer cancel()
	var addresses []string
	for _, n := range h.client.Nodes() {
		addresses = append(addresses, n.Address)
	}
	c := copies{copied: map[string]bool{h.address: true}}
	for _, a := range h.orderAll(ctx, addresses, peer.Order{}) {
		if a.Inventory != nil {
			c.copied[a.address] = a.Inventory.Copy != 0
			if a.Inventory.Copy != 0 {
				c.tokens = append(c.tokens, Loss(a.Inventory.Copy))
			}
		}
	}
	return c
}

// checkVoters trusts each shard in which a majority runs on directories that are no copies, and so has
// everything that was acknowledged. It reports whether a shard has a leader without that, and whether all are trusted.
func (h *Host) checkVoters(nodes copies, waiting map[shard.ID]time.Time) (doubt, complete bool) {
	complete = true
	for _, m := range h.Members() {
		g := m.Group()
		if _, trusted := h.losses.trusted.Load(m.id); trusted || (g == nil && m.currentPhase().state == peer.StateStopped) {
			continue
		}
		if g == nil || g.Status().Leader == 0 {
			complete = false
			continue
		}
		voters, originals, unknown := countOriginals(g.Status(), nodes)
		if originals > voters/2 {
			h.losses.trusted.Store(m.id, true)
			continue
		}
		if waiting[m.id].IsZero() {
			waiting[m.id] = time.Now()
		}
		doubt, complete = doubt || originals+unknown <= voters/2 || time.Since(waiting[m.id]) > originalsWait, false
	}
	return doubt, complete
}

func countOriginals(s *replica.Status, nodes copies) (voters, originals, unknown int) {
	for _, x := range s.Members {
		if x.Learner {
			continue
		}
		voters++
		if copied, answered := nodes.copied[x.Address]; !copied && answered && x.Reachable {
			originals++
		} else if !copied {
			unknown++
		}
	}
	return voters, originals, unknown
}

// answer is a node's result of an order.
type answer struct {
	peer.Result
	address string
	err     error
}

// orderAll gives an order to some nodes at once, but not to this one.
func (h *Host) orderAll(ctx context.Context, addresses []string, o peer.Order) []answer {
	addresses = slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return a == h.address })
	answers := make([]answer, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			r, err := h.client.Order(ctx, address, o)
			answers[i] = answer{r, address, err}
		})
	}
	asking.Wait()
	return answers
}

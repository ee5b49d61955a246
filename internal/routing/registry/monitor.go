package registry

import (
	"context"
	"time"

	"github.com/parleychat/parley/internal/base/mutant"
)

// gateway is a linked gateway that writes to a registry. Until the leader has seen its lease, that
// may be another registry.
type gateway struct {
	link     uint32
	name     string
	leased   bool
	absent   time.Duration // since when Redis has had no lease; 0 if it has not said so
	stranger bool          // it was told that the leader does not see its entries
}

// leaseWait is how long a gateway's lease may be missing before it must attach all its sessions.
const leaseWait = 10 * time.Second

// Join adds a gateway that has a new link.
func (f *Fanout) Join(id Gateway, link uint32, name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.gateways[id] = &gateway{link: link, name: name}
	f.linked.Store(int32(len(f.gateways)))
	all := AllBuckets()
	f.links.Report(link, &all)
	signal(f.check)
}

// Leave undoes Join.
func (f *Fanout) Leave(id Gateway) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.gateways, id)
	f.linked.Store(int32(len(f.gateways)))
}

// probe is news about Redis.
type probe struct {
	down   *Buckets // nil if they were not checked
	err    error
	leases map[Gateway]bool
}

// monitor finds out which buckets are reachable, at the start and after any sign of a fault, and
// looks for the leases of new gateways.
func (f *Fanout) monitor(ctx context.Context) {
	for resets, first := uint64(0), true; ; first = false {
		var p probe
		n, reset := f.reader.nextReset()
		if first || n != resets || *f.down.Load() != (Buckets{}) {
			down, err := f.reader.probe(ctx)
			resets, p.down, p.err = n, &down, err
		}
		unleased := f.unleased()
		p.leases = f.reader.leases(ctx, unleased)
		if ctx.Err() != nil {
			return
		}
		if p.down != nil || len(p.leases) > 0 {
			select {
			case f.probes <- p:
			case <-ctx.Done():
			}
		}
		var retry <-chan time.Time // a healthy leader has no timer
		if p.down != nil || len(unleased) > 0 {
			retry, reset = time.After(retryEvery), nil
		}
		select {
		case <-f.check:
		case <-retry:
		case <-reset:
		case <-ctx.Done():
		}
	}
}

func (f *Fanout) unleased() (ids []Gateway) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id, g := range f.gateways {
		if !g.leased {
			ids = append(ids, id)
		}
	}
	return ids
}

// apply reports what has changed to the gateways. Only the worker calls it.
func (f *Fanout) apply(p probe) {
	defer f.links.Flush()
	f.mu.Lock()
	defer f.mu.Unlock()
	if last := f.down.Load(); p.down != nil && *p.down != *last {
		down := *p.down
		f.down.Store(&down)
		if *last == (Buckets{}) {
			f.reader.impaired.Add(1)
			f.reader.Logger.Warn("cannot read the connection registry in Redis; affected clients will sync", "err", p.err)
		} else if down == (Buckets{}) {
			f.reader.impaired.Add(-1)
			f.reader.Logger.Info("reading the connection registry again")
		}
		for _, g := range f.gateways {
			if g.leased && !mutant.On(mutant.RegistryHidesFailure) {
				f.links.Report(g.link, &down)
			} else {
				g.absent = 0
			}
		}
	}
	for id, held := range p.leases {
		switch g := f.gateways[id]; {
		case g == nil:
		case held:
			g.leased = true
			f.links.Report(g.link, f.down.Load())
		case g.absent == 0:
			g.absent = Now()
		case !g.stranger && Now()-g.absent > min(leaseWait, f.reader.Idle):
			g.stranger = true
			f.links.Report(g.link, nil)
			f.reader.Logger.Warn("a gateway has no lease in this node's Redis, so it attaches all its sessions; "+
				"check its --redis and --redis-prefix", "gateway", g.name)
		}
	}
}

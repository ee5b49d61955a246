package placement

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// Cluster is what the controller observes and changes.
type Cluster interface {
	// Map returns the newest map that is known.
	Map() shard.Map
	// State returns the state of a shard that has a leader.
	State(ctx context.Context, id shard.ID) (State, error)
	// Observe asks each of some nodes, and each other one that is known, about itself and all its replicas.
	Observe(ctx context.Context, addresses []string) Observation
	// Do takes a step. Repeating one does no harm. Add only invites the node.
	Do(ctx context.Context, step Step, rate int64) error
}

// Options configure a controller.
type Options struct {
	Cluster     Cluster
	Incarnation parley.Incarnation
	Table       values.Table
	ValueMax    int // the most bytes that Table.Set takes; 0 for no limit
	Logger      *slog.Logger

	// These describe a new cluster, and are ignored once it has a plan. If Shards is at most 1 and
	// Replicas is 0, the cluster stays as it was founded.
	Peers        []string
	Shards       int
	Replicas     int
	Region       string // of this node
	LeaderRegion string
}

// planKey is the key of the plan in the table.
const planKey = "placement/plan"

const (
	defaultParallel  = 4
	foundingParallel = 16 // there is no load to spare, and nothing to copy
	pollEvery        = 50 * time.Millisecond
	retryMax         = time.Second
	// splitRest is how long the halves of a split serve before their next step, so that a
	// conversation's pauses do not add up.
	splitRest = time.Second
	// askMax limits a question about one shard, observeMax one about all, and stepMax one attempt at a step.
	observeMax = 4 * time.Second
	askMax     = 2 * time.Second
	stepMax    = 30 * time.Second
)

// plan is the desired layout. It is only followed while it is pending; afterwards operators may
// move leaders, or change the members of a single shard, without the controller undoing that.
type plan struct {
	Layout
	// Incarnation tells a plan that a restored backup has brought from one of this cluster.
	Incarnation parley.Incarnation `json:"incarnation"`
	Pending     bool               `json:"pending,omitempty"`
	Paused      bool               `json:"paused,omitempty"`
	Founding    bool               `json:"founding,omitempty"` // the first plan of a cluster, which has no load yet
	Rate        int64              `json:"rate,omitempty"`
	Parallel    int                `json:"parallel,omitempty"`
	Fresh       []shard.ID         `json:"fresh"` // see stillFresh

	// A plan that release 0.2.0 has stored lacks these.
	Jobs   []Job      `json:"jobs,omitempty"`   // of self-repair; a pending plan has taken them over
	Pinned []shard.ID `json:"pinned,omitempty"` // moved by an operator since the last rebalance

	// Replicas is the number for each shard that was last asked for, or 0. Releases up to 0.3.0 drop it.
	Replicas int `json:"replicas,omitempty"`

	// Unplanned says why the first plan was impossible, until an operator rebalances. Releases up to 0.4.0 drop it.
	Unplanned string `json:"unplanned,omitempty"`
}

// setWanted sets State.Wanted. A completed layout cannot say that, because it follows what the shards have.
func (c *Controller) setWanted(p *plan, states []State) {
	usual := cmp.Or(p.Replicas, min(cmp.Or(c.opts.Replicas, len(c.opts.Peers)), ReplicasDefault))
	for i := range states {
		s := &states[i]
		s.Wanted = usual
		if k := p.owner(s.From); p.Pending && k >= 0 {
			s.Wanted = max(usual, len(p.Shards[k].Replicas))
		}
	}
}

// Controller keeps the plan and carries it out. All its progress is in the cluster's own state, so
// the controller of the next leader continues where this one stops.
type Controller struct {
	opts     Options
	ctx      context.Context
	cancel   context.CancelFunc
	running  sync.WaitGroup
	loaded   chan struct{} // closed once there is a plan
	changing channelLock   // held while a change is planned and stored
	repairer repairer

	mu       sync.Mutex // guards below
	plan     *plan      // replaced, never modified
	settings Settings
	stopWork context.CancelFunc
	problems map[shard.ID]string
}

// channelLock is a mutex, made with a capacity of one, whose holder may wait for a timer. In a test on simulated
// time, a goroutine that waits for a sync.Mutex stops the clock.
type channelLock chan struct{}

func (l channelLock) Lock()   { l <- struct{}{} }
func (l channelLock) Unlock() { <-l }

// Start starts the controller of one term.
func Start(o Options) *Controller {
	c := &Controller{
		opts: o, loaded: make(chan struct{}), changing: make(channelLock, 1), stopWork: func() {},
		repairer: repairer{wake: make(chan struct{}, 1)},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.running.Go(func() {
		for warned := time.Now(); c.ctx.Err() == nil; timing.Sleep(c.ctx, 2*pollEvery) {
			err := c.load()
			if err == nil {
				close(c.loaded)
				c.repair()
				return
			} else if time.Since(warned) > stepMax && c.ctx.Err() == nil {
				warned = time.Now()
				o.Logger.Warn("cannot plan the cluster's shards; retrying", "err", err)
			}
		}
	})
	return c
}

// Close stops the controller. A step that has begun may still take effect.
func (c *Controller) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.running.Wait()
}

// load reads the plan, or makes the first one.
func (c *Controller) load() error {
	o := &c.opts
	stored, err := o.Table.Get(planKey)
	if err != nil {
		return err
	}
	p, err := decodePlan(stored)
	if err != nil {
		return err
	}
	regions, from, err := c.loadRegions(stored != nil)
	if err == nil {
		err = c.loadSettings(stored == nil)
	}
	if err != nil {
		return err
	}
	if p.Incarnation != o.Incarnation {
		return c.storeFirstPlan(from, regions)
	}
	p.regions = regions
	if o.LeaderRegion != "" && o.LeaderRegion != regions.Leader && !slices.Contains(p.homes(), o.LeaderRegion) {
		o.Logger.Warn(`--leader-region only applies to a new cluster; use "parley cluster rebalance --set-leader-region"`,
			"flag", o.LeaderRegion, "stored", regions.Leader)
	}
	c.follow(p)
	return nil
}

// changed returns the plan after a change. It builds on the pending plan, or else on the states.
// rates has the commands a second of each shard.
func changed(old *plan, seen *Observation, rates map[shard.ID]float64, change *Change) (*plan, error) {
	states := seen.Shards
	p := &plan{
		Layout:      *old.clone(),
		Incarnation: old.Incarnation,
		Pending:     true,
		Paused:      change.Pause,
		Rate:        change.Rate,
		Parallel:    change.Parallel,
		Replicas:    old.Replicas,
		Unplanned:   old.Unplanned,
	}
	if change.Rebalance {
		p.Replicas, p.Unplanned = cmp.Or(change.Replicas, old.Replicas), ""
	}
	if old.Pending {
		p.Rate, p.Parallel = cmp.Or(p.Rate, old.Rate), cmp.Or(p.Parallel, old.Parallel)
	} else if l, err := old.current(seen, old.Jobs); err != nil {
		return nil, err
	} else {
		p.Layout = *l
	}
	if change.Add != "" {
		p.include(change.Add)
	}
	if len(states) == 1 { // its members change without the plan, which may therefore not know them
		p.include(change.former()...)
	}
	for _, s := range states { // a move away from it may still be under way
		if slices.Contains(s.Replicas, change.Remove) && len(p.Holds(change.Remove)) == 0 {
			return nil, refuse("%s still holds a replica of shard %d; wait until it is drained", change.Remove, s.From)
		}
	}
	seen.Describe(p.Nodes)
	p.measure(seen, rates)
	if err := change.apply(&p.Layout); err != nil {
		return nil, err
	}
	p.usage, p.Fresh, p.Pinned = nil, stillFresh(&p.Layout, old, seen), change.pin(old.Pinned)
	if !old.Pending && !change.places() {
		p.Pending, p.Jobs = false, old.Jobs
	}
	return p, nil
}

// store replaces the plan.
func (c *Controller) store(p *plan) error {
	regions, limit := p.regions.value(), c.opts.ValueMax
	if limit > 0 {
		limit = max(limit-len(regions.Key)-len(regions.Value)-valueOverhead, 1)
	}
	encoded, err := p.encode(limit)
	if err != nil {
		return err
	}
	if err := c.opts.Table.Set(values.Value{Key: planKey, Value: encoded}, regions); err != nil {
		return err
	}
	c.follow(p)
	return nil
}

// follow ends the work on the previous plan, and begins that on p.
func (c *Controller) follow(p *plan) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopWork()
	c.plan, c.problems = p, map[shard.ID]string{}
	c.repairer.notify()
	if !p.Pending || p.Paused || c.ctx.Err() != nil {
		return
	}
	ctx, cancel := context.WithCancel(c.ctx)
	c.stopWork = cancel
	c.running.Go(func() {
		parallel := cmp.Or(p.Parallel, defaultParallel)
		if p.Founding {
			parallel = foundingParallel
		}
		w := &work{
			Controller: c, plan: p, asks: make(chan struct{}, asksMax), turns: make(chan struct{}, parallel),
			splitting: make(channelLock, 1),
		}
		w.run(ctx)
		done := *p
		done.Pending, done.Fresh = false, stillFresh(&p.Layout, p, c.observe(ctx, &p.Layout))
		c.replace(ctx, &done)
	})
}

// replace stores the successor of a plan, unless a change has ended that plan's ctx.
func (c *Controller) replace(ctx context.Context, p *plan) {
	c.changing.Lock()
	defer c.changing.Unlock()
	for ctx.Err() == nil && c.store(p) != nil { // which ends ctx
		timing.Sleep(ctx, retryMax)
	}
}

func (c *Controller) note(id shard.ID, problem string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems[id] = problem
}

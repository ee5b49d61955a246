package placement

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
)

// RepairStatus says what self-repair is doing, and why it does no more.
type RepairStatus struct {
	Settings
	Jobs    []Job    `json:"jobs"`
	Waiting []string `json:"waiting"`

	Degraded  []shard.ID `json:"degraded"`  // shards that lack a leader or a working replica
	Oversized []shard.ID `json:"oversized"` // shards above the size limit
	Largest   int64      `json:"largest_shard_bytes"`

	LayoutProblem string `json:"layout_problem,omitempty"` // how the replicas violate the layout over regions

	// Since this node has become the leader of shard 0.
	Moves     uint64 `json:"moves"`
	Transfers uint64 `json:"transfers"`
}

// repairer is the controller's part for self-repair.
type repairer struct {
	wake chan struct{} // the plan or the settings have changed

	mu     sync.Mutex // guards below
	policy Policy
	status *RepairStatus // after the last round; replaced, never modified
}

const (
	// The cluster is observed ten times in each delay, within these limits, and at the lower one
	// while replicas move.
	observeEveryMin = 200 * time.Millisecond
	observeEveryMax = 10 * time.Second

	// repairStepMax limits one attempt at a step, and so how long an operator's change waits.
	repairStepMax = 3 * time.Second
)

// repair observes the cluster and acts, until the term ends. It also observes while self-repair is
// off, for the metrics and for the list of fresh shards.
func (c *Controller) repair() {
	for pause := observeEveryMin; ; {
		select {
		case <-c.ctx.Done():
			return
		case <-c.repairer.wake:
			pause = observeEveryMin / 2
		case <-time.After(pause):
		}
		p, settings := c.current()
		began := time.Now()
		seen := c.observe(c.ctx, &p.Layout)
		asking, idle := time.Since(began), min(max(settings.Delay/10, observeEveryMin), observeEveryMax)
		switch active := c.repairOnce(p, settings, seen); {
		case active:
			pause = min(max(4*asking, observeEveryMin), idle, retryMax)
		case len(p.Fresh) > 0:
			pause = min(2*pause, idle)
		default:
			pause = idle
		}
	}
}

func (p *plan) situation(settings Settings, seen *Observation) *Situation {
	return &Situation{
		Observation: seen,
		Settings:    settings,
		Planned:     &p.Layout,
		Jobs:        p.Jobs,
		Fresh:       p.Fresh,
		Pinned:      p.Pinned,
		Busy:        p.Pending,
	}
}

// repairOnce acts on an observation that is newer than the plan, and reports whether the next is urgent.
func (c *Controller) repairOnce(p *plan, settings Settings, seen *Observation) bool {
	c.changing.Lock()
	defer c.changing.Unlock()
	if now, nowSettings := c.current(); now != p || nowSettings != settings || c.ctx.Err() != nil {
		return true
	}
	c.setWanted(p, seen.Shards)
	next := *p
	if !p.Pending && len(p.Fresh) > 0 {
		next.Fresh = stillFresh(&p.Layout, p, seen)
	}
	c.repairer.mu.Lock()
	d := c.repairer.policy.Decide(time.Now(), next.situation(settings, seen))
	c.repairer.mu.Unlock()
	moves := !slices.Equal(d.Jobs, p.Jobs)
	if moves {
		next.Layout, next.Jobs = *d.Layout, d.Jobs
	}
	var err error
	if moves || len(next.Fresh) < len(p.Fresh) {
		err = c.store(&next)
	} else if len(d.Steps) > 0 { // a deposed leader must not act on jobs that its successor has replaced
		err = c.opts.Table.Confirm()
	}
	if err != nil {
		d = Decision{Jobs: p.Jobs, Waiting: []string{"cannot store or confirm the plan: " + err.Error()}}
	}
	c.publish(p, &d, settings, seen)
	c.takeSteps(d.Steps, settings.Rate)
	return len(d.Steps) > 0
}

func (c *Controller) takeSteps(steps []Step, rate int64) {
	ctx, cancel := context.WithTimeout(c.ctx, repairStepMax)
	defer cancel()
	var taking sync.WaitGroup
	for _, step := range steps {
		taking.Go(func() {
			if err := c.opts.Cluster.Do(ctx, step, rate); err == nil {
				c.note(step.Shard, "")
			} else if step.Action != Transfer { // which is not repeated
				c.note(step.Shard, err.Error())
			}
		})
	}
	taking.Wait()
}

// publish logs and counts what a decision changes.
func (c *Controller) publish(p *plan, d *Decision, settings Settings, seen *Observation) {
	before, last := p.Jobs, c.RepairStatus()
	status := newRepairStatus(settings, d.Jobs, d.Waiting, seen, last)
	status.LayoutProblem = p.layoutProblem(seen)
	if last == nil || last.LayoutProblem != status.LayoutProblem {
		c.warn(status.LayoutProblem)
	}
	for _, j := range d.Jobs {
		if !slices.Contains(before, j) {
			c.opts.Logger.Info("self-repair is changing a shard", "job", j.String())
		}
	}
	for _, j := range before {
		if !j.Withdrawn && !slices.ContainsFunc(d.Jobs, func(o Job) bool { return o.Shard == j.Shard && o.To == j.To }) {
			c.opts.Logger.Info("self-repair has moved a replica", "shard", j.Shard, "from", j.From, "to", j.To)
			status.Moves++
		}
	}
	for _, step := range d.Steps {
		if step.Action == Transfer {
			c.opts.Logger.Info("self-repair is balancing the leaders", "step", step.String())
			status.Transfers++
		}
	}
	c.repairer.mu.Lock()
	defer c.repairer.mu.Unlock()
	c.repairer.status = status
}

func newRepairStatus(settings Settings, jobs []Job, waiting []string, seen *Observation, last *RepairStatus) *RepairStatus {
	r := &RepairStatus{
		Settings:  settings,
		Jobs:      append([]Job{}, jobs...),
		Waiting:   append([]string{}, waiting...),
		Degraded:  []shard.ID{},
		Oversized: []shard.ID{},
	}
	if last != nil {
		r.Moves, r.Transfers = last.Moves, last.Transfers
	}
	for _, s := range seen.Shards {
		if len(s.Replicas) == 0 || s.heard() < max(len(s.Replicas), s.Wanted) || len(s.Failed) > 0 {
			r.Degraded = append(r.Degraded, s.From)
		}
		r.Largest = max(r.Largest, s.Bytes)
		if settings.SizeLimit > 0 && s.Bytes > settings.SizeLimit {
			r.Oversized = append(r.Oversized, s.From)
		}
	}
	return r
}

// RepairStatus returns that of the last observation, or nil before the first. Do not modify it.
func (c *Controller) RepairStatus() *RepairStatus {
	c.repairer.mu.Lock()
	defer c.repairer.mu.Unlock()
	return c.repairer.status
}

// preview returns the status for a newer observation, and changes nothing.
func (r *repairer) preview(p *plan, settings Settings, seen *Observation) *RepairStatus {
	r.mu.Lock()
	policy, last := r.policy.clone(), r.status
	r.mu.Unlock()
	status := newRepairStatus(settings, p.Jobs, policy.Decide(time.Now(), p.situation(settings, seen)).Waiting, seen, last)
	status.LayoutProblem = p.layoutProblem(seen)
	return status
}

func (r *repairer) rates(delay time.Duration) map[shard.ID]float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.policy.meanRates(delay)
}

func (r *repairer) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// loadSettings reads the settings. A cluster that has never had a plan is new, and gets self-repair.
func (c *Controller) loadSettings(isNew bool) error {
	settings := DefaultSettings(RepairOff)
	stored, err := c.opts.Table.Get(settingsKey)
	switch {
	case err != nil:
		return err
	case stored != nil:
		if err := json.Unmarshal(stored, &settings); err != nil {
			return err
		}
	case isNew:
		return c.storeSettings(DefaultSettings(RepairOn))
	}
	c.useSettings(settings)
	return nil
}

func (c *Controller) storeSettings(s Settings) error {
	encoded, err := json.Marshal(s)
	if err == nil {
		err = c.opts.Table.Set(values.Value{Key: settingsKey, Value: encoded})
	}
	if err == nil {
		c.useSettings(s)
	}
	return err
}

func (c *Controller) useSettings(s Settings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settings = s
	c.repairer.notify()
}

func (c *Controller) current() (*plan, Settings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.plan, c.settings
}

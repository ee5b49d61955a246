package clustersim

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

// member is a process's replica of one shard. Without a group it is waiting for a snapshot.
type member struct {
	w     *world
	node  *node
	mount *mount
	shard shard.ID
	dir   string
	end   shard.ID   // a partition that its range does not reach, now or later
	id    replica.ID // 0 until it has started
	held  bool       // it stays closed
	session
}

// session is the state of a member that closing its store ends.
type session struct {
	fetch fetch

	service *chat.Service
	engine  *engine.Engine
	group   *replica.Group
	busy    bool // it may have work
	resting bool
	status  *replica.Status
	cut     uint64
	version uint64 // of the list of members when it opened
	split   uint64 // the entry of the last split that it has met

	seenTerm uint64 // may not be durable yet

	elected, term *replica.Term // before and after Begin
	led           *chat.Service // nil while the leader's services do not run
	home          *home         // grants leases while led runs; nil in a seed without them
	serves        shard.Range   // fixed for the life of led
	stopped       *chat.Service // led, while a split is in flight
	unsure        bool          // a change of the values may still be applied in this term
	rules         uint32        // that led was asked to enable
}

func (p *member) String() string { return fmt.Sprintf("%s/%d", p.node.address, p.shard) }

func (p *member) history() *history { return &p.w.histories[p.shard] }

func (p *member) tend() {
	switch {
	case p.held:
	case p.id == 0:
		p.check("start", p.start())
	case p.group == nil:
		p.fetchSnapshot()
	case isClosed(p.group.Done()):
		if !p.w.finished {
			p.check("run", p.group.Err())
		}
	default:
		p.lead()
		p.scrub()
	}
}

func (p *member) start() error {
	p.node.updateDiskSpace()
	err := durable.MakeDir(p.mount, p.dir)
	if err == nil {
		err = errors.Join(replica.FinishInstall(p.mount, p.dir), p.mount.RemoveAll(p.dir+outgoing), p.mount.RemoveAll(p.dir+incoming))
	}
	if err == nil {
		p.id, err = replica.Identify(p.mount, p.dir, p.w.entropy)
	}
	if _, missing := p.mount.Stat(p.dir + "/catalogue"); err == nil && missing == nil {
		err = p.open()
	}
	return err
}

func (p *member) open() (err error) {
	w, n := p.w, p.node
	p.service, err = chat.Open(p.mount, p.dir, n.options())
	if err != nil {
		if engine.IsDamage(err) {
			return fmt.Errorf("%w: %w", replica.ErrDamaged, err)
		}
		return err
	}
	p.engine = p.service.Engine()
	engine.ReplicaOf(p.engine).Drive = p.drive
	p.end = engine.Owned(p.engine).To
	p.group, err = replica.Open(p.mount, p.dir, p.engine, replica.Options{
		Address: n.address, Transport: p, Node: n.raft, Shard: p.shard, Elected: func(t *replica.Term) { p.elected = t },
		ChildDir: dirOf, ChildReady: func(id shard.ID) { n.host(id, partitions) },
		Rules: uint32(n.release), Clock: n.clock, Manual: true, Random: w.entropy, Logger: w.logger(n).With("shard", p.shard),
	})
	if err == nil && !p.mount.dead {
		p.checkStart()
	}
	return err
}

// check reacts to an error as a real node does, and fails the run if no fault explains it.
func (p *member) check(doing string, err error) {
	w, n := p.w, p.node
	switch {
	case err == nil || p.mount.dead:
	case errors.Is(err, replica.ErrNotMember) && n.leaving:
		w.event(p, "stops because it was removed")
		n.wanted = false
		n.kill(false)
	case errors.Is(err, replica.ErrNotMember) && p.history().released[n.number]:
		p.delete()
	case errors.Is(err, replica.ErrBehind):
		w.event(p, "needs a snapshot: behind")
		_ = p.close() // the store is replaced
		p.fetch.oldest, err = replica.OldestSnapshot(p.mount, p.dir)
		p.check("read the state", err)
	case errors.Is(err, replica.ErrDamaged) && n.impaired():
		w.event(p, "needs a snapshot: damaged", err)
		_ = p.close() // likewise
	case (doing != "run" && errors.Is(err, syscall.ENOSPC)) || (doing == "stop" && (n.impaired() || p.mount.Full)):
		w.event(p, "cannot start, stop or install: full or damaged disk", doing, err)
		n.kill(false)
	default:
		w.fail("%v: %s: %w", p, doing, err)
	}
}

func (p *member) close() (err error) {
	if p.group != nil {
		err = p.group.Close()
	}
	if p.service != nil {
		stats := p.engine.Stats()
		p.w.counts["flushes"] += int(stats.Flushes)
		p.w.counts["merges"] += int(stats.Merges)
		p.w.counts["rows loaded"] += int(stats.Loads)
		err = errors.Join(err, p.service.Close())
	}
	p.session = session{}
	return err
}

// delete removes the replica. After its first step, the next start finishes it.
func (p *member) delete() {
	w, n := p.w, p.node
	_ = p.close() // the store is deleted
	if w.faulty && w.chance(20) {
		n.killAfter(1 + w.random.IntN(20))
		n.powerless = w.chance(50)
	}
	err := p.mount.Rename(p.dir, p.dir+deletedSuffix)
	if err == nil {
		err = n.removeDurably(p.dir + deletedSuffix)
	}
	n.members[p.shard] = nil
	w.event(p, "replicas deleted")
	w.reached(stepDeleted)
	p.check("delete", err)
}

// work does some of what the goroutines of a member would, in random amounts.
func (p *member) work() {
	w, n := p.w, p.node
	if (w.now+n.number)%stepsPerTick == 0 {
		p.group.Poll()
		p.group.Tick()
		p.busy = true
	}
	if (w.now+n.number)%(10*stepsPerTick) == 0 {
		n.updateDiskSpace()
		p.engine.Step(engine.PieceRoom)
		p.engine.Step(engine.PieceMerge)
	}
	if !p.busy {
		return
	}
	p.busy = p.group.Poll()
	repeat := func(step func() bool) (worked bool) {
		for range 1 + w.random.IntN(6) {
			if p.mount.dead || !step() {
				break
			}
			worked, p.busy = true, true
		}
		return worked
	}
	if w.now >= n.slowLogUntil && repeat(p.group.StepLog) {
		p.group.Poll()
	}
	if w.now >= n.slowStateUntil && repeat(p.group.StepState) {
		p.group.Poll()
	}
	repeat(p.feed)
	if w.now >= n.slowApplyUntil {
		repeat(func() bool {
			return p.engine.Step(engine.PieceApply) || p.engine.Step(engine.PieceLoad) || p.engine.Step(engine.PieceFlush)
		})
	}
	if !p.mount.dead {
		p.observe()
		p.observeRest()
	}
}

// lead runs the leader's role during a term.
func (p *member) lead() {
	w := p.w
	if p.term != nil && isClosed(p.term.Done()) {
		p.stopServices()
		p.term, p.stopped, p.unsure = nil, nil, false
	}
	if t := p.elected; t != nil && p.term == nil {
		p.elected = nil
		if t.Begin() {
			p.term = t
			w.event(p, "terms served", t.Number)
		}
	}
	if p.term != nil && p.led == nil && p.stopped == nil {
		o := chat.Options{EditWindow: p.node.options().EditWindow}
		p.serves = engine.Owned(p.engine)
		p.checkRules(chat.OldestRules)
		_ = w.call(p, func(ctx context.Context) (err error) { // the next step repeats it
			p.led, err = chat.Lead(ctx, p.service, o)
			return err
		})
		if p.led != nil {
			p.checkServedRules()
			w.probe(p)
			p.startHome()
			w.reached(stepLed)
		}
	}
	if p.led == nil || w.now%stepsPerTick != 0 {
		return
	}
	if rules := p.group.Status().Rules(); rules > p.rules {
		p.checkRules(int(rules))
		if w.call(p, func(ctx context.Context) error { return chat.RaiseRules(ctx, p.led, int(rules)) }) == nil {
			p.rules = rules
		}
	}
	p.splitIfDue()
}

func (p *member) stopServices() {
	if p.led != nil {
		p.check("stop the leader's services", p.led.Close())
	}
	p.led, p.home, p.rules = nil, nil, 0
}

// report returns what the member last said about itself, or nil if it was removed.
func (p *member) report() *replica.Report {
	for _, m := range p.group.Status().Members {
		if m.ID == p.id {
			return m.Report
		}
	}
	return nil
}

// members returns those of a shard that run, are not paused and match.
func (w *world) members(id shard.ID, match func(*member) bool) (list []*member) {
	for _, n := range w.nodes {
		if p := n.running(id); p != nil && w.now >= n.pausedUntil && match(p) {
			list = append(list, p)
		}
	}
	return list
}

func anyMember(*member) bool { return true }

// leader returns a member that believes that it leads a shard and serves it, or nil.
func (w *world) leader(id shard.ID) *member {
	return pick(w, w.members(id, func(p *member) bool { return p.led != nil && !isClosed(p.term.Done()) }))
}

func (w *world) anyShard() shard.ID { return pick(w, w.shards).From }

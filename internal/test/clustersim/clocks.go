package clustersim

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/clock"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// In a timed run, nodes have clock monitors, all messages expire, and clocks jump. The run is far
// shorter than a timer, so checkContents finds any message that a wrong clock has deleted.

const (
	year      = 365 * 24 * time.Hour
	retention = 2 * time.Hour
)

func (w *world) uptime() time.Duration { return time.Duration(w.now)*stepTime + w.skipped }

// startClock gives a new process its monitor.
func (n *node) startClock() {
	if n.w.timed {
		n.w.misled = n.w.misled || (n.skew != 0 && n.w.voters(0) == 1)
		n.clock = clock.New(clock.Options{Cluster: true, Read: func() (time.Time, time.Duration) { return n.now(), n.w.uptime() }})
	}
}

// setTimers gives half of the conversations a timer. The others have only the retention.
func (w *world) setTimers(s *chat.Service) error {
	for i, r := range w.clients.rooms {
		if w.timed && i%2 == 0 {
			if err := s.SetTimer(context.Background(), r.members[0].Identity, r.id, chat.TimerMin); err != nil {
				return err
			}
		}
	}
	return nil
}

// skewClock moves a clock, or corrects it. In a timed run, no two clocks are wrong by the same large amount.
func (w *world) skewClock(n *node, _ int) {
	n.skew = time.Duration(w.random.IntN(3)-1) * time.Hour
	if w.timed {
		by := pick(w, []time.Duration{0, 2 * time.Second, time.Minute, 3 * time.Hour, 3 * time.Hour, year, year})
		n.skew = by * time.Duration((1+n.number)*pick(w, []int{1, 1, -1}))
	}
}

// expire has a leader delete what it believes to be due, and checks the time that it gives to commands.
func (w *world) expire() {
	id := w.anyShard()
	p := w.leader(id)
	if p == nil {
		return
	}
	// An only voter is its own majority, until the tick after it has promoted a second one.
	s, wrong := p.node.clock.Check(), p.node.clock.Now().Sub(epoch.Add(w.uptime()))
	if w.faulty && w.voters(id) > 2 && !s.NoMajority && wrong.Abs() > clock.JumpMin {
		w.fail("%v hears a majority of clocks, but its timestamps are wrong by %v", p, wrong)
	}
	if s.NoMajority {
		w.counts["expiry without a majority of clocks"]++
	}
	_ = w.call(p, func(ctx context.Context) error { // the next call repeats it
		_, err := p.led.Expire(ctx, 1, func([]parley.MediaID) {}) // with more, it would read concurrently
		return err
	})
}

func (w *world) voters(id shard.ID) (n int) {
	for _, m := range w.histories[id].members.Members {
		if !m.Learner {
			n++
		}
	}
	return n
}

func (w *world) setClocks(skew time.Duration) {
	for _, n := range w.nodes {
		n.skew = skew
	}
}

func (w *world) awaitClocks(what string, want func(clock.Status) bool) {
	w.await(what, func() bool {
		for _, r := range w.shards {
			if len(w.members(r.From, func(p *member) bool { return !want(p.node.clock.Check()) })) > 0 {
				return false
			}
		}
		return w.settled()
	})
}

func agrees(s clock.Status) bool { return !s.Held() && !s.Far() }

// checkClocks runs last, because it deletes all messages.
func (w *world) checkClocks() {
	if w.misled { // the correction of that clock is a jump, which the operator confirms
		w.awaitClocks("the clocks to be corrected", func(s clock.Status) bool { return !s.NoMajority && !s.Far() })
		w.confirmClocks()
	}
	w.awaitClocks("the clocks to agree", agrees)
	id := w.anyShard()
	if w.err != nil {
		return
	}
	wrong := w.leader(id).node
	wrong.skew = pick(w, []time.Duration{time.Minute, -3 * time.Hour, year})
	w.await("a leader with a wrong clock to hand over", func() bool {
		p := w.leader(id)
		return p != nil && p.node != wrong && w.settled()
	})

	w.setClocks(20 * year) // beyond every timestamp
	w.awaitClocks("all clocks to jump", func(s clock.Status) bool { return !s.NoMajority && !s.Far() })
	for range 8 {
		w.expire()
	}
	if w.err == nil && w.histories[id].stableVoters() > 1 && w.chance(30) {
		w.restartDuringJump(id)
	}
	if w.await("a leader", w.settled); w.err == nil {
		w.checkContents(w.leader(id), w.shards.Owner(id))
	}
	w.confirmClocks()
	w.await("all messages to expire", func() bool {
		w.expire()
		return w.unread() == 0
	})
	w.counts["confirmed jumps after which all messages expired"]++
	if w.err == nil {
		w.checkRepair()
	}
}

// restartDuringJump restarts a voter, which must learn of the jump from the others.
func (w *world) restartDuringJump(id shard.ID) {
	w.await("a leader", w.settled)
	p := pick(w, w.members(id, anyMember))
	if w.err != nil {
		return
	}
	n, before := p.node, p.node.clock
	n.kill(false)
	w.await("a majority of clocks after a restart", func() bool { return n.clock != before && !n.clock.Check().NoMajority })
	if ahead := n.clock.Safe().Sub(epoch.Add(w.uptime())); w.err == nil && ahead > clock.JumpMin {
		w.fail("%v has restarted during a jump, and deletes by a time that is ahead by %v", n, ahead)
	}
	w.counts["restarts during a jump of all clocks"]++
}

func (w *world) confirmClocks() {
	for _, n := range w.nodes {
		if n.clock != nil {
			n.clock.Confirm()
		}
	}
}

// checkRepair corrects the clocks, and sets the logs' time back while nodes restart.
func (w *world) checkRepair() {
	w.setClocks(0)
	w.awaitClocks("all clocks to be corrected", func(s clock.Status) bool { return !s.NoMajority && !s.Far() })
	w.confirmClocks()
	for _, r := range w.shards {
		if w.chance(50) {
			w.anyNode().kill(false)
		}
		w.await("a repair", func() bool {
			p := w.leader(r.From)
			return p != nil && w.call(p, func(ctx context.Context) error {
				_, err := chat.RepairTime(ctx, p.led)
				return err
			}) == nil
		})
		if p := w.leader(r.From); p != nil { // its successor has started with the wrong time
			p.node.kill(false)
		}
	}
	w.converge()
	for _, r := range w.shards {
		for _, p := range w.members(r.From, anyMember) {
			if ahead := time.UnixMicro(p.engine.Floor()).Sub(p.node.now()); w.err == nil && ahead > clock.JumpMin {
				w.fail("after the repair, the time of %v is ahead by %v", p, ahead)
			}
		}
	}
	w.counts["repairs of the time"]++
}

// unread counts in the rows, which only the log changes. It returns 1 while a shard has no leader.
func (w *world) unread() (n uint64) {
	for _, r := range w.clients.rooms {
		p := w.leader(w.shards.Owner(r.partition).From)
		if p == nil {
			return 1
		}
		for _, u := range r.members {
			s, err := p.led.State(context.Background(), u.Identity, r.id)
			p.checkRead(err)
			n += s.Unread()
		}
	}
	return n
}

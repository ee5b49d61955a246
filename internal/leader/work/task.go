package work

import (
	"sync/atomic"
	"time"
)

// Idle is the pause of a Task that has nothing to do until it is woken.
const Idle time.Duration = -1

// Task is background work that runs in rounds, one at a time. Between them it has no goroutine, and
// while it is idle no timer.
type Task struct {
	pool  *Pool
	delay time.Duration
	round func() (pause time.Duration)
	woken atomic.Bool // a round that has not begun is due within delay

	// Guarded by Pool.mu.
	timer   *time.Timer
	due     time.Time // of the next round; zero if there is none
	running bool
}

// NewTask returns an idle task. round returns the longest pause before the next one, or Idle. No
// round begins after the pool's workers have ended, and Close waits for those that run.
func (p *Pool) NewTask(delay time.Duration, round func() (pause time.Duration)) *Task {
	t := &Task{pool: p, delay: delay, round: round}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tasks = append(p.tasks, t)
	return t
}

// Follow is NewTask for work that commands of the log create. Applied wakes it.
func (p *Pool) Follow(delay time.Duration, round func() (pause time.Duration)) *Task {
	t := p.NewTask(delay, round)
	p.followers = append(p.followers, t)
	t.Wake()
	return t
}

// Applied reports that commands were applied. It must not be concurrent with Follow.
func (p *Pool) Applied() {
	for _, t := range p.followers {
		t.Wake()
	}
}

// Wake has a round begin within the task's delay. It is cheap to repeat, and does nothing if t is nil.
func (t *Task) Wake() {
	if t != nil && !t.woken.Load() {
		t.Within(t.delay)
	}
}

// Within has a round begin after a pause, unless one begins earlier.
func (t *Task) Within(pause time.Duration) {
	t.pool.mu.Lock()
	defer t.pool.mu.Unlock()
	t.plan(pause)
}

// plan is Within for a caller that holds the lock. With Idle it only sets the timer.
func (t *Task) plan(pause time.Duration) {
	if at := time.Now().Add(pause); pause != Idle && (t.due.IsZero() || at.Before(t.due)) {
		t.due = at
	}
	if pause != Idle && pause <= t.delay {
		t.woken.Store(true)
	}
	switch {
	case t.due.IsZero() || t.running || t.pool.ended:
	case t.timer == nil:
		t.timer = time.AfterFunc(time.Until(t.due), t.run)
	default:
		t.timer.Reset(time.Until(t.due))
	}
}

func (t *Task) run() {
	p := t.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.due.IsZero() || t.running || p.ended {
		return
	}
	t.due, t.running = time.Time{}, true
	t.woken.Store(false)
	p.loops.Add(1)
	defer p.loops.Done()
	p.mu.Unlock()
	pause := t.round()
	p.mu.Lock()
	t.running = false
	t.plan(pause)
}

// endTasks ends the pauses of all tasks and loops.
func (p *Pool) endTasks() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	close(p.closed)
	for _, t := range p.tasks {
		if t.timer != nil {
			t.timer.Stop()
		}
	}
}

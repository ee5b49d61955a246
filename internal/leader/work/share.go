package work

import (
	"cmp"

	"github.com/parleychat/parley"
)

// share is one user's part of the queue, of the workers and of the Parking. Pool.mu guards it.
type share struct {
	user    parley.UserID
	queued  int
	running int // including those in queue.due
	parked  int
	amends  bool // an edit or a reaction has started, and has not parked yet
	held    fifo // the queued jobs that wait for one of the user's started ones
}

const (
	// fewJobs is what opening an app or a chat needs. Users who have fewer in the queue may exceed QueueMax,
	// and those who have started fewer may use the second half of the Parking.
	fewJobs = 4
	// userStartedMax limits one user's running and parked jobs.
	userStartedMax = 32
)

// mayStart reports whether a user may start another job. The limit on parked jobs applies here, and not
// when they park, so that a user who has reached it occupies no worker.
func (p *Pool) mayStart(s *share, j *Job) bool {
	if s.amends && j.amends() {
		return false
	}
	limit := userStartedMax
	if p.opts.Parking.crowded() {
		limit = fewJobs
	}
	workers := cmp.Or(p.opts.UserWorkers, max(p.opts.Workers/4, 1))
	return s.running < workers && s.running+s.parked < max(limit, workers)
}

// admit counts a job as running, or holds it if its user must wait.
func (p *Pool) admit(j *Job) bool {
	s := j.share
	if s.held.len() > 0 || !p.mayStart(s, j) {
		s.held.push(j)
		p.queue.held++
		return false
	}
	s.start(j)
	return true
}

// release makes a user's held jobs due, as far as they may start.
func (p *Pool) release(s *share) {
	for s.held.len() > 0 && p.mayStart(s, s.held.peek()) {
		j := s.held.pop()
		p.queue.due.push(j)
		p.queue.held--
		s.start(j)
	}
}

func (s *share) start(j *Job) {
	s.queued--
	s.running++
	s.amends = s.amends || j.amends()
}

// amends reports whether a job is an edit or a reaction. The protocol promises no order for them, but users expect the last to
// count. So one starts only when the user's previous one has parked, which it normally does after its append.
func (j *Job) amends() bool {
	return j.Request != nil && (j.Request.Edit != nil || j.Request.React != nil)
}

package work

import "github.com/parleychat/parley/wire"

// Links are the buffers to gateways in other processes; see link.Hub.Fill.
type Links interface {
	Fill(session wire.SessionID) float64
}

// Workers can produce pages faster than a gateway takes them. A full link drops the pushes of all its
// sessions, and then ends, because a reply cannot be dropped. So requests are refused before they run.
const (
	busyUserFill = 0.25 // for a user with fewJobs or more in the queue
	anyUserFill  = 0.5
)

// congested reports whether the link has no space for the reply to a job from Submit. Calls and the other jobs have small replies.
func (p *Pool) congested(j *Job) bool {
	if p.opts.Links == nil || j.size == 0 || j.Request.Call != nil {
		return false
	}
	fill := p.opts.Links.Fill(j.Session)
	if fill < busyUserFill {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return fill >= anyUserFill || j.share.queued >= fewJobs
}

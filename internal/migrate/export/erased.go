package export

import "time"

// ErasedMessages returns the times of the messages that a plan leaves out for Access.Erased, the oldest first.
func (e *Export) ErasedMessages(p *Plan) []time.Time { return e.timesOf(KeyOf(p.ID)) }

// ErasedOpenings returns the times at which users of Access.Erased began their direct conversations with a subject.
func (e *Export) ErasedOpenings(subject string) []time.Time { return e.timesOf(openingsKey(subject)) }

// openingsKey differs from the key of any plan, whose ID is not empty.
func openingsKey(subject string) Key { return KeyOf("").Text(subject) }

func (e *Export) timesOf(prefix Key) (times []time.Time) {
	for at := range e.erasedTimes.All(prefix) {
		times = append(times, *at)
	}
	return times
}

// skipClosed skips a direct conversation with an erased user.
func (p *planner) skipClosed() {
	p.skipAll(erasedUser)
	for first := range p.messages.All(KeyOf(p.plan.ID)) {
		for _, m := range p.plan.Members {
			if u := p.User(m.User); u != nil && p.erased[first.From] {
				p.erasedTimes.Set(openingsKey(u.Subject).Text(p.plan.ID), &first.At)
			}
		}
		return
	}
}

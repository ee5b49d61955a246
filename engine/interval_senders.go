package engine

// waitsAfter is the number of commits in a row from which a sender is taken to wait for each acknowledgement.
const waitsAfter = 8

// authors is a Machine that can tell apart the senders of batches without an Origin. It returns 0 if it cannot.
type authors interface{ AuthorOf(*Command) uint64 }

// waitingSenders finds a sender whom the commit interval holds up: one who returns once in every interval.
// It is a hash table that forgets the others. See docs/internals/decisions/0061-fewer-wake-ups.md.
type waitingSenders [256]struct {
	id     uint64
	commit uint32 // that the sender's last proposal followed
	streak uint32 // commits in a row after which the sender returned
}

// proposed records a proposal that follows a commit, and reports whether its sender waits. A late proposal shows
// that commands are independent, unless it is the first of a known sender, whose commit may have been slow.
func (w *waitingSenders) proposed(id uint64, commit uint32, late bool) bool {
	s := &w[id*0x9e3779b97f4a7c15>>56]
	recent := commit-s.commit <= 1
	if s.id != id && recent && s.streak > 0 {
		return false // the slot is in use
	}
	if s.id != id || !recent {
		s.id, s.commit, s.streak = id, commit-1, 0
	}
	switch {
	case late && (id == 0 || s.commit == commit):
		s.streak = 0
	case s.commit != commit:
		s.streak++
	}
	s.commit = commit
	return s.streak >= waitsAfter
}

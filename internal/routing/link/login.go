package link

import (
	"sync"

	"github.com/parleychat/parley/internal/base/mutant"
)

// rank orders logins and revocations. In a cluster the leader assigns it: a term has one
// leader, so times are only compared if they come from the same machine. Otherwise the term
// is 0, and all processes share the clock.
type rank struct {
	term uint64
	time int64 // by sinceBoot
}

func (r rank) before(other rank) bool {
	if r.term != other.term && !mutant.On(mutant.GatewayOrderIgnoresTerm) {
		return r.term < other.term
	}
	return r.time < other.time
}

// admission is what a gateway learns from a login. Outside a cluster that is only the token.
type admission struct {
	opened      rank     // the younger of two sessions has the later one
	token       [16]byte // its ID
	subject     string
	incarnation uint64
}

// admissions carries logins over from Authenticate to Opened.
type admissions struct {
	mu      sync.Mutex            // guards pending
	pending map[login][]admission // oldest first
}

// add records a successful login.
func (a *admissions) add(l login, v admission) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.pending == nil {
		a.pending = make(map[login][]admission)
	}
	// Concurrent logins of a device cannot be told apart, so all get the latest rank. It was
	// assigned before their sessions opened, and so precedes every later login.
	all := a.pending[l]
	for i := range all {
		if all[i].opened.before(v.opened) {
			all[i].opened = v.opened
		}
		v.opened = all[i].opened
	}
	a.pending[l] = append(all, v)
}

// take ends a login.
func (a *admissions) take(l login) (v admission) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch all := a.pending[l]; len(all) {
	case 0:
	case 1:
		v = all[0]
		delete(a.pending, l)
	default:
		v, a.pending[l] = all[0], all[1:]
	}
	return v
}

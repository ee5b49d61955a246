package engine

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/parleychat/parley"
)

// touch names a line of a user's list.
type touch struct {
	user         parley.UserID
	conversation parley.ConversationID
}

// stamp is the hour in which a conversation last showed its user something new,
// or in which it left his list.
type stamp struct {
	hour uint32
	left bool
	note uint8 // the machine's; 0 where it left

	place uint16 // the partition plus one; 0 in a standalone store
}

func hourOf(micros int64) uint32 { return uint32(micros / 3_600_000_000) }

// touches are the lines that changed while a head was open, in the order in which
// they did. A line that changes again takes its own place if it is the user's newest,
// as where he pins a conversation again and again. Else it stands there twice, which is
// rare: machines touch a list once an hour. The applier adds; others read those of one
// user.
type touches struct {
	mu    sync.RWMutex // guards below
	lines [][]touched  // in blocks of touchBlock
	n     uint32
	users []uint64 // open addressing by user: 32 bits of his hash, and his newest line's number plus one
	known int      // users
}

type touched struct {
	touch
	stamp
	next uint32 // the user's line before, plus one; 0 for none
}

// touchBlock is small, because each replica with an open head has at least one.
const touchBlock = 256

func (t *touches) line(i uint32) *touched { return &t.lines[i/touchBlock][i%touchBlock] }

func (t *touches) add(u parley.UserID, c parley.ConversationID, s stamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known*2 >= len(t.users) {
		t.grow()
	}
	hash := hashUser(&u)
	at := t.userAt(&u, hash)
	if newest := uint32(t.users[at]); newest == 0 {
		t.known++
	} else if l := t.line(newest - 1); l.conversation == c {
		l.stamp = s
		return
	}
	if t.n%touchBlock == 0 {
		t.lines = append(t.lines, make([]touched, touchBlock))
	}
	*t.line(t.n) = touched{touch: touch{u, c}, stamp: s, next: uint32(t.users[at])}
	t.n++
	t.users[at] = hash>>32<<32 | uint64(t.n)
}

// grow makes room for more users. Each is known by his newest line.
func (t *touches) grow() {
	old := t.users
	t.users = make([]uint64, max(64, 4*len(old)))
	mask := len(t.users) - 1
	for _, x := range old {
		if x == 0 {
			continue
		}
		i := int(hashUser(&t.line(uint32(x)-1).user)) & mask
		for t.users[i] != 0 {
			i = (i + 1) & mask
		}
		t.users[i] = x
	}
}

func hashUser(u *parley.UserID) uint64 {
	const prime = 0x9e3779b97f4a7c15
	h := (binary.LittleEndian.Uint64(u[:]) ^ binary.LittleEndian.Uint64(u[8:])*prime) * prime
	return h ^ h>>32
}

// userAt is where a user stands in the table, or would.
func (t *touches) userAt(u *parley.UserID, hash uint64) int {
	mask := len(t.users) - 1
	i := int(hash) & mask
	for ; t.users[i] != 0; i = (i + 1) & mask {
		if t.users[i]>>32 == hash>>32 && t.line(uint32(t.users[i])-1).user == *u {
			break
		}
	}
	return i
}

// newest is the number of the user's newest line plus one, 0 where he has none.
func (t *touches) newest(u *parley.UserID) uint32 {
	if len(t.users) == 0 {
		return 0
	}
	return uint32(t.users[t.userAt(u, hashUser(u))])
}

// at is the line of a user and a conversation; false where there is none.
func (t *touches) at(pair touch) (stamp, bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for n := t.newest(&pair.user); n != 0; {
		l := t.line(n - 1)
		if l.conversation == pair.conversation {
			return l.stamp, true
		}
		n = l.next
	}
	return stamp{}, false
}

// of calls f for the lines of a user, oldest first.
func (t *touches) of(u parley.UserID, f func(c parley.ConversationID, s stamp)) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var lines []*touched
	for n := t.newest(&u); n != 0; n = lines[len(lines)-1].next {
		lines = append(lines, t.line(n-1))
	}
	for _, l := range slices.Backward(lines) {
		f(l.conversation, l.stamp)
	}
}

// sorted calls f for every line with its newest stamp, in the order of the
// catalogue, until f returns an error. Pebble would sort them too, several times as
// slowly.
func (t *touches) sorted(f func(l *touched) error) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	users := make([]*touched, 0, t.known) // the newest line of each
	for _, x := range t.users {
		if x != 0 {
			users = append(users, t.line(uint32(x)-1))
		}
	}
	slices.SortFunc(users, func(a, b *touched) int { return bytes.Compare(a.user[:], b.user[:]) })
	var lines []*touched // of one user, newest first
	for _, l := range users {
		lines = append(lines[:0], l)
		for l.next != 0 {
			l = t.line(l.next - 1)
			lines = append(lines, l)
		}
		slices.SortStableFunc(lines, func(a, b *touched) int { return bytes.Compare(a.conversation[:], b.conversation[:]) })
		for i, l := range lines {
			if i > 0 && lines[i-1].conversation == l.conversation {
				continue // it changed again
			}
			if err := f(l); err != nil {
				return err
			}
		}
	}
	return nil
}

package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/parleychat/parley"
)

// cast says who is in which conversation, who is played by this process, and who of them
// is connected at first.
func (r *run) cast() {
	s := &r.Scenario
	r.names = fmt.Sprintf("bench-%08x-", uint32(r.id))
	random := rand.New(rand.NewPCG(s.Seed, 0xCA57))
	r.users = make([]*user, s.Users)
	for i := range r.users {
		r.users[i] = &user{run: r, index: int32(i)}
		r.users[i].random.Seed(s.Seed, uint64(i))
	}
	for n, i := range rand.New(rand.NewPCG(s.Seed, 0xDEA1)).Perm(s.Users) {
		r.users[i].ours = n%r.parts == r.part
	}
	directs, in := 0, make([]int32, s.Users) // the last conversation that a user was put into, + 1
	for _, of := range s.Conversations {
		for range of.Count {
			if of.Members == 2 {
				a, b := pair(directs, s.Users)
				r.gather(a, b)
				directs++
				continue
			}
			members := make([]int32, 0, of.Members)
			for len(members) < of.Members {
				if u := int32(random.IntN(s.Users)); in[u] != int32(len(r.members))+1 {
					in[u] = int32(len(r.members)) + 1
					members = append(members, u)
				}
			}
			r.gather(members...)
		}
	}
	r.conversations = make([]conversation, len(r.members))
	for _, u := range r.users {
		u.places, u.byID = make([]place, len(u.rooms)), newIDTable(len(u.rooms))
		if s.SDK.enabled() && len(u.places) > 0 {
			u.screen.open = u.draw()
		}
	}
	for _, i := range random.Perm(s.Users) {
		if u := r.users[i]; len(u.places) > 0 { // others have nobody to talk to
			r.away = append(r.away, u)
		}
	}
	n := min(max(1, int(s.Connected*float64(len(r.away)))), len(r.away))
	r.present, r.away = r.away[:n:n], r.away[n:]
}

// gather makes users members of one more conversation. Only ours have a place in it.
func (r *run) gather(members ...int32) {
	i := int32(len(r.members))
	r.members = append(r.members, members)
	for _, m := range members {
		if u := r.users[m]; u.ours {
			u.rooms = append(u.rooms, i)
		}
	}
	if founder := r.users[members[0]]; founder.ours {
		founder.founds = append(founder.founds, i)
	}
}

// pair is the i-th of all pairs of users, in an order that gives every user
// about the same number: everybody with his next, then with the one after, …
func pair(i, users int) (a, b int32) {
	a = int32(i % users)
	return a, int32((int(a) + 1 + i/users) % users)
}

// name is the subject of a user's token. No two runs share a user, so that what is
// known of conversations is all there is.
func (u *user) name() string { return u.run.names + strconv.Itoa(int(u.index)) }

// isName reports whether a name is that of a user, without making it.
func (r *run) isName(name string, user uint32) bool {
	number, ours := strings.CutPrefix(name, r.names)
	var room [10]byte
	return ours && number == string(strconv.AppendUint(room[:0], uint64(user), 10))
}

// begin sets all members to where a conversation stands before the load.
func (r *run) begin(i int32, id parley.ConversationID, last uint64) {
	c := &r.conversations[i]
	c.id, c.base = id, last
	for _, m := range r.members[i] {
		u := r.users[m]
		if p, ours := slices.BinarySearch(u.rooms, i); ours {
			at := &u.places[p]
			at.id, at.pair, at.held.prefix, at.marked = id, len(r.members[i]) == 2, last, last
			u.byID.add(id[:], int32(p))
		}
	}
}

package e2ee

import (
	"bytes"
	"iter"
	"slices"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// member is what is known about a user hash in a conversation. The zero value is a former member.
type member struct {
	Name string `json:",omitempty"` // of a current member

	// Unlisted is the first sequence that the user can have sent while no member list or event
	// had named them. Stranger is set once a list that was fetched afterwards omits them too.
	Unlisted uint64 `json:",omitempty"`
	Stranger bool   `json:",omitempty"`
}

func (t *txn) member(user []byte) (m member, found bool) {
	found = t.get(t.key(tableMember, user), &m)
	return m, found
}

func (t *txn) members() iter.Seq2[mls.UserHash, member] {
	return func(yield func(mls.UserHash, member) bool) {
		for key, value := range t.scan(t.key(tableMember)) {
			var m member
			if t.decode(value, &m); !yield(mls.UserHash(key[keyFields:]), m) {
				return
			}
		}
	}
}

// meet has an unknown user looked up in the member list. seq is the first message that can be theirs.
func (c *change) meet(user mls.UserHash, seq uint64) {
	if user == c.w.s.hash || c.getBytes(c.key(tableMember, user[:])) != nil {
		return
	}
	if c.id.IsDirect() && c.state.Other == nil { // the server named no peer, because they were erased
		c.state.Other = user[:]
	}
	c.put(c.key(tableMember, user[:]), member{Unlisted: seq})
	c.state.Review = true
}

// eventUsers returns the users whose membership a system message begins or ends.
func eventUsers(m *wire.Message) []string {
	switch m.Event.GetType() {
	case wire.EventType_EVENT_LEFT, wire.EventType_EVENT_JOINED:
		return []string{m.From}
	case wire.EventType_EVENT_ADDED, wire.EventType_EVENT_REMOVED:
		return m.Event.Users
	}
	return nil
}

func admits(e *wire.Event) bool {
	return e.Type == wire.EventType_EVENT_ADDED || e.Type == wire.EventType_EVENT_JOINED
}

// readMembership records that the users whom an event names are or were members.
func (c *change) readMembership(m *wire.Message) {
	c.w.membership.follow(m)
	c.w.former.membersChanged()
	users, p := eventUsers(m), c.people()
	p.WaitingFor = slices.DeleteFunc(p.WaitingFor, func(user string) bool { return slices.Contains(users, user) })
	if admits(m.Event) { // until the next list
		p.WaitingFor = slices.DeleteFunc(append(p.WaitingFor, users...), func(user string) bool { return user == "" })
	}
	c.put(c.key(tablePeople), p)
	for _, user := range users {
		hash := mlswire.UserHash(user)
		if known, _ := c.member(hash[:]); user != "" && known.Name == "" {
			c.put(c.key(tableMember, hash[:]), member{})
		}
	}
	if admits(m.Event) && slices.Contains(users, c.w.s.login.Welcome.User) { // the device may still be in the group
		c.rejoined()
	}
	// Nothing names a member who was erased, or who left while this user was absent.
	if slices.Contains(users, "") || slices.Contains(users, c.w.s.login.Welcome.User) {
		c.settleUnlisted(func(_ mls.UserHash, m *member) { *m = member{} })
	}
}

// settleUnlisted lets f change each user who is neither a member nor a stranger yet.
func (c *change) settleUnlisted(f func(mls.UserHash, *member)) {
	for hash, m := range c.members() {
		if m.Unlisted > 0 && !m.Stranger {
			f(hash, &m)
			c.put(c.key(tableMember, hash[:]), m)
		}
	}
}

// fetchMembers returns the names of the members, and the peer of a direct conversation.
func (w *worker) fetchMembers() (names map[mls.UserHash]string, peer []byte, err error) {
	list, err := call(w.s, &wire.Request{Members: &wire.ListMembers{Conversation: w.id[:]}}, (*wire.ServerMessage).GetMembers)
	if err != nil {
		return nil, nil, err
	}
	names, peer = map[mls.UserHash]string{w.s.hash: w.s.login.Welcome.User}, w.state.Other
	for _, m := range list.Members {
		if m.User == "" || m.User == w.s.login.Welcome.User || m.Role == wire.Role_ROLE_NONE {
			continue
		}
		hash := mlswire.UserHash(m.User)
		if w.id.IsDirect() { // the server can neither add a third user nor replace the second
			if peer != nil && !bytes.Equal(peer, hash[:]) {
				continue
			}
			peer = hash[:]
		}
		names[hash] = m.User
	}
	return names, peer, nil
}

// keepMembers stores a member list, and returns the users that are still unaccounted for.
func (c *change) keepMembers(names map[mls.UserHash]string) (unlisted []mls.UserHash) {
	for hash, m := range c.members() {
		switch {
		case names[hash] != "":
		case m.Name != "":
			c.put(c.key(tableMember, hash[:]), member{})
		case m.Unlisted > 0 && !m.Stranger:
			unlisted = append(unlisted, hash)
		}
	}
	for hash, name := range names {
		c.nameMember(hash, name)
	}
	return unlisted
}

// findStrangers marks the users whom the member list omitted, unless an event says that they left.
func (w *worker) findStrangers(unlisted []mls.UserHash) error {
	if err := w.catchUp(); err != nil {
		return err
	}
	return w.update(func(c *change) error {
		c.changed = true
		c.settleUnlisted(func(hash mls.UserHash, m *member) { m.Stranger = slices.Contains(unlisted, hash) })
		return nil
	})
}

// roll says whose messages count in a conversation.
type roll struct {
	*txn
	user string
	own  []byte // the user's hash
	peer []byte // of a direct conversation
}

func (t *txn) roll(user string, peer []byte) roll {
	hash := mlswire.UserHash(user)
	return roll{t, user, hash[:], peer}
}

// stranger reports whether a user had no right to be in the group at a sequence.
func (r roll) stranger(user []byte, seq uint64) bool {
	if bytes.Equal(user, r.own) {
		return false
	}
	if r.id.IsDirect() {
		return !bytes.Equal(user, r.peer)
	}
	m, _ := r.member(user)
	return m.Stranger && seq >= m.Unlisted
}

// author returns the name of an authenticated sender, or false if there is none to show. The
// name that the server claims counts only if it has the sender's hash. An erased user has none.
func (r roll) author(claimed string, sender []byte, seq uint64) (string, bool) {
	if bytes.Equal(sender, r.own) {
		return r.user, true
	}
	if r.stranger(sender, seq) {
		return "", false
	}
	if hash := mlswire.UserHash(claimed); bytes.Equal(hash[:], sender) {
		return claimed, true
	}
	m, _ := r.member(sender)
	return m.Name, m.Name != "" || claimed == ""
}

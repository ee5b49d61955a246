package model

import "github.com/parleychat/parley/wire"

// episode is a series of related steps by two users. It reaches states that independent random
// steps rarely do. It expects nothing itself: the model checks each step, refused or not.
type episode struct {
	*play
	a, b *device
	err  error // the first one; later steps do nothing
}

var episodes = []func(*episode){
	(*episode).abandon, (*episode).rejoin, (*episode).blockPeer, (*episode).blockStranger, (*episode).banMember, (*episode).eraseMember,
	(*episode).restrict, (*episode).restrict, (*episode).discuss, (*episode).discuss, (*episode).discuss, (*episode).leaveAfterBlock,
}

// twoUsers returns connected devices of two users, or nil if it drew the same user twice.
func (p *play) twoUsers() (a, b *device) {
	here := p.present()
	a, b = here[p.rng.IntN(len(here))], here[p.rng.IntN(len(here))]
	if a.user == b.user {
		return nil, nil
	}
	return a, b
}

func (p *play) playEpisode() error {
	e := &episode{play: p}
	e.a, e.b = p.twoUsers()
	if e.a != nil {
		episodes[p.rng.IntN(len(episodes))](e)
	}
	return e.err
}

func (e *episode) then(step func() error) {
	if e.err == nil {
		e.err = step()
	}
}

func (e *episode) do(d *device, q *wire.Request) { e.then(func() error { return e.does(d, q) }) }

// maybe does a step two times in three.
func (e *episode) maybe(d *device, q *wire.Request) {
	if !e.oneIn(3) {
		e.do(d, q)
	}
}

// create has a create a group or channel with an invitation, and add b.
func (e *episode) create(channel bool) *conversation {
	e.do(e.a, &wire.Request{Create: &wire.Create{Title: "episode", Channel: channel}})
	c := e.world.conversations[len(e.world.conversations)-1]
	e.do(e.a, &wire.Request{Invite: &wire.Invite{Conversation: c.id}})
	e.do(e.a, adding(c, e.b.user))
	return c
}

func (e *episode) newestCode() string {
	if e.err != nil {
		return ""
	}
	return e.codes[len(e.codes)-1]
}

func adding(c *conversation, names ...string) *wire.Request {
	return &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: names}}
}

func removing(c *conversation, name string) *wire.Request {
	return &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Remove: []string{name}}}
}

func (p *play) sending(d *device, c *conversation) *wire.Request {
	return &wire.Request{Send: &wire.Send{
		Conversation: c.id,
		Stream:       d.stream,
		Number:       d.numbers[string(c.id)] + 1,
		Kind:         wire.Kind_KIND_TEXT,
		Text:         p.signature(d.user),
	}}
}

func (p *play) reacting(d *device, c *conversation, seq uint64) *wire.Request {
	return &wire.Request{React: &wire.React{Conversation: c.id, Seq: seq, Emoji: p.signature(d.user)}}
}

func blocking(name string, on bool) *wire.Request {
	return &wire.Request{Block: &wire.Block{User: name, Off: !on}}
}

// abandon has everybody leave, and the backend fill the conversation again.
func (e *episode) abandon() {
	c := e.create(!e.oneIn(3))
	e.maybe(e.a, removing(c, e.a.user))
	e.do(e.b, removing(c, e.b.user))
	e.do(e.a, removing(c, e.a.user))
	e.do(e.b, &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: e.newestCode()}})
	e.do(e.b, &wire.Request{Join: &wire.Join{Code: e.newestCode()}})
	e.then(func() error { return e.backendBans(c, e.a.user, e.oneIn(2)) })
	e.then(func() error { return e.backendDoes(c, adding(c, e.a.user, e.b.user)) })
}

// leaveAfterBlock makes b a channel's last admin, who can leave only after blocking the former owner.
func (e *episode) leaveAfterBlock() {
	c := e.create(true)
	e.do(e.a, &wire.Request{SetRole: &wire.SetRole{Conversation: c.id, User: e.b.user, Role: wire.Role_ROLE_OWNER}})
	e.do(e.a, &wire.Request{SetRole: &wire.SetRole{Conversation: c.id, User: e.a.user, Role: wire.Role_ROLE_MEMBER}})
	e.maybe(e.b, blocking(e.a.user, true))
	if e.oneIn(4) {
		e.then(func() error { return e.erase(e.b) })
		return
	}
	e.do(e.b, removing(c, e.b.user))
	if e.oneIn(2) {
		e.then(func() error { return e.backendDoes(c, adding(c, e.b.user)) })
	}
}

// rejoin adds a former member again, whose presence is then private until they take part.
func (e *episode) rejoin() {
	c := e.create(false)
	watch := &wire.Request{Watch: &wire.Watch{Conversations: [][]byte{c.id}}}
	e.do(e.a, watch)
	e.do(e.b, e.sending(e.b, c))
	e.do(e.b, removing(c, e.b.user))
	e.maybe(e.a, &wire.Request{Describe: &wire.Describe{Conversation: c.id, Policy: &wire.Policy{OpenHistory: true}}})
	e.do(e.a, e.sending(e.a, c))
	add := adding(c, e.b.user)
	add.ChangeMembers.ShareHistory = e.oneIn(2)
	e.do(e.a, add)
	e.do(e.a, watch)
	e.do(e.b, &wire.Request{History: &wire.History{Conversation: c.id, From: 1, To: 100}})
}

// blockPeer has a blocked user change messages that the blocker already has.
func (e *episode) blockPeer() {
	e.do(e.b, &wire.Request{Create: &wire.Create{Peer: e.a.user}})
	if e.err != nil {
		return
	}
	c := e.world.between(e.a.user, e.b.user)
	e.do(e.b, e.sending(e.b, c))
	e.do(e.b, e.sending(e.b, c))
	seq := c.last()
	e.do(e.a, blocking(e.b.user, true))
	e.maybe(e.b, &wire.Request{Edit: &wire.Edit{Conversation: c.id, Seq: seq, Text: e.signature(e.b.user)}})
	e.maybe(e.b, e.reacting(e.b, c, seq))
	e.maybe(e.b, &wire.Request{
		Delete: &wire.Delete{Conversation: c.id, ForEveryone: true, Ranges: []*wire.SeqRange{{From: seq - 1, To: seq - 1}}},
	})
	e.maybe(e.a, &wire.Request{Prefer: &wire.Prefer{Conversation: c.id, Pin: new(true)}})
	e.then(func() error { return e.comesToShow(e.a) })
	switch e.rng.IntN(4) {
	case 0:
		e.then(func() error { return e.erase(e.b) })
	case 1, 2:
		e.do(e.a, blocking(e.b.user, false))
	}
}

// blockStranger tries the ways to wake a dormant conversation, if the two have none yet.
func (e *episode) blockStranger() {
	e.do(e.a, blocking(e.b.user, true))
	e.maybe(e.a, blocking(e.b.user, false))
	if e.err != nil {
		return
	}
	switch c := e.world.between(e.a.user, e.b.user); e.rng.IntN(4) {
	case 0:
		e.do(e.a, e.sending(e.a, c))
	case 1:
		e.do(e.b, blocking(e.a.user, e.oneIn(2)))
	case 2:
		e.do(e.b, &wire.Request{Create: &wire.Create{Peer: e.a.user}})
	case 3:
		e.do(e.a, &wire.Request{Create: &wire.Create{Peer: e.b.user}})
	}
}

// banMember tries the ways back in after a ban.
func (e *episode) banMember() {
	c := e.create(e.oneIn(2))
	e.then(func() error { return e.backendBans(c, e.b.user, true) })
	e.maybe(e.a, adding(c, e.b.user))
	e.then(func() error { return e.backendBans(c, e.b.user, e.oneIn(2)) })
	e.do(e.b, &wire.Request{Join: &wire.Join{Code: e.newestCode()}})
	e.then(func() error { return e.backendBans(c, e.a.user, true) })
}

// eraseMember erases one of two users who wrote and reacted, possibly after they left.
func (e *episode) eraseMember() {
	c := e.create(e.oneIn(2))
	e.do(e.a, e.sending(e.a, c))
	e.do(e.b, e.reacting(e.b, c, c.last()))
	e.do(e.b, e.sending(e.b, c))
	e.do(e.a, e.reacting(e.a, c, c.last()))
	erased := []*device{e.a, e.b}[e.rng.IntN(2)]
	e.maybe(erased, removing(c, erased.user))
	e.then(func() error { return e.erase(erased) })
}

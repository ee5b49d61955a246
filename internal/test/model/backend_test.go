package model

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// backend is the name of the application's backend as an actor. It ranks above an owner.
const backend = ""

func (c *conversation) isBanned(name string) bool { return slices.Contains(c.bans, name) }

// ban removes a user from a group or channel and keeps them out, or lifts that.
func (w *world) ban(c *conversation, name string, on bool) reasons {
	if on && !c.isDirect() && !w.known(name) {
		if w.users[name] == nil {
			w.addUser(name)
		}
		w.users[name].known = true
	}
	var no reasons
	no.when(!w.known(name), parley.UnknownUser)
	no.when(c.isDirect() || (on && c.needs(name)), parley.NotAllowed)
	if len(no) > 0 {
		return no
	}
	c.bans = slices.DeleteFunc(c.bans, func(u string) bool { return u == name })
	if on {
		c.bans = append(c.bans, name)
		c.invites = slices.DeleteFunc(c.invites, func(i *wire.InviteCode) bool { return i.By == name })
	}
	if on && c.has(name) {
		return w.changeMembers(backend, &wire.ChangeMembers{Conversation: c.id, Remove: []string{name}})
	}
	return nil
}

// deleteAny deletes one message, whoever wrote it.
func (w *world) deleteAny(q *wire.Delete) reasons {
	c, seq := w.find(q.Conversation), q.Ranges[0].From
	switch {
	case seq == 0 || seq > c.last() || !c.messages[seq-1].counts():
		return reasons{parley.BadRequest}
	case c.messages[seq-1].expired:
		return reasons{parley.TooLate}
	case c.held && !c.messages[seq-1].deleted:
		return reasons{parley.Held}
	}
	if x := c.messages[seq-1]; !x.deleted {
		x.deleted, x.moderated = true, !x.notice
	}
	return nil
}

// createAs creates a conversation for a user. Everybody in it counts as having taken part.
func (w *world) createAs(name string, q *wire.Create, got *wire.ServerMessage) reasons {
	want := w.create(name, q, got)
	if want.Error != nil {
		return w.against
	}
	c := w.find(want.State.Conversation)
	for u := range c.members {
		w.takePart(c, u)
	}
	return nil
}

// backendActs makes one request to the admin routes.
func (p *play) backendActs() error {
	d := newDevice(backend, 0)
	c := p.somewhere(d)
	var q *wire.Request
	switch p.rng.IntN(21) {
	case 18, 19:
		q = p.aPin(d)
	case 20:
		q = p.aClose(d)
	case 12, 13, 14:
		return p.backendNotifies(c)
	case 15:
		return p.backendLocks(c, !c.locked)
	case 16, 17:
		q = p.controlling(c, p.somebody())
	case 0, 1:
		if len(c.bans) > 0 && p.oneIn(2) {
			return p.backendBans(c, c.bans[p.rng.IntN(len(c.bans))], false)
		}
		return p.backendBans(c, p.somebody(), true)
	case 2:
		return p.backendCreates()
	case 3, 4:
		q = &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: p.some(1 + p.rng.IntN(3)), ShareHistory: p.oneIn(3)}}
	case 5, 6:
		q = &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Remove: p.some(1)}}
	case 7, 8:
		q = &wire.Request{SetRole: &wire.SetRole{Conversation: c.id, User: p.somebody(), Role: wire.Role(p.rng.IntN(4))}}
	case 9:
		seq := p.aSeq(c)
		q = &wire.Request{Delete: &wire.Delete{Conversation: c.id, ForEveryone: true, Ranges: []*wire.SeqRange{{From: seq, To: seq}}}}
		if p.oneIn(2) {
			q = &wire.Request{Edit: &wire.Edit{Conversation: c.id, Seq: seq, Text: "corrected " + p.word()}}
			p.changeCard(q.Edit)
		}
	default:
		q = []func(*device) *wire.Request{p.aTitle, p.aDescription, p.aMetadata}[p.rng.IntN(3)](d)
	}
	return p.backendDoes(c, q)
}

// backendDoes makes a request that users have too, and checks that c still has an owner.
func (p *play) backendDoes(c *conversation, q *wire.Request) error {
	p.sum.backend.Add(1)
	got, err := p.server.overHTTP(backend, q)
	if err := p.judge(newDevice(backend, 0), q, got, err, true); err != nil {
		return err
	}
	_, err = p.inspect(c)
	return err
}

func (p *play) backendBans(c *conversation, name string, on bool) error {
	method := "DELETE"
	if on {
		method = "PUT"
	}
	got, err := p.server.administer(&call{method: method, path: in(c.id, "/bans/%s", name)})
	if err != nil {
		return err
	}
	no := p.world.ban(c, name, on)
	if p.world.known(name) { // a ban gives an erased user's name to a new user
		p.secrets.lift(name)
	}
	return p.backendGot(fmt.Sprintf("calls %s on the ban of %s in %s", method, name, c.name), got, no)
}

func (p *play) backendCreates() error {
	d := p.devices[p.rng.IntN(len(p.devices))]
	q := []func(*device) *wire.Request{p.aGroup, p.aDirect, p.aChannel}[p.rng.IntN(3)](d)
	if q.Create.Peer == "" && p.oneIn(2) {
		return p.backendCreatesAs(backend, q.Create)
	}
	return p.backendCreatesAs(d.user, q.Create)
}

func (p *play) backendCreatesAs(name string, q *wire.Create) error {
	body := newConversation(q)
	if name != backend {
		body["as"] = name
	}
	got, err := p.server.administer(&call{method: "POST", path: "/conversations", body: body})
	if err != nil {
		return err
	}
	return p.backendGot(fmt.Sprintf("creates %s as %q", clip(text(q)), name), got, p.world.createAs(name, q, got))
}

// administer calls an admin route, and returns its error or the ID in its response.
func (s *instance) administer(c *call) (*wire.ServerMessage, error) {
	status, b, err := s.call(backend, c)
	if err != nil {
		return nil, err
	}
	if status >= 300 || len(b) == 0 {
		return answerOf(&wire.Request{}, status, b)
	}
	var created struct{ ID string }
	err = json.Unmarshal(b, &created)
	return &wire.ServerMessage{State: &wire.State{Conversation: idOf(created.ID)}}, err
}

// backendGot compares the outcome of a request that only the admin routes have.
func (p *play) backendGot(what string, got *wire.ServerMessage, no reasons) error {
	p.sum.backend.Add(1)
	p.names = p.world.names()
	p.notePresence()
	p.log = append(p.log, fmt.Sprintf("the backend %s → %s", what, text(p.names.plain(got))))
	if code := parley.Code(got.Error.GetCode()); (code != parley.OK || len(no) > 0) && !slices.Contains(no, code) {
		return fmt.Errorf("got the code %w, want one of %v", code, []parley.Code(no))
	}
	return p.findHeirs()
}

// inspected is the backend's view of a conversation.
type inspected struct {
	Kind      string
	Members   []memberJSON
	Followers int
	Active    time.Time
}

// owner returns the name of an owner, or "".
func (v *inspected) owner() string {
	for _, m := range v.Members {
		if m.Role == "owner" {
			return m.User
		}
	}
	return ""
}

// inspect returns the backend's view of a conversation, which must have an owner unless it
// is direct, empty, abandoned or the backend's.
func (p *play) inspect(c *conversation) (v inspected, err error) {
	if err := p.server.decode(backend, &call{method: "GET", path: in(c.id, "")}, &v); err != nil {
		return v, err
	}
	if v.Kind != "direct" && len(v.Members)+v.Followers > 0 && v.owner() == "" && !c.abandoned && !c.backendOwned {
		return v, fmt.Errorf("%s has the members %v and %d followers, but no owner", c.name, v.Members, v.Followers)
	}
	return v, nil
}

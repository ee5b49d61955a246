package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// This file follows docs/features/controls.md. One function, against, gives both the refusals and State.may, so a
// server that matches the model accepts exactly what it announces. Slow mode depends on real time, and is left out.

// roleNobody is the least role of what only the backend may do.
const roleNobody = wire.Role_ROLE_OWNER + 1

// farFuture is the end of a silence that outlasts the world. Any other ends within the hour.
const farFuture = 4e15

type controls struct {
	frozen, frozenByBackend, locked bool
	held                            bool
	overrides                       map[string]wire.Role // by the permission's name
	silences                        map[string]int64     // by user
	silencedByBackend               map[string]bool      // of each user's latest silence
}

// permissions has their names, by number.
var permissions = strings.Fields(`read send attach react edit delete mention_everyone add_members invite describe set_metadata
	set_timer leave delete_any remove_members set_roles set_policy freeze silence set_slow_mode set_permissions pin thread poll call`)

const lastOverridable = int(wire.Permission_PERMISSION_LEAVE)

func among(name, names string) bool { return slices.Contains(strings.Fields(names), name) }

// defaultRole is the least role for a permission without an override.
func (c *conversation) defaultRole(to string) wire.Role {
	switch {
	case to == "call" && c.isChannel():
		return roleNobody
	case among(to, "read react"), c.isDirect() && among(to, "send attach edit delete set_timer pin thread poll call"):
		return wire.Role_ROLE_MEMBER
	case c.isDirect(), c.isChannel() && among(to, "mention_everyone set_policy"):
		return roleNobody
	case among(to, "set_roles set_permissions"):
		return wire.Role_ROLE_OWNER
	case to == "leave", !c.isChannel() && (among(to, "attach edit delete thread poll call") || (to == "send" && !c.policy.GetAdminsSend())),
		c.policy.GetMembersAdd() && among(to, "add_members invite"),
		c.policy.GetMembersEdit() && among(to, "describe set_metadata set_timer pin"):
		return wire.Role_ROLE_MEMBER
	}
	return wire.Role_ROLE_ADMIN
}

// allows reports whether a member's role is enough.
func (c *conversation) allows(m *member, to string) bool {
	if least, set := c.overrides[to]; set {
		return m.role >= least
	}
	if to == "pin" && !c.isDirect() {
		return c.allows(m, "describe")
	}
	if to == "call" && (c.backendOwned || c.locked) {
		return false
	}
	return m.role >= c.defaultRole(to)
}

// against returns why a member lacks a permission.
func (c *conversation) against(by, to string) reasons {
	return c.againstIf(c.silences[by] != 0, by, to)
}

func (c *conversation) againstIf(silenced bool, by, to string) (no reasons) {
	m := c.members[by]
	if by == backend || (to == "delete" && c.allows(m, "delete_any")) {
		return nil
	}
	if !among(to, "read leave delete_any") {
		no.when(c.frozenByBackend || (c.frozen && among(to, "send attach react edit delete mention_everyone pin thread poll call")),
			parley.Frozen)
		no.when(silenced, parley.Silenced)
	}
	no.when(c.locked && among(to, "set_policy set_slow_mode set_permissions"), parley.NotAllowed)
	no.when(!c.allows(m, to) || (among(to, "attach edit mention_everyone thread poll call") && !c.allows(m, "send")), parley.NotAllowed)
	return no
}

func (w *world) may(c *conversation, by string, silenced bool) (set uint32) {
	for n, to := range permissions {
		switch {
		case len(c.againstIf(silenced, by, to)) > 0, w.blocks(by, c) && to != "read", c.held && among(to, "delete delete_any"):
		case isErased(c.peer(by)) && among(to, "send attach thread poll call"), to == "leave" && c.needs(by) && !w.blocksStaff(by, c):
		default:
			set |= 1 << n
		}
	}
	return set
}

// blocksStaff reports whether a channel's last admin has blocked a former one, and can therefore leave.
func (w *world) blocksStaff(by string, c *conversation) bool {
	for name, m := range c.members {
		if m.wasStaff && w.users[by].blocks[name] {
			return true
		}
	}
	return false
}

func (w *world) showControls(s *wire.State, c *conversation, by string) {
	s.BackendOwned, s.Controls, s.SilencedUntil, s.May = c.backendOwned, c.controls.wire(), c.silences[by], w.may(c, by, false)
	if s.SilencedUntil != 0 {
		s.May, s.MayAfterSilence = w.may(c, by, true), s.May
	}
}

func (x *controls) wire() *wire.Controls {
	if !x.frozen && !x.locked && len(x.overrides) == 0 {
		return nil
	}
	out := &wire.Controls{Frozen: x.frozen, FrozenByBackend: x.frozenByBackend, Locked: x.locked}
	for n, to := range permissions {
		if least, set := x.overrides[to]; set {
			out.Permissions = append(out.Permissions, override(n, least))
		}
	}
	return out
}

func override(permission int, least wire.Role) *wire.Override {
	return &wire.Override{Permission: wire.Permission(permission), Role: least % roleNobody, Nobody: least == roleNobody}
}

func leastOf(o *wire.Override) wire.Role {
	if o.Nobody {
		return roleNobody
	}
	return o.Role
}

// lastingControls ends a silence as a device does, and leaves out what changes without a push.
func (w *world) lastingControls(s *wire.State) {
	if s.SilencedUntil != 0 && s.SilencedUntil <= w.lapsed {
		s.May, s.SilencedUntil, s.MayAfterSilence = s.MayAfterSilence, 0, 0
	}
	channel := s.Kind == wire.ConversationKind_CONVERSATION_CHANNEL
	if s.Blocked || (channel && s.Role == wire.Role_ROLE_MEMBER) {
		s.Controls, s.May, s.MayAfterSilence = nil, 0, 0
	}
	if channel { // whether its only admin can leave depends on the number of followers
		s.May &^= 1 << wire.Permission_PERMISSION_LEAVE
		s.MayAfterSilence &^= 1 << wire.Permission_PERMISSION_LEAVE
	}
}

func (w *world) endSilences(c *conversation) {
	for name, until := range c.silences {
		if until < farFuture {
			w.lapsed = max(w.lapsed, until)
			delete(c.silences, name)
		}
	}
}

// controlledBy returns why somebody cannot use a control.
func (c *conversation) controlledBy(by, to string) reasons {
	if (by == backend && c.dormant) || (by != backend && (!c.has(by) || c.isFollower(by))) {
		return reasons{parley.NotMember}
	}
	return c.against(by, to)
}

// put returns a map in which a key has a value, or none if that is zero.
func put[V comparable](m map[string]V, key string, value V) map[string]V {
	var zero V
	m = maps.Collect(maps.All(m))
	m[key] = value
	if value == zero {
		delete(m, key)
	}
	return m
}

// control changes either the freeze or one permission.
func (w *world) control(by string, q *wire.Control) reasons {
	c := w.find(q.Conversation)
	if q.Frozen != nil {
		return w.freeze(by, c, *q.Frozen)
	}
	o, no := q.Permissions[0], c.controlledBy(by, "set_permissions")
	to, least := permissions[o.Permission], leastOf(o)
	no.when(int(o.Permission) > lastOverridable && !among(to, "pin thread poll call"), parley.BadRequest)
	no.when((c.isDirect() || c.isChannel()) && least != wire.Role_ROLE_NONE && least < c.defaultRole(to), parley.BadRequest)
	keeps := to == "leave" && least > max(c.overrides[to], wire.Role_ROLE_MEMBER)
	if len(no) == 0 && (by == backend || !keeps) {
		c.overrides = put(c.overrides, to, least)
	}
	return no
}

func (w *world) freeze(by string, c *conversation, on bool) reasons {
	byBackend, e := on && by == backend, &wire.Event{Type: wire.EventType_EVENT_UNFROZEN}
	if no := c.controlledBy(by, "freeze"); len(no) > 0 || (c.frozen == on && c.frozenByBackend == byBackend) {
		return no
	}
	if on {
		e.Type = wire.EventType_EVENT_FROZEN
	}
	c.frozen, c.frozenByBackend = on, byBackend
	w.tell(c, by, e)
	return nil
}

func (w *world) silence(by string, q *wire.Silence) reasons {
	c := w.find(q.Conversation)
	no := c.controlledBy(by, "silence")
	no.when(!w.known(q.User), parley.UnknownUser)
	no.when(c.members[q.User] == nil && q.Until != 0, parley.NotMember)
	no.when(c.has(by) && c.has(q.User) && c.members[q.User].role >= c.members[by].role, parley.NotAllowed)
	no.when(by != backend && c.silences[q.User] != 0 && c.silencedByBackend[q.User], parley.NotAllowed)
	if len(no) == 0 {
		c.silences = put(c.silences, q.User, q.Until)
		c.silencedByBackend = put(c.silencedByBackend, q.User, by == backend)
	}
	return no
}

func (p *play) aControl(d *device) *wire.Request { return p.controlling(p.somewhere(d), p.somebody()) }

// controlling freezes or thaws a conversation, changes a permission, or changes the silence of a user.
func (p *play) controlling(c *conversation, name string) *wire.Request {
	switch n := p.rng.IntN(5); {
	case slices.ContainsFunc(c.messages, (*message).isOpen): // the server would end the reply at a time of its choice
	case n == 0 || (c.frozen && p.oneIn(2)):
		return &wire.Request{Control: &wire.Control{Conversation: c.id, Frozen: new(c.frozen == p.oneIn(5))}}
	case n < 3:
		soon := time.Now().Add(p.server.later + time.Hour).UnixMicro()
		until := []int64{0, soon, soon, farFuture}[p.rng.IntN(4)]
		return &wire.Request{Silence: &wire.Silence{Conversation: c.id, User: name, Until: until}}
	}
	o := override(cmp.Or(p.rng.IntN(lastOverridable+2), int(wire.Permission_PERMISSION_PIN)+p.rng.IntN(3)), wire.Role(p.rng.IntN(5)))
	if c.isChannel() && o.Role == wire.Role_ROLE_MEMBER && among(permissions[o.Permission], "send attach edit delete") {
		o.Role = wire.Role_ROLE_ADMIN // the model has no rooms; that of package verify has
	}
	return &wire.Request{Control: &wire.Control{Conversation: c.id, Permissions: []*wire.Override{o}}}
}

func (p *play) backendLocks(c *conversation, on bool) error {
	got, err := p.server.administer(&call{method: "PATCH", path: in(c.id, "/controls"), body: object{"locked": on}})
	if err != nil {
		return err
	}
	no := c.controlledBy(backend, "set_permissions")
	c.locked = on && len(no) == 0
	return p.backendGot(fmt.Sprintf("sets locked=%v in %s", on, c.name), got, no)
}

// restrict changes the controls of a conversation, which the backend often owns, and has its members try what they govern.
func (e *episode) restrict() {
	c, q := e.create(e.oneIn(3)), &wire.Create{Title: "order", Channel: e.oneIn(3)}
	if e.oneIn(2) {
		e.then(func() error { return e.backendCreatesAs(backend, q) })
		c = e.world.conversations[len(e.world.conversations)-1]
		role := &wire.SetRole{Conversation: c.id, User: e.b.user, Role: wire.Role_ROLE_OWNER}
		e.then(func() error { return e.backendDoes(c, adding(c, e.b.user)) })
		e.then(func() error { return e.backendDoes(c, &wire.Request{SetRole: role}) })
		e.do(e.b, &wire.Request{Invite: &wire.Invite{Conversation: c.id}})
		e.maybe(e.b, removing(c, e.b.user))
		e.do(e.a, &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: e.newestCode()}})
		e.do(e.a, &wire.Request{Join: &wire.Join{Code: e.newestCode()}})
		e.then(func() error { return e.backendDoes(c, adding(c, e.b.user)) })
	}
	e.focus = c
	defer func() { e.focus = nil }()
	e.do(e.b, e.sending(e.b, c))
	for range 3 {
		e.maybe(e.a, e.controlling(c, e.b.user))
		e.then(func() error { return e.backendDoes(c, e.controlling(c, e.b.user)) })
		e.then(e.backendActs)
		for _, d := range []*device{e.a, e.b, e.b, e.b} {
			e.then(func() error { return d.listen(0) })
			e.do(d, e.choose(d))
		}
	}
}

// leastRoles are the names of an override's values in the REST API.
var leastRoles = []string{"default", "member", "admin", "owner", "nobody"}

func controlCall(q *wire.Control) *call {
	body := object{"frozen": q.Frozen}
	if q.Frozen == nil {
		body = object{"permissions": object{permissions[q.Permissions[0].Permission]: leastRoles[leastOf(q.Permissions[0])]}}
	}
	return &call{method: "PATCH", path: in(q.Conversation, "/controls"), body: body}
}

func silenceCall(q *wire.Silence) *call {
	path := in(q.Conversation, "/members/%s/silence", q.User)
	if q.Until == 0 {
		return &call{method: "DELETE", path: path}
	}
	return &call{method: "PUT", path: path, body: object{"until": time.UnixMicro(q.Until).UTC()}}
}

// controlsJSON is a part of conversationJSON.
type controlsJSON struct {
	BackendOwned  bool      `json:"backend_owned"`
	SilencedUntil time.Time `json:"silenced_until"`
	May           []string
	Controls      struct {
		Frozen, Locked  bool
		FrozenByBackend bool `json:"frozen_by_backend"`
		Permissions     map[string]string
	}
}

func (j *controlsJSON) complete(s *wire.State) {
	x := controls{frozen: j.Controls.Frozen, frozenByBackend: j.Controls.FrozenByBackend, locked: j.Controls.Locked}
	for to, least := range j.Controls.Permissions {
		x.overrides = put(x.overrides, to, wire.Role(slices.Index(leastRoles, least)))
	}
	s.BackendOwned, s.Controls, s.SilencedUntil = j.BackendOwned, x.wire(), max(0, j.SilencedUntil.UnixMicro())
	for _, to := range j.May {
		s.May |= 1 << slices.Index(permissions, to)
	}
}

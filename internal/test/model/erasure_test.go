package model

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/wire"
)

// erasedPrefix starts the name under which the model keeps an erased user. It sorts first,
// like the empty name that users are shown instead.
const erasedPrefix = "#erased"

func isErased(name string) bool { return strings.HasPrefix(name, erasedPrefix) }

// erase erases a user. Which follower inherits a channel is the server's choice, given in owners.
func (w *world) erase(name string, messages bool, owners map[*conversation]string) error {
	u := w.users[name]
	gone := fmt.Sprint(erasedPrefix, u.serial)
	for _, c := range w.conversations {
		if err := w.handOver(c, name, owners[c]); err != nil {
			return err
		}
		if c.isDirect() && c.has(name) {
			c.members[name].role = wire.Role_ROLE_NONE
		} else if c.has(name) && len(w.remove(name, c, c.members[name], []string{name})) > 0 { // leaving is forbidden
			w.remove(backend, c, &member{role: roleNobody}, []string{name})
		}
		if messages {
			c.deleteAllBy(name)
		}
		c.renameUser(name, gone)
	}
	for _, other := range w.users {
		renameKey(other.blocks, name, gone)
	}
	u.known, u.profile, w.users[gone] = false, &wire.Profile{}, u
	w.addUser(name)
	return nil
}

// handOver makes a follower the owner of a channel that needs a user who is being erased.
func (w *world) handOver(c *conversation, name, heir string) error {
	if !c.needs(name) || w.mayAbandon(c, name) {
		return nil
	}
	if !c.isFollower(heir) {
		return fmt.Errorf("the owner of %s is %q, want one of its followers", c.name, heir)
	}
	w.setRole(backend, &wire.SetRole{Conversation: c.id, User: heir, Role: wire.Role_ROLE_OWNER})
	return nil
}

// mayAbandon reports whether a block lets a channel's last admin leave it without an owner.
func (w *world) mayAbandon(c *conversation, name string) bool {
	return c.needs(name) && w.blocksStaff(name, c) && len(c.against(name, "leave")) == 0
}

func (c *conversation) deleteAllBy(name string) {
	for _, x := range c.messages {
		x.deleted = x.deleted || (x.counts() && x.from == name)
		c.vote(name, x, 0)
		if x.reactions[name] != "" {
			delete(x.reactions, name)
			x.changes++
		}
	}
}

func (c *conversation) renameUser(from, to string) {
	rename := renamer(from, to)
	renameKey(c.members, from, to)
	delete(c.silences, from)
	c.bans = slices.DeleteFunc(c.bans, func(u string) bool { return u == from })
	for _, i := range c.invites {
		i.By = rename(i.By)
	}
	for _, x := range c.messages {
		x.from, x.mentions = rename(x.from), mapped(x.mentions, rename)
		renameKey(x.reactions, from, to)
		renameKey(x.votes, from, to)
		renameKey(x.follows, from, to)
		renameKey(x.unreadBy, from, to)
		renameKey(x.markedBy, from, to)
		if x.event != nil {
			x.event.Users = mapped(x.event.Users, rename)
		}
	}
}

func renamer(from, to string) func(string) string {
	return func(name string) string {
		if name == from {
			return to
		}
		return name
	}
}

func renameKey[V any](m map[string]V, from, to string) {
	if v, ok := m[from]; ok {
		m[to] = v
		delete(m, from)
	}
}

func mapped(names []string, f func(string) string) (all []string) {
	for _, name := range names {
		all = append(all, f(name))
	}
	return all
}

// replaceUsers replaces the user names in one wire message, and in its event and reactions.
func replaceUsers(m proto.Message, f func(string) string) {
	switch x := m.(type) {
	case *wire.Member:
		x.User = f(x.User)
	case *wire.Presence:
		x.User = f(x.User)
	case *wire.InviteCode:
		x.By = f(x.By)
	case *wire.ThreadSummary:
		x.Authors = mapped(x.Authors, f)
	case *wire.Voters:
		x.Users = mapped(x.Users, f)
	case *wire.Message:
		x.From, x.Mentions = f(x.From), mapped(x.Mentions, f)
		for _, r := range x.Reactions {
			r.Users = mapped(r.Users, f)
		}
		for _, t := range annotationOf(x.Annotations, typeVote).GetTallies() {
			t.Users = mapped(t.Users, f)
		}
		if x.Event != nil {
			x.Event.Users = mapped(x.Event.Users, f)
		}
	}
}

// erase has the backend erase a user, often while the given device of theirs is sending.
func (p *play) erase(d *device) error {
	messages := !p.oneIn(3)
	others := slices.DeleteFunc(p.present(), func(o *device) bool { return o.user == d.user })
	if len(others) < 2 {
		return nil
	}
	p.sum.erased.Add(1)
	p.log = append(p.log, fmt.Sprintf("%s is erased, messages=%v", d.user, messages))
	sends, err := p.eraseWhileSending(d, messages)
	if err != nil {
		return err
	}
	u := p.world.users[d.user]
	if err := p.followErasure(d.user, messages, sends); err != nil {
		return err
	}
	for _, o := range others {
		if err := o.flush(); err != nil {
			return err
		}
	}
	p.forget(d.user)
	p.secrets = append(p.secrets,
		secret{text: d.user, until: d.user, what: "an erased user"},
		secret{text: u.nameMark(), what: "an erased user's name"})
	if messages {
		p.secrets = append(p.secrets, secret{text: u.textMark(), what: "an erased user's text"})
	}
	return nil
}

// eraseWhileSending returns the sends that raced with the erasure, with their answers if any
// came. The server must close all of the user's sockets.
func (p *play) eraseWhileSending(d *device, messages bool) (sends []*asked, err error) {
	if d.conn != nil && !p.oneIn(3) {
		sends = p.aBurst(d)
	}
	erased := make(chan error, 1)
	go func() { erased <- p.server.erase(d.user, messages) }()
	for _, a := range sends {
		ids, err := d.begin(a.request)
		if err != nil {
			break // the socket is closed
		}
		a.id = ids[0]
		time.Sleep(50 * time.Microsecond) // spreads them over the erasure
	}
	if err := <-erased; err != nil {
		return nil, err
	}
	for _, own := range p.present() {
		if own.user != d.user {
			continue
		}
		if _, err := own.answers([]uint32{0}); !errors.Is(err, errCut) { // no answer has this ID
			return nil, fmt.Errorf("a socket of an erased user stays open: %w", err)
		}
	}
	for _, m := range d.cut() {
		if i := slices.IndexFunc(sends, func(a *asked) bool { return a.id == m.ReplyTo }); i >= 0 && m.ReplyTo != 0 {
			sends[i].answer = m
		}
	}
	return sends, nil
}

// aBurst is a series of well-formed sends.
func (p *play) aBurst(d *device) (all []*asked) {
	numbers := maps.Clone(d.numbers)
	for range 12 {
		c := p.somewhere(d)
		q := p.sending(d, c)
		numbers[string(c.id)]++
		q.Send.Number = numbers[string(c.id)]
		all = append(all, &asked{by: d, request: q})
	}
	return all
}

func (s *instance) erase(name string, messages bool) error {
	for cursor := ""; ; {
		var result struct {
			Cursor string
			Kept   int
		}
		path := fmt.Sprintf("/users/%s?messages=%v&cursor=%s", name, messages, cursor)
		if err := s.decode(backend, &call{method: "DELETE", path: path}, &result); err != nil {
			return err
		}
		if result.Kept > 0 {
			return fmt.Errorf("the erasure of %s kept %d messages", name, result.Kept)
		}
		cursor = result.Cursor
		if cursor == "" {
			return nil
		}
	}
}

// followErasure applies an erasure to the model. It asks the server for the outcome of the
// races: how many sends were stored, who inherited, and in which order conversations changed.
func (p *play) followErasure(name string, messages bool, sends []*asked) error {
	begun := p.world.moment
	owners, active := map[*conversation]string{}, map[*conversation]int64{}
	for _, c := range p.world.conversations {
		if c.members[name] == nil {
			continue
		}
		c.abandoned = c.abandoned || p.world.mayAbandon(c, name)
		v, err := p.inspect(c)
		if err != nil {
			return err
		}
		owners[c], active[c] = v.owner(), v.Active.UnixMicro()
		if err := p.followSends(c, sends, owners[c]); err != nil {
			return err
		}
	}
	p.notePresence()
	if err := p.world.erase(name, messages, owners); err != nil {
		return err
	}
	maps.DeleteFunc(active, func(c *conversation, _ int64) bool { return c.active <= begun })
	moments := slices.Compact(slices.Sorted(maps.Values(active)))
	for c, at := range active {
		c.active = begun + 1 + slices.Index(moments, at)
	}
	return p.findHeirs()
}

// followSends applies the sends that a conversation has stored: the first few, including
// every acknowledged one. A channel can pass to its heir between two of them.
func (p *play) followSends(c *conversation, sends []*asked, heir string) error {
	sends = slices.DeleteFunc(slices.Clone(sends), func(a *asked) bool { return p.world.find(a.request.Send.Conversation) != c })
	if len(sends) == 0 {
		return nil
	}
	var page pageJSON
	if err := p.server.decode(backend, &call{method: "GET", path: in(c.id, "/messages?after=%d", c.last())}, &page); err != nil {
		return err
	}
	beforeEvent := slices.IndexFunc(page.Messages, func(m messageJSON) bool { return m.Event != nil })
	stored := len(slices.DeleteFunc(page.Messages, func(m messageJSON) bool { return m.Event != nil }))
	p.log = append(p.log, fmt.Sprintf("%s has stored %d of %d concurrent sends", c.name, stored, len(sends)))
	for i, a := range sends {
		if i == beforeEvent {
			if err := p.world.handOver(c, a.by.user, heir); err != nil {
				return err
			}
		}
		var want *wire.Sent
		if i < stored {
			want = p.world.send(a.by.user, a.request.Send).Sent
		}
		if got := a.answer.GetSent(); (i < stored && want == nil) || (got != nil && got.Seq != want.GetSeq()) {
			return fmt.Errorf("%s has stored %d sends; number %d got %s, want %s", c.name, stored, i+1, text(a.answer), text(want))
		}
	}
	return nil
}

// forget drops an erased user's devices, and blanks the name in the messages that other
// devices have stored: the server does not send those again.
func (p *play) forget(name string) {
	p.files = nil // erasure deletes unused uploads
	p.devices = slices.DeleteFunc(p.devices, func(d *device) bool {
		if d.user == name {
			d.cut()
		}
		return d.user == name
	})
	for _, d := range p.devices {
		if slices.Contains(d.last.GetMentions(), name) {
			d.last = nil // the name does not mean the same user any more
		}
		for _, h := range d.shows {
			for _, i := range h.items {
				if i.Message != nil {
					replaceUsers(i.Message, renamer(name, ""))
				}
			}
		}
	}
}

package model

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/wire"
)

// screen is all that a user is shown: his conversations, the newest messages first, each with
// its state, its messages and its members.
type screen []*wire.ServerMessage

// screen is what a device shows.
func (d *device) screen() (screen, error) {
	var s screen
	for _, h := range d.shows {
		if h.outdated || h.state.Kind == wire.ConversationKind_CONVERSATION_CHANNEL {
			m, err := d.askOne(&wire.Request{Members: &wire.ListMembers{Conversation: h.state.Conversation}})
			if errors.Is(err, errGone) { // the push that says so is on its way
				m, err = &wire.ServerMessage{Members: &wire.Members{}}, nil
			}
			if err != nil {
				return nil, err
			}
			h.members, h.outdated = map[string]*wire.Member{}, false
			for _, x := range m.Members.Members {
				h.members[x.User] = x
			}
		}
		state := proto.Clone(h.state).(*wire.State)
		state.Unread = state.Ordinal - state.ReadOrdinal - (state.Own - state.OwnAtRead) - state.Gone
		c := &wire.ServerMessage{State: state, Page: &wire.Page{Items: h.items}, Members: &wire.Members{}}
		for _, name := range slices.Sorted(maps.Keys(h.members)) {
			c.Members.Members = append(c.Members.Members, h.members[name])
		}
		s = append(s, c)
	}
	return s, nil
}

// screen is what a user must be shown.
func (w *world) screen(by string) screen {
	var s screen
	for _, c := range w.mineByNews(by) {
		s = append(s, &wire.ServerMessage{State: w.state(c, by), Page: &wire.Page{Items: w.items(c, by, 1, w.last(c, by))},
			Members: w.membersOf(c, by)})
	}
	return s
}

// lasting leaves out what a device is not told when it changes: it is asked for when it is
// shown.
func (w *world) lasting(user string, s screen) {
	for _, c := range s {
		channel := c.State.Kind == wire.ConversationKind_CONVERSATION_CHANNEL
		c.State.Delivered, c.State.Description, c.State.MentionedIn = 0, "", nil
		if c.State.Blocked {
			c.State.Metadata = "" // the system message that announces it is not pushed to a blocker
		}
		w.lastingControls(c.State)
		peer := c.State.Peer
		quiet := c.State.Blocked || int(c.State.Members) >= w.limits.FanoutMax ||
			slices.ContainsFunc(w.conversations, func(x *conversation) bool { return x.untold && x.name == string(c.State.Conversation) })
		for _, m := range append(c.Members.Members, peer) {
			if m == nil {
				continue
			}
			m.Name, m.Picture, m.SilencedUntil = "", "", 0
			if quiet || m.User == user { // of the user himself the state tells
				m.Delivered, m.Read = 0, 0
			}
		}
		if channel {
			c.State.Members, c.State.Mentions = 0, 0
		}
		for _, i := range c.Page.GetItems() {
			if i.Withheld.GetReason() == wire.Withheld_EXPIRED {
				i.Withheld.Reason = wire.Withheld_HIDDEN // a device may not know which
			}
			if i.Message != nil {
				lastingAnnotations(c.State, i.Message)
			}
			if channel && i.Message != nil {
				i.Message.Reactions = nil
			}
		}
	}
}

// compareScreens names what differs, empty if nothing does.
func (p *play) compareScreens(user string, got, want screen, lasting bool) string {
	plain := func(s screen) screen {
		var all screen
		for _, c := range s {
			all = append(all, p.plainFor(user, c))
		}
		if lasting {
			p.world.lasting(user, all)
		}
		return all
	}
	slices.SortStableFunc(got, func(a, b *wire.ServerMessage) int { return p.inList(a.State, b.State) })
	got, want = plain(got), plain(want)
	order := func(s screen) string {
		var all []string
		for _, c := range s {
			all = append(all, string(c.State.Conversation))
		}
		return strings.Join(all, " ")
	}
	if g, w := order(got), order(want); g != w {
		return fmt.Sprintf("got the list %s, want %s", g, w)
	}
	for i := range got {
		if diff := difference(got[i], want[i]); diff != "" {
			return fmt.Sprintf("in %s:\n%s", got[i].State.Conversation, diff)
		}
	}
	return ""
}

// plainFor is a plain answer to a user. Who has blocked the other one sees older messages with
// what he himself has changed about them, and perhaps more: here they have no more than
// their place.
func (p *play) plainFor(user string, m *wire.ServerMessage) *wire.ServerMessage {
	m = p.names.plain(m)
	vague := func(name []byte, x *wire.Message) {
		blocked := slices.ContainsFunc(p.world.conversations, func(c *conversation) bool {
			return c.name == string(name) && p.world.blocks(user, c)
		})
		if blocked && x != nil {
			x.Text, x.Data, x.EditedAt, x.Reactions, x.Card, x.Failed = "", nil, 0, nil, "", false
		}
	}
	for _, i := range m.GetPage().GetItems() {
		vague(slices.Concat(m.Page.Conversation, m.GetState().GetConversation()), i.Message)
	}
	for _, s := range slices.Concat(m.GetListPage().GetPinned(), m.GetListPage().GetStates()) {
		vague(s.Conversation, s.Preview)
	}
	return m
}

// inList orders conversations as lists do: the newest messages first. Of those that came at
// one moment any may be first; here it is by name.
func (p *play) inList(a, b *wire.State) int {
	return cmp.Or(cmp.Compare(b.Active, a.Active), strings.Compare(p.names.of(a.Conversation), p.names.of(b.Conversation)))
}

// comesToShow waits until a device shows what it must, by what it is told.
func (p *play) comesToShow(d *device) error {
	p.sum.compared.Add(1)
	defer func() { p.sum.lost.Add(int64(d.lost)); d.lost = 0 }()
	want := p.world.screen(d.user)
	for end := time.Now().Add(settleMax); ; {
		if err := d.listen(5 * time.Millisecond); err != nil {
			return err
		}
		got, err := d.screen()
		if err != nil {
			return err
		}
		diff := p.compareScreens(d.user, got, want, true)
		if diff == "" {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("device %d of %s does not come to show what it must: %s", d.id[0], d.user, diff)
		}
	}
}

// settleMax is how long a device may take to show all that happened: a lost push is told of
// after two seconds. It stays below the heartbeat interval.
const settleMax = 25 * time.Second

// isShownTo has a new device log in, which must be told everything at once.
func (p *play) isShownTo(user string) error {
	p.sum.compared.Add(1)
	d := newDevice(user, 100)
	d.secrets = &p.secrets
	if err := d.connect(p.server); err != nil {
		return err
	}
	defer d.cut()
	if err := d.sync(); err != nil {
		return err
	}
	got, err := d.screen()
	if err != nil {
		return err
	}
	if diff := p.compareScreens(user, got, p.world.screen(user), false); diff != "" {
		return fmt.Errorf("a new device of %s: %s", user, diff)
	}
	for _, c := range got {
		if s := c.State; p.world.hidesRead(p.world.find(s.Conversation), user) && s.Changed != s.Active {
			return fmt.Errorf("%s can see the time of a hidden read: %s", user, text(s))
		}
	}
	if err := p.listsAll(d); err != nil {
		return err
	}
	if err := p.readsAnnotated(d); err != nil {
		return err
	}
	if err := p.searches(d); err != nil {
		return err
	}
	for _, m := range d.waiting {
		if err := p.secrets.check(user, d.asked[m.ReplyTo], m); err != nil {
			return err
		}
	}
	return nil
}

// listsAll compares the list, page by page, and the badge.
func (p *play) listsAll(d *device) error {
	for _, archived := range []bool{false, true} {
		all := &wire.ListPage{}
		for q := (&wire.GetList{Limit: 2, Archived: archived}); ; {
			m, err := d.askOne(&wire.Request{List: q})
			if err != nil {
				return err
			}
			all.Pinned = append(all.Pinned, m.ListPage.Pinned...)
			all.States = append(all.States, m.ListPage.States...)
			if q = (&wire.GetList{Limit: 2, Archived: archived, Cursor: m.ListPage.Cursor}); len(q.Cursor) == 0 {
				break
			}
		}
		for _, states := range [][]*wire.State{all.Pinned, all.States} {
			if !slices.IsSortedFunc(states, func(a, b *wire.State) int { return cmp.Compare(b.Active, a.Active) }) {
				return fmt.Errorf("the list of %s is not in its order", d.user)
			}
			slices.SortStableFunc(states, p.inList)
		}
		got, want := &wire.ServerMessage{ListPage: all}, &wire.ServerMessage{ListPage: p.world.list(d.user, archived)}
		if diff := difference(p.plainFor(d.user, got), p.plainFor(d.user, want)); diff != "" {
			return fmt.Errorf("the list of %s, archived %v:\n%s", d.user, archived, diff)
		}
	}
	m, err := d.askOne(&wire.Request{Badge: &wire.GetBadge{}})
	if err != nil {
		return err
	}
	if diff := difference(m.Badge, p.world.badge(d.user)); diff != "" {
		return fmt.Errorf("the badge of %s:\n%s", d.user, diff)
	}
	return nil
}

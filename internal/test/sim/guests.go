package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// guests are the users who exercise rules version 2, together with the backend. They have
// their own conversations, because they are banned and erased. They act at random, so any
// request can be refused; what was acknowledged is checked after each life.
type guests struct {
	w *world

	users    [5]parley.Identity // zero until the login
	ids      []parley.ConversationID
	numbers  map[membership]parley.Number // of the last send
	erasure  *erasure                     // in progress
	erased   []erasure
	messages []guestMessage
	groups   *groups

	// What was acknowledged and not changed since.
	bans     map[membership]bool
	holds    map[parley.ConversationID]bool
	metadata map[parley.ConversationID]string
	external map[string]parley.ConversationID
}

type membership struct {
	conversation parley.ConversationID
	user         parley.UserID
}

type guestMessage struct {
	membership
	seq parley.Seq
}

func newGuests(w *world) *guests {
	g := &guests{
		w: w, numbers: make(map[membership]parley.Number), bans: make(map[membership]bool),
		metadata: make(map[parley.ConversationID]string), external: make(map[string]parley.ConversationID),
	}
	g.groups, g.holds = newGroups(g), make(map[parley.ConversationID]bool)
	return g
}

func guestSubject(i int) string { return fmt.Sprint("guest-", i) }

// patient is a context that ends after some calls of Err. A method that retries while the
// node is overloaded would otherwise never return, because nobody steps the node meanwhile.
type patient struct {
	context.Context
	calls int
}

// Err implements context.Context.
func (p *patient) Err() error {
	p.calls++
	if p.calls > 100 {
		return parley.Overloaded
	}
	return nil
}

// step makes one request.
func (g *guests) step(s *chat.Service) error {
	ctx := context.Background()
	if g.w.node != nil {
		ctx = &patient{Context: ctx}
	}
	err := g.act(ctx, s)
	g.w.trace.add("guests: %v", err)
	var code parley.Code
	if errors.As(err, &code) && code != parley.Unsupported {
		return nil
	}
	return ignoreOff(g.w, err)
}

// heard reports whether a request succeeded before the power went.
func (g *guests) heard(err error) bool { return err == nil && !g.w.isOff() }

func (g *guests) chance(n int) bool { return g.w.rng.IntN(n) == 0 }

// draw returns a guest whom a request can name: one who is not being erased.
func (g *guests) draw() parley.Identity {
	for {
		if u := g.users[g.w.rng.IntN(len(g.users))]; g.erasure == nil || u != g.erasure.user {
			return u
		}
	}
}

func (g *guests) act(ctx context.Context, s *chat.Service) error {
	for i, u := range g.users {
		if !u.User.IsZero() {
			continue
		}
		l, err := s.Login(ctx, parley.DefaultTenant, guestSubject(i), chat.Device{})
		if !g.heard(err) {
			return err
		}
		g.users[i] = l.Identity
	}
	switch k := g.w.rng.IntN(100); {
	case k >= 80:
		return g.groups.act(ctx, s)
	case k < 6 || len(g.ids) < 2:
		return g.create(ctx, s)
	case k < 11:
		return g.block(ctx, s)
	case k < 15:
		hide, name := g.chance(2), g.text(100)
		_, err := s.SetProfile(ctx, g.draw(), chat.ProfileChange{HideReads: &hide, Name: &name})
		return err
	case k < 17, k < 30 && g.erasure != nil:
		return g.erase(ctx, s)
	}
	c := g.ids[max(0, len(g.ids)-1-g.w.rng.IntN(6))]
	conv, err := s.Inspect(ctx, parley.DefaultTenant, c)
	if err != nil {
		return err
	}
	by := g.draw()
	if n := len(conv.Members); n > 0 && !g.chance(3) { // also one who is being erased: requests in flight
		by.User = conv.Members[g.w.rng.IntN(n)].User
	}
	switch k := g.w.rng.IntN(10); {
	case k < 3:
		return g.send(ctx, s, by, c)
	case k < 7 && conv.Last > 0:
		return g.amend(ctx, s, by, c, conv.Last-parley.Seq(g.w.rng.Uint64N(uint64(min(conv.Last, 5)))))
	case g.chance(2):
		by = chat.Admin{Service: s}.Identity()
	}
	if c.IsDirect() || g.chance(4) {
		return g.describe(ctx, s, by, c)
	}
	return g.regroup(ctx, s, by, c)
}

// text returns a short text, or one of the given number of characters with 4 bytes each.
func (g *guests) text(chars int) string {
	if g.chance(4) {
		return strings.Repeat("𠮷", chars)
	}
	return fmt.Sprint("text ", g.w.rng.IntN(3))
}

func (g *guests) drawMetadata() string {
	if g.chance(2) {
		return ""
	}
	return fmt.Sprintf(`{"order":%d}`, g.w.rng.IntN(3))
}

// use makes a conversation the most recent one.
func (g *guests) use(c parley.ConversationID) {
	g.ids = append(slices.DeleteFunc(g.ids, func(id parley.ConversationID) bool { return id == c }), c)
}

func (g *guests) create(ctx context.Context, s *chat.Service) error {
	n := chat.Creation{Kind: parley.ConversationKind(1 + g.w.rng.IntN(3)), Backend: g.chance(2), Metadata: g.drawMetadata()}
	if n.Kind != parley.Channel {
		n.Users = []parley.UserID{g.draw().User}
	}
	if n.Kind != parley.Direct {
		n.Title = g.text(200)
		if key := fmt.Sprint("key ", g.w.rng.IntN(4)); n.Backend && g.chance(2) {
			n.ExternalID = key
		} else if g.chance(2) {
			n.Key = key
		}
	}
	by := g.draw()
	if n.Kind == parley.Direct && n.Metadata != "" {
		if c := parley.DirectConversation(by.Tenant, by.User, n.Users[0]); g.metadata[c] == "" { // creation may fill only that
			delete(g.metadata, c)
		}
	}
	c, err := chat.Create(ctx, s, by, n)
	if !g.heard(err) {
		return err
	}
	if before, ok := g.external[n.ExternalID]; ok && before != c {
		return fmt.Errorf("external ID %q gave conversation %v, and then %v", n.ExternalID, before, c)
	}
	if n.ExternalID != "" {
		g.external[n.ExternalID] = c
	}
	g.use(c)
	return nil
}

func (g *guests) block(ctx context.Context, s *chat.Service) error {
	by, other := g.draw(), g.draw().User
	err := s.Block(ctx, by, other, g.chance(2))
	if g.heard(err) {
		g.use(parley.DirectConversation(by.Tenant, by.User, other))
	}
	return err
}

func (g *guests) send(ctx context.Context, s *chat.Service, by parley.Identity, c parley.ConversationID) error {
	d := parley.Draft{Conversation: c, Kind: parley.KindText, Body: fmt.Append(nil, "guest ", len(g.messages))}
	d.Metadata, d.Mentions = g.drawMetadata(), []parley.UserID{g.draw().User}
	if g.chance(2) {
		d.Imported, d.Quiet = time.Date(1960+g.w.rng.IntN(60), 1, 2, 0, 0, 0, 0, time.UTC), g.chance(2)
	}
	_, err := g.sendDraft(ctx, s, by, d)
	return err
}

// sendDraft sends a draft with the user's next number.
func (g *guests) sendDraft(ctx context.Context, s *chat.Service, by parley.Identity, d parley.Draft) (parley.Receipt, error) {
	m := membership{d.Conversation, by.User}
	d.Stream, d.Number = 1, g.numbers[m]+1
	r, err := s.Send(ctx, by, d)
	if g.heard(err) {
		g.messages = append(g.messages, guestMessage{m, r.Seq})
	}
	if !g.w.isOff() && (err == nil || errors.Is(err, parley.NumberReused)) {
		g.numbers[m]++
	}
	return r, err
}

// amend does something with a message.
func (g *guests) amend(ctx context.Context, s *chat.Service, by parley.Identity, c parley.ConversationID, seq parley.Seq) error {
	switch g.w.rng.IntN(12) {
	case 0, 1, 2:
		return s.React(ctx, by, c, seq, []string{"", "👍", "🎉", "👩🏻‍❤️‍💋‍👨🏼"}[g.w.rng.IntN(4)]) // the last has 35 bytes
	case 3:
		return s.Edit(ctx, by, c, seq, []byte(g.text(10)))
	case 4:
		return s.Delete(ctx, by, c, seq)
	case 5:
		return s.DeleteAny(ctx, by.Tenant, c, seq)
	case 6:
		return s.Hide(ctx, by, c, parley.SeqRange{From: seq, To: seq})
	case 7:
		return s.Pin(ctx, by, c, g.chance(2))
	case 8:
		return s.Report(ctx, g.draw(), c, []parley.Seq{seq}, g.text(1000))
	}
	return s.Acknowledge(ctx, by, chat.Acknowledgement{Conversation: c, Watermarks: parley.Watermarks{Read: seq}})
}

// describe changes a conversation's texts, policy or timer.
func (g *guests) describe(ctx context.Context, s *chat.Service, by parley.Identity, c parley.ConversationID) error {
	switch g.w.rng.IntN(6) {
	case 0:
		return s.Rename(ctx, by, c, g.text(200))
	case 1:
		return s.Describe(ctx, by, c, g.text(600))
	case 2:
		return s.Govern(ctx, by, c, parley.Policy(g.w.rng.IntN(int(parley.Policies)+1)))
	case 3:
		return s.SetTimer(ctx, by, c, time.Duration(g.w.rng.IntN(2))*chat.TimerMax) // nothing expires during a run
	case 4:
		if g.w.rules >= 9 && g.chance(2) {
			return g.hold(ctx, s, c, !g.chance(3))
		}
	}
	metadata := g.drawMetadata()
	delete(g.metadata, c)
	err := chat.SetMetadata(ctx, s, by, c, metadata)
	if g.heard(err) {
		g.metadata[c] = metadata
	}
	return err
}

// regroup changes who is in a group or channel.
func (g *guests) regroup(ctx context.Context, s *chat.Service, by parley.Identity, c parley.ConversationID) error {
	u, admin := g.draw(), chat.Admin{Service: s}
	switch g.w.rng.IntN(12) {
	case 0, 1:
		return admin.Add(ctx, c, u.User, g.draw().User)
	case 2:
		return s.Add(ctx, by, c, u.User)
	case 3, 4:
		i, err := s.Invite(ctx, by, c, time.Time{}, 1)
		if err == nil {
			_, err = s.Join(ctx, u, i.Code)
		}
		return err
	case 5:
		return s.Remove(ctx, by, c, u.User)
	case 6:
		return s.Leave(ctx, u, c)
	case 7, 8, 9:
		return s.SetRole(ctx, by, c, u.User, parley.Role(1+g.w.rng.IntN(3)))
	}
	m, on := membership{c, u.User}, !g.chance(3)
	delete(g.bans, m)
	err := admin.Ban(ctx, c, u.User, on)
	if g.heard(err) {
		g.bans[m] = on
	}
	return err
}

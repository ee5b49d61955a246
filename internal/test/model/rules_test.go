package model

import (
	"fmt"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// names gives each new conversation a short one.
func (w *world) names() names {
	all := names{}
	for i, c := range w.conversations {
		c.name = fmt.Sprint("C", i+1)
		all[string(c.id)] = c.name
	}
	return all
}

// world is all that there is, by the rules of docs/reference/protocol.md.
type world struct {
	limits        limits
	users         map[string]*user
	conversations []*conversation          // in the order in which they were made
	codes         map[string]*conversation // where invitations led, also those that have ended
	files         map[string]*conversation // those that have come, by their ids, and where they belong
	moment        int                      // rises with everything that moves a conversation to the front
	hour          int                      // how many have passed
	against       reasons                  // of the last request
	lapsed        int64                    // the latest end of a silence that has passed
	now           func() time.Time         // the server's clock
}

// reasons are all that speaks against a request. Which of them is told is the server's choice.
type reasons []parley.Code

// when adds one that holds.
func (r *reasons) when(holds bool, c parley.Code) {
	if holds {
		*r = append(*r, c)
	}
}

// chars is the length of a text that people write.
func chars(text string) int { return utf8.RuneCountInString(text) }

// user is somebody who has connected, or will.
type user struct {
	known   bool // he has connected
	profile *wire.Profile
	blocks  map[string]bool
	serial  int // distinguishes the user from an erased one with the same name
}

// conversation is a direct one, a group or a channel.
type conversation struct {
	name                        string // short, for people
	id                          []byte
	kind                        wire.ConversationKind
	title, description, picture string
	metadata                    string
	withheldFrom                string // blocked the creator, and is not shown the metadata
	bans                        []string
	dormant                     bool // created by a block, and not used since
	policy                      *wire.Policy
	timer                       uint32     // seconds after which messages disappear that are sent now
	messages                    []*message // sequence 1 first
	members                     map[string]*member
	invites                     []*wire.InviteCode
	made, active                int // the moments when it was made, and of its newest message

	// untold says that other marks are shown than before, of which nobody was told.
	untold bool

	// heirs are those of whom one has become the owner. Who it is is asked for.
	heirs []string

	backendOwned bool
	abandoned    bool // a block let the channel's last admin leave, and nobody has had a role since
	controls

	pins      []uint64 // the latest first, including messages that are gone
	annotated int      // counts the changes of annotations
}

// member is a user's place in a conversation. Who has left keeps it, with ROLE_NONE.
type member struct {
	role            wire.Role
	delivered, read uint64
	mine            []span // what he may read
	hidden          map[uint64]bool
	then            []int // of who has left: how often each message had been changed

	annotated int // of the conversation, when the user left or blocked the peer

	joined uint64 // the message with which this membership began; in a channel, this role above follower

	tookPart  bool // in this membership; see privacy_test.go
	wasStaff  bool // of a channel, once their role has changed
	concealed bool // the read watermark dates from when the user hid it

	markedUnread, archived, pinned bool
	mutedUntil                     int64

	outboxes map[uint64][]sent // by stream: what has come of it; numbers are 1, 2, 3
	keys     map[uint32]sent   // what came over HTTP under a key
}

// span is the sequences from..to.
type span struct{ from, to uint64 }

// open is the end of a span that goes on.
const open = math.MaxUint64

func newWorld(l limits, names []string) *world {
	w := &world{limits: l, users: map[string]*user{}, codes: map[string]*conversation{}, files: map[string]*conversation{}}
	w.addUser(backend)
	for _, n := range names {
		w.addUser(n)
	}
	return w
}

func (w *world) addUser(name string) {
	w.users[name] = &user{profile: &wire.Profile{User: name}, blocks: map[string]bool{}, serial: len(w.users)}
}

// do carries out a request of a user, and returns the answer that he must get. From the
// answer that he got it takes what only the server can know: the ids and codes that it made.
func (w *world) do(by string, q *wire.Request, got *wire.ServerMessage) *wire.ServerMessage {
	if want := w.change(by, q, got); want != nil {
		return want
	}
	return w.show(by, q, got)
}

// change carries out what changes something. It returns nil for other requests.
func (w *world) change(by string, q *wire.Request, got *wire.ServerMessage) *wire.ServerMessage {
	switch {
	case q.Send != nil:
		return w.send(by, q.Send)
	case q.FinishText != nil:
		return w.answer(w.finish(by, q.FinishText))
	case q.Edit != nil && by == backend:
		return w.answer(w.editAny(q.Edit))
	case q.Edit != nil:
		return w.answer(w.edit(by, q.Edit))
	case q.Delete != nil && by == backend:
		return w.answer(w.deleteAny(q.Delete))
	case q.Delete != nil && q.Delete.ForEveryone:
		return w.answer(w.deleteForEveryone(by, q.Delete))
	case q.Delete != nil:
		return w.answer(w.hide(by, q.Delete))
	case q.React != nil:
		return w.answer(w.react(by, q.React))
	case q.Annotate != nil:
		return w.answer(w.annotate(by, q.Annotate))
	case q.FollowThread != nil:
		return w.answer(w.followThread(by, q.FollowThread))
	case q.Acknowledge != nil:
		return w.answer(w.acknowledge(by, q.Acknowledge))
	case q.Create != nil:
		return w.create(by, q.Create, got)
	case q.ChangeMembers != nil:
		return w.answer(w.changeMembers(by, q.ChangeMembers))
	case q.SetRole != nil:
		return w.answer(w.setRole(by, q.SetRole))
	case q.Prefer != nil:
		return w.answer(w.prefer(by, q.Prefer))
	case q.Rename != nil:
		return w.answer(w.rename(by, q.Rename))
	case q.Describe != nil:
		return w.answer(w.describe(by, q.Describe))
	case q.Invite != nil:
		return w.invite(by, q.Invite, got)
	case q.TakeBackInvite != nil:
		return w.answer(w.takeBack(by, q.TakeBackInvite))
	case q.Join != nil:
		return w.join(by, q.Join)
	case q.SetProfile != nil:
		return w.setProfile(by, q.SetProfile)
	case q.Block != nil:
		return w.block(by, q.Block, got)
	case q.Upload != nil:
		return w.upload(by, q.Upload, got)
	case q.Control != nil:
		return w.answer(w.control(by, q.Control))
	case q.Silence != nil:
		return w.answer(w.silence(by, q.Silence))
	case q.Report != nil:
		return w.answer(w.report(by, q.Report))
	}
	return nil
}

// answer is done, or a refusal.
func (w *world) answer(against reasons) *wire.ServerMessage {
	if w.against = against; len(against) > 0 {
		return &wire.ServerMessage{Error: &wire.Error{Code: uint32(against[0])}}
	}
	return &wire.ServerMessage{Done: &wire.Done{}}
}

// find is the conversation with an id, nil if there is none.
func (w *world) find(id []byte) *conversation {
	for _, c := range w.conversations {
		if string(c.id) == string(id) {
			return c
		}
	}
	return nil
}

// place is a conversation, and a user's place in it; nil for somebody who does not belong.
func (w *world) place(by string, id []byte) (*conversation, *member) {
	c := w.find(id)
	if c != nil && by == backend {
		return c, &member{role: wire.Role_ROLE_OWNER + 1}
	}
	if c == nil || !c.has(by) {
		return nil, nil
	}
	return c, c.members[by]
}

// absent is what speaks against changes by somebody who does not belong. Who did once reads
// on, and may be told that there is no such message.
func (w *world) absent(by string, id []byte) reasons {
	if c := w.find(id); c != nil && c.members[by] != nil {
		return reasons{parley.NotMember, parley.BadRequest, parley.NotAllowed, parley.TooLate}
	}
	return reasons{parley.NotMember}
}

// has reports whether a user belongs.
func (c *conversation) has(name string) bool {
	return c.members[name] != nil && c.members[name].role != wire.Role_ROLE_NONE
}

func (c *conversation) last() uint64 { return uint64(len(c.messages)) }

// count is how many belong.
func (c *conversation) count() int {
	if c.isDirect() {
		return 2
	}
	n := 0
	for _, m := range c.members {
		if m.role != wire.Role_ROLE_NONE {
			n++
		}
	}
	return n
}

// say adds a message to a conversation, which comes to the front of lists.
func (w *world) say(c *conversation, m *message) {
	c.messages = append(c.messages, m)
	w.moment++
	c.active = w.moment
}

// tell adds a system message.
func (w *world) tell(c *conversation, by string, e *wire.Event) {
	e.ByOperator = by == backend
	w.say(c, &message{from: by, kind: wire.Kind_KIND_SYSTEM, event: e})
}

func (w *world) create(by string, q *wire.Create, got *wire.ServerMessage) *wire.ServerMessage {
	if q.Peer != "" {
		return w.createDirect(by, q, got)
	}
	no := metadataFaults(q.Metadata)
	no.when(q.Title == "" || chars(q.Title) > 200 || q.Channel && len(q.Members) > 0, parley.BadRequest)
	no.when(!w.allKnown(q.Members), parley.UnknownUser)
	no.when(w.anyBlocks(q.Members, by), parley.Blocked)
	no.when(slices.Contains(q.Members, by), parley.BadRequest)
	others := slices.Compact(slices.Sorted(slices.Values(q.Members)))
	no.when(len(others) > w.limits.GroupMax || len(others) == w.limits.GroupMax && by != backend, parley.GroupFull)
	if len(no) > 0 {
		return w.answer(no)
	}
	c := &conversation{kind: wire.ConversationKind_CONVERSATION_GROUP, title: q.Title, metadata: q.Metadata, policy: &wire.Policy{OpenHistory: q.OpenHistory}, members: map[string]*member{}}
	if q.Channel {
		c.kind, c.policy = wire.ConversationKind_CONVERSATION_CHANNEL, &wire.Policy{OpenHistory: true}
	}
	w.conversations = append(w.conversations, c)
	w.tell(c, by, &wire.Event{Type: wire.EventType_EVENT_CREATED, Users: others, Title: q.Title})
	for _, u := range others {
		c.enter(u, wire.Role_ROLE_MEMBER)
	}
	c.id, c.backendOwned = got.GetState().GetConversation(), by == backend
	if c.backendOwned {
		return &wire.ServerMessage{State: &wire.State{Conversation: c.id}}
	}
	c.enter(by, wire.Role_ROLE_OWNER)
	c.members[by].tookPart = true
	return w.described(c, by)
}

func (w *world) createDirect(by string, q *wire.Create, got *wire.ServerMessage) *wire.ServerMessage {
	no := metadataFaults(q.Metadata)
	no.when(q.Peer == by, parley.BadRequest)
	no.when(!w.known(q.Peer), parley.UnknownUser)
	if len(no) > 0 {
		return w.answer(no)
	}
	c := w.direct(by, q.Peer, got)
	if c.dormant && !w.blocks(by, c) && q.Metadata != "" && c.metadata == "" {
		c.metadata = q.Metadata
		if w.blocks(q.Peer, c) {
			c.withheldFrom = q.Peer
		}
	}
	if !w.blocks(by, c) {
		w.takePart(c, by)
	}
	return w.described(c, by)
}

// between returns the direct conversation of two users, or nil.
func (w *world) between(a, b string) *conversation {
	for _, c := range w.conversations {
		if c.isDirect() && c.members[a] != nil && c.peer(a) == b {
			return c
		}
	}
	return nil
}

// direct is the conversation of two users. A new one is dormant: only its creator has it.
func (w *world) direct(by, peer string, got *wire.ServerMessage) *conversation {
	if c := w.between(by, peer); c != nil {
		c.members[by].role = wire.Role_ROLE_MEMBER
		return c
	}
	c := &conversation{kind: wire.ConversationKind_CONVERSATION_DIRECT, dormant: true, members: map[string]*member{}}
	c.enter(by, wire.Role_ROLE_MEMBER)
	c.enter(peer, wire.Role_ROLE_NONE)
	c.id = got.GetState().GetConversation()
	w.moment++
	c.made, c.active = w.moment, w.moment
	w.conversations = append(w.conversations, c)
	return c
}

func (w *world) known(name string) bool { return w.users[name] != nil && w.users[name].known }

func (w *world) allKnown(names []string) bool {
	return !slices.ContainsFunc(names, func(u string) bool { return !w.known(u) })
}

// acknowledge raises watermarks. If one is refused the others hold.
func (w *world) acknowledge(by string, q *wire.Acknowledge) reasons {
	var no reasons
	for _, mark := range q.Marks {
		c, m := w.place(by, mark.Conversation)
		if m == nil {
			no = append(no, parley.NotMember)
			continue
		}
		if w.blocks(by, c) {
			continue
		}
		read, delivered := min(mark.Read, c.last()), min(mark.Delivered, c.last())
		if mark.Thread != 0 {
			c.markThread(by, mark.Thread, read)
			continue
		}
		if mark.AllThreads || read > m.read && !mark.TimelineOnly {
			c.readThreads(by, read)
		}
		if read > m.read {
			m.read = read
			m.markedUnread, m.concealed = false, false
		}
		if w.isLarge(c) {
			delivered = 0
		}
		m.delivered = max(m.delivered, delivered, m.read)
	}
	return no
}

// isLarge reports whether a conversation has too many members for everybody's marks to be kept
// and told.
func (w *world) isLarge(c *conversation) bool {
	return c.isChannel() || c.count() >= w.limits.FanoutMax
}

func (w *world) prefer(by string, q *wire.Prefer) reasons {
	_, m := w.place(by, q.Conversation)
	if m == nil {
		return reasons{parley.NotMember}
	}
	if q.MuteUntil != nil {
		m.mutedUntil = *q.MuteUntil
	}
	if q.MarkUnread != nil {
		m.markedUnread = *q.MarkUnread
	}
	if q.Archive != nil {
		m.archived = *q.Archive
	}
	if q.Pin != nil {
		m.pinned = *q.Pin
	}
	return nil
}

func (w *world) setProfile(by string, q *wire.SetProfile) *wire.ServerMessage {
	if chars(q.GetName()) > 100 || len(q.GetPicture()) > 512 {
		return w.answer(reasons{parley.BadRequest})
	}
	p := w.users[by].profile
	if q.Name != nil {
		p.Name = *q.Name
	}
	if q.Picture != nil {
		p.Picture = *q.Picture
	}
	if q.LastSeenTo != nil {
		p.LastSeenTo = *q.LastSeenTo
	}
	if q.HideReads != nil {
		if p.HideReads && !*q.HideReads {
			w.concealReads(by)
		}
		p.HideReads = *q.HideReads
		for _, c := range w.conversations {
			c.untold = c.untold || c.isDirect() && c.has(by)
		}
	}
	return &wire.ServerMessage{Profiles: &wire.Profiles{Profiles: []*wire.Profile{p}}}
}

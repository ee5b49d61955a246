package rules

import (
	"slices"
	"sync/atomic"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Told is something that the members of a conversation hear of at once, if they
// are online. It is a hint: whoever misses it finds the same by sync.
type Told struct {
	Tenant       parley.TenantID
	Conversation parley.ConversationID
	Version      parley.Version
	Seq          parley.Seq     // of the message; 0 where there is none
	Ordinal      parley.Ordinal // of the message
	Message      parley.Message // set where Seq is; its body is valid until Deliver returns
	Marker       parley.UserID  // whose watermarks rose; zero where none did
	Marks        parley.Watermarks
	ReadRose     bool       // with Marker: not the delivered watermark alone
	Delivered    bool       // with Marker: that one rose too
	Last         parley.Seq // with Marker: of the conversation

	// First says that with this message its author begins to take part; see SharesIn.
	First bool

	// HasThreads says, with Marker, that the conversation has had a reply in a thread.
	HasThreads bool
	// ThreadReaders are the members for whom the message is unread in its thread. The list may be kept.
	ThreadReaders []parley.UserID

	// Origin is that of the Batch that brought it, 0 for other calls.
	Origin uint64

	// Amendment is set where a message was changed: only those are told who may read it.
	// Its body is valid until Deliver returns.
	Amendment *Amendment

	// Expired are messages whose time is over. Those too are told who have blocked the other
	// one: nothing is to be left of them anywhere.
	Expired []parley.SeqRange

	// Deleted says that the backend has deleted the conversation.
	Deleted bool

	// To are the members at that point of the log, and who was just removed, without
	// those who have blocked the other one. It is valid until Deliver returns.
	To []parley.UserID
	// Public says that whoever follows the channel is told too.
	Public bool
	// Follows says of the only one in To that he follows the channel.
	Follows bool
	// Room says, with Public, that the channel's followers can send.
	Room bool
	// Removed says that the user who has just left a room or a public channel did not choose to.
	Removed bool

	run       [][]byte        // see RunOf
	totals    *ReactionTotals // see TotalsOf
	command   *engine.Command // valid inside Apply
	also      parley.UserID   // told, though no member any longer
	only      parley.UserID   // told alone
	except    parley.UserID   // not told of an Amendment
	regrouped bool            // members joined or left with it
	blockers  bool            // also told to members who block the peer
	from, to  int             // of To, in effects.users
}

// Deliverer passes on what was applied to those who are online. It is called by
// the applier: it must neither wait nor keep what it is given.
type Deliverer interface {
	Deliver(told []Told)
	// Delivered follows when the batches that brought it are done too: whoever
	// gathers what he passes on lets it leave now.
	Delivered()
}

// Effects gathers what the commands have to tell that the engine passes on together. Its
// memory is used again for the next.
type Effects struct {
	told  []Told
	users []parley.UserID
	lists map[parley.ConversationID]list // of large conversations, among those
	Off   atomic.Bool                    // nobody listens: the replica is a follower

	bodies [][]byte // of all runs
	open   openRun
}

// Listen makes a machine collect notifications. Call it before the first command is applied.
func Listen(m *Machine) *Effects {
	m.effects = &Effects{}
	return m.effects
}

// list is where a conversation's members stand in effects.users.
type list struct{ from, to int }

// A conversation of so many members is listed once for all that is delivered together,
// unless they change: that may be hundreds of its messages. Room for more users and
// for more to tell than this is not kept for the next time.
const (
	ListedOnceMin = 16
	usersKeptMax  = 1 << 20
	toldKeptMax   = 8192
)

// tell notes something for the recipients at this point of the log.
func (m *Machine) tell(tx *engine.Tx, t Told, row Conversation) {
	if told := m.next(tx); told != nil {
		*told = t
		m.effects.complete(tx, told, row)
	}
}

// next adds an empty Told, or returns nil if nobody listens. Sends and marks fill it in
// place, because it is too large to copy for each of them.
func (m *Machine) next(tx *engine.Tx) *Told {
	x := m.effects
	if x == nil || !tx.Live() || x.Off.Load() {
		return nil
	}
	x.told = slices.Grow(x.told, 1)[:len(x.told)+1] // deliver has cleared it
	return &x.told[len(x.told)-1]
}

// complete adds the recipients and the message.
func (x *Effects) complete(tx *engine.Tx, t *Told, row Conversation) {
	if t.only.IsZero() {
		t.from, t.to = x.members(t, row)
	} else {
		t.from = len(x.users)
		x.users = append(x.users, t.only)
		t.to = len(x.users)
	}
	t.Public = t.only.IsZero() && row.Kind() == parley.Channel
	t.Room = t.Public && row.Room() // its pushes have the sender's profile, which a run lacks
	if t.Seq > 0 && t.command.Kind == KindSend && isPlain(t.command.Body) && !t.Room {
		x.beginRun(tx, t)
	} else if t.Seq > 0 {
		t.Message, _ = MessageOf(t.Conversation, &engine.Message{Seq: t.Seq, Ordinal: t.Ordinal, Command: *t.command})
		t.Message.At = TimeOf(tx.Time())
	}
	t.Tenant, t.Origin, t.command = row.Tenant(), tx.Origin(), nil
}

// Amendment is what was changed about a message, and by whom.
type Amendment struct {
	Seq parley.Seq
	parley.Amended
	Kind   parley.Kind
	Edited bool          // with this: Body is the new one
	Body   []byte        // else not set
	Card   string        // that the message has with Body
	By     parley.UserID // zero where the operator deleted it
	Emoji  string        // what By answers with now, empty for nothing; else not set

	Annotated parley.AnnotationType // whose values have changed, or 0; By is then zero
	Own       bool                  // it is only for the user who annotated, and has their personal values

	Thread    parley.Seq // the root, if a reply was deleted
	HasThread bool       // the message is a root
}

// tellAmended notes that a message was changed.
func (m *Machine) tellAmended(tx *engine.Tx, t *Target, x *change, c *engine.Command, row Conversation) {
	if m.effects == nil || !tx.Live() {
		return
	}
	a := &Amendment{Seq: t.Seq, Amended: x.Amended(parley.UserID{}), Kind: t.Kind, By: t.Actor, Emoji: emojiOf(c), Thread: rootOf(c)}
	a.HasThread = x.HasThread()
	if IsEdit(c.Kind) {
		r, _ := RevisionOf(c)
		a.Edited, a.Body, a.Card, a.Failed = true, r.Body, r.Card, r.Failed
	}
	m.tell(tx, Told{Conversation: t.Conversation, Version: row.Version(), command: c, Amendment: a, blockers: a.Deleted}, row)
}

// Amended is what a reader sees of it.
func (a *AmendedMessage) Amended(reader parley.UserID) parley.Amended {
	out := parley.Amended{Version: a.NewestVersion(), Deleted: a.Flags&FlagDeleted != 0, Reactions: slices.Clone(a.Counts)}
	out.Moderated = out.Deleted && a.hash == hashModerated
	out.Annotations = a.shownAnnotations(reader)
	if a.edits() > 0 && a.at != 0 {
		out.EditedAt = TimeOf(a.at)
	}
	for _, r := range a.Reactions {
		i := slices.IndexFunc(out.Reactions, func(o parley.Reaction) bool { return o.Emoji == r.emoji })
		if i < 0 {
			i = len(out.Reactions)
			out.Reactions = append(out.Reactions, parley.Reaction{Emoji: r.emoji})
		}
		o := &out.Reactions[i]
		o.Count++
		o.Mine = o.Mine || r.User == reader
		if len(o.Users) < reactionUsersMax {
			o.Users = append(o.Users, r.User)
		}
	}
	return out
}

// reactionUsersMax bounds those who are named for one emoji.
const reactionUsersMax = 20

// members lists the members of a conversation, and who else is told.
func (x *Effects) members(t *Told, row Conversation) (from, to int) {
	once := row.Present() >= ListedOnceMin && t.also.IsZero() && t.Amendment == nil
	if l, ok := x.lists[t.Conversation]; ok && once && !t.regrouped {
		return l.from, l.to
	}
	from = len(x.users)
	for i := range row.Members() {
		if who := row.Place(i); who.Role() != 0 && (!who.Flag(FlagBlocks) || t.blockers) &&
			(t.Amendment == nil || (who.BelongsAt(t.Amendment.Seq) && who.User() != t.except)) {
			x.users = append(x.users, who.User())
		}
	}
	if !t.also.IsZero() && row.Member(t.also).None() {
		x.users = append(x.users, t.also)
	}
	to = len(x.users)
	switch {
	case once && x.lists == nil:
		x.lists = map[parley.ConversationID]list{t.Conversation: {from, to}}
	case once:
		x.lists[t.Conversation] = list{from, to}
	default:
		delete(x.lists, t.Conversation)
	}
	return from, to
}

// Deliver hands over what was gathered, or drops it if to is nil. See WholeRuns for wholeRuns.
func (x *Effects) Deliver(to Deliverer, wholeRuns bool) {
	if len(x.told) == 0 {
		return
	}
	for i := range x.told {
		t := &x.told[i]
		t.To = x.users[t.from:t.to:t.to]
	}
	if to != nil {
		if !wholeRuns {
			x.splitRuns()
		}
		to.Deliver(x.told)
	}
	clear(x.told)
	clear(x.lists)
	clear(x.bodies)
	x.bodies, x.open.told = x.bodies[:0], 0
	if cap(x.bodies) > toldKeptMax {
		x.bodies = nil
	}
	if cap(x.told) > toldKeptMax {
		x.told = nil
	}
	x.told, x.users = x.told[:0], x.users[:0]
	if cap(x.users) > usersKeptMax {
		x.users = nil
	}
}

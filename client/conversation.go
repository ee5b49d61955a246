package client

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// conversation is a conversation of the client, with what is not stored.
type conversation struct {
	Conversation

	// after are the messages held above Counted that are not folded into the
	// counts yet, because one before them is missing.
	after map[parley.Seq]tally

	told         parley.Seq // end of what the consumer of events has had
	tellable     parley.Seq // end of what is durable and may be told
	durable      parley.Seq // end of the durable prefix to acknowledge as delivered
	foreign      parley.Seq // the newest message of somebody else that came, as far as known
	unchecked    parley.Seq // no later message that earlier sessions stored is plaintext from the server
	restoredFrom parley.Seq // of a Restored that waits, or 0

	// backfill is closed once the messages that filled holes below Tail are in the store.
	backfill <-chan struct{}

	sentMarks    parley.Watermarks // sent to the server in this session
	markedAt     time.Time         // when marks were last sent
	unmarkedAt   time.Time         // when it entered Client.unmarked
	unsaved      bool              // the delivered mark is not in the store yet
	pulling      bool              // a History is on its way, or waits for its turn
	membersStale bool              // a change may have been missed
	membersKnown bool              // the list is complete
	stateDue     bool              // a GetState is on its way
	stateAgain   bool              // and another must follow it
	pullAt       time.Time         // no pull before
	named        parley.Seq        // the newest renaming that was heard of as a message

	// See eviction.go.
	readers  int
	viewedAt time.Time

	// See amendment.go.
	behind   bool           // changes of messages may be missing here
	unasked  ranges         // of what is held: the rest of a question for them
	pushes   []Amendment    // since the last request for changes, whose answer they can overtake
	settling parley.Version // that all will have when it is answered
}

// tally is what one message adds to the counts.
type tally struct {
	ordinal parley.Ordinal // 0 if unknown
	counts  bool
	own     bool
	names   bool // mentions the user
	blocked bool // counts, and the user has blocked its author
}

// afterMax bounds the messages that wait to be counted. Past it the counts are
// asked for.
const afterMax = 4096

// stated reports whether a state of the server was heard. Before, the device
// does not know what of the conversation is new to its user.
func (v *conversation) stated() bool { return v.Version > 0 }

// follows reports whether the user follows a channel, without a role there.
func (v *conversation) follows() bool { return v.Kind == parley.Channel && v.Role == parley.RoleMember }

// hold takes note of a range that is held now.
func (v *conversation) hold(r parley.SeqRange) {
	v.Held = ranges(v.Held).add(r)
	v.Last = max(v.Last, r.To)
}

// advance moves the tail over what is held.
func (v *conversation) advance() {
	if run, ok := ranges(v.Held).run(v.Tail + 1); ok {
		v.Tail = run.To
	}
}

// prefix is the end of what the device holds without a gap from the watermark
// that the server knows or was sent: what it may acknowledge as delivered.
func (v *conversation) prefix() parley.Seq {
	from := max(v.Confirmed.Delivered, v.Marks.Delivered)
	if run, ok := ranges(v.Held).run(from + 1); ok {
		return run.To
	}
	return from
}

// count takes a message into the counts, once: those up to Counted are in.
func (v *conversation) count(seq parley.Seq, t tally) {
	if seq <= v.Counted {
		return
	}
	if v.after == nil {
		v.after = make(map[parley.Seq]tally)
	}
	if len(v.after) < afterMax {
		v.after[seq] = t
	}
}

// fold counts the messages that follow Counted. It reports false when one is
// held that it knows nothing of: then the counts must be asked for.
func (v *conversation) fold() bool {
	for {
		t, ok := v.after[v.Counted+1]
		if !ok {
			return !ranges(v.Held).contains(v.Counted + 1)
		}
		delete(v.after, v.Counted+1)
		v.Counted++
		if t.counts {
			v.Counts.Ordinal++
		}
		if t.ordinal > 0 {
			v.Counts.Ordinal = t.ordinal
		}
		if t.own && t.counts {
			v.Counts.Own++
		}
		if t.blocked && v.Counted > v.Marks.Read {
			v.UnreadBlocked++
		}
		if t.names && v.Counted > v.Marks.Read {
			v.Mentions = min(v.Mentions+1, mentionsMax)
		}
		v.clearIfRead()
	}
}

// clearIfRead clears the unread counts if the read mark is at the last counted message. Call it whenever either moves: a mark
// can be ahead of the counts, and the server pushes no state to the session that has read to the end.
func (v *conversation) clearIfRead() {
	if v.Counted != v.Marks.Read {
		return
	}
	v.Counts.ReadOrdinal = v.Counts.Ordinal
	v.Counts.OwnAtRead = v.Counts.Own
	v.Counts.Gone = 0
	v.UnreadBlocked = 0
	v.setMentions(0)
}

// mentionsMax is up to where mentions are counted, here and at the server.
const mentionsMax = 100

// tallyOf is what a message adds. c.mu is held.
func (c *Client) tallyOf(v *conversation, m *Message, ordinal uint64) tally {
	t := tally{
		ordinal: parley.Ordinal(ordinal), counts: m.Kind.Counts() && !m.ThreadOnly, own: m.From == c.meta.User && m.From != "",
		names: m.From != c.meta.User && (m.MentionsEveryone || slices.Contains(m.Mentions, c.meta.User)),
	}
	if c.blocks(m.From) {
		t.blocked, t.names = t.counts && !m.Deleted, false
	}
	if m.ThreadOnly {
		t.names = false // its thread counts it
	}
	if v.Kind == parley.Channel && v.Role == parley.RoleMember {
		t.names = false // the server counts no mentions for a follower
	}
	return t
}

// recount finds again, after a start, the messages that were not folded.
func (c *Client) recount(v *conversation) error {
	for _, r := range ranges(v.Held).within(parley.SeqRange{From: v.Counted + 1, To: v.Last}) {
		messages, err := c.store.Messages(v.ID, r, afterMax)
		if err != nil {
			return err
		}
		for i := range messages {
			v.count(messages[i].Seq, c.tallyOf(v, &messages[i], 0))
		}
	}
	v.fold()
	return nil
}

// adopt takes over a state of the server: each part of it by what orders that
// part, so that states, messages and marks may come in any order. The counts at
// a sequence and the marks never change, so the higher ones are the newer ones;
// the rest is ordered by the version.
func (v *conversation) adopt(w *wire.State) {
	version := parley.Version(w.Version)
	if w.Left {
		if version == 0 || version >= v.Version {
			v.Left, v.Role = true, 0
			v.PinnedMessages, v.UnreadThreads, v.ThreadMarks, v.UnseenReplies = nil, nil, nil, nil
			v.May, v.MayAfterSilence, v.SilencedUntil = v.May&(1<<parley.MayRead), 0, time.Time{}
			v.Version = max(v.Version, version)
			v.changed(w.Changed)
		}
		return
	}
	if last := parley.Seq(w.Last); last >= v.Counted && version >= v.Version {
		if parley.Seq(w.Read) >= v.Marks.Read {
			timeline := int(w.Mentions)
			for _, t := range w.Threads {
				timeline -= int(t.Mentions)
			}
			v.Mentions, v.UnreadBlocked = timeline+v.threadMentions(), w.UnreadBlocked // adoptThreads follows
		}
		v.Counted, v.Counts.Ordinal, v.Counts.Own = last, parley.Ordinal(w.Ordinal), w.Own
		for seq := range v.after {
			if seq <= last {
				delete(v.after, seq)
			}
		}
		if parley.Seq(w.Read) < v.Marks.Read {
			v.clearIfRead()
		}
	}
	v.Last = max(v.Last, parley.Seq(w.Last))
	if read := parley.Seq(w.Read); read >= v.Marks.Read {
		v.Marks.Read, v.Counts.ReadOrdinal, v.Counts.OwnAtRead = read, parley.Ordinal(w.ReadOrdinal), w.OwnAtRead
		if version >= v.Version {
			v.Counts.Gone = w.Gone
		}
	}
	v.Marks.Delivered = max(v.Marks.Delivered, parley.Seq(w.Delivered))
	// Large groups keep no delivered mark; what was read was delivered.
	v.Confirmed.Delivered = max(v.Confirmed.Delivered, parley.Seq(w.Delivered), parley.Seq(w.Read))
	v.Confirmed.Read = max(v.Confirmed.Read, parley.Seq(w.Read))
	if p := w.Peer; p != nil {
		m := memberOf(p)
		if i, found := v.member(m.User); found && version < v.Version {
			m.Name, m.Picture, m.Service = v.Members[i].Name, v.Members[i].Picture, v.Members[i].Service
		}
		v.raise(m)
	}
	v.heard(parley.Version(w.Amended))
	if at := timeOf(w.Active); at.After(v.Active) {
		v.Active = at
	}
	if version < v.Version {
		return
	}
	v.Version, v.Left = version, false
	v.Kind, v.Role = parley.ConversationKind(w.Kind), parley.Role(w.Role)
	v.Picture, v.Policy, v.Present = strings.Clone(w.Picture), policyOf(w.Policy), int(w.Members)
	v.Timer = time.Duration(w.Timer) * time.Second
	v.Metadata, v.ExternalID = strings.Clone(w.Metadata), strings.Clone(w.ExternalId)
	v.Archived, v.Pinned, v.Blocked = w.Archived, w.Pinned, w.Blocked
	v.BackendOwned, v.Controls, v.SilencedUntil = w.BackendOwned, controlsOf(w.Controls), timeOf(w.SilencedUntil)
	v.May, v.MayAfterSilence = parley.Permissions(w.May), parley.Permissions(w.MayAfterSilence)
	if parley.Seq(w.Last) >= v.named {
		v.Title = strings.Clone(w.Title)
	}
	v.MutedUntil = timeOf(w.MutedUntil)
	v.adoptPins(w.Pins)
	v.adoptThreads(w.Threads)
	// What was read here and is not known there yet will take the flag away.
	v.MarkedUnread = w.MarkedUnread && parley.Seq(w.Read) >= v.Marks.Read
	v.changed(w.Changed)
}

func (v *conversation) changed(micros int64) {
	if at := timeOf(micros); at.After(v.Changed) {
		v.Changed = at
	}
}

// raise takes over what is heard of a member. Marks only rise.
func (v *conversation) raise(m Member) {
	if v.peerErased() { // late news must not bring the name back
		m.User, m.Name, m.Picture = "", "", ""
	}
	i, found := v.member(m.User)
	if !found {
		v.Members = slices.Insert(v.Members, i, m)
		return
	}
	o := &v.Members[i]
	o.Role, o.Name, o.Picture = m.Role, m.Name, m.Picture
	o.Service, o.SilencedUntil = m.Service, m.SilencedUntil
	o.Delivered, o.Read = max(o.Delivered, m.Delivered), max(o.Read, m.Read)
}

func (v *conversation) member(user string) (int, bool) {
	return slices.BinarySearchFunc(v.Members, user, func(m Member, u string) int { return cmp.Compare(m.User, u) })
}

// tick raises the ticks to what all others have. They never fall: somebody who
// joins later does not take back what was shown.
func (v *conversation) tick() bool {
	if v.Kind == parley.Channel || v.Kind == parley.Group && !v.membersKnown || len(v.Members) == 0 {
		return false
	}
	delivered, read, others := v.Last, v.Last, false
	// Service accounts count only where no other person could read, and in an encrypted conversation.
	peopleOnly := v.EncryptedSince == 0 && slices.ContainsFunc(v.Members, func(m Member) bool { return m.Role != 0 && !m.Service })
	for i := range v.Members {
		m := &v.Members[i]
		if m.Role == 0 || m.Service && peopleOnly {
			continue
		}
		others = true
		// Large groups keep no delivered mark; who has read has it.
		delivered, read = min(delivered, max(m.Delivered, m.Read)), min(read, m.Read)
	}
	if !others || delivered <= v.Ticks.Delivered && read <= v.Ticks.Read {
		return false
	}
	v.Ticks.Delivered, v.Ticks.Read = max(v.Ticks.Delivered, delivered), max(v.Ticks.Read, read)
	return true
}

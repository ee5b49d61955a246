package chat

import (
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// State is what a list shows of a conversation, for one user.
type State struct {
	Conversation parley.ConversationID
	Kind         parley.ConversationKind
	Title        string
	Picture      string
	Metadata     string // the application's JSON object, or empty
	ExternalID   string // the backend's ID, or empty
	Policy       parley.Policy
	Timer        time.Duration // after which messages disappear that are sent now; 0 for never
	Members      int           // of a channel also those who follow it
	Last         parley.Seq
	Version      parley.Version
	Amended      parley.Version // with which a message was changed last, or hidden by the user
	Changed      time.Time
	Active       time.Time // of the newest message; where he blocks the other one, when it was made
	parley.Counts
	Mentions     int // unread messages that mention the user, at most 100
	MarkedUnread bool
	Archived     bool
	Pinned       bool
	Blocked      bool      // by the user: the other one of a direct conversation
	MutedUntil   time.Time // zero if not muted
	Role         parley.Role
	Sends        bool              // a message of his would be taken
	Marks        parley.Watermarks // the user's own
	Peer         Member            // the other one of a direct conversation

	EncryptedSince parley.Seq // the sequence of parley.EventEncrypted; 0 if it is not encrypted
	GroupEntries   uint64     // the number of the last entry of its group log

	BackendOwned    bool
	Controls        parley.Controls
	May             parley.Permissions // what the user may do now
	SilencedUntil   time.Time          // zero unless the user is silenced
	MayAfterSilence parley.Permissions // replaces May at that time

	UnreadBlocked uint64 // the unread messages whose authors the user has blocked

	Lists *StateLists // nil if all are empty

	// Left says that the user belongs no longer. What is older stays readable
	// by History; of the other fields only Conversation, Version, of the moment
	// he left, and Changed, by the hour, are set.
	Left bool
	// Deleted, with Left, says that the backend has deleted the conversation. Nothing of it is readable.
	Deleted bool
	// Removed, with Left, says that somebody else has removed or banned the user from a room or a public channel.
	Removed bool

	recount parley.SeqRange // see member.recount
}

// settle completes what the row of a channel does not know: how many messages were deleted
// that one who follows it has not read, and with which version he left.
func (s *Service) settle(ctx context.Context, by parley.Identity, st *State) (err error) {
	if st.Left {
		if err := s.markDeleted(ctx, by.Tenant, st); err != nil || st.Deleted {
			return err
		}
	}
	if st.Left && st.Version == 0 && st.Conversation.IsChannel() {
		p := s.engine.Partition(by.Tenant, st.Conversation)
		return s.engine.Look(ctx, p, rules.FollowerOf(st.Conversation, by.User), func(_ *engine.View, at *engine.Conversation) {
			if at != nil {
				f, _ := rules.DecodeFollower(at.Row()) // CheckConversation has read it
				st.Version, st.Removed = f.Version, f.Removed()
			}
		})
	}
	where := st.recount
	st.recount = parley.SeqRange{}
	if err := s.recount(ctx, by, st.Conversation, where, &st.Counts); err != nil {
		return err
	}
	return s.applyBlocks(ctx, by, st)
}

func (s *Service) stateOf(c parley.ConversationID, m rules.Member, last parley.Seq) State {
	row, info := m.Row, m.Info()
	st := State{
		Conversation: c, Kind: row.Kind(), Title: info.Title, Picture: info.Picture, Policy: row.Policy(),
		Metadata: info.Metadata, ExternalID: info.ExternalID,
		Members: row.Present() + int(row.Followers()), Timer: time.Duration(row.Timer()) * time.Second,
		Last: last, Version: row.Version(), Amended: max(row.Amended(), m.Left()),
		Changed: rules.TimeOf(row.Changed()), Active: rules.TimeOf(row.Active()), Counts: m.Counts(), Mentions: m.UnreadMentions(),
		MarkedUnread: m.Flag(rules.FlagUnread), Archived: m.Flag(rules.FlagArchived), Pinned: m.Flag(rules.FlagPinned),
		Blocked: m.Flag(rules.FlagBlocks),
		Role:    m.Role(), Marks: m.Marks(), recount: m.Recount(),
	}
	st.setControls(m, s.now().UnixMicro())
	st.Lists = listsOf(m)
	since, end := m.Encryption()
	st.EncryptedSince, st.GroupEntries = since, end.Entries
	if until := m.Muted(); until > 0 {
		st.MutedUntil = rules.TimeOf(until)
	}
	if row.Kind() == parley.Direct {
		st.Peer, st.Members = shownPeer(m), 2
		if m.Peer().Flag(rules.FlagConcealed) {
			st.Changed = st.Active
		}
	}
	switch {
	case st.Blocked:
		st.freeze(m)
	case row.Alone():
		st.Amended = row.Amended()
	}
	return st
}

// freeze has the state of a conversation show nothing that the other one did since the
// member has blocked him. It stands in lists by when it was made.
func (st *State) freeze(m rules.Member) {
	st.Last, st.Version, st.Amended = m.Newest().To, m.Left(), m.Left()
	st.Active, st.Changed = rules.TimeOf(m.Row.Created()), rules.TimeOf(m.Row.Created())
	st.Peer.Watermarks, st.Timer = parley.Watermarks{}, 0
}

// State is what a list shows of one conversation. Who is no member is told
// parley.NotMember. It may wait for the row.
func (s *Service) State(ctx context.Context, by parley.Identity, c parley.ConversationID) (st State, err error) {
	if p, foreign := s.elsewhere(by.Tenant, c); foreign {
		st, err = callState.Call(ctx, s.peers, p, conversationRequest{By: by, Conversation: c})
		if err != nil {
			return st, err
		}
		return st, s.loadPeers(ctx, by, st)
	}
	ok := false
	err = s.lookPlace(ctx, by, c, func(m rules.Member, last parley.Seq) {
		ok = m.Role() != 0
		if ok {
			st = s.stateOf(c, m, last)
		}
	})
	if err == nil && !ok {
		err = parley.NotMember
	}
	if err == nil {
		s.loadBlocks(ctx, by.User, st)
		err = s.settle(ctx, by, &st)
	}
	if err == nil && s.shards != nil {
		err = s.loadPeers(ctx, by, st)
	}
	s.veilState(by, &st)
	return st, err
}

// ErrOnDisk reports a question that memory alone cannot answer: it has no such
// conversation, and the disk may.
var ErrOnDisk = errors.New("chat: conversation is not loaded in memory")

// StateNow is State for callers that must not wait: where the row is not in memory
// it is ErrOnDisk. What was just applied is. So it is for a direct conversation whose users
// are not current; see Directory. If only the user's blocks need more reading, the error comes with the state as it is without them.
func (s *Service) StateNow(by parley.Identity, c parley.ConversationID) (st State, err error) {
	err = s.placeNow(by, c, func(m rules.Member, last parley.Seq) { st = s.stateOf(c, m, last) })
	if err == nil && (st.recount.From != 0 || (st.Kind == parley.Direct && !DirectoryOf(s).Current(by.User, st.Peer.User))) {
		return State{}, ErrOnDisk
	}
	if err == nil && s.needsBlocks(by, &st) {
		return st, ErrOnDisk
	}
	s.veilState(by, &st)
	return st, err
}

// MembersNow is Members for callers that must not wait: where the row is not in
// memory it is ErrOnDisk.
func (s *Service) MembersNow(by parley.Identity, c parley.ConversationID) (list []Member, err error) {
	err = s.placeNow(by, c, func(m rules.Member, _ parley.Seq) { list = membersOf(m, s.now().UnixMicro()) })
	for i := 0; s.shards != nil && i < len(list); i++ {
		if d, u := DirectoryOf(s), list[i].User; !d.Cached(u) || (c.IsDirect() && !d.Current(u)) {
			err = ErrOnDisk
		}
	}
	s.veilAll(by, c, list)
	return list, err
}

// placeNow shows a member's place from memory alone.
func (s *Service) placeNow(by parley.Identity, c parley.ConversationID, f func(m rules.Member, last parley.Seq)) error {
	err := error(ErrOnDisk)
	s.engine.View(s.engine.Partition(by.Tenant, c), func(v *engine.View) {
		at := v.Conversation(c)
		if at == nil {
			return
		}
		err = parley.NotMember
		if row, ok := rules.RowOf(at, by.Tenant); ok {
			switch m, known := placeIn(v, row, c, by.User); {
			case !known:
				err = ErrOnDisk
			case !m.None():
				err = nil
				f(m, at.Last())
			}
		}
	})
	return err
}

// placeIn is a user's place in a conversation: a member's in its row, or that of one who
// follows the channel. It is not known where the companion that says so is not in memory.
func placeIn(v *engine.View, row rules.Conversation, c parley.ConversationID, u parley.UserID) (m rules.Member, known bool) {
	m = row.Member(u)
	if !m.None() || row.Kind() != parley.Channel {
		return m, true
	}
	at := v.Conversation(rules.FollowerOf(c, u))
	if at == nil {
		return m, false
	}
	if f, err := rules.DecodeFollower(at.Row()); err == nil && f.Follows() {
		return row.Following(u, &f), true
	}
	return m, true
}

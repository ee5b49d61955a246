package model

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley/wire"
)

// What HTTP answers, as far as the model knows it.

type conversationJSON struct {
	ID, Kind, Title, Picture, Description, Role string

	Last, Delivered, Read, Unread uint64
	Mentions, Members, Timer      uint32
	Archived, Pinned, Blocked     bool
	MarkedUnread                  bool      `json:"marked_unread"`
	MutedUntil                    time.Time `json:"muted_until"`
	Peer                          *memberJSON
	Policy                        *wire.Policy
	Metadata                      json.RawMessage

	Pins    []uint64                                              `json:"pinned_messages"`
	Threads []struct{ Root, First, Last, Count, Mentions uint64 } `json:"unread_threads"`

	TotalUnread uint64 `json:"total_unread"`

	controlsJSON
}

type memberJSON struct {
	User, Role, Name, Picture string
	Delivered, Read           uint64
	SilencedUntil             time.Time `json:"silenced_until"`
}

type messageJSON struct {
	Seq        uint64
	From, Kind string
	Text       string
	Data       []byte
	Event      *struct {
		Type, Title, Role string
		Users             []string
		Policy            *wire.Policy
		Timer             uint32
		Seq               uint64
		ByOperator        bool `json:"by_operator"`
	}
	ReplyTo   uint64 `json:"reply_to"`
	Forwarded bool
	Mentions  []string
	Media     []string
	Metadata  json.RawMessage
	Edited    time.Time
	Deleted   bool
	Moderated bool
	Reactions []*wire.Reaction

	Card             json.RawMessage
	Notice, Silent   bool
	Markdown, Failed bool
	MentionsEveryone bool `json:"mentions_everyone"`
	Thread           uint64
	ThreadOnly       bool `json:"thread_only"`

	annotationsJSON
}

type pageJSON struct {
	From, To, Last uint64
	Messages       []messageJSON
	Withheld       []struct {
		From, To uint64
		Reason   string
	}
}

type inviteJSON struct {
	Code, By string
	Left     uint32
}

// answerOf reads an answer as the one on a socket.
func answerOf(q *wire.Request, status int, b []byte) (*wire.ServerMessage, error) {
	switch {
	case status >= 300:
		e := &wire.Error{}
		if err := json.Unmarshal(b, e); err != nil || e.Code == 0 {
			return nil, errors.New("a refusal without a code")
		}
		return &wire.ServerMessage{Error: e}, nil
	case q.Send != nil:
		var a struct{ Seq uint64 }
		err := json.Unmarshal(b, &a)
		return &wire.ServerMessage{Sent: &wire.Sent{Seq: a.Seq}}, err
	case q.Badge != nil:
		m := &wire.ServerMessage{Badge: &wire.Badge{}}
		return m, json.Unmarshal(b, m.Badge)
	case q.State != nil, q.Create != nil, q.Join != nil:
		var a conversationJSON
		err := json.Unmarshal(b, &a)
		return &wire.ServerMessage{State: a.wire()}, err
	case q.History != nil:
		var a pageJSON
		err := json.Unmarshal(b, &a)
		return &wire.ServerMessage{Page: a.wire(q.History.Conversation)}, err
	case q.SetProfile != nil:
		p := &wire.Profile{}
		a := struct {
			*wire.Profile
			LastSeenTo string `json:"last_seen_to"`
		}{Profile: p}
		err := json.Unmarshal(b, &a)
		p.LastSeenTo = wire.Audience(slices.Index(audiences, a.LastSeenTo))
		return &wire.ServerMessage{Profiles: &wire.Profiles{Profiles: []*wire.Profile{p}}}, err
	}
	return answerOfLists(q, b)
}

func answerOfLists(q *wire.Request, b []byte) (*wire.ServerMessage, error) {
	m := &wire.ServerMessage{}
	switch {
	case q.Members != nil:
		var a struct{ Members []memberJSON }
		err := json.Unmarshal(b, &a)
		m.Members = &wire.Members{}
		for _, x := range a.Members {
			m.Members.Members = append(m.Members.Members, x.wire())
		}
		return m, err
	case q.Edits != nil:
		var a struct {
			Edits []struct {
				Text string
				Data []byte
			}
		}
		err := json.Unmarshal(b, &a)
		m.Edits = &wire.Edits{}
		for _, x := range a.Edits {
			m.Edits.Bodies = append(m.Edits.Bodies, &wire.Body{Text: x.Text, Data: x.Data})
		}
		return m, err
	case q.Invite != nil, q.Invites != nil:
		var a struct {
			inviteJSON
			Invitations []inviteJSON
		}
		err := json.Unmarshal(b, &a)
		if q.Invite != nil {
			a.Invitations = []inviteJSON{a.inviteJSON}
		}
		m.Invites = &wire.Invites{}
		for _, x := range a.Invitations {
			m.Invites.Invites = append(m.Invites.Invites, &wire.InviteCode{Code: x.Code, By: x.By, Left: x.Left})
		}
		return m, err
	case q.LookAtInvite != nil:
		var a conversationJSON
		err := json.Unmarshal(b, &a)
		s := a.wire()
		m.Invited = &wire.Invited{Conversation: s.Conversation, Kind: s.Kind, Title: s.Title, Description: s.Description, Picture: s.Picture, Members: s.Members}
		return m, err
	}
	m.Done = &wire.Done{}
	return m, nil
}

func (c *conversationJSON) wire() *wire.State {
	s := &wire.State{Conversation: idOf(c.ID), Kind: wire.ConversationKind(slices.Index(types, c.Kind)), Title: c.Title, Picture: c.Picture,
		Description: c.Description, Role: roleOf(c.Role), Last: c.Last, Delivered: c.Delivered, Read: c.Read, Unread: c.Unread,
		Mentions: c.Mentions, Members: c.Members, Archived: c.Archived, Pinned: c.Pinned, Blocked: c.Blocked,
		MarkedUnread: c.MarkedUnread, Policy: c.Policy, Timer: c.Timer, Metadata: string(c.Metadata)}
	c.complete(s)
	s.Pins = c.Pins
	s.UnreadBlocked = s.Unread - c.TotalUnread
	for _, t := range c.Threads {
		s.UnreadBlocked += t.Count
		s.Threads = append(s.Threads, &wire.UnreadThread{Root: t.Root, First: t.First, Last: t.Last, Unread: uint32(t.Count), Mentions: uint32(t.Mentions)})
	}
	if !c.MutedUntil.IsZero() {
		s.MutedUntil = c.MutedUntil.UnixMicro()
	}
	if c.Peer != nil {
		s.Peer = c.Peer.wire()
	}
	return s
}

// idOf reads an id; what is none becomes one that nothing has.
func idOf(s string) []byte {
	b, _ := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	return b
}

func roleOf(name string) wire.Role {
	return wire.Role(max(0, slices.Index(roles, name)))
}

func (m *memberJSON) wire() *wire.Member {
	return &wire.Member{User: m.User, Role: roleOf(m.Role), Name: m.Name, Picture: m.Picture, Delivered: m.Delivered, Read: m.Read,
		SilencedUntil: max(0, m.SilencedUntil.UnixMicro())}
}

// events are the names of system messages.
var events = []string{"", "created", "added", "removed", "left", "role", "renamed", "described", "policy", "joined", "timer",
	"encrypted", "encryption_reset", "frozen", "unfrozen", "pinned", "unpinned"}

func (m *messageJSON) wire() *wire.Message {
	w := &wire.Message{Seq: m.Seq, From: m.From, Kind: wire.Kind(slices.Index(kinds, cmp.Or(m.Kind, "text"))), Text: m.Text, Data: m.Data,
		ReplyTo: m.ReplyTo, Forwarded: m.Forwarded, Mentions: m.Mentions, Deleted: m.Deleted, Reactions: m.Reactions, Metadata: string(m.Metadata)}
	w.Moderated = m.Moderated
	w.Card, w.Notice, w.Silent, w.MentionsEveryone = string(m.Card), m.Notice, m.Silent, m.MentionsEveryone
	w.Markdown, w.Failed = m.Markdown, m.Failed
	w.Thread, w.ThreadOnly, w.Annotations = m.Thread, m.ThreadOnly, m.annotations()
	for _, f := range m.Media {
		w.Media = append(w.Media, idOf(f))
	}
	if !m.Edited.IsZero() {
		w.EditedAt = 1
	}
	if e := m.Event; e != nil {
		w.Event = &wire.Event{Type: wire.EventType(slices.Index(events, e.Type)), Title: e.Title, Role: roleOf(e.Role), Users: e.Users, Policy: e.Policy, Timer: e.Timer, ByOperator: e.ByOperator}
		w.Event.Seq = e.Seq
	}
	return w
}

func (p *pageJSON) wire(conversation []byte) *wire.Page {
	w := &wire.Page{Conversation: conversation, From: p.From, To: p.To, Last: p.Last}
	for i := range p.Messages {
		w.Items = append(w.Items, &wire.Item{Message: p.Messages[i].wire()})
	}
	for _, x := range p.Withheld {
		why := map[string]wire.Withheld_Reason{"not_yours": wire.Withheld_NOT_YOURS, "hidden": wire.Withheld_HIDDEN, "expired": wire.Withheld_EXPIRED}[x.Reason]
		for seq := x.From; seq <= x.To; seq++ {
			w.Items = append(w.Items, withheld(seq, why))
		}
	}
	slices.SortFunc(w.Items, func(a, b *wire.Item) int {
		return int(a.GetMessage().GetSeq()+a.GetWithheld().GetFrom()) - int(b.GetMessage().GetSeq()+b.GetWithheld().GetFrom())
	})
	return w
}

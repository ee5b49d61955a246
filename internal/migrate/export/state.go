package export

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"
)

// This file has the fields that version 1 of the directory format adds.

// Version is that of the directory format. A directory without FormatFile has version 0.
const Version = 1

// The names in a directory, besides those of the records.
const (
	FormatFile    = "format.json"
	LeftOutFile   = "left-out.jsonl"
	UnfinishedDir = "unfinished" // exists until the export of a tenant is complete
)

// Format is the content of FormatFile.
type Format struct {
	Version int `json:"version"`

	// The export of a tenant also has these.
	Users         int      `json:"users,omitempty"`
	Conversations int      `json:"conversations,omitempty"`
	Accounts      []string `json:"accounts,omitempty"` // of its first users, by which a load recognizes the tenant
}

// UserState is a user's privacy settings and suspension.
type UserState struct {
	LastSeenTo       string    `json:"last_seen_to,omitempty"`
	HideReads        bool      `json:"hide_reads,omitempty"`
	Blocked          []string  `json:"blocked,omitempty"`
	Suspended        bool      `json:"suspended,omitempty"`
	SuspendedUntil   time.Time `json:"suspended_until,omitzero"`
	SuspensionReason string    `json:"suspension_reason,omitempty"`
}

// Settings are all of a conversation's. With them, nothing is left to the defaults of a migration.
type Settings struct {
	OpenHistory   bool              `json:"open_history,omitempty"`
	MembersAdd    bool              `json:"members_add,omitempty"`
	MembersEdit   bool              `json:"members_edit,omitempty"`
	Timer         int64             `json:"timer,omitempty"`
	SlowMode      int64             `json:"slow_mode,omitempty"`
	Permissions   map[string]string `json:"permissions,omitempty"`
	Locked        bool              `json:"locked,omitempty"`
	FollowThreads bool              `json:"follow_threads,omitempty"`
	MaxLength     int64             `json:"max_length,omitempty"`
	JoinedBefore  time.Time         `json:"joined_before,omitzero"`
	Hold          bool              `json:"hold,omitempty"`
	Encrypted     bool              `json:"encrypted,omitempty"`
}

// MemberState names messages by their Seq, which is exact where times are equal or go backwards.
type MemberState struct {
	ReadTo        *int64    `json:"read_to,omitempty"` // replaces ReadAt
	Gaps          Ranges    `json:"gaps,omitempty"`    // they were no member, or blocked the peer
	Hidden        Ranges    `json:"hidden,omitempty"`  // deleted for them alone
	ReadConcealed bool      `json:"read_concealed,omitempty"`
	MarkedUnread  bool      `json:"marked_unread,omitempty"`
	MutedUntil    time.Time `json:"muted_until,omitzero"`
	SilencedUntil time.Time `json:"silenced_until,omitzero"`
}

// Range includes both ends. Without To, it has no end.
type Range struct {
	From int64 `json:"from"`
	To   int64 `json:"to,omitempty"`
}

// Ranges are in ascending order, and do not overlap.
type Ranges []Range

// Has reports whether a number is in one of the ranges.
func (list Ranges) Has(seq int64) bool {
	i, found := slices.BinarySearchFunc(list, seq, func(r Range, seq int64) int { return cmp.Compare(r.From, seq) })
	return found || (i > 0 && (list[i-1].To == 0 || seq <= list[i-1].To))
}

// Valid reports whether the ranges are as their type requires.
func (list Ranges) Valid() bool {
	for i, r := range list {
		followsPrevious := i == 0 || (list[i-1].To != 0 && list[i-1].To < r.From)
		if r.From < 1 || (r.To != 0 && r.To < r.From) || !followsPrevious {
			return false
		}
	}
	return true
}

// MessageState completes a message.
type MessageState struct {
	Seq       int64     `json:"seq,omitempty"` // orders the messages, instead of their times
	Notice    bool      `json:"notice,omitempty"`
	Poll      *Poll     `json:"poll,omitempty"`
	Timer     int64     `json:"timer,omitempty"` // the conversation's when it was sent
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Body      *Body     `json:"body,omitempty"`
}

// Body is a message with files as its sender wrote it, which can have previews or an application's own format.
type Body struct {
	Kind string `json:"kind"`
	Data []byte `json:"data,omitempty"` // none for a text
}

// Poll is the state of the poll in a message's card.
type Poll struct {
	Voters int64   `json:"voters,omitempty"` // these two also count the votes that are not listed
	Totals []int64 `json:"totals,omitempty"`
	Votes  []Vote  `json:"votes,omitempty"`
	Closed bool    `json:"closed,omitempty"`
}

// Vote has the options that a user has chosen, counted from 0.
type Vote struct {
	User    string  `json:"user"`
	Options []int64 `json:"options"`
}

// ClosePastPoll replaces a poll's closing time that has passed with Closed, because the server would refuse its votes.
func (m *Message) ClosePastPoll(now time.Time) {
	var card map[string]json.RawMessage
	var closes time.Time
	if m.Poll == nil || json.Unmarshal(m.Card, &card) != nil || json.Unmarshal(card["closes"], &closes) != nil {
		return
	}
	if !closes.IsZero() && closes.Before(now) {
		delete(card, "closes")
		m.Card, _ = Marshal(card) // it was decoded from JSON
		m.Poll.Closed = true
	}
}

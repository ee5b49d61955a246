package export

import (
	"encoding/json"
	"time"
)

// User is a line of users.jsonl. The fields after the blank line of each record are not part of the directory format.
type User struct {
	ID          string          `json:"id"`
	Name        string          `json:"name,omitempty"`
	Picture     string          `json:"picture,omitempty"`
	Metadata    json.RawMessage `json:"metadata,omitempty"`
	PictureFile *File           `json:"picture_file,omitempty"` // is copied, and replaces Picture
	Service     bool            `json:"service,omitempty"`
	Deactivated bool            `json:"deactivated,omitempty"`
	Guest       bool            `json:"guest,omitempty"` // they may read only the conversations that list them
	UserState

	Where    string `json:",omitempty"` // file and line
	Email    string `json:",omitempty"` // for the user map
	Subject  string `json:",omitempty"` // their name in Parley
	Outsider bool   `json:",omitempty"` // a guest from another organization, who does not sign in
	Unmapped bool   `json:",omitempty"` // a person for whom the map has no row
}

// The kinds of a conversation.
const (
	Direct = "direct"
	Group  = "group"
	Room   = "room"
)

// Conversation is a line of conversations.jsonl.
type Conversation struct {
	ID           string          `json:"id"`
	Kind         string          `json:"kind,omitempty"`
	Title        string          `json:"title,omitempty"`
	Description  string          `json:"description,omitempty"`
	Picture      string          `json:"picture,omitempty"`
	Metadata     json.RawMessage `json:"metadata,omitempty"`
	Public       bool            `json:"public,omitempty"`
	Frozen       bool            `json:"frozen,omitempty"`
	AdminsSend   bool            `json:"admins_send,omitempty"`
	Truncated    time.Time       `json:"truncated_at,omitzero"` // the source shows no message up to this time
	Deleted      bool            `json:"deleted,omitempty"`     // or disabled
	PictureFile  *File           `json:"picture_file,omitempty"`
	Settings     *Settings       `json:"settings,omitempty"`
	Members      []Member        `json:"members"`
	Messages     string          `json:"messages,omitempty"` // path of their file
	MessageCount int             `json:"message_count,omitempty"`

	Where       string `json:",omitempty"`
	MemberCount int    `json:",omitempty"` // as the source states it
}

// Member is a user in a conversation.
type Member struct {
	User        string    `json:"user"`
	Role        string    `json:"role,omitempty"`
	ReadAt      time.Time `json:"read_at,omitzero"` // zero if they have read everything
	HistoryFrom time.Time `json:"history_from,omitzero"`
	Banned      bool      `json:"banned,omitempty"`
	BannedUntil time.Time `json:"banned_until,omitzero"`
	Archived    bool      `json:"archived,omitempty"`
	Pinned      bool      `json:"pinned,omitempty"`
	Muted       bool      `json:"muted,omitempty"`
	MemberState

	Skip string `json:",omitempty"`
}

// HasRead reports whether the member has read a message.
func (m *Member) HasRead(message *Message) bool {
	if m.ReadTo != nil {
		return message.Seq <= *m.ReadTo
	}
	return m.ReadAt.IsZero() || !message.At.After(m.ReadAt)
}

// IsLimited reports whether the member cannot read every message, other than by their own choice.
func (m *Member) IsLimited() bool { return !m.HistoryFrom.IsZero() || len(m.Gaps) > 0 }

// Message is a line of a conversation's file.
type Message struct {
	ID         string          `json:"id,omitempty"`
	From       string          `json:"from"`
	At         time.Time       `json:"at"`
	EditedAt   time.Time       `json:"edited_at,omitzero"`
	Text       string          `json:"text"`
	Kind       string          `json:"kind,omitempty"`
	Data       []byte          `json:"data,omitempty"`
	Markdown   bool            `json:"markdown,omitempty"`
	Forwarded  bool            `json:"forwarded,omitempty"`
	ReplyTo    string          `json:"reply_to,omitempty"`
	Thread     string          `json:"thread,omitempty"`
	ThreadOnly bool            `json:"thread_only,omitempty"`
	Mentions   []string        `json:"mentions,omitempty"`
	Metadata   json.RawMessage `json:"metadata,omitempty"`
	Card       json.RawMessage `json:"card,omitempty"`
	Files      []File          `json:"files,omitempty"`
	Reactions  []Reaction      `json:"reactions,omitempty"` // oldest first
	Pinned     bool            `json:"pinned,omitempty"`
	MessageState

	Notes
}

// Notes are what a reader and Prepare add to a message.
type Notes struct {
	Where    string   `json:",omitempty"`
	Skip     string   `json:",omitempty"`
	Hidden   bool     `json:",omitempty"` // it is skipped because the source has deleted or hidden it
	Changes  []string `json:",omitempty"` // for the report
	Unlisted int      `json:",omitempty"` // reactions that the export only counts

	SomeReactions bool `json:",omitempty"` // the source has more reactions than the export lists
	OnlyNamesVary bool `json:",omitempty"` // it was never edited, but its text has the current names of users or channels

	// Remapped is set if 0.6.0 made another text of the same record. FirstText is that text, which an earlier run may have stored.
	Remapped  bool   `json:",omitempty"`
	FirstText string `json:",omitempty"`

	Position    uint64 `json:",omitempty"` // in the conversation, from 1
	Quote, Root uint64 `json:",omitempty"` // the positions of ReplyTo and Thread
	Continued   bool   `json:",omitempty"` // it is a further part of a message that was split
}

// File is an attachment. Without URL and Path, it is missing.
type File struct {
	URL     string `json:"url,omitempty"` // can hold a token
	Path    string `json:"path,omitempty"`
	Name    string `json:"name,omitempty"`
	Type    string `json:"type,omitempty"`
	Width   int64  `json:"width,omitempty"`
	Height  int64  `json:"height,omitempty"`
	Missing string `json:"missing,omitempty"` // why the source has no content
}

// PictureAt returns the file at a URL, or nil without one.
func PictureAt(address string) *File {
	if address == "" {
		return nil
	}
	return &File{URL: address}
}

// Reaction is a user's emoji or short code.
type Reaction struct {
	User  string `json:"user"`
	Emoji string `json:"emoji"`
}

// Counts returns the records that the message consists of.
func (m *Message) Counts() Counts {
	c := Counts{Files: len(m.Files), Reactions: len(m.Reactions) + m.Unlisted}
	if !m.Continued {
		c[Messages] = 1
	}
	if m.Pinned {
		c[Pins] = 1
	}
	return c
}

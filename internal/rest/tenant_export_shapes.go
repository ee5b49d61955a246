package rest

import "time"

// ConversationExport is a page of the export of a conversation.
type ConversationExport struct {
	Conversation *Inspected       `json:"conversation,omitempty" doc:"On the first page, with an empty list of members."`
	Bans         *Bans            `json:"bans,omitempty" doc:"On the first page."`
	Members      []ExportedMember `json:"members,omitempty" doc:"The current members and followers."`
	Messages     []ExportedEntry  `json:"messages,omitempty" doc:"In order, without system messages."`
	Accounts     []string         `json:"accounts,omitempty" doc:"Those of all users whom the page names; see export-users."`
	LeftOut      map[string]int   `json:"left_out,omitempty" doc:"How many records the page leaves out, by a description for people."`
	Cursor       string           `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`
}

// SeqRange is a range of sequence numbers that includes both ends.
type SeqRange struct {
	From uint64 `json:"from" minimum:"1"`
	To   uint64 `json:"to,omitempty" doc:"Absent if the range has no end."`
}

// ExportedMember is a member with all that limits what they see.
type ExportedMember struct {
	User   string     `json:"user"`
	Role   string     `json:"role" enum:"member,admin,owner"`
	Read   uint64     `json:"read"`
	Gaps   []SeqRange `json:"gaps,omitempty" doc:"The messages from when they were no member, or blocked the peer."`
	Hidden []SeqRange `json:"hidden,omitempty" doc:"The messages that they have deleted for themselves."`

	Reactions []ExportedReaction `json:"reactions,omitempty" doc:"In a channel: their newest 200."`

	ReadConcealed bool      `json:"read_concealed,omitempty" doc:"The peer is not shown read, because hide_reads was on at the time."`
	MutedUntil    time.Time `json:"muted_until,omitzero"`
	SilencedUntil time.Time `json:"silenced_until,omitzero"`
	Archived      bool      `json:"archived,omitempty"`
	Pinned        bool      `json:"pinned,omitempty"`
	MarkedUnread  bool      `json:"marked_unread,omitempty"`
}

// ExportedReaction has a user in a message, and a sequence number in a member.
type ExportedReaction struct {
	User  string `json:"user,omitempty"`
	Seq   uint64 `json:"seq,omitempty"`
	Emoji string `json:"emoji"`
}

// ExportedEntry is the current version of a message.
type ExportedEntry struct {
	Seq  uint64    `json:"seq"`
	From string    `json:"from" doc:"The author. Empty if the user was erased."`
	At   time.Time `json:"at" doc:"When it was sent; for an imported message, in the original system."`
	Kind string    `json:"kind" enum:"text,image,video,audio,document,ciphertext"`
	Text string    `json:"text,omitempty"`
	Data []byte    `json:"data,omitempty"`
	Attached

	Media            []string  `json:"media,omitempty"`
	ReplyTo          uint64    `json:"reply_to,omitempty"`
	Thread           uint64    `json:"thread,omitempty"`
	ThreadOnly       bool      `json:"thread_only,omitempty"`
	Forwarded        bool      `json:"forwarded,omitempty"`
	Markdown         bool      `json:"markdown,omitempty"`
	Notice           bool      `json:"notice,omitempty"`
	Mentions         []string  `json:"mentions,omitempty"`
	MentionsEveryone bool      `json:"mentions_everyone,omitempty"`
	Metadata         Metadata  `json:"metadata,omitempty"`
	Card             Card      `json:"card,omitempty"`
	Edited           time.Time `json:"edited,omitzero"`
	Pinned           bool      `json:"pinned,omitempty"`

	Reactions     []ExportedReaction `json:"reactions,omitempty" doc:"Oldest first. In a channel, the members have them instead."`
	ReactionCount int                `json:"reaction_count,omitempty" doc:"Also counts those that the export does not list."`
	Poll          *ExportedPoll      `json:"poll,omitempty" doc:"Present on a poll that has votes or was closed."`

	Timer      uint32    `json:"timer,omitempty" doc:"The conversation's timer when the message was sent, in seconds."`
	Expires    time.Time `json:"expires,omitzero" doc:"When it expires, by that timer or the server's retention."`
	HiddenFrom []string  `json:"hidden_from,omitempty" doc:"The users who do not see its last edit, because they block the peer."`
}

// ExportedPoll is the state of a poll.
type ExportedPoll struct {
	PollTotals
	Votes  []ExportedVote `json:"votes,omitempty" doc:"Absent in an anonymous poll and in a channel."`
	Closed bool           `json:"closed,omitempty"`
}

// PollTotals count the votes of a poll.
type PollTotals struct {
	Voters uint32   `json:"voters" maximum:"1073741824"`
	Totals []uint32 `json:"totals,omitempty" maxItems:"12" doc:"The votes for each option, in the order of the card's options."`
}

// ExportedVote has the options that a user has chosen.
type ExportedVote struct {
	User    string `json:"user"`
	Options []int  `json:"options"`
}

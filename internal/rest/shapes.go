package rest

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// Conversation is one as a user's list shows it.
type Conversation struct {
	ID          string    `json:"id" format:"uuid"`
	Kind        string    `json:"kind,omitempty" enum:"direct,group,channel"`
	Title       string    `json:"title,omitempty"`
	Description string    `json:"description,omitempty" doc:"Returned only when a single conversation is requested."`
	Picture     string    `json:"picture,omitempty"`
	Metadata    Metadata  `json:"metadata,omitempty"`
	ExternalID  string    `json:"external_id,omitempty" doc:"The ID that the application's backend gave the conversation."`
	Policy      *Policy   `json:"policy,omitempty"`
	Timer       int       `json:"timer,omitempty" doc:"Disappearing-message timer in seconds, for new messages. Absent if messages do not disappear."`
	Encrypted   bool      `json:"encrypted,omitempty" doc:"The conversation is end-to-end encrypted."`
	Members     int       `json:"members,omitempty" doc:"Number of members. For a channel, this includes followers."`
	Peer        *Member   `json:"peer,omitempty" doc:"The other user in a direct conversation."`
	Role        string    `json:"role,omitempty" enum:"member,admin,owner"`
	Last        uint64    `json:"last" doc:"Sequence number of the last message."`
	Version     uint64    `json:"version" doc:"Increases with each change to the conversation."`
	Amended     uint64    `json:"amended,omitempty" doc:"Conversation version at which a message was last changed."`
	Changed     time.Time `json:"changed"`
	Active      time.Time `json:"active,omitzero" doc:"Time of the newest message."`

	Delivered    uint64    `json:"delivered"`
	Read         uint64    `json:"read"`
	Unread       uint64    `json:"unread"`
	Mentions     int       `json:"mentions,omitempty" doc:"Number of unread messages that mention the user, up to 100."`
	MarkedUnread bool      `json:"marked_unread,omitempty"`
	Archived     bool      `json:"archived,omitempty"`
	Pinned       bool      `json:"pinned,omitempty"`
	Blocked      bool      `json:"blocked,omitempty" doc:"The user has blocked the peer."`
	MutedUntil   time.Time `json:"muted_until,omitzero"`
	Left         bool      `json:"left,omitempty" doc:"The user is no longer a member. Only id, version and changed are meaningful."`

	BackendOwned  bool      `json:"backend_owned,omitempty" doc:"The backend created the conversation for itself, and no member needs to own it."`
	Controls      *Controls `json:"controls,omitempty"`
	May           *[]string `json:"may,omitempty" doc:"What the user may do now, such as send or add_members."`
	SilencedUntil time.Time `json:"silenced_until,omitzero" doc:"When the user's silence ends."`

	PinnedMessages *[]uint64       `json:"pinned_messages,omitempty" doc:"Sequence numbers of the pinned messages, the newest pin first."`
	UnreadThreads  *[]UnreadThread `json:"unread_threads,omitempty" doc:"The followed threads with unread thread-only replies, which unread does not count."`
	TotalUnread    uint64          `json:"total_unread,omitempty" doc:"Unread messages plus the unread replies of those threads."`

	Preview *Message `json:"preview,omitempty" doc:"The newest message that the user can see. Returned only in lists. If a page has over 512 KiB of previews, some have only the first 400 bytes of their text, and no data."`
}

// Policy is what a group allows beyond the roles.
type Policy struct {
	AdminsSend  bool `json:"admins_send,omitempty" doc:"Only admins can send messages."`
	MembersAdd  bool `json:"members_add,omitempty" doc:"Members can add users and create invitations."`
	MembersEdit bool `json:"members_edit,omitempty" doc:"Members can change the title, description and picture."`
	OpenHistory bool `json:"open_history,omitempty" doc:"New members can read messages sent before they joined."`
}

// Member is what members see of each other.
type Member struct {
	User      string `json:"user" doc:"The member's user name. Empty if the user was erased."`
	Role      string `json:"role" enum:"member,admin,owner,none"`
	Delivered uint64 `json:"delivered"`
	Read      uint64 `json:"read"`
	Name      string `json:"name,omitempty"`
	Picture   string `json:"picture,omitempty"`

	Service       bool      `json:"service,omitempty" doc:"The user is a service account."`
	SilencedUntil time.Time `json:"silenced_until,omitzero" doc:"Shown to admins, the backend and the member."`
}

// Message is one of a conversation.
type Message struct {
	ID   string    `json:"message_id" format:"uuid" doc:"Globally unique ID, derived from the conversation and the sequence number."`
	Seq  uint64    `json:"seq"`
	From string    `json:"from" doc:"The author. Empty if the user was erased."`
	At   time.Time `json:"at"`
	Kind string    `json:"kind" enum:"text,image,video,audio,document,ciphertext,system"`
	Text string    `json:"text,omitempty" doc:"Body of a text message."`
	Data []byte    `json:"data,omitempty" doc:"Body of any other kind of message, in base64."`
	Attached

	ReplyTo   uint64    `json:"reply_to,omitempty" doc:"Sequence number of the message that this one replies to."`
	Forwarded bool      `json:"forwarded,omitempty"`
	Mentions  []string  `json:"mentions,omitempty"`
	Media     []string  `json:"media,omitempty"`
	Metadata  Metadata  `json:"metadata,omitempty"`
	Imported  time.Time `json:"imported,omitzero" doc:"For an imported message, when it was originally sent."`
	Event     *Event    `json:"event,omitempty" doc:"The event that a system message describes."`

	Card             Card `json:"card,omitempty"`
	MentionsEveryone bool `json:"mentions_everyone,omitempty" doc:"Counts as a mention of each member of a group."`
	Notice           bool `json:"notice,omitempty" doc:"The backend sent it, and its author need not be a member."`
	Silent           bool `json:"silent,omitempty" doc:"It caused no notification."`
	Markdown         bool `json:"markdown,omitempty" doc:"The text is Markdown. Edits keep this."`
	Failed           bool `json:"failed,omitempty" doc:"The message is a streamed reply that ended incomplete or empty."`

	Streaming bool       `json:"streaming,omitempty" doc:"The message is a streamed reply that is not finished, and has no text yet."`
	Edited    time.Time  `json:"edited,omitzero"`
	Deleted   bool       `json:"deleted,omitempty" doc:"The message was deleted for everyone."`
	Moderated bool       `json:"moderated,omitempty" doc:"With deleted: an admin, a moderator or the backend removed it, and not its author."`
	Reactions []Reaction `json:"reactions,omitempty"`

	Pinned  bool           `json:"pinned,omitempty"`
	Poll    *PollResult    `json:"poll,omitempty" doc:"Present on a poll that has votes or was closed."`
	Call    *CallState     `json:"call,omitempty" doc:"Present on a call that has started."`
	Replies *ThreadSummary `json:"replies,omitempty" doc:"Present on the root of a thread."`

	Thread     uint64 `json:"thread,omitempty" doc:"Sequence number of the root of the thread in which this is a reply."`
	ThreadOnly bool   `json:"thread_only,omitempty" doc:"The reply is shown and unread only in its thread, and notifies only the thread's followers."`

	FromName    string `json:"from_name,omitempty" doc:"In the history of a room: the author's current display name."`
	FromPicture string `json:"from_picture,omitempty" doc:"In the history of a room: the author's current picture."`
	FromStaff   bool   `json:"from_staff,omitempty" doc:"In the history of a room: the author is an admin or an owner."`

	Stream string `json:"stream,omitempty" doc:"ID of the stream on which the author sent the message."`
	Number uint32 `json:"number,omitempty" doc:"Number of the message in that stream."`
}

// Event is what a system message tells.
type Event struct {
	Type   string   `json:"type" enum:"created,added,removed,left,role,renamed,described,policy,joined,timer,encrypted,encryption_reset,frozen,unfrozen,pinned,unpinned"`
	Users  []string `json:"users,omitempty"`
	Role   string   `json:"role,omitempty"`
	Title  string   `json:"title,omitempty"`
	Policy *Policy  `json:"policy,omitempty"`
	Timer  int      `json:"timer,omitempty" doc:"Disappearing-message timer in seconds."`
	Seq    uint64   `json:"seq,omitempty" doc:"The message that was pinned or unpinned."`

	ByOperator bool `json:"by_operator,omitempty" doc:"The application's backend made the change. The message's author is then empty."`
}

var eventNames = map[parley.EventType]string{
	parley.EventCreated: "created", parley.EventAdded: "added", parley.EventRemoved: "removed", parley.EventLeft: "left", parley.EventRole: "role",
	parley.EventRenamed: "renamed", parley.EventDescribed: "described", parley.EventPolicy: "policy", parley.EventJoined: "joined", parley.EventTimer: "timer",
	parley.EventEncrypted: "encrypted", parley.EventEncryptionReset: "encryption_reset", parley.EventFrozen: "frozen", parley.EventUnfrozen: "unfrozen",
	parley.EventPinned: "pinned", parley.EventUnpinned: "unpinned",
}

// Reaction is one emoji, and who answered a message with it.
type Reaction struct {
	Emoji string   `json:"emoji" doc:"For an encrypted reaction, a lock (U+1F512) and 32 hex digits that identify its ciphertext."`
	Count int      `json:"count"`
	Mine  bool     `json:"mine,omitempty"`
	Users []string `json:"users,omitempty" doc:"The first 20 users who reacted. Empty in channels."`
}

// subject is how a user is known outside: empty for one who was erased.
func (a *API) subject(u parley.UserID) string {
	s, _ := a.service.Subject(u)
	return s
}

func (a *API) subjects(list []parley.UserID) (out []string) {
	for _, u := range list {
		out = append(out, a.subject(u))
	}
	return out
}

func roleOf(r parley.Role) string {
	if r == 0 {
		return "none"
	}
	return r.String()
}

func policyOf(p parley.Policy) *Policy {
	if p == 0 {
		return nil
	}
	return &Policy{p&parley.AdminsSend != 0, p&parley.MembersAdd != 0, p&parley.MembersEdit != 0, p&parley.OpenHistory != 0}
}

func (p *Policy) bits() (b parley.Policy) {
	for bit, on := range map[parley.Policy]bool{
		parley.AdminsSend: p.AdminsSend, parley.MembersAdd: p.MembersAdd, parley.MembersEdit: p.MembersEdit, parley.OpenHistory: p.OpenHistory,
	} {
		if on {
			b |= bit
		}
	}
	return b
}

func (a *API) conversation(st *chat.State) Conversation {
	out := Conversation{
		ID: st.Conversation.String(), Version: uint64(st.Version), Changed: st.Changed, Left: st.Left,
	}
	if st.Left {
		return out
	}
	out.Kind, out.Title, out.Picture, out.Policy, out.Members = st.Kind.String(), st.Title, st.Picture, policyOf(st.Policy), st.Members
	out.Role, out.Last, out.Amended, out.Active = st.Role.String(), uint64(st.Last), uint64(st.Amended), st.Active
	out.Delivered, out.Read, out.Unread, out.Mentions = uint64(st.Marks.Delivered), uint64(st.Marks.Read), st.Unread(), st.Mentions
	out.MarkedUnread, out.Archived, out.Pinned, out.Blocked, out.MutedUntil = st.MarkedUnread, st.Archived, st.Pinned, st.Blocked, st.MutedUntil
	out.Timer, out.Metadata, out.ExternalID = int(st.Timer/time.Second), Metadata(st.Metadata), st.ExternalID
	out.Encrypted = st.EncryptedSince != 0
	out.BackendOwned, out.Controls, out.May, out.SilencedUntil = st.BackendOwned, controlsOf(&st.Controls), new(st.May.Names()), st.SilencedUntil
	out.PinnedMessages, out.UnreadThreads = pinsOf(st.Pins()), unreadThreadsOf(st.UnreadThreads())
	out.TotalUnread = st.TotalUnread()
	if st.Kind == parley.Direct {
		peer := a.member(&st.Peer)
		out.Peer = &peer
	}
	return out
}

func (a *API) conversations(list []chat.State) []Conversation {
	out := make([]Conversation, len(list))
	for i := range list {
		out[i] = a.conversation(&list[i])
	}
	return out
}

func (a *API) member(m *chat.Member) Member {
	subject, p := a.service.Person(m.User)
	return Member{subject, roleOf(m.Role), uint64(m.Delivered), uint64(m.Read), p.Name, p.Picture, p.Service, m.SilencedUntil}
}

func (a *API) members(list []chat.Member) []Member {
	out := make([]Member, len(list))
	for i := range list {
		out[i] = a.member(&list[i])
	}
	return out
}

func (a *API) message(m *parley.Message) Message {
	out := Message{
		Seq: uint64(m.Seq), From: a.subject(m.From), At: m.At, Kind: m.Kind.String(),
		ReplyTo: uint64(m.ReplyTo), Forwarded: m.Forwarded, Mentions: a.subjects(m.Mentions), Imported: m.Imported,
		Edited: m.EditedAt, Deleted: m.Deleted, Metadata: Metadata(m.Metadata), ID: parley.MessageIDOf(m.Conversation, m.Seq).String(),
	}
	out.Streaming, out.Markdown, out.Failed = m.Streaming, m.Markdown, m.Failed
	out.Card, out.MentionsEveryone, out.Notice, out.Silent = Card(m.Card), m.MentionsEveryone, m.Notice, m.Silent
	out.Pinned = annotationOf(&m.Amended, parley.AnnotationPin) != nil
	out.Poll, out.Replies = a.pollResult(&m.Amended), a.threadSummary(m.Summary)
	out.Call = a.callState(&m.Amended)
	out.Thread, out.ThreadOnly, out.Moderated = uint64(m.Thread), m.ThreadOnly, m.Moderated
	for _, f := range m.Media {
		out.Media = append(out.Media, f.String())
	}
	for _, r := range m.Reactions {
		out.Reactions = append(out.Reactions, Reaction{r.Emoji, r.Count, r.Mine, a.subjects(r.Users)})
	}
	if e := m.Event; e != nil {
		out.Event = &Event{Type: eventNames[e.Type], Users: a.subjects(e.Users), Title: e.Title, Policy: policyOf(e.Policy), Timer: int(e.Timer / time.Second)}
		out.Event.ByOperator, out.Event.Seq = m.From.IsZero(), uint64(e.Seq)
		if e.Role != 0 {
			out.Event.Role = e.Role.String()
		}
		return out
	}
	out.Stream, out.Number = strconv.FormatUint(uint64(m.Stream), 10), uint32(m.Number)
	out.Text, out.Data = textOrData(m.Kind, m.Body)
	out.Attached = attachedOf(m.Kind, m.Body)
	return out
}

func textOrData(k parley.Kind, body []byte) (text string, data []byte) {
	if k == parley.KindText {
		return string(body), nil
	}
	return "", body
}

// Draft is a message to send.
type Draft struct {
	Kind      string   `json:"kind,omitempty" enum:"text,image,video,audio,document,ciphertext" default:"text"`
	Text      string   `json:"text,omitempty" doc:"Body of a text message." example:"hello"`
	Data      []byte   `json:"data,omitempty" doc:"Body of any other kind of message, in base64. The server does not interpret it."`
	ReplyTo   uint64   `json:"reply_to,omitempty" doc:"Sequence number of the message that this one replies to."`
	Forwarded bool     `json:"forwarded,omitempty"`
	Mentions  []string `json:"mentions,omitempty" maxItems:"50" doc:"Members to mention. They are notified even if they muted the conversation."`
	Media     []string `json:"media,omitempty" maxItems:"10" doc:"IDs of uploaded attachments."`
	Metadata  Metadata `json:"metadata,omitempty"`

	Card             Card `json:"card,omitempty"`
	MentionsEveryone bool `json:"mentions_everyone,omitempty" doc:"Counts as a mention of each member of a group."`
	Markdown         bool `json:"markdown,omitempty" doc:"The text is Markdown. Edits keep this."`

	Thread     uint64 `json:"thread,omitempty" doc:"Sequence number of the root of the thread in which this is a reply."`
	ThreadOnly bool   `json:"thread_only,omitempty" doc:"The reply is shown and unread only in its thread, and notifies only the thread's followers."`
}

var kindsByName = map[string]parley.Kind{
	"": parley.KindText, "text": parley.KindText, "image": parley.KindImage, "video": parley.KindVideo,
	"audio": parley.KindAudio, "document": parley.KindDocument, "ciphertext": parley.KindCiphertext,
}

// draft reads one.
func (a *API) draft(tenant parley.TenantID, c parley.ConversationID, in *Draft) (d parley.Draft, err error) {
	d = parley.Draft{Conversation: c, Kind: kindsByName[in.Kind]}
	d.ReplyTo, d.Forwarded, d.Metadata = parley.Seq(in.ReplyTo), in.Forwarded, string(in.Metadata)
	d.Card, d.MentionsEveryone, d.Markdown = string(in.Card), in.MentionsEveryone, in.Markdown
	d.Thread, d.ThreadOnly = parley.Seq(in.Thread), in.ThreadOnly
	d.ReplyTo = cmp.Or(d.ReplyTo, d.Thread) // clients without threads then quote the root
	if d.Body, err = bodyOf(d.Kind, in.Text, in.Data); err != nil {
		return d, err
	}
	for _, text := range in.Media {
		id, err := parley.ParseMediaID(text)
		if err != nil {
			return d, fmt.Errorf("%w: invalid attachment ID", parley.BadRequest)
		}
		d.Media = append(d.Media, id)
	}
	if len(in.Mentions) > 0 { // last: with parley.UnknownUser, the draft is complete
		d.Mentions, err = a.directory().Mentioned(a.closing, tenant, in.Mentions)
	}
	return d, err
}

func bodyOf(k parley.Kind, text string, data []byte) ([]byte, error) {
	switch {
	case k == parley.KindText && len(data) > 0:
		return nil, fmt.Errorf("%w: a text message must not have data", parley.BadRequest)
	case k != parley.KindText && text != "":
		return nil, fmt.Errorf("%w: only a text message can have text; use data", parley.BadRequest)
	case k == parley.KindText:
		return []byte(text), nil
	}
	return data, nil
}

// cursorText and cursorOf write and read a cursor, which is opaque to callers.
func cursorText(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func cursorOf(text string) ([]byte, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid cursor; use one returned by this endpoint", parley.BadRequest)
	}
	return b, nil
}

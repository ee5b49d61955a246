package events

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/text/attached"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// encoder writes the CloudEvents of one batch into one buffer.
type encoder struct {
	writer
	subject func(parley.UserID) (string, bool)
}

// encode sets the ID, Key and JSON of an event. The reason is that of a gap.
func (e *encoder) encode(ev *Event, content *chat.Content, state *chat.OutboxState, reason string) {
	start := len(e.b)
	e.raw(`{"specversion":"1.0","id":"`)
	at := len(e.b)
	e.b = appendID(e.b, state, &ev.Change)
	ev.ID = e.b[at:len(e.b):len(e.b)]
	e.raw(`","source":"/parley`)
	if ev.Type != Gap {
		e.b = strconv.AppendUint(append(e.b, "/tenants/"...), uint64(ev.Tenant), 10)
	}
	e.raw(`"`)
	e.word("type", TypeName(ev.Type))
	if subject := [16]byte(ev.Conversation); ev.Type != Gap {
		if ev.Conversation.IsZero() {
			subject = ev.User
		}
		e.uuid("subject", subject)
		end := len(e.b) - 1
		ev.Key = e.b[end-uuidSize : end : end]
	}
	e.time("time", time.UnixMicro(ev.Time))
	e.raw(`,"datacontenttype":"application/json","data":{`)
	if ev.Type == Gap {
		e.word("reason", reason)
	} else {
		e.common(&ev.Change)
		e.specific(&ev.Change, content)
		e.row(&ev.Change, content)
	}
	e.raw("}}")
	ev.JSON = e.b[start:len(e.b):len(e.b)]
}

func (e *encoder) common(c *chat.Change) {
	e.number("tenant", uint64(c.Tenant))
	if !c.Conversation.IsZero() {
		kind := parley.Group
		if c.Conversation.IsDirect() {
			kind = parley.Direct
		} else if c.Conversation.IsChannel() {
			kind = parley.Channel
		}
		e.uuid("conversation", c.Conversation)
		e.word("conversation_kind", kind.String())
	}
	if c.Version != 0 {
		e.number("version", uint64(c.Version))
	}
	if !c.Actor.IsZero() || c.Type == chat.ReportCreated { // its schema promises an actor, also for the word list's reports
		e.key("actor")
		e.user(c.Actor)
	} else if c.Type == chat.MessageEdited { // its schema promises an actor
		e.key("actor")
		e.user(c.User)
		e.boolean("by_operator", true)
	}
	if c.Seq != 0 && c.Type != chat.ReportCreated && c.Type != chat.MessagesExpired && c.Type != chat.ConversationUnread {
		e.number("seq", uint64(c.Seq))
		e.uuid("message_id", parley.MessageIDOf(c.Conversation, c.Seq))
	}
	if anonymous := c.Type == chat.PollVoted && c.Actor.IsZero(); c.Blocked && !anonymous { // only one of two users is blocked
		e.boolean("blocked", true)
	}
}

// user writes a user, without the name if they were erased.
func (e *encoder) user(u parley.UserID) {
	e.raw("{")
	e.uuid("id", u)
	if name, ok := e.subject(u); ok {
		e.text("user", name)
	}
	e.raw("}")
}

func (e *encoder) users(key string, users ...parley.UserID) {
	e.key(key)
	e.raw("[")
	for _, u := range users {
		e.next()
		e.user(u)
	}
	e.raw("]")
}

func (e *encoder) seqs(ranges []parley.SeqRange) {
	e.key("seqs")
	e.raw("[")
	for _, r := range ranges {
		for seq := r.From; seq <= r.To; seq++ {
			e.next()
			e.b = strconv.AppendUint(e.b, uint64(seq), 10)
		}
	}
	e.raw("]")
}

// redactedTooLarge says that the sink has refused the event with its content.
const redactedTooLarge = chat.RedactedDamaged + 1

var redactions = [...]string{
	chat.RedactedDeleted: "deleted", chat.RedactedExpired: "expired", chat.RedactedDamaged: "damaged", redactedTooLarge: "too_large",
}

func (e *encoder) specific(c *chat.Change, content *chat.Content) {
	switch {
	case content.Redacted != 0:
		e.word("redacted", redactions[content.Redacted])
	case c.Type == chat.MessageCreated || c.Type == chat.MessageEdited:
		e.message(content)
	case c.Type == chat.MessageDeleted:
		e.key("author")
		e.user(c.User)
	case c.Type == chat.MessagesExpired:
		e.seqs(c.Expired())
	case c.Type == chat.ReactionAdded && isLocked(c.Emoji):
		e.word("emoji", lock)
		e.boolean("encrypted", true)
	case c.Type == chat.ReactionAdded:
		e.text("emoji", c.Emoji)
	case c.Type == chat.PollVoted:
		e.vote(c)
	case c.Type == chat.CallStarted || c.Type == chat.CallEnded:
		e.call(c)
	case content.Report != nil:
		e.report(content.Report)
	case content.Event != nil:
		e.system(content)
	case c.Type == chat.UserUpdated:
		e.users("users", c.User)
		e.text("name", content.Name)
		e.text("picture", content.Picture)
		e.flag("service", content.Service)
		if content.Metadata != "" {
			e.object("metadata", content.Metadata)
		}
	case c.Type == chat.ConversationCreated && !c.User.IsZero():
		e.users("users", c.User)
		e.settings(content)
	case c.Type == chat.ConversationUnread:
		unread := rules.UnreadOf(c)
		e.users("users", c.User)
		e.number("unread", unread.Count)
		e.number("total", unread.Total)
		e.number("from", uint64(unread.Among.From))
		e.number("to", uint64(unread.Among.To))
		if unread.Thread != 0 {
			e.number("thread", uint64(unread.Thread))
		}
	case (c.Type == chat.MemberSilenced || c.Type == chat.MemberBanned || c.Type == chat.UserSuspended) && rules.UntilOf(c) != 0:
		e.users("users", c.User)
		e.time("until", time.UnixMicro(min(rules.UntilOf(c), timeMax)))
	case !c.User.IsZero():
		e.users("users", c.User)
		if c.Role != 0 {
			e.word("role", c.Role.String())
		}
	}
}

// vote writes the chosen options, unless the poll is anonymous or encrypted.
func (e *encoder) vote(c *chat.Change) {
	value, known := rules.AnnotationOf(c)
	if !known {
		return
	}
	e.key("options")
	e.raw("[")
	for option := range 8 * len(value) {
		if value[option/8]&(1<<(option%8)) != 0 {
			e.next()
			e.b = strconv.AppendInt(e.b, int64(option), 10)
		}
	}
	e.raw("]")
}

// call writes the caller, and the call as the REST API does.
func (e *encoder) call(c *chat.Change) {
	value, _ := rules.AnnotationOf(c)
	call := rules.CallOf(value)
	e.key("author")
	e.user(c.User)
	e.raw(`,"call":{`)
	e.word("phase", call.Phase.String())
	e.flag("video", call.Video)
	e.time("started", time.UnixMicro(call.Started))
	if call.Answered != 0 {
		e.time("answered", time.UnixMicro(call.Answered))
	}
	if call.Ended != 0 {
		e.time("ended", time.UnixMicro(call.Ended))
	}
	e.flag("moved", call.Moved)
	if call.Follows != 0 {
		e.number("follows", uint64(call.Follows))
	}
	e.raw("}")
}

// timeMax is the last microsecond of the year 9999, after which RFC 3339 has no form.
const timeMax = 253402300799_999_999

// row writes what the conversation's row says now.
func (e *encoder) row(c *chat.Change, content *chat.Content) {
	if content.ExternalID != "" {
		e.text("external_id", content.ExternalID)
	}
	switch {
	case content.Redacted != 0:
	case content.Controls != nil && *content.Controls != parley.Controls{}:
		e.controls(content.Controls)
	case c.Type == chat.ControlsChanged:
		e.raw(`,"controls":{}`)
	}
}

// controls writes them as the REST API does.
func (e *encoder) controls(c *parley.Controls) {
	e.raw(`,"controls":{`)
	e.flag("frozen", c.Frozen)
	e.flag("frozen_by_backend", c.FrozenByBackend)
	e.flag("locked", c.Locked)
	e.flag("follow_threads", c.FollowThreads)
	e.flag("public", c.Public)
	e.flag("hold", c.Hold)
	if c.MaxLength != 0 {
		e.number("max_length", uint64(c.MaxLength))
	}
	if !c.JoinedBefore.IsZero() {
		e.time("joined_before", c.JoinedBefore)
	}
	if c.SlowMode != 0 {
		e.number("slow_mode", uint64(c.SlowMode/time.Second))
	}
	if c.Permissions != (parley.Controls{}).Permissions {
		e.key("permissions")
		e.raw("{")
		for p, role := range c.Permissions {
			if role != 0 {
				e.word(parley.Permission(p).String(), role.String())
			}
		}
		e.raw("}")
	}
	e.raw("}")
}

// settings writes those with which a direct conversation begins.
func (e *encoder) settings(c *chat.Content) {
	if c.Metadata != "" {
		e.object("metadata", c.Metadata)
	}
	if c.Timer != 0 {
		e.number("timer", uint64(c.Timer/time.Second))
	}
	if c.Encrypted {
		e.boolean("encrypted", true)
	}
}

const lock = "🔒"

// isLocked reports whether an emoji stands for an encrypted reaction: a lock and the ciphertext's digest.
func isLocked(emoji string) bool {
	digest, ok := strings.CutPrefix(emoji, lock)
	return ok && len(digest) == 32 && strings.Trim(digest, "0123456789abcdef") == ""
}

func (e *encoder) message(m *chat.Content) {
	e.word("kind", m.Kind.String())
	if m.Kind == parley.KindText {
		e.key("text")
		e.b = appendString(e.b, m.Body)
	} else {
		e.base64("data", m.Body)
		e.attached(attached.Read(m.Kind, m.Body))
	}
	if m.ReplyTo != 0 {
		e.number("reply_to", uint64(m.ReplyTo))
	}
	if m.Thread != 0 {
		e.number("thread", uint64(m.Thread))
		e.flag("thread_only", m.ThreadOnly)
	}
	if m.Forwarded {
		e.boolean("forwarded", true)
	}
	if len(m.Mentions) > 0 {
		e.users("mentions", m.Mentions...)
	}
	e.flag("mentions_everyone", m.MentionsEveryone)
	e.flag("notice", m.Notice)
	e.flag("silent", m.Silent)
	e.flag("markdown", m.Markdown)
	e.flag("failed", m.Failed)
	if m.Card != "" {
		e.object("card", m.Card)
	}
	if len(m.Media) > 0 {
		e.key("media")
		e.raw("[")
		for _, id := range m.Media {
			e.next()
			e.uuidValue(id)
		}
		e.raw("]")
	}
	if m.Metadata != "" {
		e.object("metadata", m.Metadata)
	}
	if !m.Imported.IsZero() {
		e.time("imported", m.Imported)
	}
}

func (e *encoder) attached(caption string, files []attached.File) {
	if caption != "" {
		e.key("caption")
		e.b = appendString(e.b, []byte(caption))
	}
	if len(files) > 0 {
		list, _ := json.Marshal(files) // it has only strings and finite numbers
		e.key("files")
		e.b = append(e.b, list...)
	}
}

func (e *encoder) report(r *chat.Report) {
	ranges := make([]parley.SeqRange, len(r.Messages))
	for i, seq := range r.Messages {
		ranges[i] = parley.SeqRange{From: seq, To: seq}
	}
	e.number("report", uint64(r.Seq))
	e.seqs(ranges)
	e.text("reason", r.Reason)
}

// system writes what a system message says.
func (e *encoder) system(c *chat.Content) {
	switch s := c.Event; s.Type {
	case parley.EventCreated:
		e.text("title", s.Title)
		e.users("users", s.Users...)
		if c.Metadata != "" {
			e.object("metadata", c.Metadata)
		}
		if c.OpenHistory {
			e.policy(parley.OpenHistory)
		}
	case parley.EventAdded:
		e.users("users", s.Users...)
		if c.OpenHistory {
			e.boolean("share_history", true)
		}
	case parley.EventRenamed:
		e.word("changed", "title")
		e.text("title", s.Title)
	case parley.EventDescribed:
		if e.word("changed", c.Field); c.Field == "metadata" {
			e.object(c.Field, c.Metadata)
		} else {
			e.text(c.Field, c.Description+c.Picture)
		}
	case parley.EventPolicy:
		e.word("changed", "policy")
		e.policy(s.Policy)
	case parley.EventTimer:
		e.word("changed", "timer")
		e.number("timer", uint64(s.Timer/time.Second))
	case parley.EventEncrypted:
		e.word("changed", "encrypted")
		e.boolean("encrypted", true)
	case parley.EventEncryptionReset:
		e.word("changed", "encryption_reset")
		e.boolean("encryption_reset", true)
	default:
		e.users("users", s.Users...)
	}
}

func (e *encoder) policy(p parley.Policy) {
	e.raw(`,"policy":{`)
	e.boolean("admins_send", p&parley.AdminsSend != 0)
	e.boolean("members_add", p&parley.MembersAdd != 0)
	e.boolean("members_edit", p&parley.MembersEdit != 0)
	e.boolean("open_history", p&parley.OpenHistory != 0)
	e.raw("}")
}

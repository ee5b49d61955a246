package rest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/hook"
)

func (a *API) registerMessages() {
	const messages = "/conversations/{conversation}/messages"
	forUsers(a, toConversation.get(messages, "list-messages", "List messages"), a.history)
	send := toConversation.post(messages, "send-message", "Send a message")
	send.Description = "To retry safely, set an `Idempotency-Key` header, or `stream` and `number`. The message is then stored only once."
	forUsers(a, send, a.send)
	forUsers(a, toConversation.patch(messages+"/{seq}", "edit-message", "Edit a message"), a.edit)
	forUsers(a, toConversation.delete(messages+"/{seq}", "delete-message", "Delete a message"), a.delete)
	forUsers(a, toConversation.get(messages+"/{seq}/edits", "list-edits", "List a message's edit history"), a.edits)
	forUsers(a, toConversation.put(messages+"/{seq}/reaction", "react", "React to a message with an emoji"), a.react)
	forUsers(a, toConversation.delete(messages+"/{seq}/reaction", "take-back-reaction", "Remove a reaction"), a.unreact)
	forUsers(a, toConversation.get("/conversations/{conversation}/amendments", "list-amendments",
		"List edits, deletions and reactions since a version"), a.amendments)
	forUsers(a, anyShard.post("/streams", "create-stream", "Create a stream for numbering sent messages"), a.newStream)
}

type historyInput struct {
	OfConversation
	Before bound `query:"before" doc:"Return the messages immediately before this sequence number."`
	After  bound `query:"after" doc:"Return the messages immediately after this sequence number."`
	Limit  int   `query:"limit" minimum:"1" maximum:"200" default:"100"`

	TimelineOnly bool `query:"timeline_only" doc:"Leave out thread-only replies whose root is visible. They count towards limit, so continue by from and to."`
}

// bound is a sequence in a query. 0 is one too, before the first message: who reads a
// conversation from its beginning asks for what is behind it.
type bound struct {
	Seq   uint64
	given bool
}

// Schema is that of the sequence.
func (bound) Schema(r huma.Registry) *huma.Schema {
	return huma.SchemaFromType(r, reflect.TypeFor[uint64]())
}

// Receiver is where the sequence is put.
func (b *bound) Receiver() reflect.Value { return reflect.ValueOf(b).Elem().Field(0) }

// OnParamSet is told whether there is one.
func (b *bound) OnParamSet(given bool, _ any) { b.given = given }

// Messages are a stretch of a conversation without a gap: every sequence of from to to is
// that of a message, or in one of the ranges that are withheld.
type Messages struct {
	From     uint64     `json:"from"`
	To       uint64     `json:"to" doc:"Last sequence number of the range. The range is empty if to is less than from."`
	Last     uint64     `json:"last" doc:"Sequence number of the conversation's last message."`
	Version  uint64     `json:"version" doc:"Version of the conversation. See list-amendments."`
	Messages []Message  `json:"messages"`
	Withheld []Withheld `json:"withheld,omitempty"`
}

// Withheld is a range of sequences that has no messages to show.
type Withheld struct {
	From   uint64 `json:"from"`
	To     uint64 `json:"to"`
	Reason string `json:"reason" enum:"not_yours,hidden,expired"`
}

var reasons = map[chat.Withheld]string{chat.NotYours: "not_yours", chat.Hidden: "hidden", chat.Expired: "expired"}

func (a *API) history(ctx context.Context, who parley.Identity, in *historyInput) (*content[Messages], error) {
	c := in.id()
	want, backward, err := in.wanted()
	if err != nil {
		return nil, err
	}
	var page chat.Page
	if backward {
		page, err = a.service.Latest(ctx, who, c, want, in.Limit)
	} else {
		page, err = a.service.History(ctx, who, c, want, false)
	}
	return answer(a.timeline(ctx, who, in, a.messages(&page)), err)
}

var errBeforeAndAfter = fmt.Errorf("%w: before and after cannot be used together", parley.BadRequest)

// wanted is the range that is asked for, and whether it is for the last messages in it.
func (in *historyInput) wanted() (want parley.SeqRange, backward bool, err error) {
	limit, newest := parley.Seq(in.Limit), ^parley.Seq(0)
	switch {
	case in.Before.given && in.After.given:
		return want, false, errBeforeAndAfter
	case in.After.given:
		after := min(parley.Seq(in.After.Seq), newest-limit)
		return parley.SeqRange{From: after + 1, To: after + limit}, false, nil
	case in.Before.given:
		return parley.SeqRange{To: max(parley.Seq(in.Before.Seq), 1) - 1}, true, nil
	}
	return parley.SeqRange{To: newest - 1}, true, nil
}

func (a *API) messages(p *chat.Page) Messages {
	out := Messages{From: uint64(p.Range.From), To: uint64(p.Range.To), Last: uint64(p.Last), Version: uint64(p.Version), Messages: []Message{}}
	for i := range p.Items {
		switch it := &p.Items[i]; it.Withheld {
		case 0:
			out.Messages = append(out.Messages, a.pageMessage(p, &it.Message))
		default:
			out.Withheld = append(out.Withheld, Withheld{uint64(it.Range.From), uint64(it.Range.To), reasons[it.Withheld]})
		}
	}
	return out
}

type sendInput struct {
	OfConversation
	Key  string `header:"Idempotency-Key" maxLength:"128" doc:"Any string that is unique to this message. The server remembers it for 24 hours."`
	Body struct {
		Draft
		Stream string `json:"stream,omitempty" pattern:"^[0-9]{1,20}$" doc:"The caller's stream ID, from create-stream or a WebSocket session. Use it with number instead of an idempotency key."`
		Number uint32 `json:"number,omitempty" doc:"Position of the message among those sent on this stream to this conversation: 1, 2, 3 and so on."`
	}
}

// Sent says that a message is on stable storage.
type Sent struct {
	Seq uint64    `json:"seq"`
	At  time.Time `json:"at"`
	ID  string    `json:"message_id" format:"uuid" doc:"Globally unique ID, derived from the conversation and the sequence number."`
}

// explainSend names the cause of a refusal that the log gives as a bare code.
func explainSend(d *parley.Draft, err error) error {
	if errors.Is(err, parley.BadRequest) && err.Error() == parley.BadRequest.String() {
		return chat.ExplainBadSend(d)
	}
	if d.Thread != 0 && errors.Is(err, parley.TooLarge) && err.Error() == parley.TooLarge.String() {
		return chat.ErrThreadFull
	}
	return actions.ExplainChannelSend(d.Conversation, err)
}

func (a *API) send(ctx context.Context, who parley.Identity, in *sendInput) (*content[Sent], error) {
	c := in.id()
	d, unknown := a.draft(who.Tenant, c, &in.Body.Draft)
	if unknown != nil && !errors.Is(unknown, parley.UnknownUser) {
		return nil, unknown
	}
	l := letter{from: who, draft: d}
	numbered := in.Body.Stream != "" || in.Body.Number != 0
	switch {
	case len(in.Key) > keyMax || numbered && in.Key != "":
		return nil, fmt.Errorf("%w: use either an idempotency key of at most %d bytes, or stream and number", parley.BadRequest, keyMax)
	case in.Key != "":
		l.key = newKeyID(in.Key, []byte("send"), who.User[:], c[:])
	case numbered:
		stream, err := strconv.ParseUint(in.Body.Stream, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%w: stream must be an unsigned 64-bit integer", parley.BadRequest)
		}
		l.draft.Stream, l.draft.Number, l.known = parley.StreamID(stream), parley.Number(in.Body.Number), true
	}
	if l.err = unknown; l.err == nil {
		l.receipt, l.err = a.store(ctx, l, in.Key)
	}
	a.recognise(ctx, &l)
	return answer(Sent{uint64(l.receipt.Seq), l.receipt.At, parley.MessageIDOf(c, l.receipt.Seq).String()}, explainSend(&d, l.err))
}

// store sends a user's message. It is known if the user has numbered it.
func (a *API) store(ctx context.Context, l letter, key string) (parley.Receipt, error) {
	switch hooked := a.opts.Hook != nil; {
	case hooked && l.known:
		return moderated{a}.send(ctx, l.from, l.draft)
	case hooked:
		return moderated{a}.sendLetter(ctx, l, key)
	case !l.known:
		return a.outboxes.send(ctx, l)
	}
	if err := a.sessions.Claim(ctx, l.from, &l.draft); err != nil {
		return parley.Receipt{}, err
	}
	return a.service.Send(ctx, l.from, l.draft)
}

// OfMessage names a message in the path.
type OfMessage struct {
	OfConversation
	Seq uint64 `path:"seq" minimum:"1"`
}

type editInput struct {
	OfMessage
	Body struct {
		Text *string `json:"text,omitempty" doc:"New body of a text message, or new caption of a message with files."`
		Data []byte  `json:"data,omitempty" doc:"New body of any other kind of message, in base64."`
		Card Card    `json:"card,omitempty" doc:"Replaces the card; an empty object removes it. Without text or data, the body stays."`
	}
}

func (a *API) edit(ctx context.Context, who parley.Identity, in *editInput) (*nothing, error) {
	c := in.id()
	to, err := in.revision()
	if err != nil {
		return nil, err
	}
	seq := parley.Seq(in.Seq)
	if a.opts.Hook != nil {
		return done(moderated{a}.edit(ctx, who, c, seq, to))
	}
	return done(a.service.Revise(ctx, who, c, seq, to))
}

type deleteInput struct {
	OfMessage
	Everyone bool `query:"everyone" doc:"Delete for everyone instead of only for this user. Only the author or an admin can do this."`
}

func (a *API) delete(ctx context.Context, who parley.Identity, in *deleteInput) (*nothing, error) {
	c := in.id()
	s := parley.Seq(in.Seq)
	if in.Everyone {
		return done(a.sessions.Delete(ctx, who, c, s))
	}
	return done(a.service.Hide(ctx, who, c, parley.SeqRange{From: s, To: s}))
}

// Edits are the bodies that a message has had, the first one first.
type Edits struct {
	Edits []Edit `json:"edits"`
}

// Edit is one of them.
type Edit struct {
	At   time.Time `json:"at"`
	Text string    `json:"text,omitempty"`
	Data []byte    `json:"data,omitempty"`
	Attached
}

func (a *API) edits(ctx context.Context, who parley.Identity, in *OfMessage) (*content[Edits], error) {
	kind, list, err := a.service.Edits(ctx, who, in.id(), parley.Seq(in.Seq))
	out := Edits{make([]Edit, len(list))}
	for i, e := range list {
		out.Edits[i].At = time.UnixMicro(e.At).UTC()
		out.Edits[i].Text, out.Edits[i].Data = textOrData(kind, e.Body)
		out.Edits[i].Attached = attachedOf(kind, e.Body)
	}
	return answer(out, err)
}

type reactInput struct {
	OfMessage
	Body reactBody
}

type reactBody = struct {
	Emoji string `json:"emoji" minLength:"1" maxLength:"64" doc:"One emoji, or a short code of up to 40 ASCII letters, digits and _+-:. With --free-text-reactions, any 64 bytes of UTF-8." example:"👍"`
}

func (a *API) react(ctx context.Context, who parley.Identity, in *reactInput) (*nothing, error) {
	text := hook.Text{Action: hook.React, Conversation: in.id(), Seq: parley.Seq(in.Seq), Shown: hook.Shown{Emoji: in.Body.Emoji}}
	if err := a.opts.Hook.Check(ctx, who, text); err != nil {
		return nil, err
	}
	return done(a.service.React(ctx, who, in.id(), parley.Seq(in.Seq), in.Body.Emoji))
}

func (a *API) unreact(ctx context.Context, who parley.Identity, in *OfMessage) (*nothing, error) {
	return done(a.service.React(ctx, who, in.id(), parley.Seq(in.Seq), ""))
}

type amendmentsInput struct {
	OfConversation
	From  uint64 `query:"from" doc:"Sequence number of the first message that the caller has."`
	To    uint64 `query:"to" doc:"Sequence number of the last message that the caller has; 0 means the newest."`
	Since uint64 `query:"since" doc:"Return changes made after this conversation version."`
}

// Amendments are what was changed about the messages of a stretch.
type Amendments struct {
	From       uint64      `json:"from"`
	To         uint64      `json:"to" doc:"Last sequence number covered. If it is lower than requested, repeat the request from there."`
	Version    uint64      `json:"version"`
	Amendments []Amendment `json:"amendments"`
	Hidden     []Withheld  `json:"hidden,omitempty" doc:"All messages in the range that have expired or that the user deleted for themselves."`
}

// Amendment is what was changed about a message, as it is now.
type Amendment struct {
	Seq       uint64     `json:"seq"`
	Version   uint64     `json:"version"`
	Deleted   bool       `json:"deleted,omitempty"`
	Moderated bool       `json:"moderated,omitempty" doc:"With deleted: an admin, a moderator or the backend removed it, and not its author."`
	Edited    time.Time  `json:"edited,omitzero"`
	Text      string     `json:"text,omitempty" doc:"Current body of an edited text message."`
	Card      Card       `json:"card,omitempty" doc:"With text or data: the current card, absent if there is none."`
	Failed    bool       `json:"failed,omitempty" doc:"The message is a streamed reply that ended incomplete or empty."`
	Data      []byte     `json:"data,omitempty"`
	Reactions []Reaction `json:"reactions,omitempty"`
	Attached

	Pinned  bool           `json:"pinned,omitempty"`
	Poll    *PollResult    `json:"poll,omitempty" doc:"Present on a poll that has votes or was closed."`
	Call    *CallState     `json:"call,omitempty" doc:"Present on a call that has started."`
	Replies *ThreadSummary `json:"replies,omitempty" doc:"Present on the root of a thread."`
}

func (a *API) amendments(ctx context.Context, who parley.Identity, in *amendmentsInput) (*content[Amendments], error) {
	page, err := a.service.Amendments(ctx, who, in.id(), actions.OpenRange(in.From, in.To), parley.Version(in.Since))
	out := Amendments{From: uint64(page.Range.From), To: uint64(page.Range.To), Version: uint64(page.Version), Amendments: []Amendment{}}
	for i := range page.Amendments {
		out.Amendments = append(out.Amendments, a.amendment(&page.Amendments[i]))
	}
	for _, h := range page.Hidden {
		out.Hidden = append(out.Hidden, Withheld{uint64(h.From), uint64(h.To), "hidden"})
	}
	return answer(out, err)
}

func (a *API) amendment(m *chat.Amendment) Amendment {
	out := Amendment{Seq: uint64(m.Seq), Version: uint64(m.Version), Deleted: m.Deleted, Moderated: m.Moderated, Edited: m.EditedAt}
	for _, r := range m.Reactions {
		out.Reactions = append(out.Reactions, Reaction{r.Emoji, r.Count, r.Mine, a.subjects(r.Users)})
	}
	out.Pinned = annotationOf(&m.Amended, parley.AnnotationPin) != nil
	out.Poll, out.Replies = a.pollResult(&m.Amended), a.threadSummary(m.Summary)
	out.Call = a.callState(&m.Amended)
	if m.Edited {
		out.Text, out.Data = textOrData(m.Kind, m.Body)
		out.Attached = attachedOf(m.Kind, m.Body)
		out.Card, out.Failed = Card(m.Card), m.Failed
	}
	return out
}

// Stream is an outbox.
type Stream struct {
	Stream string `json:"stream"`
}

func (a *API) newStream(context.Context, parley.Identity, *struct{}) (*content[Stream], error) {
	return answer(Stream{strconv.FormatUint(uint64(a.service.NewStream()), 10)}, nil)
}

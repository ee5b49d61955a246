package rest

import (
	"context"
	"errors"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/streaming"
)

// replyRoutes are what a backend needs to answer like a user: streamed replies, edits and typing.
type replyRoutes struct{ api *API }

// liveSessions are Sessions that reach watchers, such as a leader.Router.
type liveSessions interface {
	Streaming() *streaming.Replies
	ShowTyping(ctx context.Context, who parley.Identity, c parley.ConversationID, active bool) error
}

func (r replyRoutes) register() {
	const conversation = "/admin/conversations/{conversation}"
	start := toConversation.post(conversation+"/replies", "start-reply", "Start a streamed reply")
	start.Description = "Stores an empty text message that readers see grow. See docs/features/streaming.md."
	forOperators(r.api, start, auth.ScopeMessages, r.start)
	add := toConversation.post(conversation+"/replies/{seq}/append", "append-reply", "Add text to a streamed reply")
	add.Description = "Passes the text to readers without storing it. After `wrong_offset`, send the whole text again from offset 0."
	forOperators(r.api, add, auth.ScopeMessages, r.append)
	finish := toConversation.post(conversation+"/replies/{seq}/finish", "finish-reply", "Finish a streamed reply")
	finish.Description = "Stores the whole text. It is safe to retry."
	forOperators(r.api, finish, auth.ScopeMessages, r.finish)
	edit := toConversation.patch(conversation+"/messages/{seq}", "edit-any-message", "Edit a message")
	edit.Description = "Edits the message regardless of its author or age, unless the conversation is encrypted. " +
		"If only its card changes, it does not show as edited."
	forOperators(r.api, edit, auth.ScopeMessages, r.edit)
	typing := toConversation.post(conversation+"/typing", "show-typing", "Show that a member is typing")
	typing.Description = "Clients hide the indicator after a few seconds, so repeat the request every 3 seconds."
	forOperators(r.api, typing, auth.ScopeMessages, r.typing)
}

func (r replyRoutes) live() (liveSessions, error) {
	if live, ok := r.api.sessions.(liveSessions); ok {
		return live, nil
	}
	return nil, fmt.Errorf("%w: this server has no WebSocket sessions", parley.Unsupported)
}

type startReplyInput struct {
	OfConversation
	Key  string `header:"Idempotency-Key" maxLength:"128" doc:"Idempotency key, as in send-message."`
	Body struct {
		From     string   `json:"from" minLength:"1" maxLength:"128" doc:"The author, who must be a member." example:"assistant"`
		ReplyTo  uint64   `json:"reply_to,omitempty" doc:"Sequence number of the message that this one replies to."`
		Mentions []string `json:"mentions,omitempty" maxItems:"50" doc:"Members to mention."`
		Metadata Metadata `json:"metadata,omitempty"`
		Markdown bool     `json:"markdown,omitempty" doc:"The text is Markdown. Edits keep this."`

		Thread     uint64 `json:"thread,omitempty" doc:"Sequence number of the root of the thread in which this is a reply."`
		ThreadOnly bool   `json:"thread_only,omitempty" doc:"The reply is shown and unread only in its thread, and notifies only the thread's followers."`
	}
}

func (r replyRoutes) start(ctx context.Context, tenant parley.TenantID, in *startReplyInput) (*content[Sent], error) {
	a, b, c := r.api, &in.Body, in.id()
	if _, err := r.live(); err != nil {
		return nil, err
	}
	from, err := a.known(tenant, b.From)
	if err != nil {
		return nil, err
	}
	l := letter{from: from, backend: true}
	l.draft, l.err = a.draft(tenant, c, &Draft{
		ReplyTo: b.ReplyTo, Mentions: b.Mentions, Metadata: b.Metadata, Markdown: b.Markdown, Thread: b.Thread, ThreadOnly: b.ThreadOnly,
	})
	if l.err != nil && !errors.Is(l.err, parley.UnknownUser) {
		return nil, l.err
	}
	l.draft.Streaming = true
	if in.Key != "" {
		l.key = newKeyID(in.Key, []byte("start-reply"), from.User[:], c[:])
	}
	if l.err == nil {
		l.receipt, l.err = a.outboxes.send(ctx, l)
	}
	if a.recognise(ctx, &l); errors.Is(l.err, parley.TooLarge) {
		if b.Thread != 0 {
			return nil, fmt.Errorf("%w; or the thread has %d replies", streaming.ErrTooMany, parley.ThreadRepliesMax)
		}
		return nil, streaming.ErrTooMany
	}
	return answer(Sent{uint64(l.receipt.Seq), l.receipt.At, parley.MessageIDOf(c, l.receipt.Seq).String()}, explainSend(&l.draft, l.err))
}

type appendReplyInput struct {
	OfMessage
	Body struct {
		Offset uint32    `json:"offset" doc:"Number of UTF-8 bytes before this part: the size in the previous response."`
		Text   replyPart `json:"text,omitempty" doc:"The next part. Without one, the request only postpones the timeout."`
	}
}

// Appended is the state of a streamed reply.
type Appended struct {
	Size int  `json:"size" doc:"Number of UTF-8 bytes that the server has."`
	Stop bool `json:"stop" doc:"A reader has asked the writer to finish."`
}

func (r replyRoutes) append(ctx context.Context, tenant parley.TenantID, in *appendReplyInput) (*content[Appended], error) {
	live, err := r.live()
	if err != nil {
		return nil, err
	}
	backend := parley.Identity{Tenant: tenant}
	part := streaming.Part(in.Body.Text)
	size, stop, err := live.Streaming().AppendPart(ctx, backend, in.id(), parley.Seq(in.Seq), int(in.Body.Offset), part)
	return answer(Appended{size, stop}, err)
}

type finishReplyInput struct {
	OfMessage
	Body struct {
		Text   string `json:"text" doc:"The whole text. It may differ from what was appended."`
		Failed bool   `json:"failed,omitempty" doc:"The text is incomplete. Readers see that the reply has failed, and can retry."`
	}
}

func (r replyRoutes) finish(ctx context.Context, tenant parley.TenantID, in *finishReplyInput) (*nothing, error) {
	live, err := r.live()
	if err != nil {
		return nil, err
	}
	end := chat.Ending{Text: []byte(in.Body.Text), Failed: in.Body.Failed}
	return done(live.Streaming().End(ctx, parley.Identity{Tenant: tenant}, in.id(), parley.Seq(in.Seq), end))
}

func (r replyRoutes) edit(ctx context.Context, tenant parley.TenantID, in *editInput) (*nothing, error) {
	to, err := in.revision()
	if err != nil {
		return nil, err
	}
	return done(r.api.service.Revise(ctx, parley.Identity{Tenant: tenant}, in.id(), parley.Seq(in.Seq), to))
}

type showTypingInput struct {
	OfConversation
	Body struct {
		From    string `json:"from" minLength:"1" maxLength:"128" doc:"The member who is typing." example:"assistant"`
		Stopped bool   `json:"stopped,omitempty" doc:"Hide the indicator."`
	}
}

func (r replyRoutes) typing(ctx context.Context, tenant parley.TenantID, in *showTypingInput) (*nothing, error) {
	live, err := r.live()
	if err != nil {
		return nil, err
	}
	from, err := r.api.known(tenant, in.Body.From)
	if err != nil {
		return nil, err
	}
	return done(live.ShowTyping(ctx, from, in.id(), !in.Body.Stopped))
}

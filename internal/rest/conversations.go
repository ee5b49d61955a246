package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/hook"
)

func (a *API) registerConversations() {
	forUsers(a, toCaller.get("/conversations", "list-conversations", "List conversations, most recently active first"), a.list)
	forUsers(a, toCaller.post("/conversations", "create-conversation", "Create a conversation"), a.create)
	forUsers(a, toConversation.get("/conversations/{conversation}", "get-conversation", "Get a conversation"), a.show)
	forUsers(a, anyShard.get("/external-conversations/{external_id}", "find-conversation",
		"Get a conversation by its external ID"), a.findExternal)
	forUsers(a, toConversation.patch("/conversations/{conversation}", "describe-conversation",
		"Update a conversation's title, description, picture, metadata, policy, timer or encryption"), a.describe)
	forUsers(a, toConversation.patch("/conversations/{conversation}/preferences", "prefer",
		"Mute, archive or pin a conversation, or mark it as unread"), a.prefer)
	forUsers(a, toConversation.put("/conversations/{conversation}/marks", "mark", "Mark messages as delivered or read"), a.mark)
	forUsers(a, toCaller.get("/sync", "sync", "List changes since a cursor"), a.sync)
	forUsers(a, toCaller.get("/badge", "badge", "Get unread totals across all conversations"), a.badge)
}

// OfConversation names one in the path.
type OfConversation struct {
	Conversation string `path:"conversation" format:"uuid" doc:"Conversation ID, with or without hyphens. The server also accepts external: followed by an external ID."`
}

// check is called by register before the handler of every input that embeds OfConversation.
func (in *OfConversation) check() error {
	_, err := conversationOf(in.Conversation)
	return err
}

// id returns the conversation, which check has accepted.
func (in *OfConversation) id() parley.ConversationID {
	c, _ := conversationOf(in.Conversation)
	return c
}

type listInput struct {
	Cursor   string `query:"cursor" doc:"Pagination cursor from the previous page. Omit it for the first page."`
	Limit    int    `query:"limit" minimum:"1" maximum:"100" default:"100"`
	Archived bool   `query:"archived" doc:"List only the conversations that the user has archived."`
}

// List is a page of a user's conversations.
type List struct {
	Pinned        []Conversation `json:"pinned" doc:"Pinned conversations. Returned on the first page only."`
	Conversations []Conversation `json:"conversations"`
	Cursor        string         `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`
}

func (a *API) list(ctx context.Context, who parley.Identity, in *listInput) (*content[List], error) {
	cursor, err := cursorOf(in.Cursor)
	if err != nil {
		return nil, err
	}
	page, err := a.listPage(ctx, listing{who, cursor, in.Limit, in.Archived})
	return answer(List{limitToToken(ctx, page.Pinned...), limitToToken(ctx, page.States...), cursorText(page.Cursor)}, err)
}

func (a *API) entries(list []chat.Entry) []Conversation {
	out := make([]Conversation, len(list))
	for i := range list {
		out[i] = a.conversation(&list[i].State)
		if list[i].Preview.Seq > 0 {
			m := a.message(&list[i].Preview)
			out[i].Preview = &m
		}
	}
	return out
}

// NewConversation is one to create.
type NewConversation struct {
	Kind    string   `json:"kind" enum:"direct,group,channel"`
	Peer    string   `json:"peer,omitempty" doc:"The other user in a direct conversation. If the conversation already exists, it is returned." example:"bob"`
	Title   string   `json:"title,omitempty" maxLength:"200" doc:"Title of a group or channel."`
	Members []string `json:"members,omitempty" maxItems:"1000" doc:"Initial members of a group, in addition to its creator."`

	Metadata Metadata `json:"metadata,omitempty"`

	OpenHistory bool `json:"open_history,omitempty" doc:"Start a group with the policy open_history: members who join later can read earlier messages."`
}

type createInput struct {
	Key  string `header:"Idempotency-Key" maxLength:"128" doc:"At most 128 bytes. Repeating the request with the same key returns the same group or channel, however much later."`
	Body NewConversation
}

func (a *API) create(ctx context.Context, who parley.Identity, in *createInput) (*content[Conversation], error) {
	shown := hook.Shown{Title: in.Body.Title, Metadata: string(in.Body.Metadata)}
	text := hook.Text{Action: hook.Create, Kind: conversationKinds[in.Body.Kind], Key: in.Key, Shown: shown}
	if err := a.opts.Hook.Check(ctx, who, text); err != nil {
		return nil, err
	}
	id, err := a.createFor(ctx, who, &in.Body, chat.Creation{Key: in.Key})
	if err != nil {
		return nil, err
	}
	return a.showOne(ctx, who, id)
}

var conversationKinds = map[string]parley.ConversationKind{"direct": parley.Direct, "group": parley.Group, "channel": parley.Channel}

// createFor completes n from the request's body, and creates the conversation.
func (a *API) createFor(ctx context.Context, who parley.Identity, in *NewConversation, n chat.Creation) (id parley.ConversationID, err error) {
	n.Kind, n.Title, n.Metadata, n.OpenHistory = conversationKinds[in.Kind], in.Title, string(in.Metadata), in.OpenHistory
	return actions.Create(ctx, a.service, who, n, in.Peer, in.Members)
}

// showOne is a conversation with its description.
func (a *API) showOne(ctx context.Context, who parley.Identity, c parley.ConversationID) (*content[Conversation], error) {
	shown, err := callShow.at(ctx, a, a.partition(who.Tenant, c), showing{who, c})
	return answer(limitToToken(ctx, shown)[0], err)
}

type showing struct {
	Who          parley.Identity
	Conversation parley.ConversationID
}

func (a *API) showHere(ctx context.Context, q showing) (out Conversation, err error) {
	st, err := a.service.State(ctx, q.Who, q.Conversation)
	if err != nil {
		return out, err
	}
	out = a.conversation(&st)
	out.Description, err = a.service.Description(ctx, q.Who, q.Conversation)
	return out, err
}

func (a *API) show(ctx context.Context, who parley.Identity, in *OfConversation) (*content[Conversation], error) {
	return a.showOne(ctx, who, in.id())
}

func (a *API) findExternal(ctx context.Context, who parley.Identity, in *struct {
	ID string `path:"external_id" minLength:"1" maxLength:"128" example:"order-1042"`
}) (*content[Conversation], error) {
	c, err := chat.FindExternal(ctx, a.service, who.Tenant, in.ID)
	if err != nil {
		return nil, err
	}
	return a.showOne(ctx, who, c)
}

type describeInput struct {
	OfConversation
	Body struct {
		Title       *string `json:"title,omitempty" maxLength:"200"`
		Description *string `json:"description,omitempty" maxLength:"2000"`
		Picture     *string `json:"picture,omitempty" maxLength:"512" doc:"Reference to a picture, at most 512 bytes: a URL, or media:<conversation>/<media> with the ID from upload-media."`
		Policy      *Policy `json:"policy,omitempty" doc:"Permissions of a group."`
		Timer       *uint32 `json:"timer,omitempty" maximum:"31622400" doc:"Disappearing-message timer in seconds, for messages sent from now on: one hour to one year, or 0 to turn it off."`

		Metadata Metadata `json:"metadata,omitempty" doc:"Replaces the metadata. An empty object removes it."`

		Encrypted *bool `json:"encrypted,omitempty" doc:"Set to true to turn on end-to-end encryption, permanently. Not for channels."`
	}
}

func (a *API) describe(ctx context.Context, who parley.Identity, in *describeInput) (*nothing, error) {
	b := &in.Body
	if b.Encrypted != nil && !*b.Encrypted {
		return nil, fmt.Errorf("%w: encryption cannot be turned off; omit encrypted or set it to true", parley.BadRequest)
	}
	shown := hook.Shown{
		Title: hook.Value(b.Title), Description: hook.Value(b.Description), Picture: hook.Value(b.Picture), Metadata: string(b.Metadata),
	}
	if err := a.opts.Hook.Check(ctx, who, hook.Text{Action: hook.Describe, Conversation: in.id(), Shown: shown}); err != nil {
		return nil, err
	}
	to := actions.Settings{Title: b.Title, Description: b.Description, Picture: b.Picture, Timer: b.Timer, Encrypt: b.Encrypted != nil}
	if b.Metadata != "" {
		to.Metadata = new(string(b.Metadata))
	}
	if b.Policy != nil {
		to.Policy = new(b.Policy.bits())
	}
	return done(a.replacePicture(ctx, who, in.id(), b.Picture, func() error { return to.Apply(ctx, a.service, who, in.id()) }))
}

type preferInput struct {
	OfConversation
	Body preferBody
}

type preferBody = struct {
	MutedUntil *time.Time `json:"muted_until,omitempty" doc:"Mute the conversation until this time. A time in the past unmutes it."`
	Unread     *bool      `json:"marked_unread,omitempty"`
	Archived   *bool      `json:"archived,omitempty"`
	Pinned     *bool      `json:"pinned,omitempty"`
}

func (a *API) prefer(ctx context.Context, who parley.Identity, in *preferInput) (*nothing, error) {
	to := actions.Preferences{MutedUntil: in.Body.MutedUntil, Unread: in.Body.Unread, Archived: in.Body.Archived, Pinned: in.Body.Pinned}
	if to.MutedUntil != nil && to.MutedUntil.Before(time.Now()) {
		to.MutedUntil = &time.Time{}
	}
	return done(to.Apply(ctx, a.service, who, in.id()))
}

type markInput struct {
	OfConversation
	Body markBody `doc:"Marks only move forward; lower values are ignored."`
}

type markBody = struct {
	Delivered uint64 `json:"delivered,omitempty" doc:"The user's devices have received every message up to this sequence number."`
	Read      uint64 `json:"read,omitempty" doc:"The user has read every message up to this sequence number."`

	Thread       uint64 `json:"thread,omitempty" doc:"Apply read only to the thread with this root."`
	TimelineOnly bool   `json:"timeline_only,omitempty" doc:"Leave the unread threads as they are."`
}

func (a *API) mark(ctx context.Context, who parley.Identity, in *markInput) (*nothing, error) {
	scope, err := in.scope()
	if err != nil {
		return nil, err
	}
	return done(a.service.Acknowledge(ctx, who, chat.Acknowledgement{
		Conversation: in.id(), Watermarks: parley.Watermarks{Delivered: parley.Seq(in.Body.Delivered), Read: parley.Seq(in.Body.Read)},
		Thread: parley.Seq(in.Body.Thread), Scope: scope,
	}))
}

type syncInput struct {
	Cursor string `query:"cursor" doc:"Cursor from the previous page or the previous sync. Omit it for a full sync."`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"200"`
}

// Changes are a page of the conversations that may have changed, newest first.
type Changes struct {
	Conversations []Conversation `json:"conversations"`
	Cursor        string         `json:"cursor" doc:"Cursor for the next page if more is true, otherwise for the next sync."`
	More          bool           `json:"more"`
	Authoritative bool           `json:"authoritative" doc:"The sync listed every conversation. Discard any cached conversation that it did not list."`
	Incarnation   string         `json:"incarnation" doc:"Changes when the store is restored from a backup. If it changes, sync again without a cursor."`
	Unavailable   bool           `json:"unavailable,omitempty" doc:"A shard did not answer, so changes may be missing. The next sync with this cursor returns them."`
}

func (a *API) sync(ctx context.Context, who parley.Identity, in *syncInput) (*content[Changes], error) {
	cursor, err := cursorOf(in.Cursor)
	if err != nil {
		return nil, err
	}
	page, err := a.syncPage(ctx, listing{Who: who, Cursor: cursor, Limit: in.Limit})
	page.States = limitToToken(ctx, page.States...)
	return answer(Changes{page.States, cursorText(page.Cursor), page.More, page.Authoritative, a.incarnation(), page.Unavailable}, err)
}

// Badge sums up what waits in all conversations but those that are muted or archived.
type Badge struct {
	Unread        uint64 `json:"unread"`
	Conversations int    `json:"conversations" doc:"Number of conversations that have unread messages or are marked as unread."`
	Mentions      int    `json:"mentions" doc:"Number of unread mentions across all conversations."`
	Threads       int    `json:"threads,omitempty" doc:"Number of followed threads with unread replies."`
	Total         uint64 `json:"total" required:"false" doc:"Unread messages plus the unread replies of those threads: the number for an icon."`
	UnreadBlocked uint64 `json:"unread_blocked,omitempty" doc:"Number of unread messages whose authors the user has blocked. The total leaves them out."`
}

func (a *API) badge(ctx context.Context, who parley.Identity, _ *struct{}) (*content[Badge], error) {
	return answer(a.totalBadge(ctx, who))
}

package rest

import (
	"context"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/search"
)

func (a *API) registerSearch() {
	const pages = "Each request scans a part of the history, so a page can be short or empty before the end. " +
		"Messages are newest first. A search of a whole tenant keeps that order only within each conversation."
	mine := toCaller.get("/search/messages", "search-messages", "Search the user's messages")
	mine.Description = pages
	forUsers(a, mine, func(ctx context.Context, who parley.Identity, in *SearchParameters) (*content[SearchPage], error) {
		return a.search(ctx, search.Query{By: who}, in)
	})
	all := anyShard.get("/admin/search/messages", "admin-search-messages", "Search the messages of a user, a conversation or the tenant")
	all.Description = pages + " On behalf of a user, use search-user-messages, which cannot search more if the user is missing."
	forOperators(a, all, auth.ScopeRead, a.adminSearch)
	theirs := toUser.get("/admin/users/{user}/search/messages", "search-user-messages", "Search the messages that one user can read")
	theirs.Description = pages
	forOperators(a, theirs, auth.ScopeRead, a.userSearch)
}

// SearchParameters are the query and the filters of a message search.
type SearchParameters struct {
	Query        string    `query:"q" required:"true" maxLength:"1024" doc:"Every part must occur in the text, caption or file names, whatever the case and accents. Spaces separate the parts, except within double quotes." example:"lunch"`
	Conversation string    `query:"conversation" maxLength:"137" doc:"Search only this conversation: its ID, or external: followed by its external ID."`
	Sender       string    `query:"sender" maxLength:"128" doc:"Return only this user's messages."`
	Kind         string    `query:"kind" enum:"text,image,video,audio,document" doc:"Return only messages of this kind."`
	Since        time.Time `query:"since" doc:"Return only messages sent at this time or later."`
	Until        time.Time `query:"until" doc:"Return only messages sent before this time."`
	Archive      bool      `query:"archive" doc:"Also read messages in the archive tier, which is slower."`
	Cursor       string    `query:"cursor" doc:"Cursor from the previous page of the same search. Omit it for the first page."`
	Limit        int       `query:"limit" minimum:"1" maximum:"100" default:"20"`
}

type adminSearchInput struct {
	SearchParameters
	User string `query:"user" maxLength:"128" doc:"Search only what this user can read."`
}

type userSearchInput struct {
	OfUser
	SearchParameters
}

// SearchPage has the messages that one request has found.
type SearchPage struct {
	Messages    []FoundMessage `json:"messages"`
	Cursor      string         `json:"cursor,omitempty" doc:"Cursor for the next page. Absent on the last page."`
	Encrypted   []string       `json:"encrypted,omitempty" doc:"IDs of conversations whose encrypted messages were not searched."`
	Archived    bool           `json:"archived,omitempty" doc:"Messages in the archive tier were not searched."`
	Unavailable bool           `json:"unavailable,omitempty" doc:"Some messages were left out, because a shard did not answer."`
}

// FoundMessage is a message that matches a search.
type FoundMessage struct {
	Conversation string `json:"conversation" format:"uuid"`
	Message
	Match SearchMatch `json:"match"`
}

// SearchMatch says where a query occurs in a message.
type SearchMatch struct {
	Text   string   `json:"text" doc:"What was searched: the text, or the caption and the file names, one on each line."`
	Ranges []uint32 `json:"ranges" doc:"The start and the end of each match in text, in UTF-16 code units."`
}

func (a *API) adminSearch(ctx context.Context, tenant parley.TenantID, in *adminSearchInput) (_ *content[SearchPage], err error) {
	q := search.Query{By: a.admin(tenant).Identity(), Backend: true}
	if in.User != "" {
		q.By, err = a.known(tenant, in.User)
		if err != nil {
			return nil, err
		}
	}
	return a.search(ctx, q, &in.SearchParameters)
}

func (a *API) userSearch(ctx context.Context, tenant parley.TenantID, in *userSearchInput) (*content[SearchPage], error) {
	who, err := a.known(tenant, in.User)
	if err != nil {
		return nil, err
	}
	return a.search(ctx, search.Query{By: who, Backend: true}, &in.SearchParameters)
}

func (a *API) search(ctx context.Context, q search.Query, in *SearchParameters) (_ *content[SearchPage], err error) {
	q.Text, q.Since, q.Until, q.Archive, q.Limit = in.Query, in.Since.UTC(), in.Until.UTC(), in.Archive, in.Limit
	for k := parley.KindText; k <= parley.KindDocument; k++ {
		if k.String() == in.Kind {
			q.Kind = k
		}
	}
	q.Cursor, err = cursorOf(in.Cursor)
	if err == nil && in.Conversation != "" {
		q.Conversation, err = a.conversationAt(ctx, q.By, in.Conversation)
	}
	switch {
	case err != nil || in.Sender == "":
	case q.Backend: // a hold keeps the messages of a user who is being erased
		var sender parley.Identity
		sender, err = chat.FindUser(a.service, q.By.Tenant, in.Sender)
		q.Sender = sender.User
	default:
		q.Sender, err = actions.User(a.service, q.By.Tenant, in.Sender)
	}
	if err != nil {
		return nil, err
	}
	page, err := search.Messages(ctx, a.service, q)
	out := SearchPage{
		Messages:    make([]FoundMessage, len(page.Hits)),
		Cursor:      cursorText(page.Cursor),
		Archived:    page.Archived,
		Unavailable: page.Unavailable,
	}
	for i := range page.Hits {
		hit := &page.Hits[i]
		out.Messages[i] = FoundMessage{hit.Message.Conversation.String(), a.message(&hit.Message), SearchMatch{hit.Text, hit.Ranges}}
		if q.Backend && !q.By.User.IsZero() {
			out.Messages[i].hideOwnVote(hit.Message.Conversation)
		}
	}
	for _, c := range page.Encrypted {
		out.Encrypted = append(out.Encrypted, c.String())
	}
	return answer(out, err)
}

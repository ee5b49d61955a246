package rest

import (
	"context"
	"errors"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerAdminSending() {
	const (
		conversation = "/admin/conversations/{conversation}"
		member       = conversation + "/members/{user}"
		reaction     = conversation + "/messages/{seq}/reactions/{user}"
	)
	send := toConversation.post(conversation+"/send", "post-message", "Send one message or notice")
	send.Description = "Unlike send-as, it answers with an error status if the message was not stored."
	forOperators(a, send, auth.ScopeMessages, a.postMessage)
	upload := toConversation.post(conversation+"/media", "upload-as", "Start an attachment upload in a user's name")
	upload.Description = "Returns a signed URL. Upload the file to it with PUT. The user's daily quota does not apply."
	forOperators(a, upload, auth.ScopeMessages, a.uploadAs)
	forOperators(a, toConversation.get(conversation+"/media/{media}", "download-any-media", "Download the attachment of any message"),
		auth.ScopeRead, func(ctx context.Context, tenant parley.TenantID, in *downloadInput) (*content[Ticket], error) {
			return a.download(ctx, parley.Identity{Tenant: tenant}, in)
		})
	asMember(a, toConversation.put(reaction, "react-as", "Set a member's reaction"),
		func(ctx context.Context, who parley.Identity, in *reactAsInput) (*nothing, error) {
			return done(a.service.React(ctx, who, in.id(), parley.Seq(in.Seq), in.Body.Emoji))
		})
	asMember(a, toConversation.delete(reaction, "unreact-as", "Remove a member's reaction"),
		func(ctx context.Context, who parley.Identity, in *unreactAsInput) (*nothing, error) {
			return a.unreact(ctx, who, &in.OfMessage)
		})
	asMember(a, toConversation.put(member+"/marks", "mark-as", "Mark messages as delivered or read for a member"),
		func(ctx context.Context, who parley.Identity, in *markAsInput) (*nothing, error) {
			return a.mark(ctx, who, &markInput{in.OfConversation, in.Body})
		})
	asMember(a, toConversation.patch(member+"/preferences", "prefer-as", "Mute, archive or pin a conversation for a member"),
		func(ctx context.Context, who parley.Identity, in *preferAsInput) (*nothing, error) {
			return a.prefer(ctx, who, &preferInput{in.OfConversation, in.Body})
		})
}

type (
	reactAsInput struct {
		OfMessage
		OfUser
		Body reactBody
	}
	unreactAsInput struct {
		OfMessage
		OfUser
	}
	markAsInput struct {
		OfConversation
		OfUser
		Body markBody
	}
	preferAsInput struct {
		OfConversation
		OfUser
		Body preferBody
	}
)

func (in OfUser) subject() string { return in.User }

// asMember registers a handler that acts in the name of the user in the path.
func asMember[I interface{ subject() string }](a *API, op huma.Operation, f func(context.Context, parley.Identity, *I) (*nothing, error)) {
	forOperators(a, op, auth.ScopeMessages, func(ctx context.Context, tenant parley.TenantID, in *I) (*nothing, error) {
		who, err := a.known(tenant, (*in).subject())
		if err != nil {
			return nil, err
		}
		return f(ctx, who, in)
	})
}

// userFor returns a user who need not be a member. It creates them only if the conversation exists.
func (a *API) userFor(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, subject string) (parley.Identity, error) {
	who, err := a.known(tenant, subject)
	if !errors.Is(err, parley.UnknownUser) {
		return who, err
	}
	if _, err := a.service.Inspect(ctx, tenant, c); err != nil {
		return who, err
	}
	who, err = a.enter(ctx, tenant, subject)
	if errors.Is(err, parley.Revoked) {
		err = fmt.Errorf("%w: the user is being erased", parley.UnknownUser)
	}
	return who, err
}

type postMessageInput struct {
	OfConversation
	Key  string `header:"Idempotency-Key" maxLength:"128" doc:"Idempotency key, as in send-message."`
	Body struct {
		From   string `json:"from" minLength:"1" maxLength:"128" doc:"The author: a member, or for a notice any user, who is created if they are new." example:"shop"`
		Notice bool   `json:"notice,omitempty" doc:"Send a notice, which needs no membership and passes a freeze."`
		Silent bool   `json:"silent,omitempty" doc:"Send no notification. The message still counts as unread."`
		Draft
	}
}

func (a *API) postMessage(ctx context.Context, tenant parley.TenantID, in *postMessageInput) (*content[Sent], error) {
	b, c := &in.Body, in.id()
	from, err := a.known(tenant, b.From)
	if b.Notice {
		from, err = a.userFor(ctx, tenant, c, b.From)
	}
	if err != nil {
		return nil, err
	}
	l := letter{from: from, backend: true}
	l.draft, l.err = a.draft(tenant, c, &b.Draft)
	if l.err != nil && !errors.Is(l.err, parley.UnknownUser) { // with that, it may be a repeat
		return nil, l.err
	}
	if len(l.draft.Body) == 0 && len(l.draft.Media) == 0 && l.draft.Card == "" {
		return nil, fmt.Errorf("%w: the message is empty; set text or data", parley.BadRequest)
	}
	l.draft.Notice, l.draft.Silent = b.Notice, b.Silent
	if in.Key != "" {
		l.key = newKeyID(in.Key, fmt.Append(nil, "post-message", b.Notice), from.User[:], c[:])
	}
	if l.err == nil {
		l.receipt, l.err = a.outboxes.send(ctx, l)
	}
	a.recognise(ctx, &l)
	a.recogniseUploads(ctx, &l)
	if errors.Is(l.err, parley.NotMember) && !b.Notice {
		return nil, fmt.Errorf("%w: the conversation does not exist, or %q is not a member; a notice needs no membership", l.err, b.From)
	}
	return answer(Sent{uint64(l.receipt.Seq), l.receipt.At, parley.MessageIDOf(c, l.receipt.Seq).String()}, explainSend(&l.draft, l.err))
}

type uploadAsInput struct {
	OfConversation
	Body struct {
		From string `json:"from" minLength:"1" maxLength:"128" doc:"The author of the message that will have the file." example:"shop"`
		Upload
	}
}

func (a *API) uploadAs(ctx context.Context, tenant parley.TenantID, in *uploadAsInput) (*content[Ticket], error) {
	from, err := a.userFor(ctx, tenant, in.id(), in.Body.From)
	if err != nil {
		return nil, err
	}
	return a.uploadFor(ctx, parley.Identity{Tenant: tenant}, from.User, in.id(), &in.Body.Upload)
}

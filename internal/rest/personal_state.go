package rest

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

// registerPersonalState adds the routes that store what an export has, and otherwise only a user can set. They are not
// fields of older routes, so that an older server refuses them instead of dropping a restriction.
func (a *API) registerPersonalState() {
	const conversation = "/admin/conversations/{conversation}"
	privacy := toUser.put("/admin/users/{user}/privacy", "set-privacy-as", "Change a user's privacy settings, and block or unblock others")
	forOperators(a, privacy, auth.ScopeTokens, a.setPrivacyAs) // no other scope can lift a user's protection
	hide := toConversation.put(conversation+"/members/{user}/hidden", "hide-as", "Delete messages only for a member")
	hide.Description = "The member must have read them. This cannot be undone. It also works for " +
		"a channel's follower, whose devices may keep the messages that they have already loaded."
	asMember(a, hide, a.hideAs)
	totals := toConversation.put(conversation+"/messages/{seq}/totals", "import-poll-totals", "Raise the totals of an open poll")
	totals.Description = "For votes that were cast in another system. The numbers include the votes that the poll has, and none falls. " +
		"Unless voters rises, nothing changes."
	forOperators(a, totals, auth.ScopeMessages, func(ctx context.Context, tenant parley.TenantID, in *totalsInput) (*nothing, error) {
		return done(a.admin(tenant).RaiseTotals(ctx, in.id(), parley.Seq(in.Seq), in.Body.Voters, in.Body.Totals))
	})
}

type totalsInput struct {
	OfMessage
	Body PollTotals
}

type privacyAsInput struct {
	OfUser
	Body struct {
		LastSeenTo string   `json:"last_seen_to,omitempty" enum:"shared,everybody,nobody"`
		HideReads  *bool    `json:"hide_reads,omitempty"`
		Block      []string `json:"block,omitempty" maxItems:"100"`
		Unblock    []string `json:"unblock,omitempty" maxItems:"100"`
	}
}

func (a *API) setPrivacyAs(ctx context.Context, tenant parley.TenantID, in *privacyAsInput) (*nothing, error) {
	who, err := a.known(tenant, in.subject())
	if err != nil {
		return nil, err
	}
	change := chat.ProfileChange{HideReads: in.Body.HideReads}
	if to := slices.Index(audiences, in.Body.LastSeenTo); to >= 0 {
		change.LastSeenTo = new(parley.Privacy(to))
	}
	if change != (chat.ProfileChange{}) {
		if _, err := a.sessions.SetProfile(ctx, who, change); err != nil {
			return nil, err
		}
	}
	for i, other := range slices.Concat(in.Body.Block, in.Body.Unblock) {
		if _, err := a.setBlock(ctx, who, other, i < len(in.Body.Block)); err != nil {
			return nil, err
		}
	}
	return done(nil)
}

type hideAsInput struct {
	OfConversation
	OfUser
	Body struct {
		Messages    []SeqRange `json:"messages,omitempty" maxItems:"100" doc:"Each range needs an end."`
		ConcealRead bool       `json:"conceal_read,omitempty" doc:"In a direct conversation, hide the member's read position from the peer until it rises."`
	}
}

func (a *API) hideAs(ctx context.Context, who parley.Identity, in *hideAsInput) (*nothing, error) {
	if len(in.Body.Messages) == 0 && !in.Body.ConcealRead {
		return nil, fmt.Errorf("%w: nothing to hide; set messages or conceal_read", parley.BadRequest)
	}
	for i, r := range in.Body.Messages {
		if r.To < r.From {
			return nil, fmt.Errorf("%w: messages[%d] is from %d to %d; to must be at least from", parley.BadRequest, i, r.From, r.To)
		}
	}
	for _, r := range in.Body.Messages {
		hidden := parley.SeqRange{From: parley.Seq(r.From), To: parley.Seq(r.To)}
		if err := a.service.ImportHidden(ctx, who, in.id(), hidden); err != nil {
			return nil, err
		}
	}
	if in.Body.ConcealRead {
		return done(a.service.ConcealRead(ctx, who, in.id()))
	}
	return done(nil)
}

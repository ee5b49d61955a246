package directnotes

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/media/userfile"
)

// channel names the two ends of direct notes.
type channel struct {
	Conversation   parley.ConversationID
	Member, Former parley.UserID
	// Seq is set for a new request. The member must be able to read that message, and the former member must be its author.
	Seq parley.Seq
}

func channelOf(to parley.UserID, n userfile.Note) channel {
	if n.IsRequest() {
		return channel{Conversation: n.Conversation, Member: n.From, Former: to}
	}
	return channel{Conversation: n.Conversation, Member: to, Former: n.From}
}

// permitted reports whether notes may pass now. It gives no reason, because that could reveal a block, a ban or the members.
func (r *Relay) permitted(ctx context.Context, c channel) (bool, error) {
	users, err := r.directory.Get(ctx, c.Member, c.Former)
	if err != nil {
		return false, err
	}
	member, former := &users[0], &users[1]
	switch {
	case !member.Current || !former.Current:
		return false, fmt.Errorf("%w: the home shard of a user does not answer", parley.Unavailable)
	case member.Subject == "" || member.Retired || former.Subject == "" || former.Retired:
		return false, nil
	case member.HasBlocked(c.Former) || former.HasBlocked(c.Member):
		return false, nil
	}
	at := r.service.Engine().Partition(member.Tenant, c.Conversation)
	return callAt(ctx, r.service, at, permitCall, r.permitHere, permitRequest{c, member.Tenant})
}

type permitRequest struct {
	Channel channel
	Tenant  parley.TenantID
}

// permitHere is the part of permitted that the conversation's shard decides.
func (r *Relay) permitHere(ctx context.Context, q permitRequest) (bool, error) {
	ok, err := r.checkConversation(ctx, q.Tenant, q.Channel)
	for _, refusal := range []parley.Code{parley.NotMember, parley.NotAllowed, parley.BadRequest, parley.UnknownUser} {
		if errors.Is(err, refusal) {
			return false, nil
		}
	}
	return ok, err
}

func (r *Relay) checkConversation(ctx context.Context, tenant parley.TenantID, c channel) (bool, error) {
	member := parley.Identity{Tenant: tenant, User: c.Member}
	belongs, err := chat.Groups{Service: r.service}.Members(ctx, member, c.Conversation, []parley.UserID{c.Former})
	if err != nil || belongs[0] {
		return false, err
	}
	banned, err := chat.Admin{Service: r.service, Tenant: tenant}.Bans(ctx, c.Conversation)
	if err != nil || slices.Contains(banned, c.Former) {
		return false, err
	}
	if c.Seq == 0 {
		return true, nil
	}
	page, err := r.service.History(ctx, member, c.Conversation, parley.SeqRange{From: c.Seq, To: c.Seq}, false)
	if err != nil || len(page.Items) != 1 {
		return false, err
	}
	m := &page.Items[0].Message
	return m.Seq == c.Seq && m.From == c.Former && m.Kind == parley.KindCiphertext, nil
}

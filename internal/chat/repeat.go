package chat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
)

// Apply recognises a repeated request before it validates it. The checks before the log cannot: they
// see users who were erased since, attachments that were deleted, and roles that have changed. So
// their refusals are checked against what is stored, which costs a valid request nothing.

// Mentioned is Service.Users for the mentions of a send. With parley.UnknownUser it still returns
// the users, with zero for the unknown ones, for Screen.FirstReceipt.
func (d Directory) Mentioned(ctx context.Context, tenant parley.TenantID, subjects []string) ([]parley.UserID, error) {
	if err := CheckExtras(len(subjects), 0); err != nil {
		return nil, err
	}
	users, err := d.Find(ctx, tenant, subjects...)
	if i := slices.Index(users, parley.UserID{}); err == nil && i >= 0 {
		err = fmt.Errorf("%w: %.128q", parley.UnknownUser, subjects[i])
	}
	return users, err
}

// FirstReceipt returns the receipt of a refused send if the same message is stored under its stream
// and number. Otherwise it returns the refusal, or a retryable error if it cannot tell.
func (x Screen) FirstReceipt(ctx context.Context, from parley.Identity, d *parley.Draft, refusal error) (parley.Receipt, error) {
	switch code, _ := errors.AsType[parley.Code](refusal); {
	case mutant.On(mutant.RepeatRefusedAsInvalid):
		return parley.Receipt{}, refusal
	case code == parley.NumberReused && len(d.Mentions) > 0: // an erased user's name may have a new user
	case code == parley.NumberReused && d.Card != "": // it may be stored without its link preview
	case code == parley.Encrypted && d.Notice:
	case !slices.Contains([]parley.Code{parley.UnknownUser, parley.NoMedia, parley.NotAllowed, parley.Blocked, parley.TooLarge,
		parley.Unsupported, parley.Frozen, parley.Silenced}, code):
		return parley.Receipt{}, refusal
	}
	s, used := x.service, false
	err := s.lookUser(ctx, from, d.Conversation, func(rows userRows) {
		if last, _ := rows.row.Notices(); d.Notice {
			used = last != 0
		} else if m := rows.author(); !m.None() { // also a former member, or the refusal would hide that it is stored
			r := m.Streams().Decide(d.Stream, d.Number, 0)
			used = r.Repeat || r.Code == parley.NumberReused || r.Code == parley.ResendUnknown
		}
	})
	if err != nil {
		return parley.Receipt{}, err
	} else if !used {
		return parley.Receipt{}, refusal
	}
	first, err := s.Repeated(ctx, from, d, false, 0)
	if errors.Is(err, parley.NumberReused) || errors.Is(err, parley.ResendUnknown) {
		err = refusal
	}
	return first, err
}

// withErasedMentions returns a draft with the mentions of the stored message, if the two differ
// only where that mentions users who were erased since. Otherwise it returns d.
func (s *Service) withErasedMentions(ctx context.Context, d *parley.Draft, first *parley.Message) (*parley.Draft, error) {
	if len(d.Mentions) != len(first.Mentions) || slices.Equal(d.Mentions, first.Mentions) {
		return d, nil
	}
	users, err := DirectoryOf(s).Get(ctx, first.Mentions...)
	if err != nil {
		return nil, err
	}
	for i, u := range users {
		if u.ID != d.Mentions[i] && u.Subject != "" && !u.Retired {
			return d, nil
		}
	}
	same := *d
	same.Mentions = first.Mentions
	return &same, nil
}

// FirstCreation returns the conversation that has the key or external ID of a creation whose
// members are unknown. If there is none, it returns the refusal.
func (x Screen) FirstCreation(ctx context.Context, by parley.Identity, n Creation, refusal error) (parley.ConversationID, error) {
	unkeyed := n.Key == "" && n.ExternalID == ""
	if !errors.Is(refusal, parley.UnknownUser) || n.Kind != parley.Group || unkeyed || n.check(x.service, by) != nil {
		return parley.ConversationID{}, refusal
	}
	if id, err := findDerived(ctx, x.service, by.Tenant, n.groupID(by)); !errors.Is(err, parley.NotMember) && !id.IsChannel() {
		return id, err
	}
	return parley.ConversationID{}, refusal
}

// repeatsEdit reports whether a body is that of the message's latest edit. An edit that confirms the text of a failed reply is new.
func (f *found) repeatsEdit(body []byte) bool {
	return f.edit != 0 && !f.Deleted && bytes.Equal(f.Body, body) && (!f.Failed || len(body) == 0)
}

// Package actions has the operations that the WebSocket and the REST API share, and that take more than one
// call of package chat. Each of the two only translates its request and its reply.
package actions

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// User returns the user with a subject.
func User(s *chat.Service, tenant parley.TenantID, subject string) (parley.UserID, error) {
	users, err := s.Users(tenant, []string{subject})
	if err != nil {
		return parley.UserID{}, err
	}
	return users[0], nil
}

// Create creates a conversation. It sets n.Users to the peer of a direct conversation, or the members of a group.
func Create(
	ctx context.Context, s *chat.Service, who parley.Identity, n chat.Creation, peer string, members []string,
) (c parley.ConversationID, err error) {
	switch direct := n.Kind == parley.Direct; {
	case direct && n.Title != "", !direct && peer != "", n.Kind != parley.Group && len(members) > 0:
		return c, fmt.Errorf("%w: set peer for a direct conversation, title and members for a group, or title for a channel",
			parley.BadRequest)
	case direct:
		members = []string{peer}
	}
	n.Users, err = s.Users(who.Tenant, members)
	if err != nil {
		return chat.NewScreen(s).FirstCreation(ctx, who, n, err)
	}
	return chat.Create(ctx, s, who, n)
}

// Add adds members or followers. With shareHistory, they can read the earlier messages.
func Add(
	ctx context.Context, s *chat.Service, who parley.Identity, c parley.ConversationID, users []parley.UserID, shareHistory bool,
) error {
	switch {
	case shareHistory && !c.IsChannel():
		return chat.AddWithHistory(ctx, s, who, c, users...)
	case who.User.IsZero():
		return chat.Admin{Service: s, Tenant: who.Tenant}.Add(ctx, c, users...)
	}
	return s.Add(ctx, who, c, users...)
}

// Settings is a change to what all members see of a conversation. Nil fields stay as they are.
type Settings struct {
	Title, Description, Picture, Metadata *string
	Policy                                *parley.Policy
	Timer                                 *uint32 // seconds
	Encrypt                               bool
}

// Apply makes the changes in order. An error stops it, and the earlier changes stay.
func (to Settings) Apply(ctx context.Context, s *chat.Service, who parley.Identity, c parley.ConversationID) (err error) {
	if to.Timer != nil {
		err = s.CheckDeletes(who)
	}
	if err == nil && to.Title != nil {
		err = s.Rename(ctx, who, c, *to.Title)
	}
	if err == nil && to.Description != nil {
		err = s.Describe(ctx, who, c, *to.Description)
	}
	if err == nil && to.Picture != nil {
		err = s.SetPicture(ctx, who, c, *to.Picture)
	}
	if err == nil && to.Metadata != nil {
		err = chat.SetMetadata(ctx, s, who, c, *to.Metadata)
	}
	if err == nil && to.Policy != nil {
		err = s.Govern(ctx, who, c, *to.Policy)
	}
	if err == nil && to.Timer != nil {
		err = s.SetTimer(ctx, who, c, time.Duration(*to.Timer)*time.Second)
	}
	if err == nil && to.Encrypt {
		err = chat.Groups{Service: s}.Encrypt(ctx, who, c)
	}
	return err
}

// Preferences is a change to what only one member sees of a conversation. Nil fields stay as they are.
type Preferences struct {
	MutedUntil               *time.Time // the zero time unmutes
	Unread, Archived, Pinned *bool
}

// Apply makes the changes in order. An error stops it, and the earlier changes stay.
func (to Preferences) Apply(ctx context.Context, s *chat.Service, who parley.Identity, c parley.ConversationID) (err error) {
	if to.MutedUntil != nil {
		err = s.Mute(ctx, who, c, *to.MutedUntil)
	}
	if err == nil && to.Unread != nil {
		err = s.MarkUnread(ctx, who, c, *to.Unread)
	}
	if err == nil && to.Archived != nil {
		err = s.Archive(ctx, who, c, *to.Archived)
	}
	if err == nil && to.Pinned != nil {
		err = s.Pin(ctx, who, c, *to.Pinned)
	}
	return err
}

// EditedBody returns a copy of the new body in an edit, which has either text or data.
func EditedBody(text string, data []byte) ([]byte, error) {
	if text != "" && len(data) > 0 {
		return nil, fmt.Errorf("%w: a text message must not have data", parley.BadRequest)
	}
	return append([]byte(text), data...), nil
}

// OpenRange returns a range in which an end of 0 means no end.
func OpenRange(from, to uint64) parley.SeqRange {
	if to == 0 {
		to = ^uint64(0)
	}
	return parley.SeqRange{From: parley.Seq(from), To: parley.Seq(to)}
}

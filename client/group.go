package client

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// GroupChange changes what is not nil.
type GroupChange struct {
	Description *string // up to 2,000 characters
	Picture     *string // a reference of up to 512 bytes; empty for none
	Policy      *parley.Policy
	Metadata    *string // a JSON object of up to parley.MetadataMax bytes; empty for none

	// Encrypt turns on end-to-end encryption, permanently, in a group or a direct conversation.
	// It needs Options.Encryption. The conversation's drafts, edits, reactions and uploads wait
	// until Describe returns. If it fails and encryption is off, they are sent unencrypted.
	Encrypt bool
}

// Describe changes what a group or channel says of itself, and the policy of a group.
func (c *Client) Describe(ctx context.Context, id parley.ConversationID, change GroupChange) error {
	q := &wire.Describe{Conversation: id[:], Description: change.Description, Picture: change.Picture, Metadata: change.Metadata}
	if err := checkMetadata(q.GetMetadata()); err != nil {
		return err
	}
	if change.Policy != nil {
		q.Policy = wirePolicy(*change.Policy)
	}
	if change.Encrypt {
		_, err := c.encrypt(ctx, q)
		return err
	}
	return c.done(ctx, &wire.Request{Describe: q}, true)
}

// SetTimer has messages of a conversation disappear for everybody so long after they were
// sent, an hour at least and a year at most; 0 ends that. It holds for those that are sent
// from now on.
func (c *Client) SetTimer(ctx context.Context, id parley.ConversationID, d time.Duration) error {
	if d < 0 || d > math.MaxUint32*time.Second {
		return fmt.Errorf("client: timer is %v, must be 0 or between an hour and a year: %w", d, parley.BadRequest)
	}
	seconds := uint32((d + time.Second - 1) / time.Second) // less than one is refused, and not for ever
	return c.done(ctx, &wire.Request{Describe: &wire.Describe{Conversation: id[:], Timer: &seconds}}, true)
}

// Description asks what a group or channel says of itself.
func (c *Client) Description(ctx context.Context, id parley.ConversationID) (text string, err error) {
	err = c.call(ctx, &wire.Request{State: &wire.GetState{Conversation: id[:]}}, true, func(m *wire.ServerMessage) {
		if m.State != nil {
			text = strings.Clone(m.State.Description)
		}
	})
	return text, err
}

// CreateChannel makes a channel, in which those with a role send, and others follow who
// were added or came by an invitation. See Create.
func (c *Client) CreateChannel(ctx context.Context, title string) (Conversation, error) {
	return c.Create(ctx, NewConversation{Title: title, Channel: true})
}

// Invitation lets strangers join a group, or follow a channel.
type Invitation struct {
	Code    string    // what they come with; it can stand in a URL
	Expires time.Time // zero for never
	Left    int       // how many may still come by it; 0 for any number
	By      string
}

// Invite makes a code by which so many may join until a time; 0 and the zero time are no
// bounds. After ErrInterrupted it may be there; see Invitations.
func (c *Client) Invite(ctx context.Context, id parley.ConversationID, expires time.Time, uses int) (Invitation, error) {
	if uses < 0 || int64(uses) > math.MaxUint32 {
		return Invitation{}, fmt.Errorf("client: invitation uses is %d, must be between 0 and %d: %w", uses, uint32(math.MaxUint32), parley.BadRequest)
	}
	q := &wire.Invite{Conversation: id[:], Uses: uint32(uses)}
	if !expires.IsZero() {
		q.Expires = max(microsOf(expires), 1) // 0 would never expire
	}
	list, err := c.invitations(ctx, &wire.Request{Invite: q}, false)
	if err != nil || len(list) == 0 {
		return Invitation{}, err
	}
	return list[0], nil
}

// Invitations lists the codes of a conversation, for those who may make some.
func (c *Client) Invitations(ctx context.Context, id parley.ConversationID) ([]Invitation, error) {
	return c.invitations(ctx, &wire.Request{Invites: &wire.ListInvites{Conversation: id[:]}}, true)
}

func (c *Client) invitations(ctx context.Context, q *wire.Request, repeat bool) (list []Invitation, err error) {
	err = c.call(ctx, q, repeat, func(m *wire.ServerMessage) {
		if m.Invites == nil {
			return
		}
		for _, w := range m.Invites.Invites {
			list = append(list, Invitation{Code: strings.Clone(w.Code), Expires: timeOf(w.Expires), Left: int(w.Left), By: strings.Clone(w.By)})
		}
	})
	return list, err
}

// TakeBackInvitation ends a code. One that is not there any more is no error.
func (c *Client) TakeBackInvitation(ctx context.Context, code string) error {
	return c.done(ctx, &wire.Request{TakeBackInvite: &wire.TakeBackInvite{Code: code}}, true)
}

// Invited is what a code leads to.
type Invited struct {
	Conversation parley.ConversationID
	Kind         parley.ConversationKind
	Title        string
	Description  string
	Picture      string
	Members      int
}

// LookAtInvitation asks where a code leads to. One that is over is parley.BadInvite.
func (c *Client) LookAtInvitation(ctx context.Context, code string) (to Invited, err error) {
	err = c.call(ctx, &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: code}}, true, func(m *wire.ServerMessage) {
		if w := m.Invited; w != nil {
			to = Invited{
				Kind: parley.ConversationKind(w.Kind), Title: strings.Clone(w.Title),
				Description: strings.Clone(w.Description), Picture: strings.Clone(w.Picture), Members: int(w.Members),
			}
			to.Conversation, _ = conversationOf(w.Conversation)
		}
	})
	return to, err
}

// Join makes the user a member by a code, or has him follow a channel.
func (c *Client) Join(ctx context.Context, code string) (Conversation, error) {
	return c.create(ctx, &wire.Request{Join: &wire.Join{Code: code}})
}

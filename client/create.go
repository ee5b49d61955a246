package client

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// NewConversation describes a conversation to create: a direct one if Peer is set, a channel
// if Channel is set, and otherwise a group.
type NewConversation struct {
	Peer    string
	Title   string   // up to 200 characters
	Members []string // of a group, besides the user
	Channel bool

	// OpenHistory lets members who join a group later read its earlier messages.
	OpenHistory bool

	// Encrypted turns on end-to-end encryption, also if the conversation exists. It needs
	// Options.Encryption, and is not available for channels. If Create fails, the conversation
	// may exist without encryption: call Create again with the same Peer or Key.
	Encrypted bool

	// Metadata is the application's JSON object of at most parley.MetadataMax bytes. It is
	// ignored if the conversation exists.
	Metadata string

	// Key is an idempotency key of up to 128 bytes: the same user and key get the same group
	// or channel. The default is random and covers the retries of one call. Set it to repeat a
	// call safely after its context has ended or the program has restarted.
	Key string
}

// Create creates a conversation, or returns the one that exists for the peer or key. If the
// reply is lost, it retries until the context is done.
func (c *Client) Create(ctx context.Context, n NewConversation) (Conversation, error) {
	if err := checkMetadata(n.Metadata); err != nil {
		return Conversation{}, err
	}
	if n.Encrypted && n.Channel {
		return Conversation{}, fmt.Errorf("client: a channel cannot be encrypted: %w", parley.BadRequest)
	}
	if n.Encrypted && c.layer == nil {
		return Conversation{}, errCannotEncrypt
	}
	if n.Key == "" && n.Peer == "" {
		n.Key = rand.Text()
	}
	v, err := c.create(ctx, &wire.Request{Create: &wire.Create{
		Peer: n.Peer, Title: n.Title, Members: n.Members, Channel: n.Channel, Key: n.Key, Metadata: n.Metadata, OpenHistory: n.OpenHistory,
	}})
	if err != nil || !n.Encrypted || v.EncryptedSince > 0 {
		return v, err
	}
	return c.encrypt(ctx, &wire.Describe{Conversation: v.ID[:]})
}

// AddMembersWithHistory is AddMembers, and lets the new members read the group's earlier messages,
// except encrypted ones. The user must be an admin who can read all of them.
func (c *Client) AddMembersWithHistory(ctx context.Context, id parley.ConversationID, users ...string) error {
	return c.done(ctx, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: id[:], Add: users, ShareHistory: true}}, false)
}

// FindConversation asks for the conversation to which the application's backend gave an
// external ID. It returns parley.NotMember if there is none or the user is not a member.
func (c *Client) FindConversation(ctx context.Context, externalID string) (Conversation, error) {
	if externalID == "" {
		return Conversation{}, fmt.Errorf("client: external ID is empty: %w", parley.BadRequest)
	}
	return c.create(ctx, &wire.Request{State: &wire.GetState{ExternalId: externalID}})
}

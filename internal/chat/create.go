package chat

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
)

// Creation describes a conversation to create.
type Creation struct {
	Kind     parley.ConversationKind
	Title    string          // of a group or channel
	Users    []parley.UserID // the peer of a direct conversation, or a group's other members
	Metadata string          // a JSON object, or empty

	// Key makes the creation of a group or channel idempotent for its creator.
	Key string

	// Backend says that the application's backend asks on behalf of the creator.
	// Without a creator, the backend itself owns the group or channel.
	Backend bool
	// ExternalID is the backend's own ID for a group or channel, unique in the tenant.
	// It also makes the creation idempotent.
	ExternalID string

	// OpenHistory starts a group with the policy parley.OpenHistory, which a channel always has.
	OpenHistory bool

	// Controls are those with which the conversation starts. Only the backend can set them, and not Frozen.
	Controls *ControlChange
}

// usersMax bounds the users named in one command.
const usersMax = 1000

var errBackendCreates = fmt.Errorf("%w: only the application's backend can create conversations", parley.NotAllowed)

// Create creates a conversation. If the same one was created before, by its two users,
// its key or its external ID, Create returns it and ignores the other fields.
func Create(ctx context.Context, s *Service, by parley.Identity, n Creation) (parley.ConversationID, error) {
	if err := n.check(s, by); err != nil {
		return parley.ConversationID{}, err
	}
	var id parley.ConversationID
	switch {
	case n.Kind == parley.Direct:
		id = parley.DirectConversation(by.Tenant, by.User, n.Users[0])
	case n.ExternalID != "" || n.Key != "":
		return n.createOnce(ctx, s, by, n.groupID(by))
	default:
		return n.createNew(ctx, s, by)
	}
	return id, n.create(ctx, s, by, id, 0)
}

// groupID returns the ID of the group with n's external ID or key.
func (n *Creation) groupID(by parley.Identity) parley.ConversationID {
	switch {
	case n.ExternalID != "":
		return derivedID('K', by.Tenant, parley.UserID{}, n.ExternalID)
	case by.User.IsZero(): // a key must not find the conversation that has it as its external ID
		return derivedID('B', by.Tenant, by.User, n.Key)
	case n.Backend: // a user must not be able to take the backend's key
		return derivedID('K', by.Tenant, by.User, n.Key)
	}
	return derivedID('k', by.Tenant, by.User, n.Key)
}

// createNew creates a group or channel with a random ID, on this shard if the one that it
// draws is down.
func (n *Creation) createNew(ctx context.Context, s *Service, by parley.Identity) (parley.ConversationID, error) {
	id := withKind(s.randomUUID(), n.Kind)
	_, foreign := s.elsewhere(by.Tenant, id)
	err := n.create(ctx, s, by, id, 0)
	switch {
	case foreign && errors.Is(err, parley.AlreadyExists): // the call was repeated
		return id, nil
	case foreign && errors.Is(err, shard.ErrUnreachable):
		for foreign {
			id = withKind(s.randomUUID(), n.Kind)
			_, foreign = s.elsewhere(by.Tenant, id)
		}
		return id, n.create(ctx, s, by, id, 0)
	}
	return id, err
}

func (n *Creation) check(s *Service, by parley.Identity) error {
	direct := n.Kind == parley.Direct
	switch {
	case n.Kind < parley.Direct || n.Kind > parley.Channel:
		return fmt.Errorf("%w: unknown conversation kind %d", parley.BadRequest, n.Kind)
	case direct && (len(n.Users) != 1 || n.Users[0].IsZero() || n.Title != ""), n.Kind == parley.Channel && len(n.Users) > 0:
		return fmt.Errorf("%w: set peer for a direct conversation, title and members for a group, or title for a channel", parley.BadRequest)
	case direct && n.Users[0] == by.User:
		return fmt.Errorf("%w: peer is the creator; a direct conversation needs two different users", parley.BadRequest)
	case slices.Contains(n.Users, by.User):
		return fmt.Errorf("%w: members contains the creator, who becomes the owner without being listed", parley.BadRequest)
	case len(n.Users) > usersMax:
		return fmt.Errorf("%w: %d users in one request, the limit is %d", parley.GroupFull, len(n.Users), usersMax)
	case n.ExternalID != "" && direct:
		return fmt.Errorf("%w: a direct conversation cannot have an external_id, because its two users identify it; create a group",
			parley.BadRequest)
	case n.OpenHistory && direct:
		return fmt.Errorf("%w: a direct conversation cannot have open_history, because nobody can join it; create a group", parley.BadRequest)
	case direct && by.User.IsZero():
		return fmt.Errorf("%w: a direct conversation needs its two users in as and peer", parley.BadRequest)
	case n.Controls != nil && n.Controls.Frozen != nil:
		return fmt.Errorf("%w: a new conversation cannot be frozen; create it first", parley.BadRequest)
	case (by.User.IsZero() || n.Controls != nil) && !n.Backend:
		return fmt.Errorf("%w: only the application's backend can own a conversation, or create one with controls", parley.NotAllowed)
	case n.Controls != nil && n.Controls.checkLimits(n.Kind == parley.Channel) != nil:
		return n.Controls.checkLimits(n.Kind == parley.Channel)
	case n.Controls != nil && n.Controls.Public != nil && *n.Controls.Public && n.Kind != parley.Channel:
		return fmt.Errorf("%w: only a channel can be public; give a group an invitation without limits", parley.BadRequest)
	case n.ExternalID != "" && !n.Backend:
		return fmt.Errorf("%w: only the application's backend can set external_id", parley.NotAllowed)
	}
	return cmp.Or(s.checkChars("title", n.Title, rules.TitleMax), s.checkMetadata(n.Metadata),
		checkText("key", n.Key, rules.KeyMax), checkText("external_id", n.ExternalID, rules.KeyMax))
}

// derivedID returns the group ID for a key. The prefix is 'k' for users and 'K' for the backend,
// whose external IDs have the zero user.
func derivedID(prefix byte, tenant parley.TenantID, u parley.UserID, key string) parley.ConversationID {
	sum := sha256.Sum256(append(append(rules.AppendU32([]byte{prefix}, uint32(tenant)), u[:]...), key...))
	id := parley.ConversationID(sum[:16])
	id[8] = id[8]&0x3f | 0x80
	return withKind(id, parley.Group)
}

// withKind sets the UUID version that tells groups from channels.
func withKind(id parley.ConversationID, kind parley.ConversationKind) parley.ConversationID {
	id[6] = id[6]&0x0f | 0x40
	if kind == parley.Channel {
		id[6] |= 0x70
	}
	return id
}

// FindExternal returns the conversation that has an external ID, or parley.NotMember.
// It checks no permission.
func FindExternal(ctx context.Context, s *Service, tenant parley.TenantID, externalID string) (parley.ConversationID, error) {
	if err := checkText("external_id", externalID, rules.KeyMax); err != nil {
		return parley.ConversationID{}, err
	}
	id, err := findDerived(ctx, s, tenant, derivedID('K', tenant, parley.UserID{}, externalID))
	if err != nil {
		return parley.ConversationID{}, err
	}
	return id, nil
}

// exists returns parley.NotMember unless a tenant has a conversation, on any shard.
// For a deleted group or channel it returns errDeleted.
func (s *Service) exists(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) error {
	if p, foreign := s.elsewhere(tenant, c); foreign {
		return forward(ctx, s, callExists, p, conversationRequest{By: parley.Identity{Tenant: tenant}, Conversation: c})
	}
	var result error = parley.NotMember
	err := s.lookStored(ctx, tenant, c, func(row rules.Conversation) {
		if !row.Deleted() {
			result = nil
		} else if !c.IsDirect() {
			result = errDeleted
		}
	})
	return cmp.Or(err, result)
}

func (n *Creation) createOnce(
	ctx context.Context, s *Service, by parley.Identity, group parley.ConversationID,
) (parley.ConversationID, error) {
	if p, foreign := s.elsewhere(by.Tenant, group); foreign { // one shard has the lock for both kinds
		return callCreateOnce.Call(ctx, s.peers, p, createRequest{by, group, *n, 0})
	}
	// A group and a channel with the same key have different IDs, so apply cannot exclude one.
	defer s.creating.lock(ctx, group)()
	found, err := findDerived(ctx, s, by.Tenant, group)
	id := withKind(found, n.Kind)
	switch {
	case err == nil && found != id:
		return parley.ConversationID{}, fmt.Errorf("%w: the key or external_id belongs to a conversation of another kind", parley.AlreadyExists)
	case !errors.Is(err, parley.NotMember):
		return id, err
	}
	if err := n.create(ctx, s, by, id, 0); !errors.Is(err, parley.AlreadyExists) { // by a request that timed out
		return id, err
	}
	return id, nil
}

func (n *Creation) create(ctx context.Context, s *Service, by parley.Identity, id parley.ConversationID, flags uint8) error {
	if p, foreign := s.elsewhere(by.Tenant, id); foreign {
		return forward(ctx, s, callCreate, p, createRequest{by, id, *n, flags})
	}
	if s.opts.BackendCreates && !n.Backend && flags&rules.CreateDormant == 0 {
		open := false
		err := s.lookRow(ctx, by.Tenant, id, func(row rules.Conversation, _ parley.Seq) { open = !row.Dormant() })
		if errors.Is(err, parley.NotMember) || (err == nil && !open) {
			return errBackendCreates
		} else if err != nil {
			return err
		}
	}
	if n.Kind == parley.Group {
		if err := s.checkBlocks(ctx, n.Users, by.User); err != nil {
			return err
		}
	}
	if n.Backend {
		flags |= rules.CreateByBackend
	}
	if n.OpenHistory && n.Kind == parley.Group {
		flags |= rules.CreateOpenHistory
	}
	controls, err := cmp.Or(n.Controls, &ControlChange{}).encode(s, n.Kind)
	if err != nil {
		return err
	}
	if controls != nil {
		flags |= rules.CreateWithControls
	}
	body := rules.AppendCreate(nil, id, by.User, n.Kind, n.Title, distinct(n.Users))
	x := rules.CreateExtras{Flags: flags, Metadata: n.Metadata, ExternalID: n.ExternalID}
	if x != (rules.CreateExtras{}) {
		body = rules.AppendText(rules.AppendLongText(append(body, x.Flags), x.Metadata), x.ExternalID)
	}
	if controls != nil {
		body = controls.AppendTo(body)
	}
	users, create := append([]parley.UserID{by.User}, n.Users...), func() error { return s.appendTo(ctx, by, id, rules.KindCreate, body) }
	if by.User.IsZero() {
		users = n.Users
	}
	if s.shards != nil && n.Kind == parley.Direct && s.exists(ctx, by.Tenant, id) == nil { // so a block does not need the peer's home
		return s.pass(users, create)
	}
	return s.admitTo(ctx, by.Tenant, id, users, create)
}

// UsersCanCreate reports whether Options.BackendCreates lets users create conversations.
func (s *Service) UsersCanCreate() bool { return !s.opts.BackendCreates }

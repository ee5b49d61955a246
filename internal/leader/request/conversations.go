package request

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/actions"
	"github.com/parleychat/parley/internal/leader/attach"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/people"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// conversations handles the requests about conversations and their members.
type conversations struct {
	service  *chat.Service
	profiles *people.Profiles
	files    *attach.Files
}

type stateRequest struct {
	Who          parley.Identity
	Conversation parley.ConversationID
}

// stateCall returns an encoded wire.ServerMessage with a conversation's state.
var stateCall = shard.Method[stateRequest, []byte]{Name: "leader.state"}

// state returns a conversation's state, from whichever shard has it.
func (h conversations) state(ctx context.Context, who parley.Identity, c parley.ConversationID) (*wire.ServerMessage, error) {
	peers, partition := chat.PeersOf(h.service), h.service.Engine().Partition(who.Tenant, c)
	if peers.Owns(partition) {
		return h.localState(ctx, who, c)
	}
	encoded, err := stateCall.Call(ctx, peers, partition, stateRequest{who, c})
	if err != nil {
		return nil, err
	}
	m := &wire.ServerMessage{}
	return m, m.UnmarshalVT(encoded)
}

func (h conversations) serveState(ctx context.Context, q stateRequest) ([]byte, error) {
	m, err := h.localState(ctx, q.Who, q.Conversation)
	if err != nil {
		return nil, err
	}
	return m.MarshalVT()
}

func (h conversations) localState(ctx context.Context, who parley.Identity, c parley.ConversationID) (*wire.ServerMessage, error) {
	st, err := h.service.State(ctx, who, c)
	if err != nil {
		return nil, err
	}
	out, err := convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.State { return e.State(&st) })
	if err == nil && st.Kind != parley.Direct {
		out.Description, err = h.service.Description(ctx, who, c)
	}
	if err == nil && st.Mentions > 0 {
		out.MentionedIn, err = mentionedIn(ctx, h.service.Engine(), who, &st)
	}
	return &wire.ServerMessage{State: out}, err
}

// HandleState returns the state of a conversation with an ID or an external ID.
func (h conversations) HandleState(ctx context.Context, j *work.Job) (_ *wire.ServerMessage, err error) {
	q, who := j.Request.State, j.Who
	var c parley.ConversationID
	if len(q.Conversation) == 0 {
		c, err = chat.FindExternal(ctx, h.service, who.Tenant, q.ExternalId)
	} else {
		c, err = convert.ConversationID(q.Conversation)
	}
	if err != nil {
		return nil, err
	}
	return h.state(ctx, who, c)
}

func (h conversations) HandleCreate(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who := j.Request.Create, j.Who
	n := chat.Creation{Kind: convert.CreatedKind(q), Title: q.Title, Metadata: q.Metadata, Key: q.Key, OpenHistory: q.OpenHistory}
	c, err := actions.Create(ctx, h.service, who, n, q.Peer, q.Members)
	if err != nil {
		return nil, err
	}
	return h.state(ctx, who, c)
}

func (h conversations) HandleBlock(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who := j.Request.Block, j.Who
	u, err := actions.User(h.service, who.Tenant, q.User)
	if err != nil {
		return nil, err
	}
	if err := h.profiles.Block(ctx, who, u, !q.Off); err != nil {
		return nil, err
	}
	return h.state(ctx, who, parley.DirectConversation(who.Tenant, who.User, u))
}

func (h conversations) HandleMembers(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	list, err := h.service.Members(ctx, j.Who, j.Conversation)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, h.service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.Members{Members: make([]*wire.Member, len(list))}
		for i := range list {
			out.Members[i] = &wire.Member{}
			e.Member(out.Members[i], &list[i])
		}
		return &wire.ServerMessage{Members: out}
	})
}

// removeMax limits the members that one request removes, because each is a command.
const removeMax = 500

// HandleChangeMembers adds, removes, and then changes bans. An error stops it, and the earlier changes stay.
func (h conversations) HandleChangeMembers(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who, c := j.Request.ChangeMembers, j.Who, j.Conversation
	if len(q.Ban) == 0 && (q.BanUntil != 0 || q.DeleteMessages) {
		return nil, fmt.Errorf("%w: ban_until and delete_messages need a user in ban", parley.BadRequest)
	}
	if removals := len(q.Remove) + len(q.Ban) + len(q.Unban); len(q.Add)+removals == 0 || removals > removeMax {
		return nil, fmt.Errorf("%w: request adds %d members and removes %d; it must change at least one and remove at most %d",
			parley.BadRequest, len(q.Add), removals, removeMax)
	}
	if q.DeleteMessages {
		if err := h.service.CheckDeletes(who); err != nil {
			return nil, err
		}
		if err := h.service.RefuseIfHeld(ctx, who, c); err != nil {
			return nil, err
		}
	}
	added, err := h.service.Users(who.Tenant, q.Add)
	if err != nil {
		return nil, err
	}
	removed, err := h.service.Users(who.Tenant, q.Remove)
	if err != nil {
		return nil, err
	}
	if len(added) > 0 {
		if err := actions.Add(ctx, h.service, who, c, added, q.ShareHistory); err != nil {
			return nil, err
		}
	}
	for _, u := range removed {
		if err := h.service.Remove(ctx, who, c, u); err != nil {
			return nil, err
		}
	}
	return work.Done(h.changeBans(ctx, j))
}

func (h conversations) HandleSetRole(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, who := j.Request.SetRole, j.Who
	if q.Role < wire.Role_ROLE_MEMBER || q.Role > wire.Role_ROLE_OWNER {
		return nil, fmt.Errorf("%w: invalid role %d", parley.BadRequest, q.Role)
	}
	u, err := actions.User(h.service, who.Tenant, q.User)
	if err != nil {
		return nil, err
	}
	return work.Done(h.service.SetRole(ctx, who, j.Conversation, u, parley.Role(q.Role)))
}

func (h conversations) HandleRename(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	return work.Done(h.service.Rename(ctx, j.Who, j.Conversation, j.Request.Rename.Title))
}

func (h conversations) HandleDescribe(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Describe
	to := actions.Settings{Description: q.Description, Picture: q.Picture, Metadata: q.Metadata, Timer: q.Timer, Encrypt: q.Encrypt}
	if q.Policy != nil {
		to.Policy = new(convert.Policy(q.Policy))
	}
	apply := func() error { return to.Apply(ctx, h.service, j.Who, j.Conversation) }
	if q.Picture != nil {
		return work.Done(h.files.ReplaceGroupPicture(ctx, j.Who, j.Conversation, *q.Picture, apply))
	}
	return work.Done(apply())
}

func (h conversations) HandlePrefer(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.Prefer
	to := actions.Preferences{Unread: q.MarkUnread, Archived: q.Archive, Pinned: q.Pin}
	if q.MuteUntil != nil {
		to.MutedUntil = &time.Time{}
		if *q.MuteUntil > 0 {
			*to.MutedUntil = time.UnixMicro(*q.MuteUntil)
		}
	}
	if to == (actions.Preferences{}) {
		return nil, fmt.Errorf("%w: request sets no preference", parley.BadRequest)
	}
	return work.Done(to.Apply(ctx, h.service, j.Who, j.Conversation))
}

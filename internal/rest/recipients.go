package rest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
)

// A mailing names its recipients, and a name gets a new user after an erasure. So each recipient's
// home remembers to which conversation a key has led first, for as long as keys are valid.

// addressee is a recipient of a mailing with a key.
type addressee struct {
	Key          keyID                 // of the mailing, for the names of its sender and this recipient
	Conversation parley.ConversationID // to remember if the key is new; zero for none
}

// recipients returns where a service account writes: the conversation, or the direct one with each
// of some users, which is created if it is missing.
func (a *API) recipients(ctx context.Context, from parley.Identity, in *sendAsInput) ([]parley.ConversationID, error) {
	if in.Body.Conversation != "" {
		c, err := conversationOf(string(in.Body.Conversation))
		return []parley.ConversationID{c}, err
	}
	users, err := a.service.Users(from.Tenant, in.Body.Users)
	if err != nil {
		return nil, err
	}
	current := make([]parley.ConversationID, len(users))
	for i, u := range users {
		current[i] = parley.DirectConversation(from.Tenant, from.User, u)
	}
	to := current
	if in.Key != "" {
		to, err = a.firstConversations(ctx, from.Tenant, in, current)
		if err != nil {
			return nil, err
		}
	}
	var pairs [][2]parley.UserID
	for i, u := range users {
		if to[i] == current[i] {
			pairs = append(pairs, [2]parley.UserID{from.User, u})
		}
	}
	return to, a.service.CreateDirects(ctx, from.Tenant, pairs...)
}

// firstConversations returns, for each user of a mailing, the conversation to which its key has led
// before. Where there is none, it remembers and returns the one in current, which may be zero.
func (a *API) firstConversations(
	ctx context.Context, tenant parley.TenantID, in *sendAsInput, current []parley.ConversationID,
) ([]parley.ConversationID, error) {
	first := slices.Clone(current)
	if len(first) == 0 {
		return nil, nil
	}
	indexes, scope := make([]int, len(first)), binary.LittleEndian.AppendUint32([]byte("recipient"), uint32(tenant))
	for i := range indexes {
		indexes[i] = i
	}
	var invalid error
	err := shard.Scatter(ctx, a.peers, callSent.of(a), indexes,
		func(i int) parley.PartitionID { return a.directory().HomeOf(tenant, in.Body.Users[i]) },
		func(some []int) (m mailing) {
			for _, i := range some {
				key := newKeyID(in.Key, scope, []byte(in.Body.From), []byte(in.Body.Users[i]))
				m.Addressees = append(m.Addressees, addressee{key, current[i]})
			}
			return m
		},
		func(asked []int, out []Outcome) {
			for i, o := range out {
				if o.Conversation != "" {
					c, err := conversationOf(o.Conversation)
					first[asked[i]], invalid = c, errors.Join(invalid, err)
				}
			}
		})
	return first, errors.Join(err, invalid)
}

// addressHere is the part of firstConversations that runs at the recipients' home.
func (a *API) addressHere(all []addressee) ([]Outcome, error) {
	keys, now := a.outboxes.keys, a.outboxes.now()
	first, err := keys.findAddressees(all, now)
	if err != nil {
		return nil, fmt.Errorf("find the recipients of an idempotency key: %w", err)
	}
	var fresh []addressee
	out := make([]Outcome, len(all))
	for i, c := range first {
		if !c.IsZero() {
			out[i].Conversation = c.String()
		} else if !all[i].Conversation.IsZero() {
			fresh = append(fresh, all[i])
		}
	}
	if len(fresh) == 0 {
		return out, nil
	}
	return out, keys.putAddressees(fresh, now)
}

package requests

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// Rate limits each user's changes to a conversation in a second. Users are counted apart, so that nobody can use up
// the share of the admin who would remove them. The zero conversation stands for changes that concern no single one.
// A nil Rate allows everything.
type Rate struct {
	limit    int
	rejected atomic.Uint64

	mu     sync.Mutex // guards below
	second int64
	counts map[changer]int
}

type changer struct {
	user         parley.UserID
	conversation parley.ConversationID
}

// changersMax limits the pairs of one second. Beyond it, a user's further conversations share one count.
const changersMax = 1 << 16

// sharedLimitMin is the least limit for the zero conversation, so that an app can set up a device and open some chats at once.
const sharedLimitMin = 10

// NewRate returns nil for a limit of 0.
func NewRate(limit int) *Rate {
	if limit <= 0 {
		return nil
	}
	return &Rate{limit: limit}
}

// Rejected returns the number of refusals.
func (r *Rate) Rejected() uint64 {
	if r == nil {
		return 0
	}
	return r.rejected.Load()
}

// Admit counts a change, or returns parley.Overloaded.
func (r *Rate) Admit(u parley.UserID, c parley.ConversationID) error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if now := time.Now().Unix(); now != r.second {
		r.second, r.counts = now, make(map[changer]int)
	}
	key := changer{u, c}
	if r.counts[key] == 0 && len(r.counts) >= changersMax {
		key = changer{user: u}
	}
	limit := r.limit
	if key.conversation.IsZero() {
		limit = max(limit, sharedLimitMin)
	}
	if r.counts[key] >= limit {
		r.rejected.Add(1)
		return fmt.Errorf("%w: more than %d changes in a second; retry later", parley.Overloaded, limit)
	}
	r.counts[key]++
	return nil
}

// AdmitRequest is Admit for a request that reaches other users each time it is repeated, and has no limit of its own.
// It counts every such body, so a second one cannot hide the one that is carried out.
func (r *Rate) AdmitRequest(u parley.UserID, q *wire.Request) error {
	if r == nil {
		return nil
	}
	for _, id := range [...][]byte{
		q.Edit.GetConversation(), q.React.GetConversation(), q.Annotate.GetConversation(), q.StopText.GetConversation(),
		q.Rename.GetConversation(), q.Describe.GetConversation(), q.Control.GetConversation(), q.Silence.GetConversation(),
		q.ChangeMembers.GetConversation(), q.SetRole.GetConversation(), invited(q.Join.GetCode()),
		q.Commit.GetConversation(), q.ClaimKeys.GetConversation(), q.SendNote.GetConversation(), q.SendDirectNote.GetConversation(),
	} {
		if len(id) != len(parley.ConversationID{}) {
			continue
		}
		if err := r.Admit(u, parley.ConversationID(id)); err != nil {
			return err
		}
	}
	if q.Create != nil || q.SetProfile != nil || q.Block != nil || q.PublishKeys != nil || q.SetDeviceList != nil ||
		q.Join.GetExternalId() != "" {
		return r.Admit(u, parley.ConversationID{})
	}
	return nil
}

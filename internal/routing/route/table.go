package route

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/routing/requests"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/wire"
)

// table says which uplink serves each partition. It is never modified.
type table struct {
	shards  shard.Map
	members []*member // in the order of shards
	owners  []*member // by partition
	guessed bool      // no node has said how many partitions there are
}

func newTable(shards shard.Map, members []*member) *table {
	t := &table{shards: shards, members: members}
	for i, r := range shards {
		for range r.To - r.From {
			t.owners = append(t.owners, members[i])
		}
	}
	return t
}

func (t *table) all() shard.Range { return shard.Range{To: parley.PartitionID(len(t.owners))} }

// rangeOf returns the partitions of a member, and false if the table does not have it.
func (t *table) rangeOf(m *member) (shard.Range, bool) {
	if int(m.id) >= len(t.owners) || t.owners[m.id] != m {
		return shard.Range{}, false
	}
	return t.shards.Owner(m.id), true
}

// exactly returns the member that owns a range and nothing else, or nil.
func (t *table) exactly(r shard.Range) *member {
	if int(r.From) < len(t.owners) && t.shards.Owner(r.From) == r {
		return t.owners[r.From]
	}
	return nil
}

func (t *table) home(who parley.Identity) *member {
	return t.owners[shard.Partition(parley.DefaultTenant, who.User, len(t.owners))]
}

// conversation returns the shard of a conversation. Without a valid ID it is the user's home,
// which serves or rejects the request.
func (t *table) conversation(who parley.Identity, id []byte) *member {
	if len(id) != len(parley.ConversationID{}) {
		return t.home(who)
	}
	return t.owners[shard.Partition(who.Tenant, [16]byte(id), len(t.owners))]
}

// watchMax is how many conversations a leader lets one session watch.
const watchMax = 8

// owner returns the one shard that serves a request, or nil if it takes several.
func (t *table) owner(who parley.Identity, q *wire.Request) *member {
	switch to, id := requests.Target(q); {
	case to != requests.Several:
		return t.conversation(who, id)
	case q.Acknowledge != nil:
		marks := q.Acknowledge.Marks
		if len(marks) == 0 {
			return t.home(who)
		}
		first := t.conversation(who, marks[0].Conversation)
		for _, m := range marks[1:] {
			if t.conversation(who, m.Conversation) != first {
				return nil
			}
		}
		return first
	case q.Watch != nil && len(q.Watch.Conversations) > watchMax:
		return t.home(who)
	}
	return nil
}

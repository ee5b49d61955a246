package engine

import (
	"context"
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/store/kv"
)

// The key of a list entry does not give its partition, which depends on the tenant. So in a
// replicated store the value has the partition too, and a split can divide the lists.

const placedStampSize = stampSize + 2

func validStamp(v []byte) bool { return len(v) == stampSize || len(v) == placedStampSize }

// placed adds the command's partition to a stamp if the store is replicated.
func (tx *Tx) placed(s stamp) stamp {
	if tx.engine.replica != nil {
		s.place = uint16(tx.p.id) + 1
	}
	return s
}

func (s stamp) foreign(own shard.Range) bool {
	return s.place != 0 && !own.Has(parley.PartitionID(s.place-1))
}

// placeRowsMax limits the conversations that placeLists has in memory at once.
const placeRowsMax = 4 << 20

// placeLists gives the list entries of a flushed standalone store the partition of their
// conversation. In a list of a conversation's users, the first ID is the conversation's.
func (e *Engine) placeLists(ctx context.Context) error {
	rows := uint64(0)
	for _, o := range e.segments.current.Load().all {
		rows += uint64(o.rows)
	}
	passes := (rows + placeRowsMax - 1) / placeRowsMax
	for pass := range passes {
		places := make(map[parley.ConversationID]parley.PartitionID)
		for row, err := range e.Rows(ctx) {
			if err != nil {
				return err
			}
			if hashOf(&row.Conversation)%passes == pass {
				places[row.Conversation] = row.Partition
			}
		}
		err := e.changeEach(ctx, keyListed, func(b kv.Batch, key, value []byte) error {
			if len(key) != listedKeySize || len(value) != stampSize {
				return nil
			}
			p, ok := places[parley.ConversationID(key[17:])]
			if !ok {
				p, ok = places[parley.ConversationID(key[1:17])]
			}
			if !ok {
				return nil
			}
			return b.Set(key, binary.LittleEndian.AppendUint16(value[:stampSize:stampSize], uint16(p)))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// unplaceLists reverses placeLists.
func (e *Engine) unplaceLists(ctx context.Context) error {
	return e.changeEach(ctx, keyListed, func(b kv.Batch, key, value []byte) error {
		if len(value) != placedStampSize {
			return nil
		}
		return b.Set(key, value[:stampSize])
	})
}

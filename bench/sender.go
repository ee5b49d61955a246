package bench

import (
	"context"
	"crypto/sha256"
	"encoding/binary"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

// benchID is an id made of a number, the same in each run.
func benchID(kind byte, n uint64) (id [16]byte) {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte{kind}, n))
	copy(id[:], sum[:])
	return id
}

// sender is a user who sends messages to a store, many with one append.
type sender struct {
	s      *chat.Service
	by     parley.UserID
	bodies *bodies
	born   int64 // of his stream, in microseconds

	batch *chat.Batch
	done  chan struct{}
}

func (s *sender) stream() parley.StreamID { return parley.StreamID(uint64(s.born/1e6)<<32 | 1) }

// add sends a message, at once or with those that come next.
func (s *sender) add(ctx context.Context, c parley.ConversationID, conversation uint32, n parley.Number) error {
	if s.batch == nil {
		s.done = make(chan struct{}, 1)
		s.batch = s.s.NewBatch(func(*chat.Batch) { s.done <- struct{}{} })
	}
	body, kind := s.bodies.of(conversation, 0, s.stream(), uint32(n))
	if _, err := s.batch.Send(parley.Identity{User: s.by}, &parley.Draft{Conversation: c, Stream: s.stream(), Number: n, Kind: kind, Body: body}); err != nil {
		return err
	}
	if s.batch.Len() < sendTogether {
		return nil
	}
	return s.flush(ctx)
}

// flush waits until all that was added is stored.
func (s *sender) flush(ctx context.Context) error {
	if s.batch == nil || s.batch.Len() == 0 {
		return nil
	}
	if err := insist(ctx, s.batch.Append); err != nil {
		return err
	}
	<-s.done
	if err := s.batch.Err(); err != nil {
		return err
	}
	for i := range s.batch.Len() {
		if code := s.batch.Outcome(i).Code; code != parley.OK {
			return code
		}
	}
	s.batch.Reset()
	return nil
}

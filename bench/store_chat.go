package bench

import (
	"context"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
)

// chatStore is the engine with the rules of chat.
type chatStore struct{ s *chat.Service }

func (s *chatStore) engine() *engine.Engine { return s.s.Engine() }
func (s *chatStore) close() error           { return s.s.Close() }

func (s *chatStore) create(ctx context.Context, pairs [][2]parley.UserID) error {
	return s.s.CreateDirects(ctx, parley.DefaultTenant, pairs...)
}

func (m *markDue) acknowledgement() (parley.Identity, chat.Acknowledgement) {
	return parley.Identity{User: m.user}, chat.Acknowledgement{
		Conversation: m.conversation, Watermarks: parley.Watermarks{Delivered: m.delivered, Read: m.read},
	}
}

func (s *chatStore) acknowledge(ctx context.Context, m *markDue) error {
	id, a := m.acknowledgement()
	return s.s.Acknowledge(ctx, id, a)
}

func (s *chatStore) markWait(ctx context.Context, m *markDue) error { return s.acknowledge(ctx, m) }

func draftOf(r *room, end uint8, number uint32, body []byte, kind parley.Kind) parley.Draft {
	return parley.Draft{Conversation: r.id, Stream: r.streams[end], Number: parley.Number(number), Kind: kind, Body: body}
}

func (s *chatStore) sendWait(ctx context.Context, r *room, end uint8, number uint32, body []byte, kind parley.Kind) (parley.Seq, error) {
	receipt, err := s.s.Send(ctx, parley.Identity{User: r.users[end]}, draftOf(r, end, number, body, kind))
	return receipt.Seq, err
}

func (s *chatStore) read(ctx context.Context, r *room, want parley.SeqRange, f func(m *parley.Message) error) error {
	for !want.Empty() {
		page, err := s.s.History(ctx, parley.Identity{User: r.users[0]}, r.id, want, false)
		if err != nil {
			return err
		}
		for i := range page.Items {
			if err := f(&page.Items[i].Message); err != nil {
				return err
			}
		}
		if page.Range.To >= page.Last {
			return nil
		}
		want.From = page.Range.To + 1
	}
	return nil
}

func (s *chatStore) last(ctx context.Context, r *room) (parley.Seq, error) {
	return lastOf(ctx, s.engine(), r)
}

func (s *chatStore) marks(ctx context.Context, r *room, end uint8) (m parley.Watermarks, ok bool, err error) {
	st, err := s.s.State(ctx, parley.Identity{User: r.users[end]}, r.id)
	return st.Marks, err == nil, err
}

func (s *chatStore) newBatch(done func()) storeBatch {
	return &chatBatch{s.s.NewBatch(func(*chat.Batch) { done() })}
}

type chatBatch struct{ b *chat.Batch }

func (b *chatBatch) reset() { b.b.Reset() }

func (b *chatBatch) send(r *room, end uint8, number uint32, body []byte, kind parley.Kind) (at int, err error) {
	d := draftOf(r, end, number, body, kind)
	return b.b.Send(parley.Identity{User: r.users[end]}, &d)
}

func (b *chatBatch) mark(m *markDue) (at int, err error) {
	id, a := m.acknowledgement()
	return b.b.Acknowledge(id, a), nil
}

func (b *chatBatch) append() error { return b.b.Append() }
func (b *chatBatch) err() error    { return b.b.Err() }

func (b *chatBatch) answer(at int) (code parley.Code, seq parley.Seq, facts bool) {
	o := b.b.Outcome(at)
	return o.Code, o.Seq, o.Facts
}

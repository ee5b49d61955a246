package segment

import (
	"encoding/binary"
	"iter"

	"github.com/parleychat/parley"
)

// decodeBlock is decodePieces, and opens the block.
func (r *Reader) decodeBlock(i int, b *block, file []byte) error {
	if err := r.decodePieces(i, b, file); err != nil {
		return err
	}
	return r.open(i, b)
}

func (r *Reader) open(i int, b *block) error {
	if wrong := b.open(); wrong != "" {
		at, _ := r.messageBlock(i)
		return r.corrupt(at, "%s", wrong)
	}
	return nil
}

// decodePieces checks and decodes the i-th message block, which stands whole in
// file, and holds it to its line in the index.
func (r *Reader) decodePieces(i int, b *block, file []byte) error {
	at, _ := r.messageBlock(i)
	if err := r.named.decodePieces(at, b, file); err != nil {
		return err
	}
	if k, first := r.blockStart(i); b.pieces[0].key() != k || b.pieces[0].First != first {
		return r.corrupt(at, "first message of the block does not match the index")
	}
	return nil
}

// decode checks and decodes the message block at an offset.
func (n *named) decode(at int64, b *block, file []byte) error {
	if err := n.decodePieces(at, b, file); err != nil {
		return err
	}
	if wrong := b.open(); wrong != "" {
		return n.corrupt(at, "%s", wrong)
	}
	return nil
}

func (n *named) decodePieces(at int64, b *block, file []byte) error {
	payload, err := n.checkBlock(file, at, kindMessages)
	if err != nil {
		return err
	}
	codec := file[8]
	if codec > codecZstd {
		return n.corrupt(at, "unknown codec %d", codec)
	}
	if wrong := b.decodePieces(payload, codec, binary.LittleEndian.Uint32(file[28:])); wrong != "" {
		return n.corrupt(at, "%s", wrong)
	}
	if len(b.pieces) == 0 {
		return n.corrupt(at, "empty block")
	}
	return nil
}

// find is the piece of a conversation, or nil.
func (b *block) find(k Key) *piece {
	lo, hi := 0, len(b.pieces)
	for lo < hi {
		mid := (lo + hi) / 2
		switch d := b.pieces[mid].key().Compare(k); {
		case d == 0:
			return &b.pieces[mid]
		case d < 0:
			lo = mid + 1
		default:
			hi = mid
		}
	}
	return nil
}

// Messages yields, in order, the messages of a conversation whose sequences lie
// in the range, as far as the segment has them. A body is valid until the next
// message is asked for.
func (r *Reader) Messages(p parley.PartitionID, c parley.ConversationID, want parley.SeqRange) iter.Seq2[Message, error] {
	return func(yield func(Message, error) bool) {
		k := Key{p, c}
		if want.Empty() || !r.filter.has(keyHash(k)) {
			return
		}
		s := seeker{key: k, want: want}
		defer s.Release()
		for s.Begin(r); ; {
			m, err := s.Next()
			if err != nil {
				yield(Message{}, err)
			}
			if m == nil || !yield(*m, nil) {
				return
			}
		}
	}
}

// yield reports false when no further block is wanted.
func (b *block) yield(p *piece, want parley.SeqRange, scratch []byte, yield func(Message, error) bool) ([]byte, bool) {
	from := p.from
	if want.From > p.First {
		if want.From >= p.end() {
			return scratch, true
		}
		from += int(want.From - p.First)
	}
	var m Message
	for i := from; i < p.to; i++ {
		if p.First+parley.Seq(i-p.from) > want.To {
			return scratch, false
		}
		scratch = b.message(&m, p, i, scratch)
		if !yield(m, nil) {
			return scratch, false
		}
	}
	return scratch, true
}

// Run finds the run of a conversation: its first sequence and the segment
// before it. It reports false if the segment holds none.
func (r *Reader) Run(p parley.PartitionID, c parley.ConversationID) (Run, bool, error) {
	s := seeker{key: Key{p, c}}
	defer s.Release()
	return s.Run(r)
}

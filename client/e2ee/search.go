package e2ee

import (
	"encoding/binary"
	"math"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

func (h hook) Since(id parley.ConversationID) parley.Seq { return parley.Seq(h.since(id)) }

func (h hook) Coverage(id parley.ConversationID) (stored parley.SeqRange, lacking []parley.SeqRange, err error) {
	err = h.vault.view(id, func(t *txn) error {
		var s state
		t.get(t.key(tableState), &s)
		stored = parley.SeqRange{From: parley.Seq(max(t.firstSeq(tableMessage), 1)), To: parley.Seq(s.Top)}
		var asked spans
		for seq, x := range t.allWanted(everything) {
			if !x.Edit {
				asked.push(seq, false)
			}
		}
		for _, x := range asked.with(s.Unknown).with(s.Lost).with(span(s.Seq+1, math.MaxInt64)) {
			lacking = append(lacking, parley.SeqRange{From: parley.Seq(x.From), To: parley.Seq(x.To)})
		}
		return nil
	})
	return stored, lacking, err
}

func (h hook) Decrypted(id parley.ConversationID, in parley.SeqRange, names []string) (messages []*wire.Message, err error) {
	h.mu.Lock()
	user := h.owner.User
	h.mu.Unlock()
	byHash := make(map[string]string, len(names))
	for _, name := range names {
		hash := mlswire.UserHash(name)
		byHash[string(hash[:])] = name
	}
	since := h.since(id)
	err = h.vault.view(id, func(t *txn) error {
		var s state
		t.get(t.key(tableState), &s)
		r := reader{roll: t.roll(user, s.Other), since: since, clock: h.timerClock}
		for key := range t.scanFrom(t.key(tableMessage), t.key(tableMessage, seqField(max(uint64(in.From), since)))) {
			seq := binary.BigEndian.Uint64(key[keyFields:])
			if seq > uint64(in.To) {
				break
			}
			if len(key) > keyFields+8 { // an edit or a reaction
				continue
			}
			if m := r.stored(seq, byHash); m != nil {
				messages = append(messages, m)
			}
		}
		return nil
	})
	return messages, err
}

// stored builds a message from its record alone, or returns nil if there is nothing to show.
// A record has only the hash of its author, and names has candidates by their hash.
func (r reader) stored(seq uint64, names map[string]string) *wire.Message {
	p, c := r.plaintext(seq, nil)
	if c == nil {
		return nil
	}
	m := &wire.Message{Seq: seq, At: p.At, From: names[string(p.Sender)], Kind: wire.Kind_KIND_CIPHERTEXT}
	m.Thread, m.ThreadOnly = c.Thread, c.ThreadOnly
	if p.Edit != nil {
		m.EditedAt = p.At // the time of the edit is not stored
	}
	if r.message(m, true); m.Deleted || m.Kind == wire.Kind_KIND_CIPHERTEXT {
		return nil
	}
	return m
}

package verify

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
)

// What a companion is, by the first byte of its row.
const (
	isAmendments = 'a'
	isBans       = 'b'
	isFollower   = 'f'
	isHidden     = 'h'
	isReports    = 'r'
)

// amendedTogether is how many neighbouring messages have one companion for what was
// changed about them.
const amendedTogether = 64

// companionID is that of a conversation's companion.
func companionID(what byte, c parley.ConversationID, whose [16]byte) parley.ConversationID {
	sum := sha256.Sum256(append(append([]byte{what}, c[:]...), whose[:]...))
	return parley.ConversationID(sum[:16])
}

func amendmentsID(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	var block [16]byte
	binary.LittleEndian.PutUint64(block[:], uint64(s/amendedTogether))
	return companionID(isAmendments, c, block)
}

// rowAmendment is what was changed about a message, as a row has it.
type rowAmendment struct {
	place, flags uint8
	kind         parley.Kind
	version      uint64
	at           int64
	edit         parley.Seq
	earlier      []parley.Seq
	hash         uint32
	author       parley.UserID
	reactions    map[parley.UserID]string
	imported     map[parley.UserID]bool       // whose reactions are
	entries      map[parley.UserID]parley.Seq // of the reactions, in the group log
	counts       map[string]int
	sets         []storedSet
}

// The flags of an amendment.
const (
	flagDeleted uint8 = 1
	flagCounted uint8 = 2
	flagEarlier uint8 = 4

	flagEncryptedEdits     uint8 = 8
	flagEncryptedReactions uint8 = 16
)

// decodeAmendments reads what was changed about the messages of a block, and which have
// expired.
func decodeAmendments(b []byte) (list []rowAmendment, gone []expired, err error) {
	f := &fields{b: b[1:]}
	for len(f.b) > 0 && f.b[0] != amendedTogether {
		a := rowAmendment{place: uint8(f.num(1)), flags: uint8(f.num(1)), kind: parley.Kind(f.num(1)), version: f.num(5)}
		a.at, a.edit, a.hash = int64(f.num(8)), parley.Seq(f.num(5)), uint32(f.num(4))
		if a.flags&flagCounted != 0 {
			a.author = f.user()
		}
		if a.flags&flagEarlier != 0 {
			for range min(f.varint(), 1<<20) {
				a.earlier = append(a.earlier, parley.Seq(f.num(5)))
			}
		}
		reactions := int(f.num(2))
		a.reactions = make(map[parley.UserID]string)
		if a.flags&flagEncryptedReactions != 0 {
			a.entries = make(map[parley.UserID]parley.Seq)
		}
		for range reactions {
			if u := f.user(); !f.short {
				size := f.num(1)
				if size&0x80 != 0 {
					put(&a.imported, u, true)
				}
				if a.reactions[u] = string(f.next(int(size & 0x7f))); a.entries != nil {
					a.entries[u] = parley.Seq(f.num(5))
				}
			}
		}
		counts := int(f.num(1))
		a.counts = make(map[string]int)
		for range counts {
			emoji := f.text()
			a.counts[emoji] = int(f.num(4))
		}
		if a.flags&flagAnnotated != 0 {
			a.flags, a.sets = a.flags&^flagAnnotated, f.annotationSets()
		}
		switch {
		case f.short:
			return nil, nil, f.left(b)
		case a.place >= amendedTogether || len(list) > 0 && list[len(list)-1].place >= a.place:
			return nil, nil, fmt.Errorf("entry %d is out of order", a.place)
		case len(a.reactions) != reactions || len(a.counts) != counts:
			return nil, nil, fmt.Errorf("entry %d has duplicate reactions", a.place)
		}
		list = append(list, a)
	}
	for all := uint64(0); len(f.b) > 0; {
		place, a := f.num(1), expired{f.user(), f.num(8)}
		if place != amendedTogether || a.which == 0 || a.which&all != 0 || len(gone) > 0 && slices.Compare(gone[len(gone)-1].author[:], a.author[:]) >= 0 {
			return nil, nil, fmt.Errorf("invalid expiry bitmap %x for %v (earlier bitmaps: %x)", a.which, a.author, all)
		}
		gone, all = append(gone, a), all|a.which
	}
	return list, gone, f.left(b)
}

func decodeHidden(b []byte) (list []parley.SeqRange, err error) {
	f := &fields{b: b[1:]}
	for before := parley.Seq(0); len(f.b) > 0; {
		r := f.sequences()
		if !f.short && (r.From == 0 || r.Empty() || before > 0 && r.From <= before+1) {
			return nil, fmt.Errorf("invalid range %d to %d after %d", r.From, r.To, before)
		}
		list, before = append(list, r), r.To
	}
	return list, f.left(b)
}

func decodeFollower(b []byte) (*Follower, error) {
	f := &fields{b: b[1:]}
	w := &Follower{flags: uint8(f.num(1)), Muted: int64(f.num(8))}
	f.num(8) // when it changed
	w.Read, w.ordinal = parley.Seq(f.num(5)), parley.Ordinal(f.num(5))
	f.num(5) // its version
	w.settled = parley.Seq(f.num(5))
	f.followerFields(w)
	w.reacted = make(map[parley.Seq]string)
	for before := w.settled; len(f.b) > 0; {
		s := parley.Seq(f.num(5))
		if s == 0 {
			w.annotated = f.ownAnnotations()
			break
		}
		emoji := f.text()
		if !f.short && s <= before {
			return w, fmt.Errorf("reaction to message %d is out of order after %d", s, before)
		}
		w.reacted[s], before = emoji, s
	}
	if w.flags&^(flagsOfMember|flagFollows) != 0 {
		return w, fmt.Errorf("invalid flags %x", w.flags)
	}
	return w, f.left(b)
}

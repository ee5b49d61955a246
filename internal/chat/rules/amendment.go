package rules

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// AmendedTogether is how many consecutive messages share a companion (see engine.Companions) for
// their edits, reactions and deletions. A page finds those in a few rows, and a message that nobody
// changed costs nothing. The bodies of edits are messages of the companion.
const AmendedTogether = 64

// The first byte of a companion's row says what it is. That of a conversation's is its
// version.
const (
	rowAmendments = 'a'
	rowFollower   = 'f'
	rowHidden     = 'h'
)

// CompanionID is the id of a conversation's companion: the first 16 bytes of SHA-256 over
// what it is (1), the conversation (16), and whose (16).
func CompanionID(what byte, c parley.ConversationID, whose [16]byte) parley.ConversationID {
	var in [33]byte
	in[0] = what
	copy(in[1:], c[:])
	copy(in[17:], whose[:])
	sum := sha256.Sum256(in[:])
	return parley.ConversationID(sum[:16])
}

// AmendmentsOf is the companion with what was changed about a message.
func AmendmentsOf(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	var block [16]byte
	binary.LittleEndian.PutUint64(block[:], uint64(s/AmendedTogether))
	return CompanionID(rowAmendments, c, block)
}

// AmendedBlock is the row: 'a', and for each message that was changed, in their order:
//
//	place (1)  flags (1)  kind (1)  version (5)  at (8)  edit (5)  hash (4)  author (16)
//	earlier edits: count (varint), each (5)
//	reactions: count (2), each user (16) and emoji (text)
//	counts: count (1), each emoji (text) and how many (4)
//	annotations: see annotationSet
//
// place is the sequence modulo AmendedTogether. at is when it was edited or deleted
// last. edit is the companion's message with the newest body, 0 where it is the first
// one, and hash that of its body. The author stands only where a message was deleted
// that counted, earlier edits where it was edited more than once. A group has reactions, a channel has counts.
//
// Of messages that have expired nothing stands there but whose they were. That follows behind
// the others, for each author, in their order:
//
//	64 (1)  author (16)  which (8)
//
// which has a bit for each place.
type AmendedBlock []AmendedMessage

// AmendedMessage is the edits, reactions or deletion of one message.
type AmendedMessage struct {
	Place     uint8
	Flags     uint8
	Kind      parley.Kind // of the message
	Version   parley.Version
	at        int64
	Edit      parley.Seq
	earlier   []parley.Seq // edits before that, oldest first
	hash      uint32
	Author    parley.UserID
	Reactions []Reaction
	Counts    []parley.Reaction // Emoji and Count alone

	annotations     []annotationSet // they have versions of their own
	annotationsSize int             // in the row that was decoded

	expired uint64 // with PlaceExpired: which messages of author have; else 0
}

// PlaceExpired is behind those of messages.
const PlaceExpired = AmendedTogether

// Reaction is one user's reaction to a message.
type Reaction struct {
	User  parley.UserID
	emoji string
	Entry parley.Seq // of the group log; 0 unless the reaction is encrypted

	imported bool // see importedBit
}

// Emoji returns the reaction, or the digest of an encrypted one.
func (r Reaction) Emoji() string { return r.emoji }

// The flags of an amendment.
const (
	FlagDeleted uint8 = 1 << iota
	flagCounted       // it counted as unread before it was deleted
	flagEarlier       // there are edits before the newest

	flagEncryptedEdits     // the edits are entries of the group log
	flagEncryptedReactions // each reaction is stored with its entry
	flagStreamed           // the first edit finished a streamed reply
	flagCard               // the newest edit has a card
	flagAnnotated          // only in the stored flags: annotations follow
)

// The bounds of what may be changed.
const (
	EmojiMax  = 64 // bytes; the longest standard emoji has 35
	EmojiMax1 = 32 // under rules version 1
	EmojisMax = 64 // different ones, for a message of a channel

	// amendmentsMax bounds a row that takes edits or reactions, in bytes. Deletions always
	// fit: there are no more than AmendedTogether. It decided the log, so it never changes.
	amendmentsMax = 1 << 20
)

// Edits is how many there were.
func (list AmendedBlock) Edits() (n int) {
	for i := range list {
		n += list[i].edits()
	}
	return n
}

func (list AmendedBlock) encode() []byte {
	b := []byte{rowAmendments}
	for i := range list {
		a := &list[i]
		if a.Place == PlaceExpired {
			b = AppendU64(append(append(b, a.Place), a.Author[:]...), a.expired)
			continue
		}
		b = append40(append(b, a.Place, a.Flags|flagIf(flagAnnotated, len(a.annotations) > 0), byte(a.Kind)), uint64(a.Version))
		b = AppendU32(append40(AppendU64(b, uint64(a.at)), uint64(a.Edit)), a.hash)
		if a.Flags&flagCounted != 0 {
			b = append(b, a.Author[:]...)
		}
		if a.Flags&flagEarlier != 0 {
			b = AppendVarint(b, uint64(len(a.earlier)))
			for _, s := range a.earlier {
				b = append40(b, uint64(s))
			}
		}
		b = AppendU16(b, uint16(len(a.Reactions)))
		for _, r := range a.Reactions {
			b = append(b, r.User[:]...)
			b = append(append(b, byte(len(r.emoji))|flagIf(importedBit, r.imported)), r.emoji...)
			if a.Flags&flagEncryptedReactions != 0 {
				b = append40(b, uint64(r.Entry))
			}
		}
		b = append(b, byte(len(a.Counts)))
		for _, r := range a.Counts {
			b = AppendU32(AppendText(b, r.Emoji), uint32(r.Count))
		}
		if len(a.annotations) > 0 {
			b = appendAnnotations(b, a.annotations)
		}
	}
	return b
}

// DecodeAmendments reads the row of an AmendmentsOf companion.
func DecodeAmendments(b []byte) (list AmendedBlock, err error) {
	d := Decoder{Rest: b}
	what := d.U8()
	for len(d.Rest) > 0 && d.Rest[0] != PlaceExpired && !d.Bad {
		a := AmendedMessage{
			Place: d.U8(), Flags: d.U8(), Kind: parley.Kind(d.U8()), Version: parley.Version(d.u40()),
			at: int64(d.U64()), Edit: parley.Seq(d.u40()), hash: d.U32(),
		}
		if a.Flags&flagCounted != 0 {
			a.Author = d.User()
		}
		if a.Flags&flagEarlier != 0 {
			a.earlier = d.earlier()
		}
		for range d.U16() {
			if d.Bad {
				break
			}
			user, size := d.User(), d.U8()
			r := Reaction{User: user, emoji: string(d.take(int(size &^ importedBit))), imported: size&importedBit != 0}
			if a.Flags&flagEncryptedReactions != 0 {
				r.Entry = parley.Seq(d.u40())
			}
			a.Reactions = append(a.Reactions, r)
		}
		for range d.U8() {
			a.Counts = append(a.Counts, parley.Reaction{Emoji: d.Text(), Count: int(d.U32())})
		}
		if a.Flags&flagAnnotated != 0 {
			before := len(d.Rest)
			a.annotations = d.annotations()
			a.Flags, a.annotationsSize = a.Flags&^flagAnnotated, before-len(d.Rest)
		}
		unsorted := len(list) > 0 && list[len(list)-1].Place >= a.Place
		d.Bad = d.Bad || a.Place >= AmendedTogether || unsorted
		list = append(list, a)
	}
	for len(d.Rest) > 0 && !d.Bad {
		a := AmendedMessage{Place: d.U8(), Author: d.User(), expired: d.U64()}
		unsorted := len(list) > 0 && list[len(list)-1].Place == PlaceExpired && CompareUsers(list[len(list)-1].Author, a.Author) >= 0
		d.Bad = d.Bad || a.Place != PlaceExpired || a.expired&list.Expired() != 0 || a.expired == 0 || unsorted
		list = append(list, a)
	}
	if what != rowAmendments || d.Bad {
		return nil, fmt.Errorf("%w: invalid amendment row (%d bytes, type %x)", engine.ErrCorrupt, len(b), what)
	}
	return list, nil
}

// earlier reads edits before the newest, of which there are some.
func (d *Decoder) earlier() []parley.Seq {
	n := d.Varint()
	if n == 0 || n > uint64(len(d.Rest)/5) {
		d.Bad = true
		return nil
	}
	list := make([]parley.Seq, n)
	for i := range list {
		list[i] = parley.Seq(d.u40())
	}
	return list
}

// Find is the amendment of a message, or where it would be.
func (list AmendedBlock) Find(s parley.Seq) (int, bool) {
	return slices.BinarySearchFunc(list, uint8(s%AmendedTogether), func(a AmendedMessage, place uint8) int {
		return int(a.Place) - int(place)
	})
}

func (a *AmendedMessage) addEdit(edit parley.Seq) {
	if a.Edit != 0 {
		a.Flags |= flagEarlier
		a.earlier = append(a.earlier, a.Edit)
	}
	a.Edit = edit
}

// AllEdits returns the edits of the message in its companion, oldest first.
func (a *AmendedMessage) AllEdits() []parley.Seq {
	if a == nil || a.Edit == 0 {
		return nil
	}
	return append(slices.Clip(a.earlier), a.Edit)
}

// EditsIn is the companion whose messages are the edits of message s.
func (a *AmendedMessage) EditsIn(c parley.ConversationID, s parley.Seq) parley.ConversationID {
	if a.Flags&flagEncryptedEdits != 0 {
		return GroupLogOf(c)
	}
	return AmendmentsOf(c, s)
}

// By is what one user alone has changed about a message; nil for nothing.
func (a *AmendedMessage) By(u, author parley.UserID) *AmendedMessage {
	own := *a
	own.annotations = nil
	own.Reactions = slices.DeleteFunc(slices.Clone(a.Reactions), func(r Reaction) bool { return r.User != u })
	if author != u {
		own.Edit = 0
	}
	if own.Edit == 0 && len(own.Reactions) == 0 {
		return nil
	}
	return &own
}

package rules

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The companions of an encrypted conversation. The group log's row is a NoteIndex; its
// messages are the entries, and the ordinal of each is the conversation's last sequence then.
const (
	rowGroupLog = 'g'
	rowRoster   = 'm'
)

// These limits are part of the rules, so they never change.
const (
	// RosterMax is how many devices an MLS group can have.
	RosterMax = 4096
	// HandshakesKept is how many of the newest handshakes a group log keeps.
	HandshakesKept = 1000
)

// GroupLogOf returns the ID of the companion that stores a conversation's group log.
func GroupLogOf(c parley.ConversationID) parley.ConversationID {
	return CompanionID(rowGroupLog, c, [16]byte{})
}

// RosterOf returns the ID of the companion that stores a conversation's Roster.
func RosterOf(c parley.ConversationID) parley.ConversationID {
	return CompanionID(rowRoster, c, [16]byte{})
}

// Leaf is a device in an MLS group.
type Leaf struct {
	Key      [32]byte
	UserHash [16]byte
	Device   parley.DeviceID
	User     parley.UserID
}

// LeafSize is the length of an encoded Leaf.
const LeafSize = 32 + 3*16

func compareLeaves(a, b Leaf) int { return bytes.Compare(a.Key[:], b.Key[:]) }

// appendIdentified appends the leaf's signature key and the identity in its credential.
func (l *Leaf) appendIdentified(b []byte) []byte {
	return append(append(append(b, l.Key[:]...), l.UserHash[:]...), l.Device[:]...)
}

func (l *Leaf) appendTo(b []byte) []byte { return append(l.appendIdentified(b), l.User[:]...) }

func appendLeaves(b []byte, list []Leaf) []byte {
	b = AppendU16(slices.Grow(b, 2+len(list)*LeafSize), uint16(len(list)))
	for i := range list {
		b = list[i].appendTo(b)
	}
	return b
}

func (d *Decoder) signatureKey() [32]byte { return [32]byte(d.take(32)) }

func (d *Decoder) leaf() Leaf { return Leaf{d.signatureKey(), d.digest(), d.device(), d.User()} }

// listOf reads a count in two bytes, and that many items of a fixed size.
func listOf[T any](d *Decoder, size int, read func() T) []T {
	n := int(d.U16())
	if d.Bad || n*size > len(d.Rest) {
		d.Bad = true
		return nil
	}
	list := make([]T, n)
	for i := range list {
		list[i] = read()
	}
	return list
}

// Roster is the companion with an MLS group's devices, as its commits declared them, and
// with an index of the handshakes in the group log.
type Roster struct {
	Incarnation parley.Incarnation // in which the group was created
	Count       uint64             // of handshakes so far
	Handshakes  []parley.Seq       // the entries of the last HandshakesKept, oldest first
	Leaves      []Leaf             // sorted by key
}

func (r *Roster) encode() []byte {
	b := append40(AppendU64([]byte{rowRoster}, uint64(r.Incarnation)), r.Count)
	b = AppendU16(b, uint16(len(r.Handshakes)))
	for _, entry := range r.Handshakes {
		b = append40(b, uint64(entry))
	}
	return appendLeaves(b, r.Leaves)
}

func decodeRoster(row []byte) (*Roster, error) {
	d := Decoder{Rest: row[1:]}
	r := &Roster{Incarnation: parley.Incarnation(d.U64()), Count: d.u40()}
	r.Handshakes = listOf(&d, 5, func() parley.Seq { return parley.Seq(d.u40()) })
	r.Leaves = listOf(&d, LeafSize, d.leaf)
	if !d.Whole() || r.Count == 0 || uint64(len(r.Handshakes)) != min(r.Count, HandshakesKept) || !slices.IsSorted(r.Handshakes) ||
		len(r.Leaves) > RosterMax || !slices.IsSortedFunc(r.Leaves, compareLeaves) {
		return nil, fmt.Errorf("%w: invalid roster row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return r, nil
}

func checkGroupLog(row []byte) error {
	if _, ok := decodeNoteIndex(row); !ok {
		return fmt.Errorf("%w: invalid group log row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return nil
}

// RosterIn returns a copy of a companion's roster, which is empty before the first handshake.
func RosterIn(at *engine.Conversation) *Roster {
	if at == nil {
		return &Roster{}
	}
	r, _ := decodeRoster(at.Row()) // CheckConversation has read it
	return r
}

// Find returns the device that has a signature key.
func (r *Roster) Find(key [32]byte) (Leaf, bool) {
	if i, ok := slices.BinarySearchFunc(r.Leaves, Leaf{Key: key}, compareLeaves); ok {
		return r.Leaves[i], true
	}
	return Leaf{}, false
}

func (r *Roster) has(l Leaf) bool {
	held, ok := r.Find(l.Key)
	return ok && held == l
}

// EntryOf returns the entry of the handshake with a count, or 0 if that is not kept.
func (r *Roster) EntryOf(count uint64) parley.Seq {
	if count > r.Count || r.Count-count >= uint64(len(r.Handshakes)) {
		return 0
	}
	return r.Handshakes[uint64(len(r.Handshakes))-1-(r.Count-count)]
}

// After returns the leaves that a handshake results in.
func (r *Roster) After(h *Handshake) ([]Leaf, parley.Code) {
	leaves := slices.Clone(h.Add)
	if h.Kind == HandshakeCommit && !r.has(h.By) {
		return nil, parley.NotAllowed
	}
	if h.Kind == HandshakeCreate || !r.has(h.By) {
		leaves = append(leaves, h.By)
	}
	if h.Kind != HandshakeCreate {
		removed := make(map[[32]byte]bool, len(h.Remove))
		for _, key := range h.Remove {
			if _, ok := r.Find(key); !ok || removed[key] || key == h.By.Key {
				return nil, parley.BadRequest
			}
			removed[key] = true
		}
		for _, l := range r.Leaves {
			if !removed[l.Key] {
				leaves = append(leaves, l)
			}
		}
	}
	slices.SortFunc(leaves, compareLeaves)
	for i := 1; i < len(leaves); i++ {
		if leaves[i].Key == leaves[i-1].Key {
			return nil, parley.BadRequest
		}
	}
	if len(leaves) > RosterMax {
		return nil, parley.GroupFull
	}
	return leaves, parley.OK
}

// RosterDigest is what clients compare with their ratchet tree.
func RosterDigest(sorted []Leaf) [32]byte {
	b := make([]byte, 0, len(sorted)*LeafSize)
	for i := range sorted {
		b = sorted[i].appendIdentified(b)
	}
	return sha256.Sum256(b)
}

package chat

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The companions of an encrypted conversation. The group log's row is its type alone; its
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

func groupLogOf(c parley.ConversationID) parley.ConversationID {
	return companion(rowGroupLog, c, [16]byte{})
}

func rosterOf(c parley.ConversationID) parley.ConversationID {
	return companion(rowRoster, c, [16]byte{})
}

// leaf is a device in an MLS group.
type leaf struct {
	key      [32]byte
	userHash [16]byte
	device   parley.DeviceID
	user     parley.UserID
}

const leafSize = 32 + 3*16

func compareLeaves(a, b leaf) int { return bytes.Compare(a.key[:], b.key[:]) }

// appendIdentified appends the leaf's signature key and the identity in its credential.
func (l *leaf) appendIdentified(b []byte) []byte {
	return append(append(append(b, l.key[:]...), l.userHash[:]...), l.device[:]...)
}

func (l *leaf) appendTo(b []byte) []byte { return append(l.appendIdentified(b), l.user[:]...) }

func appendLeaves(b []byte, list []leaf) []byte {
	b = appendU16(slices.Grow(b, 2+len(list)*leafSize), uint16(len(list)))
	for i := range list {
		b = list[i].appendTo(b)
	}
	return b
}

func (d *decoder) signatureKey() [32]byte { return [32]byte(d.take(32)) }

func (d *decoder) leaf() leaf { return leaf{d.signatureKey(), d.digest(), d.device(), d.user()} }

// listOf reads a count in two bytes, and that many items of a fixed size.
func listOf[T any](d *decoder, size int, read func() T) []T {
	n := int(d.u16())
	if d.bad || n*size > len(d.b) {
		d.bad = true
		return nil
	}
	list := make([]T, n)
	for i := range list {
		list[i] = read()
	}
	return list
}

// roster is the companion with an MLS group's devices, as its commits declared them, and
// with an index of the handshakes in the group log.
type roster struct {
	incarnation parley.Incarnation // in which the group was created
	count       uint64             // of handshakes so far
	handshakes  []parley.Seq       // the entries of the last HandshakesKept, oldest first
	leaves      []leaf             // sorted by key
}

func (r *roster) encode() []byte {
	b := append40(appendU64([]byte{rowRoster}, uint64(r.incarnation)), r.count)
	b = appendU16(b, uint16(len(r.handshakes)))
	for _, entry := range r.handshakes {
		b = append40(b, uint64(entry))
	}
	return appendLeaves(b, r.leaves)
}

func decodeRoster(row []byte) (*roster, error) {
	d := decoder{b: row[1:]}
	r := &roster{incarnation: parley.Incarnation(d.u64()), count: d.u40()}
	r.handshakes = listOf(&d, 5, func() parley.Seq { return parley.Seq(d.u40()) })
	r.leaves = listOf(&d, leafSize, d.leaf)
	if !d.whole() || r.count == 0 || uint64(len(r.handshakes)) != min(r.count, HandshakesKept) || !slices.IsSorted(r.handshakes) ||
		len(r.leaves) > RosterMax || !slices.IsSortedFunc(r.leaves, compareLeaves) {
		return nil, fmt.Errorf("%w: invalid roster row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return r, nil
}

func checkGroupLog(row []byte) error {
	if len(row) != 1 {
		return fmt.Errorf("%w: invalid group log row (%d bytes)", engine.ErrCorrupt, len(row))
	}
	return nil
}

// rosterIn returns a copy of a companion's roster, which is empty before the first handshake.
func rosterIn(at *engine.Conversation) *roster {
	if at == nil {
		return &roster{}
	}
	r, _ := decodeRoster(at.Row()) // CheckConversation has read it
	return r
}

func (r *roster) find(key [32]byte) (leaf, bool) {
	if i, ok := slices.BinarySearchFunc(r.leaves, leaf{key: key}, compareLeaves); ok {
		return r.leaves[i], true
	}
	return leaf{}, false
}

func (r *roster) has(l leaf) bool {
	held, ok := r.find(l.key)
	return ok && held == l
}

// entryOf returns the entry of the handshake with a count, or 0 if that is not kept.
func (r *roster) entryOf(count uint64) parley.Seq {
	if count > r.count || r.count-count >= uint64(len(r.handshakes)) {
		return 0
	}
	return r.handshakes[uint64(len(r.handshakes))-1-(r.count-count)]
}

// after returns the leaves that a handshake results in.
func (r *roster) after(h *handshake) ([]leaf, parley.Code) {
	leaves := slices.Clone(h.add)
	if h.kind == HandshakeCommit && !r.has(h.by) {
		return nil, parley.NotAllowed
	}
	if h.kind == HandshakeCreate || !r.has(h.by) {
		leaves = append(leaves, h.by)
	}
	if h.kind != HandshakeCreate {
		removed := make(map[[32]byte]bool, len(h.remove))
		for _, key := range h.remove {
			if _, ok := r.find(key); !ok || removed[key] || key == h.by.key {
				return nil, parley.BadRequest
			}
			removed[key] = true
		}
		for _, l := range r.leaves {
			if !removed[l.key] {
				leaves = append(leaves, l)
			}
		}
	}
	slices.SortFunc(leaves, compareLeaves)
	for i := 1; i < len(leaves); i++ {
		if leaves[i].key == leaves[i-1].key {
			return nil, parley.BadRequest
		}
	}
	if len(leaves) > RosterMax {
		return nil, parley.GroupFull
	}
	return leaves, parley.OK
}

// rosterDigest is what clients compare with their ratchet tree.
func rosterDigest(sorted []leaf) [32]byte {
	b := make([]byte, 0, len(sorted)*leafSize)
	for i := range sorted {
		b = sorted[i].appendIdentified(b)
	}
	return sha256.Sum256(b)
}

package verify

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/bits"

	"github.com/parleychat/parley"
)

// This file decodes the commands and rows of docs/internals/format/encryption.md.

// The commands of encrypted conversations, from rules version 4 on. Encrypted edits and
// reactions are decoded as Edit and React.
type (
	// Encrypt turns on end-to-end encryption.
	Encrypt struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
	}
	// Reset is the system message for an MLS group that replaced another one.
	Reset struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Group        [16]byte
	}
	// keyRemoved records that a signature key was revoked or replaced.
	keyRemoved struct {
		conversation parley.ConversationID
		user         parley.UserID
		key          [32]byte
	}
	// handshake starts an epoch. Its MLS messages are not kept.
	handshake struct {
		conversation parley.ConversationID
		erased       bool // only the conversation is left

		by                          leaf
		kind, stale                 uint64
		version, count, incarnation uint64
		epoch                       GroupEpoch
		digest                      [32]byte
		add                         []leaf
		remove                      [][32]byte
	}
)

// The types of a handshake, and what it does to the stale flag.
const (
	createsGroup, commitsToGroup, joinsGroup = 1, 2, 3
	clearsStale, setsStale                   = 1, 2
)

// GroupEpoch names an epoch of a conversation's MLS group.
type GroupEpoch struct {
	Group  [16]byte // the random half of the group ID
	Number uint64
}

// leaf is a device in an MLS group.
type leaf struct {
	key      [32]byte
	identity [32]byte // the user hash and the device ID
	user     parley.UserID
}

// ciphertext is what the server can read of a body that should be an MLS private message.
type ciphertext struct {
	size         int
	valid        bool
	conversation parley.ConversationID // the first half of the group ID; zero unless that has 32 bytes
	epoch        GroupEpoch
}

// encryptionBody decodes the commands of kinds 50 to 55.
func (f *fields) encryptionBody(kind uint8) any {
	switch kind {
	case 50:
		return &Encrypt{f.conv(), f.user()}
	case 51:
		return &keyRemoved{f.conv(), f.user(), f.bytes32()}
	case 52:
		return f.handshake()
	case 53:
		return &Reset{f.conv(), f.user(), f.code()}
	}
	t := f.target()
	data := f.next(len(f.b))
	if kind == 54 {
		return &Edit{Target: t, Hash: crc32.Checksum(data, castagnoli), Size: len(data), encrypted: true, data: readCiphertext(data)}
	}
	r := &React{Target: t, encrypted: true, data: readCiphertext(data)}
	if len(data) > 0 {
		sum := sha256.Sum256(data)
		r.Emoji = fmt.Sprintf("\U0001F512%x", sum[:16])
	}
	return r
}

func (f *fields) bytes32() [32]byte { return [32]byte(f.next(32)) }

func (f *fields) leaves() (list []leaf) {
	for n := f.num(2); n > 0 && !f.short; n-- {
		list = append(list, leaf{f.bytes32(), f.bytes32(), f.user()})
	}
	return list
}

func (f *fields) handshake() *handshake {
	h := &handshake{
		conversation: f.conv(), by: leaf{user: f.user(), key: f.bytes32(), identity: f.bytes32()},
		kind: f.num(1), stale: f.num(1), version: f.num(8), epoch: GroupEpoch{f.code(), f.num(8)},
		count: f.num(5), incarnation: f.num(8), digest: f.bytes32(), add: f.leaves(),
	}
	for n := f.num(2); n > 0 && !f.short; n-- {
		h.remove = append(h.remove, f.bytes32())
	}
	for range 3 { // commit, welcome and tree
		f.code()
		f.next(int(f.num(2)))
	}
	f.next(int(f.num(2))) // the GroupInfo
	f.short = f.short || h.kind < createsGroup || h.kind > joinsGroup || h.stale > setsStale
	return h
}

// readCiphertext reads an MLSMessage with a PrivateMessage, as RFC 9420 defines them in section 6.
func readCiphertext(b []byte) ciphertext {
	const privateMLS10, application = "\x00\x01\x00\x02", 1
	f, x := &fields{b: b}, ciphertext{size: len(b)}
	header, group, epoch, content := f.next(4), f.vector(), bits.ReverseBytes64(f.num(8)), f.num(1)
	_, senderData, data := f.vector(), f.vector(), f.vector()
	x.valid = f.left(b) == nil && string(header) == privateMLS10 && content == application && len(senderData) > 0 && len(data) > 0
	if x.valid && len(group) == 32 {
		x.conversation, x.epoch = parley.ConversationID(group), GroupEpoch{[16]byte(group[16:]), epoch}
	}
	return x
}

// vector reads an MLS vector. The top two bits say whether its length has 1, 2 or 4 bytes.
func (f *fields) vector() []byte {
	first := f.num(1)
	n, least := first&0x3f, uint64(0)
	switch first >> 6 {
	case 1:
		n, least = n<<8|f.num(1), 1<<6
	case 2:
		n, least = n<<24|uint64(binary.BigEndian.Uint32(append([]byte{0}, f.next(3)...))), 1<<14
	}
	if first>>6 == 3 || n < least || n > uint64(len(f.b)) {
		f.short = true
		return nil
	}
	return f.next(int(n))
}

// groupState reads the beginning of the texts of an encrypted conversation's row.
func (f *fields) groupState() (*GroupState, error) {
	since, flags := parley.Seq(f.num(5)), f.num(1)
	g := &GroupState{
		Since: since, Stale: flags&1 != 0, resetDue: flags&2 != 0, Version: f.num(8), Epoch: GroupEpoch{f.code(), f.num(8)},
		end: f.logEnd(), frozen: [2]logEnd{f.logEnd(), f.logEnd()},
	}
	if f.short || flags > 3 {
		return nil, fmt.Errorf("group state is truncated or has invalid flags %#x", flags)
	}
	return g, nil
}

func (f *fields) logEnd() logEnd { return logEnd{parley.Seq(f.num(5)), f.num(5)} }

// rosterRow is the companion with a group's devices and the index of its handshakes.
type rosterRow struct {
	incarnation, count uint64
	index              []parley.Seq
	leaves             []leaf
}

func decodeRoster(b []byte) (rosterRow, error) {
	f := &fields{b: b[1:]}
	r := rosterRow{incarnation: f.num(8), count: f.num(5)}
	for n := f.num(2); n > 0 && !f.short; n-- {
		r.index = append(r.index, parley.Seq(f.num(5)))
	}
	r.leaves = f.leaves()
	return r, f.left(b)
}

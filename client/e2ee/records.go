package e2ee

import (
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/archive"
	"github.com/parleychat/parley/wire"
)

// A key is one of these letters, a conversation ID, and the fields named here. Sequences are
// 8 bytes, big-endian. Values are JSON unless noted.
const (
	tableDirty    = 'b' // the spans that await the next backup
	tableDirect   = 'd' // signature key: request, which came as a direct note
	tableExport   = 'e' // the kind of export comes before the conversation: todo
	tableFile     = 'f' // media, sequence (0 until it is sent): file
	tableParts    = 'g' // signature key: parts
	tableHeritage = 'h' // the module's export, while the device gets new keys
	tableModule   = 'k' // the module's key: the module's bytes
	tableMessage  = 'm' // sequence: plaintext. Sequence, digest: the plaintext of an edit or reaction
	tableOutgoing = 'o' // digest: outgoing
	tablePending  = 'p' // the wire.Commit that awaits its outcome, as Protobuf
	tableWanted   = 'q' // sequence: wanted
	tableRequest  = 'r' // signature key: request
	tableState    = 's' // state
	tableMember   = 'u' // user hash: member
	tableMissed   = 'v' // sequence, digest: missed
	tablePeople   = 'w' // people
	tableExpiry   = 'x' // the time comes first, and the sequence after the conversation: one byte
)

// The keys that belong to no conversation. More under "account/" are made by functions.
var (
	ownerKey       = []byte("device")
	pendingLinkKey = []byte("account/link")
	usedCodesKey   = []byte("account/used")    // hashes of link codes
	linkedKey      = []byte("account/linked")  // the leaves that this device has linked
	backupKey      = []byte("account/backup")  // backupState
	rewriteKey     = []byte("account/rewrite") // present if the next backup must have every message
	exposedKey     = []byte("account/exposed") // present if a revoked device can add to the backup
)

// owner is the device that the keys belong to.
type owner struct {
	User   string
	Tenant parley.TenantID
	Device parley.DeviceID
}

// state is how far a conversation was processed.
type state struct {
	Since       uint64 // encrypted_since
	Incarnation uint64 // of the server, to which the numbers below refer
	Seq         uint64 // every message up to here was decrypted, or never will be
	Entry       uint64 // the same for the group log
	Top         uint64 // no plaintext is stored for a later sequence
	Amended     uint64 // deletions up to this version were applied

	Epoch  epoch  `json:",omitzero"`  // zero while the device is in no group
	Broken []byte `json:",omitempty"` // the ID of a group that must be replaced
	Other  []byte `json:",omitempty"` // the hash of the other user of a direct conversation, as first listed
	Rotate bool   `json:",omitempty"` // commit before encrypting again
	Review bool   `json:",omitempty"` // the people record is out of date
	Out    bool   `json:",omitempty"` // the server did not let the device join
	Amend  []byte `json:",omitempty"` // the last ciphertext, if it is an unanswered edit or reaction

	Landed  []byte   `json:",omitempty"` // the digest of Amend, once the group log has it
	Echoes  [][]byte `json:",omitempty"` // digests of own notes that the group log has yet to bring
	Members int      `json:",omitempty"` // in the latest list

	// Up to Seq, the device has or does not need every message that is neither wanted nor in these.
	Unknown spans `json:",omitempty"` // skipped, and not looked at yet
	Lost    spans `json:",omitempty"` // unreadable, and not asked for
	Tracked bool  `json:",omitempty"` // false in a record of version 0.2, which lacks both

	Untold  bool          `json:",omitempty"` // a status note is due
	Urgent  bool          `json:",omitempty"` // and it asks for something new
	NotedAt int64         `json:",omitempty"` // when the last was sent
	Asking  *archive.Keys `json:",omitempty"` // what resends are encrypted to
	Asked   *archive.Keys `json:",omitempty"` // the same, before the device asked again
	AskedAs []byte        `json:",omitempty"` // its credentials when it last did so
	Answer  bool          `json:",omitempty"` // a request awaits an answer

	Former []formerAuthor `json:",omitempty"` // who was asked with a direct note

	Unseen    spans `json:",omitempty"` // unread when the device could not read them, and not shown since
	Arrived   spans `json:",omitempty"` // those that are readable now, and were passed to the client
	Elsewhere spans `json:",omitempty"` // what the user's other devices have shown

	Read     uint64 `json:",omitempty"` // how far the application has marked messages as read here, as reported
	Disputed uint64 `json:",omitempty"` // the last message that another device of the user may have reported as unseen

	Forgotten uint64 `json:",omitempty"` // the messages up to here were deleted while the user was no member
	Archived  bool   `json:",omitempty"` // an archive has brought its messages after the user had left, so no full sync deletes them

	Passed  uint64 `json:",omitempty"` // the read marks of all members have reached this
	Counted uint64 `json:",omitempty"` // Lacking is known up to here
	Lacking spans  `json:",omitempty"` // own messages that a member has acknowledged, but not confirmed
	Excused spans  `json:",omitempty"` // own messages that only former members lack
	Recount bool   `json:",omitempty"` // Lacking is out of date, here or in the client
	Stale   spans  `json:",omitempty"` // messages that the client may hold in an older translation
	Unswept spans  `json:",omitempty"` // imported, and not yet compared with the server's deletions

	Imported     bool `json:",omitempty"` // imported messages have yet to be compared with the server's edits
	EditDeclined bool `json:",omitempty"` // compare again when the credentials change

	CheckResponses bool `json:",omitempty"` // the stored reactions and votes have yet to be compared with the server's
}

// epoch is the handshake that started the current epoch.
type epoch struct {
	Count, Entry, After, Incarnation uint64
	At                               int64
}

// plaintext is a decrypted message, edit or reaction.
type plaintext struct {
	Sender  []byte `json:",omitempty"` // user hash
	Content []byte `json:",omitempty"` // a wire.Content; empty if the message is invalid

	// Of a message. A vote, a closing or an own reaction has At too.
	At     int64  `json:",omitempty"`
	Digest []byte `json:",omitempty"`
	Edit   []byte `json:",omitempty"` // the digest of its latest valid edit

	Expires int64  `json:",omitempty"` // the earliest end of its timer, by the timerClock
	Ahead   *ahead `json:",omitempty"` // if a jump of that clock can postpone the end

	// Of a message of the user's own. Their reactions and votes have Audience too.
	Audience []byte `json:",omitempty"`
	Relayed  bool   `json:",omitempty"` // another device sent it, so the audience may be incomplete
	// LateUsers are those for whom pinnedLate held on the device that exported the message.
	LateUsers [][]byte `json:",omitempty"`
}

// opened reports whether a message has its content, or had it until its timer ended.
func (p *plaintext) opened() bool { return p != nil && (len(p.Content) > 0 || p.Expires > 0) }

// outgoing is an own message of the current epoch that the server may have stored.
type outgoing struct {
	Slot       slot
	Content    []byte
	Audience   []byte `json:",omitempty"`
	Ciphertext []byte `json:",omitempty"` // empty once it must not be sent again
}

// slot is the idempotency key of a message.
type slot struct {
	Stream uint64
	Number uint32
}

// file is the key of an attachment.
type file struct {
	Key, SHA256 []byte
	Type        string
	Uploaded    int64  `json:",omitempty"` // by the server's clock, until it is sent
	Plaintext   []byte `json:",omitempty"` // its SHA-256, only while the upload is unfinished
}

// people is what an application shows about the members' devices.
type people struct {
	WaitingFor []string
	Notices    []notice
	Alone      bool `json:",omitempty"` // as the worker found it last
}

type notice struct {
	Hash  []byte `json:",omitempty"` // until the name is known
	User  string `json:",omitempty"`
	After uint64
	At    int64

	Identity bool   `json:",omitempty"` // the account key was replaced
	Until    []byte `json:",omitempty"` // the user hash, if it lasts only until all their devices are linked
}

// digest identifies a ciphertext.
type digest [16]byte

func digestOf(ciphertext []byte) digest {
	sum := sha256.Sum256(ciphertext)
	return digest(sum[:len(digest{})])
}

func moduleKey(scope parley.ConversationID, key string) []byte {
	return slices.Concat([]byte{tableModule}, scope[:], []byte(key))
}

func (t *txn) key(table byte, fields ...[]byte) []byte {
	key := append(append(make([]byte, 0, 48), table), t.id[:]...)
	for _, f := range fields {
		key = append(key, f...)
	}
	return slices.Clip(key)
}

// keyFields is the offset of a key's fields.
const keyFields = 1 + len(parley.ConversationID{})

func seqField(seq uint64) []byte { return binary.BigEndian.AppendUint64(nil, seq) }

// states yields the state of every conversation.
func (t *txn) states() iter.Seq2[parley.ConversationID, state] {
	return func(yield func(parley.ConversationID, state) bool) {
		for key, value := range t.scan([]byte{tableState}) {
			var s state
			t.decode(value, &s)
			if !yield(parley.ConversationID(key[1:]), s) {
				return
			}
		}
	}
}

func (t *txn) people() (p people) {
	t.get(t.key(tablePeople), &p)
	return p
}

// plaintext returns the record of a message, or with a digest that of its edit or reaction.
// The content is nil if the message is invalid, and both are nil if there is no record.
func (t *txn) plaintext(seq uint64, amendment []byte) (*plaintext, *wire.Content) {
	p := &plaintext{}
	if !t.get(t.key(tableMessage, seqField(seq), amendment), p) {
		return nil, nil
	}
	if len(p.Content) == 0 {
		return p, nil
	}
	c := &wire.Content{}
	t.fail(c.UnmarshalVT(p.Content))
	return p, c
}

// firstSeq returns the lowest sequence that has a record in a table, or 0.
func (t *txn) firstSeq(table byte) uint64 {
	for key := range t.scan(t.key(table)) {
		return binary.BigEndian.Uint64(key[keyFields:])
	}
	return 0
}

// purge deletes the plaintext of messages, with their edits, reactions and file keys, and stops
// asking for them.
func (t *txn) purge(from, to uint64) {
	for _, table := range []byte{tableWanted, tableMissed} {
		for key := range t.scanFrom(t.key(table), t.key(table, seqField(from))) {
			if binary.BigEndian.Uint64(key[keyFields:]) > to {
				break
			}
			t.remove(key)
		}
	}
	for key := range t.scanFrom(t.key(tableMessage), t.key(tableMessage, seqField(from))) {
		seq := binary.BigEndian.Uint64(key[keyFields:])
		if seq > to {
			return
		}
		_, c := t.plaintext(seq, key[keyFields+8:])
		for _, f := range c.GetFiles() {
			t.remove(t.key(tableFile, f.Media, seqField(seq)))
		}
		t.remove(key)
	}
}

// outgoing returns the conversation's outgoing records.
func (t *txn) outgoing() map[digest]*outgoing {
	all := make(map[digest]*outgoing)
	for key, value := range t.scan(t.key(tableOutgoing)) {
		o := &outgoing{}
		t.decode(value, o)
		all[digest(key[keyFields:])] = o
	}
	return all
}

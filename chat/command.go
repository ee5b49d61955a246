package chat

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The kinds of command. Their numbers are stored; they never change.
const (
	kindSettings uint8 = 1  // what apply obeys, in this partition
	kindUser     uint8 = 2  // a subject's first login
	kindCreate   uint8 = 3  // a conversation
	kindAdd      uint8 = 4  // members
	kindRemove   uint8 = 5  // a member, or himself
	kindRole     uint8 = 6  // of a member
	kindSend     uint8 = 7  // a message
	kindMark     uint8 = 8  // higher watermarks of a member
	kindPrefer   uint8 = 9  // a member's own settings
	kindRename   uint8 = 10 // another title for a group
	kindConnect  uint8 = 11 // a device has come
	kindSeen     uint8 = 12 // a device has gone
	kindRevoke   uint8 = 13 // a device is shut out
	kindProfile  uint8 = 14 // what a user shows of himself
	kindBeat     uint8 = 15 // a server process lives
	kindDescribe uint8 = 16 // another description or picture
	kindGovern   uint8 = 17 // other policies of a group
	kindInvite   uint8 = 18 // a code by which strangers join
	kindUninvite uint8 = 19 // takes it back
	kindJoin     uint8 = 20 // a stranger, by a code
	kindEdit     uint8 = 21 // another body for a message
	kindDelete   uint8 = 22 // a message, for everyone
	kindReact    uint8 = 23 // to a message, by an emoji
	kindHide     uint8 = 24 // messages, for oneself
	kindFollow   uint8 = 25 // makes a user one who follows a channel
	kindBlock    uint8 = 26 // a user has blocked another one
	kindReport   uint8 = 27 // messages, to the operator
	kindErase    uint8 = 28 // forgets who a user was
	kindTimer    uint8 = 29 // how long messages stay that are sent from now on
	kindExpire   uint8 = 30 // messages whose time is over

	kindRules uint8 = 31 // enables a rules version in this partition

	// From rules version 2 on.
	kindRetire  uint8 = 32 // locks out a user who is being erased
	kindEvict   uint8 = 33 // marks an erased user's place in a conversation
	kindUnreact uint8 = 34 // removes an erased user's reaction
	kindRetract uint8 = 35 // erases the reason of an erased user's report
	kindBan     uint8 = 36 // bans a user from a conversation, or lifts the ban

	// From rules version 3 on.
	kindOutbox   uint8 = 37 // turns events on or off in this partition
	kindEpoch    uint8 = 38 // names the incarnation of the events that follow
	kindPosition uint8 = 39 // stores a consumer's position in the outbox
	kindTrim     uint8 = 40 // drops old events
	kindSetPush  uint8 = 41 // sets or removes a device's push address
	kindDropPush uint8 = 42 // removes a push address unless it was registered again

	// From rules version 4 on. The key directory has the kinds 43 to 49.
	kindEncrypt        uint8 = 50 // turns on end-to-end encryption
	kindKeyRemoved     uint8 = 51 // a member's signature key was revoked or replaced
	kindHandshake      uint8 = 52 // starts an MLS epoch
	kindReset          uint8 = 53 // the system message for a replaced MLS group
	kindEncryptedEdit  uint8 = 54 // an edit that is an entry of the group log
	kindEncryptedReact uint8 = 55 // the same for a reaction

	kinds = 56 // those below are known
)

// commandVersion is that of every body below.
const commandVersion = 1

// Bodies, little-endian. text is a length in one byte and the bytes; users are
// a count in two bytes and 16 bytes each; a varint is seven bits a byte, lowest
// first, with the top bit set in all bytes but the last, and no longer than need
// be.
//
//	settings  body max (4) group max (2) fan-out max (2) edit window (4) delete window (4)
//	          refuse blocked (1) [retention (4) surveyed (4)]
//	user      user (16) subject (text)
//	create    conversation (16) actor (16) kind (1) title (text) members (users)
//	add       conversation (16) actor (16) members (users)
//	remove    conversation (16) actor (16) member (16)
//	role      conversation (16) actor (16) member (16) role (1)
//	send      conversation (16) from (16) stream (8) number (4) kind (1) [extras] body
//	mark      conversation (16) user (16) delivered (varint) read (varint)
//	          ordinal at read (varint) own up to read (varint)
//	          [gone behind read (varint) deletions (varint)]
//	prefer    conversation (16) user (16) what (1) value (8)
//	rename    conversation (16) actor (16) title (text)
//	connect   user (16) device (16) name (text) platform (text)
//	          token (16) token expires (8) epoch (8)
//	seen      user (16) device (16) at (8)
//	revoke    user (16) device (16)
//	profile   user (16) what (1) privacy (1) name (text)
//	          picture: length (2) and bytes
//	beat      epoch (8) at (8)
//	describe  conversation (16) actor (16) what (1) text: length (2) and bytes
//	govern    conversation (16) actor (16) policy (1)
//	invite    conversation (16) actor (16) code (16) expires (8) uses (4)
//	uninvite  conversation (16) actor (16) code (16)
//	join      conversation (16) user (16) code (16)
//	edit      target (65) body
//	delete    target (65)
//	react     target (65) emoji (text)
//	hide      conversation (16) actor (16) from (varint) to (varint)
//	follow    conversation (16) actor (16) user (16)
//	block     user (16) other (16) on (1)
//	report    reports (16) user (16) conversation (16) reason: length (2) and bytes
//	          messages: count (1), each a sequence (varint)
//	erase     user (16)
//	timer     conversation (16) actor (16) seconds (4)
//	expire    see expiry
//
// docs/format/rules.md has the commands and fields that later rules versions add.
//
// In each of a conversation's the id stands first. The two facts of a mark are
// about messages that stand already and so never change; the proposer looks
// them up, for apply reads no disk. A mark that does not raise read leaves it
// and the facts 0. Each is a command of its own: several in one would save a
// third of their bytes in the log, and leave the refusal of one without an
// answer.
//
// Extras are described with extrasBit, a target with its type. The last two of a mark
// stand there where messages of the conversation were deleted: they hold for so many
// deletions, and apply has it looked up again if there was one since.
const sendHeaderSize = 16 + 16 + 8 + 4 + 1

// A preference of a member. Of all but preferMute the value is 1 or 0.
const (
	preferMute    uint8 = 1 // value: until when, in microseconds; 0 ends it
	preferUnread  uint8 = 2 // marks the conversation as unread
	preferArchive uint8 = 3 // shows it apart
	preferPin     uint8 = 4 // shows it first
	preferBlock   uint8 = 5 // takes nothing of the other one any more

	preferConceal uint8 = 6 // hides the read watermark from the peer until it rises; rules version 2
)

type mark struct {
	conversation parley.ConversationID
	user         parley.UserID
	delivered    parley.Seq
	read         parley.Seq
	ordinal      parley.Ordinal // at read
	own          uint64         // the user's counting messages up to read
	gone         uint32         // the others' that counted, behind read, and were deleted
	deletions    uint32         // of the conversation, when gone was looked up
}

func appendUser(b []byte, u parley.UserID, subject string) []byte {
	return appendText(append(b, u[:]...), subject)
}

func appendCreate(b []byte, c parley.ConversationID, by parley.UserID, kind parley.ConversationKind, title string, users []parley.UserID) []byte {
	b = append(appendActor(b, c, by), byte(kind))
	return appendUsers(appendText(b, title), users)
}

func appendAdd(b []byte, c parley.ConversationID, by parley.UserID, users []parley.UserID) []byte {
	return appendUsers(appendActor(b, c, by), users)
}

func appendRemove(b []byte, c parley.ConversationID, by, who parley.UserID) []byte {
	return append(appendActor(b, c, by), who[:]...)
}

func appendRole(b []byte, c parley.ConversationID, by, who parley.UserID, role parley.Role) []byte {
	return append(append(appendActor(b, c, by), who[:]...), byte(role))
}

func appendPrefer(b []byte, c parley.ConversationID, by parley.UserID, what uint8, value uint64) []byte {
	return appendU64(append(appendActor(b, c, by), what), value)
}

func appendRename(b []byte, c parley.ConversationID, by parley.UserID, title string) []byte {
	return appendText(appendActor(b, c, by), title)
}

func appendConnect(b []byte, u parley.UserID, d *Device, epoch uint64) []byte {
	b = appendText(appendText(appendDevice(b, u, d.ID), d.Name), d.Platform)
	b = appendU64(append(b, d.Token[:]...), uint64(micros(d.TokenExpires)))
	return appendU64(b, epoch)
}

func appendSeen(b []byte, s *Seen) []byte {
	return appendU64(appendDevice(b, s.User, s.Device), uint64(micros(s.At)))
}

func appendDevice(b []byte, u parley.UserID, d parley.DeviceID) []byte {
	return append(append(b, u[:]...), d[:]...)
}

func appendProfile(b []byte, u parley.UserID, what uint8, p Profile) []byte {
	b = appendText(append(append(b, u[:]...), what, privacyBits(p.LastSeenTo, p.HideReads)), p.Name)
	return append(appendU16(b, uint16(len(p.Picture))), p.Picture...)
}

func appendBeat(b []byte, epoch uint64, at int64) []byte {
	return appendU64(appendU64(b, epoch), uint64(at))
}

// appendActor is what most bodies begin with.
func appendActor(b []byte, c parley.ConversationID, by parley.UserID) []byte {
	return append(append(b, c[:]...), by[:]...)
}

func appendSend(b []byte, from parley.UserID, d *parley.Draft) []byte {
	b = appendActor(b, d.Conversation, from)
	b = appendU64(b, uint64(d.Stream))
	b = appendU32(b, uint32(d.Number))
	if d.Extras.Empty() {
		return append(append(b, byte(d.Kind)), d.Body...)
	}
	return append(appendExtras(append(b, byte(d.Kind)|extrasBit), &d.Extras), d.Body...)
}

func appendMark(b []byte, m mark) []byte {
	b = appendActor(b, m.conversation, m.user)
	b = binary.AppendUvarint(b, uint64(m.delivered))
	b = binary.AppendUvarint(b, uint64(m.read))
	b = binary.AppendUvarint(b, uint64(m.ordinal))
	b = binary.AppendUvarint(b, m.own)
	if m.deletions == 0 {
		return b
	}
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.gone)), uint64(m.deletions))
}

// The size of a mark's body, whose numbers are of 1 to 10 bytes each, the last two of
// at most 5.
const (
	markSizeMin = 16 + 16 + 4
	markSizeMax = 16 + 16 + 4*binary.MaxVarintLen64 + 2*binary.MaxVarintLen32
)

func (d *decoder) mark() mark {
	k := mark{
		conversation: d.conversation(), user: d.user(),
		delivered: parley.Seq(d.varint()), read: parley.Seq(d.varint()),
		ordinal: parley.Ordinal(d.varint()), own: d.varint(),
	}
	if len(d.b) > 0 {
		k.gone, k.deletions = d.varint32(), d.varint32()
		d.bad = d.bad || k.deletions == 0
	}
	return k
}

func (d *decoder) varint32() uint32 {
	v := d.varint()
	d.bad = d.bad || v > math.MaxUint32
	return uint32(v)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func bodyHash(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// sendHash is what is kept of a body, to tell a repeat from another message
// under the same number: CRC-32C of kind, extras and body.
func sendHash(body []byte) uint32 { return bodyHash(body[sendHeaderSize-1:]) }

// sendOf reads a send's fixed part.
func sendOf(body []byte) (from parley.UserID, stream parley.StreamID, number parley.Number, kind parley.Kind) {
	return parley.UserID(body[16:32]), parley.StreamID(binary.LittleEndian.Uint64(body[32:])),
		parley.Number(binary.LittleEndian.Uint32(body[40:])), parley.Kind(body[44] &^ extrasBit)
}

// contentOf reads what stands behind a send's fixed part.
func contentOf(body []byte) (x parley.Extras, content []byte, ok bool) {
	if body[44]&extrasBit == 0 {
		return x, body[sendHeaderSize:], true
	}
	d := decoder{b: body[sendHeaderSize:]}
	x = d.extras()
	return x, d.b, !d.bad
}

// FilesOf are the files that the message shows which a command sends, or the parts of a handshake.
func FilesOf(c *engine.Command) []parley.MediaID {
	if c.Kind == kindHandshake {
		d := decoder{b: c.Body}
		return d.handshake().files()
	}
	if c.Kind != kindSend || len(c.Body) < sendHeaderSize {
		return nil
	}
	x, _, _ := contentOf(c.Body)
	return x.Media
}

// view is a linked command as readers see it, and a deleted message where it was erased. The
// body is the command's own.
func view(c parley.ConversationID, m *engine.Message) (parley.Message, bool) {
	out := parley.Message{Conversation: c, Seq: m.Seq, Ordinal: m.Ordinal, At: timeOf(m.Time)}
	if m.Kind == kindSend {
		if len(m.Body) < sendHeaderSize {
			return out, false
		}
		out.From, out.Stream, out.Number, out.Kind = sendOf(m.Body)
		if out.Deleted = m.Erased; m.Erased {
			return out, true
		}
		ok := false
		out.Extras, out.Body, ok = contentOf(m.Body)
		return out, ok
	}
	out.Kind = parley.KindSystem
	d := decoder{b: m.Body}
	d.conversation()
	out.From = d.user()
	e := &parley.Event{}
	switch m.Kind {
	case kindCreate:
		e.Type = parley.EventCreated
		d.u8()
		e.Title, e.Users = d.text(), d.users()
		d.createExtras()
	case kindAdd:
		e.Type, e.Users = parley.EventAdded, d.users()
	case kindRemove:
		e.Type, e.Users = parley.EventRemoved, []parley.UserID{d.user()}
		if e.Users[0] == out.From {
			e.Type, e.Users = parley.EventLeft, nil
		}
	case kindRole:
		e.Type, e.Users = parley.EventRole, []parley.UserID{d.user()}
		e.Role = parley.Role(d.u8())
	case kindRename:
		e.Type, e.Title = parley.EventRenamed, d.text()
	case kindDescribe:
		e.Type = parley.EventDescribed
		d.u8()
		d.longText()
	case kindGovern:
		e.Type, e.Policy = parley.EventPolicy, parley.Policy(d.u8())
	case kindJoin:
		e.Type = parley.EventJoined
		d.digest()
	case kindTimer:
		e.Type, e.Timer = parley.EventTimer, time.Duration(d.u32())*time.Second
	case kindEncrypt:
		e.Type = parley.EventEncrypted
	case kindReset:
		e.Type = parley.EventEncryptionReset
		d.digest()
	default:
		return out, false
	}
	out.Event = e
	return out, d.whole()
}

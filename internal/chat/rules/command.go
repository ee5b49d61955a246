package rules

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// CommandVersion is that of every body below.
const CommandVersion = 1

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
// docs/internals/format/rules.md has the commands and fields that later rules versions add.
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

// SendHeaderSize is the length of the fixed part of a send.
const SendHeaderSize = 16 + 16 + 8 + 4 + 1

// A preference of a member. Of all but PreferMute the value is 1 or 0.
const (
	PreferMute    uint8 = 1 // value: until when, in microseconds; 0 ends it
	PreferUnread  uint8 = 2 // marks the conversation as unread
	PreferArchive uint8 = 3 // shows it apart
	PreferPin     uint8 = 4 // shows it first
	PreferBlock   uint8 = 5 // takes nothing of the other one any more

	PreferConceal uint8 = 6 // hides the read watermark from the peer until it rises; rules version 2
)

// Mark is the body of a mark command.
type Mark struct {
	Conversation parley.ConversationID
	User         parley.UserID
	Delivered    parley.Seq
	Read         parley.Seq
	Ordinal      parley.Ordinal   // at read
	Own          uint64           // the user's counting messages up to read
	Gone         uint32           // the others' that counted, behind read, and were deleted
	Deletions    uint32           // of the conversation, when gone was looked up
	Scope        parley.ReadScope // needs Version6 unless it is 0
}

// AppendUser appends the body of a user command.
func AppendUser(b []byte, u parley.UserID, subject string) []byte {
	return AppendText(append(b, u[:]...), subject)
}

// AppendCreate appends the body of a create command, without CreateExtras.
func AppendCreate(
	b []byte, c parley.ConversationID, by parley.UserID, kind parley.ConversationKind, title string, users []parley.UserID,
) []byte {
	b = append(AppendActor(b, c, by), byte(kind))
	return appendUsers(AppendText(b, title), users)
}

// AppendAdd appends the body of an add command.
func AppendAdd(b []byte, c parley.ConversationID, by parley.UserID, users []parley.UserID) []byte {
	return appendUsers(AppendActor(b, c, by), users)
}

// AppendRemove appends the body of a remove command.
func AppendRemove(b []byte, c parley.ConversationID, by, who parley.UserID) []byte {
	return append(AppendActor(b, c, by), who[:]...)
}

// AppendRole appends the body of a role command.
func AppendRole(b []byte, c parley.ConversationID, by, who parley.UserID, role parley.Role) []byte {
	return append(append(AppendActor(b, c, by), who[:]...), byte(role))
}

// AppendPrefer appends the body of a prefer command.
func AppendPrefer(b []byte, c parley.ConversationID, by parley.UserID, what uint8, value uint64) []byte {
	return AppendU64(append(AppendActor(b, c, by), what), value)
}

// AppendRename appends the body of a rename command.
func AppendRename(b []byte, c parley.ConversationID, by parley.UserID, title string) []byte {
	return AppendText(AppendActor(b, c, by), title)
}

// AppendConnect appends the body of a connect command.
func AppendConnect(b []byte, u parley.UserID, d *AccountDevice) []byte {
	b = AppendText(AppendText(AppendDevice(b, u, d.ID), d.Name), d.Platform)
	return AppendU64(AppendU64(append(b, d.Token[:]...), uint64(d.Expires)), d.Epoch)
}

// AppendSeen appends the body of a seen command.
func AppendSeen(b []byte, u parley.UserID, d parley.DeviceID, at int64) []byte {
	return AppendU64(AppendDevice(b, u, d), uint64(at))
}

// AppendDevice appends a user and a device, with which commands about devices start.
func AppendDevice(b []byte, u parley.UserID, d parley.DeviceID) []byte {
	return append(append(b, u[:]...), d[:]...)
}

// AppendProfile appends the body of a profile command, which sets the fields that what selects.
func AppendProfile(b []byte, u parley.UserID, what uint8, a *Account) []byte {
	b = AppendText(append(append(b, u[:]...), what, privacyBits(a.Privacy, a.HideReads)|flagIf(serviceBit, a.Service)), a.Name)
	b = append(AppendU16(b, uint16(len(a.Picture))), a.Picture...)
	if what&ChangeMetadata != 0 {
		b = AppendLongText(b, a.Metadata)
	}
	if what&ChangeNameIssued != 0 {
		b = AppendU64(b, uint64(a.NameIssued))
	}
	return b
}

// AppendBeat appends the body of a beat command.
func AppendBeat(b []byte, epoch uint64, at int64) []byte {
	return AppendU64(AppendU64(b, epoch), uint64(at))
}

// AppendActor is what most bodies begin with.
func AppendActor(b []byte, c parley.ConversationID, by parley.UserID) []byte {
	return append(append(b, c[:]...), by[:]...)
}

// AppendSend appends the body of a send command.
func AppendSend(b []byte, from parley.UserID, d *parley.Draft) []byte {
	b = AppendActor(b, d.Conversation, from)
	b = AppendU64(b, uint64(d.Stream))
	b = AppendU32(b, uint32(d.Number))
	if d.Extras.Empty() {
		return append(append(b, byte(d.Kind)), d.Body...)
	}
	x := d.Extras
	x.Notice, x.Thread, x.ThreadOnly = false, 0, false // the header has these
	b = append(b, byte(d.Kind)|flagIf(noticeBit, d.Notice)|flagIf(replyBit, d.Thread != 0)|flagIf(extrasBit, !x.Empty()))
	if d.Thread != 0 {
		b = appendReplyHeader(b, &d.Extras)
	}
	if !x.Empty() {
		b = appendExtras(b, &x)
	}
	return append(b, d.Body...)
}

// AppendMark appends the body of a mark command.
func AppendMark(b []byte, m Mark) []byte {
	b = AppendActor(b, m.Conversation, m.User)
	b = binary.AppendUvarint(b, uint64(m.Delivered))
	b = binary.AppendUvarint(b, uint64(m.Read))
	b = binary.AppendUvarint(b, uint64(m.Ordinal))
	b = binary.AppendUvarint(b, m.Own)
	if m.Deletions != 0 {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Gone)), uint64(m.Deletions))
	}
	if m.Scope != parley.ReadFlat {
		b = append(b, byte(m.Scope))
	}
	return b
}

// The size of a mark's body, whose numbers are of 1 to 10 bytes each, the last two of
// at most 5.
const (
	MarkSizeMin = 16 + 16 + 4
	MarkSizeMax = 16 + 16 + 4*binary.MaxVarintLen64 + 2*binary.MaxVarintLen32 + 1
)

func (d *Decoder) mark() Mark {
	k := Mark{
		Conversation: d.Conversation(), User: d.User(),
		Delivered: parley.Seq(d.Varint()), Read: parley.Seq(d.Varint()),
		Ordinal: parley.Ordinal(d.Varint()), Own: d.Varint(),
	}
	if len(d.Rest) > 1 {
		k.Gone, k.Deletions = d.varint32(), d.varint32()
		d.Bad = d.Bad || k.Deletions == 0
	}
	if len(d.Rest) == 1 {
		k.Scope = parley.ReadScope(d.U8())
		d.Bad = d.Bad || (k.Scope != parley.ReadTimeline && k.Scope != parley.ReadAll)
	}
	return k
}

func (d *Decoder) varint32() uint32 {
	v := d.Varint()
	d.Bad = d.Bad || v > math.MaxUint32
	return uint32(v)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func bodyHash(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

// SendHash is what is kept of a body, to tell a repeat from another message
// under the same number: CRC-32C of kind, extras and body.
func SendHash(body []byte) uint32 {
	body = withoutMarkdown(body)
	if isReply(body) && len(body) >= replyHeaderSize { // without the root's author, whom the sender does not name
		return crc32.Update(bodyHash(body[SendHeaderSize-1:atRootAuthor]), castagnoli, body[replyHeaderSize:])
	}
	return bodyHash(body[SendHeaderSize-1:])
}

// SendOf reads a send's fixed part.
func SendOf(body []byte) (from parley.UserID, stream parley.StreamID, number parley.Number, kind parley.Kind) {
	return parley.UserID(body[16:32]), parley.StreamID(binary.LittleEndian.Uint64(body[32:])),
		parley.Number(binary.LittleEndian.Uint32(body[40:])), parley.Kind(body[44] &^ (extrasBit | noticeBit | replyBit))
}

// ContentOf reads what stands behind a send's fixed part.
func ContentOf(body []byte) (x parley.Extras, content []byte, ok bool) {
	if body[44]&(extrasBit|replyBit) == 0 {
		x.Notice = IsNotice(body)
		return x, body[SendHeaderSize:], true
	}
	d := Decoder{Rest: afterHeader(body)}
	if body[44]&extrasBit != 0 {
		x = d.extras()
	}
	x.Notice = IsNotice(body)
	x.Thread, x.ThreadOnly = replyOf(body)
	return x, d.Rest, !d.Bad && isReply(body) == (x.Thread != 0)
}

// FilesOf are the files that the message shows which a command sends, or the parts of a handshake.
func FilesOf(c *engine.Command) []parley.MediaID {
	if c.Kind == KindHandshake {
		d := Decoder{Rest: c.Body}
		return d.Handshake().Files()
	}
	if c.Kind != KindSend || len(c.Body) < SendHeaderSize {
		return nil
	}
	x, _, _ := ContentOf(c.Body)
	return x.Media
}

// MessageOf is a linked command as readers see it, and a deleted message where it was erased. The
// body is the command's own.
func MessageOf(c parley.ConversationID, m *engine.Message) (parley.Message, bool) {
	out := parley.Message{Conversation: c, Seq: m.Seq, Ordinal: m.Ordinal, At: TimeOf(m.Time)}
	if m.Kind == KindSend {
		if len(m.Body) < SendHeaderSize {
			return out, false
		}
		out.From, out.Stream, out.Number, out.Kind = SendOf(m.Body)
		out.Deleted = m.Erased
		if m.Erased {
			out.Thread, out.ThreadOnly = replyOf(m.Body)
			return out, true
		}
		ok := false
		out.Extras, out.Body, ok = ContentOf(m.Body)
		return out, ok
	}
	out.Kind = parley.KindSystem
	d := Decoder{Rest: m.Body}
	d.Conversation()
	out.From = d.User()
	out.Deleted = m.Erased
	if m.Erased { // with its conversation
		return out, true
	}
	read := commands[m.Kind].system
	if read == nil {
		return out, false
	}
	e, ok := read(d)
	if e.Type == parley.EventRemoved && e.Users[0] == out.From {
		e.Type, e.Users = parley.EventLeft, nil
	}
	out.Event = &e
	return out, ok
}

func showCreate(d Decoder) (parley.Event, bool) {
	_, title, users, _ := d.U8(), d.Text(), d.Users(), d.CreateExtras()
	return parley.Event{Type: parley.EventCreated, Title: title, Users: users}, d.Whole()
}

func showAdd(d Decoder) (parley.Event, bool) {
	e := parley.Event{Type: parley.EventAdded, Users: d.Users()}
	_ = d.Shared() || d.dated()
	return e, d.Whole()
}

func showRemove(d Decoder) (parley.Event, bool) {
	e := parley.Event{Type: parley.EventRemoved, Users: []parley.UserID{d.User()}}
	d.afterBlock()
	return e, d.Whole()
}

func showRole(d Decoder) (parley.Event, bool) {
	e := parley.Event{Type: parley.EventRole, Users: []parley.UserID{d.User()}, Role: parley.Role(d.U8())}
	d.dated()
	return e, d.Whole()
}

func showJoin(d Decoder) (parley.Event, bool) {
	_, _ = d.digest(), d.dated()
	return parley.Event{Type: parley.EventJoined}, d.Whole()
}

func showRename(d Decoder) (parley.Event, bool) {
	return parley.Event{Type: parley.EventRenamed, Title: d.Text()}, d.Whole()
}

func showDescribe(d Decoder) (parley.Event, bool) {
	_, _ = d.U8(), d.LongText()
	return parley.Event{Type: parley.EventDescribed}, d.Whole()
}

func showGovern(d Decoder) (parley.Event, bool) {
	return parley.Event{Type: parley.EventPolicy, Policy: parley.Policy(d.U8())}, d.Whole()
}

func showTimer(d Decoder) (parley.Event, bool) {
	return parley.Event{Type: parley.EventTimer, Timer: time.Duration(d.U32()) * time.Second}, d.Whole()
}

// show reads a system message that has only a type. Its body has skip more bytes after the actor.
func show(t parley.EventType, skip int) func(Decoder) (parley.Event, bool) {
	return func(d Decoder) (parley.Event, bool) { return parley.Event{Type: t}, !d.Bad && len(d.Rest) == skip }
}

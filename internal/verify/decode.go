package verify

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// Command is a record of the log, by docs/internals/format/record.md, chat.md and rules.md.
type Command struct {
	Partition parley.PartitionID
	Kind      uint8
	Version   uint8
	Tenant    parley.TenantID
	Index     uint64
	Time      int64
	LSN       wal.LSN // set by the reader of the log; 0 in a segment
	Body      any     // *Settings, *User, *Create … ; nil for a kind unknown here

	dated bool // an add, role or join that ends with the byte 1

	shared bool // an add that ends with the byte 2; it is dated too

	afterBlock bool // a remove that ends with the byte 1
}

// The bodies of commands.
type (
	// Settings changes what apply obeys.
	Settings struct {
		BodyMax                  uint32
		GroupMax, FanoutMax      uint16
		EditWindow, DeleteWindow uint32 // seconds; 0: for ever
		RefuseBlocked            bool
		Retention, Surveyed      uint32 // seconds; 0: for ever
	}
	// User gives a subject its id.
	User struct {
		User    parley.UserID
		Subject string
	}
	// Create makes a conversation.
	Create struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Kind         parley.ConversationKind
		Title        string
		Users        []parley.UserID

		// From rules version 2 on.
		Backend, Dormant     bool
		Metadata, ExternalID string

		OpenHistory bool // from rules version 5 on

		controls controlChange
	}
	// Add makes users members.
	Add struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Users        []parley.UserID
	}
	// Remove ends a membership.
	Remove struct {
		Conversation  parley.ConversationID
		Actor, Member parley.UserID
	}
	// Role gives a member a role.
	Role struct {
		Conversation  parley.ConversationID
		Actor, Member parley.UserID
		Role          parley.Role
	}
	// Send is a message.
	Send struct {
		Conversation parley.ConversationID
		From         parley.UserID
		Stream       parley.StreamID
		Number       parley.Number
		Kind         parley.Kind
		Hash         uint32 // of kind, extras and body
		Size         int    // of the body
		ReplyTo      parley.Seq
		Mentions     []parley.UserID
		Imported     bool // also true for an erased message that had extras
		Quiet        bool
		Metadata     string

		streaming bool
		erased    bool
		data      ciphertext // if that is its kind
		media     bool
		tagged    sendFields
		reply     replyFields
	}
	// Mark raises watermarks.
	Mark struct {
		Conversation parley.ConversationID
		User         parley.UserID
		Delivered    parley.Seq
		Read         parley.Seq
		Ordinal      parley.Ordinal
		Own          uint64
		Gone         uint32 // holds for so many Deletions
		Deletions    uint32

		scope parley.ReadScope
	}
	// Prefer changes a member's own settings.
	Prefer struct {
		Conversation parley.ConversationID
		User         parley.UserID
		What         uint8
		Value        uint64
	}
	// Rename gives a group another title.
	Rename struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Title        string
	}
	// Erase forgets who a user was.
	Erase struct{ User parley.UserID }
	// Describe gives a group or channel another description or picture.
	Describe struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		What         uint8
		Text         string
	}
	// Govern gives a group other policies.
	Govern struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Policy       parley.Policy
	}
	// Invite makes a code by which strangers join.
	Invite struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Invitation
	}
	// Uninvite takes it back.
	Uninvite struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Code         [16]byte
	}
	// Join makes a stranger with a code a member.
	Join struct {
		Conversation parley.ConversationID
		User         parley.UserID
		Code         [16]byte
	}
	// Target is the message that an amendment is about.
	Target struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		Seq          parley.Seq
		Author       parley.UserID
		At           int64
		Kind         parley.Kind
	}
	// Edit gives a message another body.
	Edit struct {
		Target
		Hash uint32
		Size int

		finishes  bool // a streamed reply
		fails     bool // with finishes
		encrypted bool
		data      ciphertext
		revision  *revision // nil unless the command is revise
	}
	// Delete takes a message away for everyone.
	Delete struct {
		Target

		root   parley.Seq // of its thread
		marked bool       // as moderation by the backend
	}
	// React answers a message with an emoji; an empty one takes it back.
	React struct {
		Target
		Emoji string

		imported  bool
		encrypted bool
		data      ciphertext
	}
	// Hide deletes messages for a member alone.
	Hide struct {
		Conversation parley.ConversationID
		Actor        parley.UserID
		parley.SeqRange
		imported bool
	}
	// Follow has a user follow a channel.
	Follow struct {
		Conversation parley.ConversationID
		Actor, User  parley.UserID
	}
	// Account is one of the commands about users and their devices, which change
	// nothing of a conversation and of which the model keeps nothing.
	Account struct{}
)

// fields reads little-endian fields one after the other.
type fields struct {
	b     []byte
	short bool
}

func (f *fields) next(n int) []byte {
	if n > len(f.b) {
		f.short = true
		f.b = nil
		return make([]byte, n)
	}
	out := f.b[:n]
	f.b = f.b[n:]
	return out
}

func (f *fields) num(n int) uint64 {
	var b [8]byte
	copy(b[:], f.next(n))
	return binary.LittleEndian.Uint64(b[:])
}

// varint reads seven bits a byte, lowest first; only the shortest form is one.
func (f *fields) varint() uint64 {
	v := uint64(0)
	for shift := 0; ; shift += 7 {
		b := f.num(1)
		if shift == 63 && b > 1 || shift > 0 && b == 0 {
			f.short = true
		}
		if v |= b & 0x7f << shift; b < 0x80 || f.short {
			return v
		}
	}
}

func (f *fields) user() parley.UserID         { return parley.UserID(f.next(16)) }
func (f *fields) conv() parley.ConversationID { return parley.ConversationID(f.next(16)) }
func (f *fields) code() [16]byte              { return [16]byte(f.next(16)) }
func (f *fields) longText() string            { return string(f.next(int(f.num(2)))) }

// text has a one-byte length, or from 255 bytes on the byte 255 and a long text.
func (f *fields) text() string {
	if n := f.num(1); n < 255 {
		return string(f.next(int(n)))
	}
	s := f.longText()
	f.short = f.short || len(s) < 255
	return s
}

func (f *fields) users() (list []parley.UserID) {
	for range f.num(2) {
		if f.short {
			return nil
		}
		list = append(list, f.user())
	}
	return list
}

// DecodeRecord reads a record of the log.
func DecodeRecord(b []byte) (*Command, error) {
	f := &fields{b: b}
	c := &Command{Kind: uint8(f.num(1)), Version: uint8(f.num(1))}
	c.Partition, c.Index = parley.PartitionID(f.num(2)), f.num(6)
	c.Time = int64(f.num(7)<<8) >> 8 // signed
	if c.Version&0x80 != 0 {
		c.Version &^= 0x80
		c.Tenant = parley.TenantID(f.num(4))
		f.num(4) // key
		f.num(4) // term
	}
	if f.short {
		return nil, fmt.Errorf("record too short (%d bytes)", len(b))
	}
	c.decodeBody(f)
	return c, nil
}

// decodeStored is the command that stands in a segment.
func decodeStored(m *segment.Placed) *Command {
	c := &Command{
		Partition: m.Partition, Kind: m.Kind, Version: m.Version, Tenant: m.Tenant,
		Index: m.Index, Time: m.Time,
	}
	f := &fields{b: m.Body}
	if m.Erased && m.Kind == 91 && c.Version == 1 && len(m.Body) == targetSize {
		c.Body = &Edit{Target: f.target()}
		return c
	}
	if m.Erased && m.Kind == 7 && c.Version == 1 {
		c.Body = f.erasedSend()
		return c
	}
	if m.Erased && m.Kind == 27 && c.Version == 1 {
		c.Body = f.retractedReport()
		return c
	}
	if m.Erased && m.Kind == 43 && c.Version == 1 {
		c.Body = f.erasedKeys()
		return c
	}
	if m.Erased && m.Kind == 52 && c.Version == 1 && len(m.Body) == 16 {
		c.Body = &handshake{conversation: f.conv(), erased: true}
		return c
	}
	if m.Erased && m.Kind == 57 && c.Version == 1 && len(m.Body) == 32 {
		c.Body = &note{conversation: f.conv(), from: f.user()}
		return c
	}
	if m.Erased && m.Kind == 59 && c.Version == 1 && len(m.Body) == 32 {
		c.Body = &setDeviceList{row: f.conv(), user: f.user(), erased: true}
		return c
	}
	c.decodeBody(f)
	return c
}

func (c *Command) decodeBody(f *fields) {
	if c.Version != 1 {
		return
	}
	c.Body = f.body(c.Kind)
	if c.Kind == 4 && len(f.b) == 1 && f.b[0] == 2 {
		c.shared, c.dated, f.b = true, true, nil
	}
	if c.Kind == 5 && len(f.b) == 1 && f.b[0] == 1 {
		c.afterBlock, f.b = true, nil
	}
	if (c.Kind == 4 || c.Kind == 6 || c.Kind == 20) && len(f.b) == 1 && f.b[0] == 1 {
		c.dated, f.b = true, nil
	}
	if f.short || len(f.b) > 0 {
		c.Body = nil // the server refuses it
	}
}

func (f *fields) body(kind uint8) any {
	switch kind {
	case 1:
		return f.settings()
	case 2:
		return &User{f.user(), f.text()}
	case 3:
		return f.create()
	case 4:
		return &Add{f.conv(), f.user(), f.users()}
	case 5:
		return &Remove{f.conv(), f.user(), f.user()}
	case 6:
		return &Role{f.conv(), f.user(), f.user(), parley.Role(f.num(1))}
	case 7:
		return f.send()
	case 8:
		return f.mark()
	case 9:
		return &Prefer{f.conv(), f.user(), uint8(f.num(1)), f.num(8)}
	case 10:
		return &Rename{f.conv(), f.user(), f.text()}
	case 11, 12, 13, 14, 15, 26:
		f.b = nil
		return &Account{}
	case 16:
		return &Describe{f.conv(), f.user(), uint8(f.num(1)), f.longText()}
	case 17:
		return &Govern{f.conv(), f.user(), parley.Policy(f.num(1))}
	case 18:
		return &Invite{f.conv(), f.user(), Invitation{Code: f.code(), Expires: int64(f.num(8)), Left: uint32(f.num(4))}}
	case 19:
		return &Uninvite{f.conv(), f.user(), f.code()}
	case 20:
		return &Join{f.conv(), f.user(), f.code()}
	}
	return f.amendment(kind)
}

// amendment is the body of a command about messages that stand.
func (f *fields) amendment(kind uint8) any {
	switch kind {
	case 21:
		e := &Edit{Target: f.target(), Hash: crc32.Checksum(f.b, castagnoli), Size: len(f.b)}
		f.b = nil
		return e
	case 22:
		b := &Delete{Target: f.target()}
		if len(f.b) >= 5 {
			b.root = f.optionalRoot()
		}
		if len(f.b) > 0 {
			b.marked = true
			f.require(f.num(1) == 1)
		}
		return b
	case 23:
		b := &React{Target: f.target(), Emoji: f.text()}
		if len(f.b) == 1 && f.b[0] == 1 {
			b.imported = f.flag()
		}
		return b
	case 24:
		b := &Hide{f.conv(), f.user(), parley.SeqRange{From: parley.Seq(f.varint()), To: parley.Seq(f.varint())}, false}
		if len(f.b) == 1 && f.b[0] == 1 {
			b.imported = f.flag()
		}
		return b
	case 25:
		return &Follow{f.conv(), f.user(), f.user()}
	case 27:
		return f.report()
	case 28:
		return &Erase{f.user()}
	case 29:
		return &Timer{f.conv(), f.user(), uint32(f.num(4))}
	case 30:
		return f.expire()
	case 87, 88, 89, 90, 91, 95, 96, 97, 98, 99, 100:
		return f.rules6Body(kind)
	}
	return f.rulesBody(kind)
}

func (f *fields) create() *Create {
	c := &Create{Conversation: f.conv(), Actor: f.user(), Kind: parley.ConversationKind(f.num(1)), Title: f.text(), Users: f.users()}
	if len(f.b) > 0 {
		flags := f.num(1)
		c.Backend, c.Dormant, c.Metadata, c.ExternalID = flags&1 != 0, flags == 2, f.longText(), f.text()
		if flags&9 == 9 {
			flags, c.controls = flags&^8, f.controlChange()
		}
		c.OpenHistory = flags == 4 || flags == 5
		f.short = f.short || !c.OpenHistory && (flags > 2 || !c.extended())
	}
	return c
}

func (f *fields) target() Target {
	return Target{f.conv(), f.user(), parley.Seq(f.num(8)), f.user(), int64(f.num(8)), parley.Kind(f.num(1))}
}

func (f *fields) settings() *Settings {
	s := &Settings{BodyMax: uint32(f.num(4)), GroupMax: uint16(f.num(2)), FanoutMax: uint16(f.num(2))}
	s.EditWindow, s.DeleteWindow, s.RefuseBlocked = uint32(f.num(4)), uint32(f.num(4)), f.num(1) != 0
	if len(f.b) > 0 {
		s.Retention, s.Surveyed = uint32(f.num(4)), uint32(f.num(4))
	}
	return s
}

func (f *fields) send() *Send {
	s := &Send{Conversation: f.conv(), From: f.user(), Stream: parley.StreamID(f.num(8)), Number: parley.Number(f.num(4))}
	if len(f.b) == 0 {
		f.short = true
		return s
	}
	hashed := f.b
	kind := f.num(1)
	s.Kind, s.tagged.notice, s.reply = parley.Kind(kind&0x1f), kind&0x40 != 0, f.replyFields(kind)
	if kind&0x80 != 0 {
		f.extras(s)
	}
	if !f.short {
		s.Hash = s.hashOf(hashed)
	}
	if s.Size = len(f.b); s.Kind == parley.KindCiphertext {
		s.data = readCiphertext(f.b)
	}
	f.b = nil
	return s
}

// erasedSend is what stays of a send: all but extras and body.
func (f *fields) erasedSend() any {
	s := &Send{Conversation: f.conv(), From: f.user(), Stream: parley.StreamID(f.num(8)), Number: parley.Number(f.num(4))}
	s.erased = true
	kind := f.num(1)
	s.tagged.notice, s.reply = kind&0x40 != 0, f.replyFields(kind)
	if s.Kind, s.Imported = parley.Kind(kind&0x1f), kind&0x80 != 0; f.short || len(f.b) > 0 {
		return nil
	}
	return s
}

// extras are what a message has besides its body.
func (f *fields) extras(s *Send) {
	what := f.num(1)
	if what == 0 {
		f.sendFields(&s.tagged)
		what = f.num(1)
	}
	s.media = what&8 != 0
	if what&1 != 0 {
		s.ReplyTo = parley.Seq(f.varint())
	}
	if what&4 != 0 {
		n := f.num(1)
		for range n {
			s.Mentions = append(s.Mentions, f.user())
		}
		f.short = f.short || n < 1 || n > 50
	}
	if what&8 != 0 {
		n := f.num(1)
		f.next(16 * int(n))
		f.short = f.short || n < 1 || n > 10
	}
	if s.Imported, s.Quiet = what&16 != 0, what&32 != 0; s.Imported {
		f.num(8) // when it was sent elsewhere
	}
	if what&64 != 0 {
		s.Metadata = f.longText()
		f.short = f.short || s.Metadata == "" || len(s.Metadata) > metadataMax
	}
	s.streaming = what&128 != 0
	f.short = f.short || s.Quiet && !s.Imported || what&1 != 0 && s.ReplyTo == 0
}

func (f *fields) mark() *Mark {
	k := &Mark{
		Conversation: f.conv(), User: f.user(), Delivered: parley.Seq(f.varint()), Read: parley.Seq(f.varint()),
		Ordinal: parley.Ordinal(f.varint()), Own: f.varint(),
	}
	if len(f.b) > 1 {
		gone, deletions := f.varint(), f.varint()
		k.Gone, k.Deletions = uint32(gone), uint32(deletions)
		f.short = f.short || gone>>32 != 0 || deletions>>32 != 0 || deletions == 0
	}
	if len(f.b) == 1 {
		k.scope = parley.ReadScope(f.num(1))
		f.require(k.scope == parley.ReadTimeline || k.scope == parley.ReadAll)
	}
	return k
}

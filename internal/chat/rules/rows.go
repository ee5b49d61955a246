package rules

import (
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The tables of the rows that are no conversation's.
const (
	tableSettings uint8 = 2
	tableSubject  uint8 = 3
	TableUser     uint8 = 4
	TableAccount  uint8 = 5
	tableBeats    uint8 = 6
	tableRules    uint8 = 7
	tableEmitting uint8 = 8
	tableOutbox   uint8 = 9
)

// rowVersion is that of every row below.
const rowVersion = 1

// Subject is the row of a token's subject: it leads to the user and holds no
// text. The key's A is SubjectKey's hash.
//
//	version (1) user (16)
type Subject struct{ ID parley.UserID }

// AppendTo implements engine.Row.
func (s *Subject) AppendTo(b []byte) []byte {
	return append(append(b, rowVersion), s.ID[:]...)
}

func decodeSubject(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v := d.U8()
	s := &Subject{ID: d.User()}
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid subject row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return s, nil
}

// User is the row of a user, by his id, and the only place where his subject
// stands: without it nothing says who he is.
//
//	version (1) tenant (4) created (8) subject (text) [flags (1) [suspension terms]]
type User struct {
	Tenant  parley.TenantID
	Created int64
	Subject string
	Retired bool // the user is being erased

	Suspended bool
	Terms     *SuspensionTerms // nil without any; never changed in place
}

// The flags of a User.
const (
	userRetired uint8 = 1 << iota
	userSuspended
)

// AppendTo implements engine.Row.
func (u *User) AppendTo(b []byte) []byte {
	b = AppendU32(append(b, rowVersion), uint32(u.Tenant))
	b = AppendText(AppendU64(b, uint64(u.Created)), u.Subject)
	if flags := flagIf(userRetired, u.Retired) | flagIf(userSuspended, u.Suspended); flags != 0 {
		b = u.Terms.appendTo(append(b, flags))
	}
	return b
}

func decodeUser(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v := d.U8()
	u := &User{Tenant: parley.TenantID(d.U32()), Created: int64(d.U64()), Subject: d.Text()}
	if len(d.Rest) > 0 && d.Rest[0] != 0 && d.Rest[0] <= userRetired|userSuspended {
		flags := d.U8()
		u.Retired, u.Suspended = flags&userRetired != 0, flags&userSuspended != 0
		if u.Suspended {
			u.Terms = d.suspensionTerms()
		}
	}
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid user row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return u, nil
}

// Settings is what apply obeys in one partition. A logged command changes it,
// so that every replay decides as the first apply did.
//
//	version (1) body max (4) group max (2) fan-out max (2)
//	edit window (4) delete window (4) refuse blocked (1)
//	[retention (4) surveyed (4)]
type Settings struct {
	BodyMax   uint32
	GroupMax  uint16
	FanoutMax uint16

	// For how many seconds an author may change his messages, and delete them for
	// everyone; 0 for ever.
	EditWindow, DeleteWindow uint32

	// RefuseBlocked has whoever was blocked refused, in place of thinking that he is
	// heard.
	RefuseBlocked bool

	// Retention is how many seconds any message stays, 0 for ever. All conversations were
	// planned for such a one of surveyed seconds, or a longer one; 0: they were not.
	Retention, Surveyed uint32
}

// IsSurveyed reports whether no conversation is planned for later than the retention wants it.
func (s *Settings) IsSurveyed() bool {
	return s.Retention == 0 || (s.Surveyed != 0 && s.Surveyed <= s.Retention)
}

// DefaultSettings hold until a command says otherwise. They never change: an
// old log is replayed under them.
var DefaultSettings = Settings{BodyMax: 60 << 10, GroupMax: 500, FanoutMax: 50}

// AppendTo implements engine.Row.
func (s *Settings) AppendTo(b []byte) []byte {
	return s.AppendBody(append(b, rowVersion))
}

// AppendBody appends the body of a settings command.
func (s *Settings) AppendBody(b []byte) []byte {
	b = AppendU32(b, s.BodyMax)
	b = AppendU16(b, s.GroupMax)
	b = AppendU16(b, s.FanoutMax)
	b = AppendU32(AppendU32(b, s.EditWindow), s.DeleteWindow)
	b = append(b, byte(one(s.RefuseBlocked)))
	if s.Retention == 0 && s.Surveyed == 0 {
		return b
	}
	return AppendU32(AppendU32(b, s.Retention), s.Surveyed)
}

func decodeSettings(b []byte) (engine.Row, error) {
	d := Decoder{Rest: b}
	v := d.U8()
	s := d.settings()
	if v != rowVersion || !d.Whole() {
		return nil, fmt.Errorf("%w: invalid settings row (%d bytes, version %d)", engine.ErrCorrupt, len(b), v)
	}
	return s, nil
}

func (d *Decoder) settings() *Settings {
	s := &Settings{BodyMax: d.U32(), GroupMax: d.U16(), FanoutMax: d.U16(), EditWindow: d.U32(), DeleteWindow: d.U32()}
	refuse := d.U8()
	s.RefuseBlocked = refuse == 1
	d.Bad = d.Bad || refuse > 1
	if len(d.Rest) > 0 {
		s.Retention, s.Surveyed = d.U32(), d.U32()
		d.Bad = d.Bad || (s.Retention == 0 && s.Surveyed == 0)
	}
	return s
}

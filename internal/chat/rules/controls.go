package rules

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The value of fieldControls, which is absent while all of it is 0:
//
//	flags (1)  slow mode in seconds (2)  the least role for each permission, or 0 (32)
const (
	atSlowMode   = 1
	atOverrides  = 3
	controlsSize = atOverrides + len(parley.Controls{}.Permissions)

	slowModeMax = uint16(parley.SlowModeMax / time.Second)
)

const (
	controlFrozen uint8 = 1 << iota
	controlFrozenByBackend
	controlLocked
	controlLeaveByBackend // see leave.go
	controlFollowThreads
	controlPublic
)

func validControls(b []byte) bool {
	return len(b) == controlsSize && slices.Max(b) > 0 && b[0] < 2*controlPublic &&
		binary.LittleEndian.Uint16(b[atSlowMode:]) <= slowModeMax && slices.Max(b[atOverrides:]) <= byte(nobody)
}

// Controls returns the conversation's controls.
func (c Conversation) Controls() (x parley.Controls) {
	x.MaxLength, x.JoinedBefore, x.Hold = c.MaxLength(), c.joinedBefore(), c.Held()
	b := c.fields().get(fieldControls)
	if b == nil {
		return x
	}
	x.Frozen, x.FrozenByBackend, x.Locked = b[0]&controlFrozen != 0, b[0]&controlFrozenByBackend != 0, b[0]&controlLocked != 0
	x.SlowMode, x.FollowThreads = c.SlowMode(), b[0]&controlFollowThreads != 0
	x.Public = b[0]&controlPublic != 0
	for p, role := range b[atOverrides:] {
		x.Permissions[p] = parley.Role(role)
	}
	return x
}

// SlowMode returns the time between two messages of a member, or 0. The leader enforces it, not apply.
func (c Conversation) SlowMode() time.Duration {
	b := c.fields().get(fieldControls)
	if b == nil {
		return 0
	}
	return time.Duration(binary.LittleEndian.Uint16(b[atSlowMode:])) * time.Second
}

func (c Conversation) controlFlag(flag uint8) bool {
	b := c.fields().get(fieldControls)
	return b != nil && b[0]&flag != 0
}

func (c Conversation) withControls(x parley.Controls) Conversation {
	c = c.withField(fieldLimits, limitsOf(&x))
	x.MaxLength, x.JoinedBefore, x.Hold = 0, time.Time{}, false
	if x == (parley.Controls{}) {
		return c.withField(fieldControls, nil)
	}
	flags := flagIf(controlFrozen, x.Frozen) | flagIf(controlFrozenByBackend, x.FrozenByBackend) | flagIf(controlLocked, x.Locked)
	flags |= flagIf(controlLeaveByBackend, c.controlFlag(controlLeaveByBackend) && x.Permissions[parley.MayLeave] > parley.RoleMember)
	flags |= flagIf(controlFollowThreads, x.FollowThreads) | flagIf(controlPublic, x.Public)
	b := AppendU16([]byte{flags}, uint16(x.SlowMode/time.Second))
	for _, role := range x.Permissions {
		b = append(b, byte(role))
	}
	return c.withField(fieldControls, b)
}

// ControlChange changes the controls other than the freeze. It is stored as fields.
type ControlChange []byte

const (
	changeLocked        uint8 = 1 // 0 or 1
	changeSlowMode      uint8 = 2 // seconds (2)
	changePermissions   uint8 = 3 // each: permission (1) and role (1), where 0 restores the default
	changeFollowThreads uint8 = 4 // 0 or 1
	changePublic        uint8 = 5 // 0 or 1
	changeMaxLength     uint8 = 6 // characters (2)
	changeJoinedBefore  uint8 = 7 // a time, or 0 (8)
)

// WithLocked adds the lock to a change.
func (x ControlChange) WithLocked(on bool) ControlChange {
	return ControlChange(fields(x).with(changeLocked, []byte{byte(one(on))}))
}

// WithFollowThreads adds parley.Controls.FollowThreads to a change.
func (x ControlChange) WithFollowThreads(on bool) ControlChange {
	return ControlChange(fields(x).with(changeFollowThreads, []byte{byte(one(on))}))
}

// WithPublic adds parley.Controls.Public to a change.
func (x ControlChange) WithPublic(on bool) ControlChange {
	return ControlChange(fields(x).with(changePublic, []byte{byte(one(on))}))
}

// PublicOf returns what an accepted control command sets parley.Controls.Public to, and whether it does.
func PublicOf(body []byte) (on, set bool) {
	d := Decoder{Rest: body[16+16:]}
	b := d.fields(validControlChange).get(changePublic)
	return b != nil && b[0] == 1, b != nil
}

// Opens reports whether the change gives the followers of a channel one of FollowerPermissions. That needs Version7.
func (x ControlChange) Opens(kind parley.ConversationKind) bool {
	for pair := range slices.Chunk(fields(x).get(changePermissions), 2) {
		if parley.Role(pair[1]) == parley.RoleMember && FollowerPermissions.Has(parley.Permission(pair[0])) {
			return kind == parley.Channel
		}
	}
	return false
}

// NeedsVersion7 reports whether the change has a part that older rules do not know.
func (x ControlChange) NeedsVersion7() bool {
	for pair := range slices.Chunk(fields(x).get(changePermissions), 2) {
		if parley.Permission(pair[0]) > parley.MayPin {
			return true
		}
	}
	return fields(x).has(changeFollowThreads) || fields(x).has(changePublic)
}

// WithSlowMode adds an interval of at most parley.SlowModeMax to a change.
func (x ControlChange) WithSlowMode(d time.Duration) ControlChange {
	return ControlChange(fields(x).with(changeSlowMode, AppendU16(nil, uint16(d/time.Second))))
}

// WithPermission adds the least role for a permission to a change.
func (x ControlChange) WithPermission(p parley.Permission, role parley.Role) ControlChange {
	return ControlChange(fields(x).with(changePermissions, append(fields(x).get(changePermissions), byte(p), byte(role))))
}

// AppendTo completes a control command, or a create command that has CreateWithControls.
func (x ControlChange) AppendTo(b []byte) []byte { return fields(x).appendTo(b) }

// ControlChangeOf returns the parts of a control command that apply has accepted. Those that it does not set are nil.
func ControlChangeOf(body []byte) (locked *bool, slowMode *time.Duration, permissions map[parley.Permission]parley.Role) {
	d := Decoder{Rest: body[16+16:]}
	f := d.fields(validControlChange)
	if b := f.get(changeLocked); b != nil {
		locked = new(b[0] == 1)
	}
	if b := f.get(changeSlowMode); b != nil {
		slowMode = new(time.Duration(binary.LittleEndian.Uint16(b)) * time.Second)
	}
	for pair := range slices.Chunk(f.get(changePermissions), 2) {
		if permissions == nil {
			permissions = make(map[parley.Permission]parley.Role)
		}
		permissions[parley.Permission(pair[0])] = parley.Role(pair[1])
	}
	return locked, slowMode, permissions
}

// Relaxes reports whether an override, or for the role 0 the default, would give a permission to a role that lacks it.
func (c Conversation) Relaxes(p parley.Permission, role parley.Role) bool {
	if role == 0 {
		role = c.withControls(parley.Controls{}).least(p)
	}
	return role < c.least(p)
}

func validControlChange(tag uint8, value []byte) bool {
	switch tag {
	case changeLocked, changeFollowThreads, changePublic:
		return len(value) == 1 && value[0] <= 1
	case changeMaxLength:
		return len(value) == 2
	case changeJoinedBefore:
		return validTime(value)
	case changeSlowMode:
		return len(value) == 2 && binary.LittleEndian.Uint16(value) <= slowModeMax
	}
	return tag == changePermissions && len(value) > 0 && len(value)%2 == 0
}

// applyTo reports false if the change has an override that the kind of conversation cannot have.
func (x ControlChange) applyTo(c parley.Controls, kind parley.ConversationKind) (parley.Controls, bool) {
	if b := fields(x).get(changeLocked); b != nil {
		c.Locked = b[0] == 1
	}
	if b := fields(x).get(changeFollowThreads); b != nil {
		c.FollowThreads = b[0] == 1
	}
	if b := fields(x).get(changePublic); b != nil {
		c.Public = b[0] == 1
	}
	if b := fields(x).get(changeMaxLength); b != nil {
		c.MaxLength = int(binary.LittleEndian.Uint16(b))
	}
	if b := fields(x).get(changeJoinedBefore); b != nil {
		c.JoinedBefore = timeIn(b)
	}
	if b := fields(x).get(changeSlowMode); b != nil {
		c.SlowMode = time.Duration(binary.LittleEndian.Uint16(b)) * time.Second
	}
	for pair := range slices.Chunk(fields(x).get(changePermissions), 2) {
		p, role := parley.Permission(pair[0]), parley.Role(pair[1])
		if !CanOverride(kind, p, role) {
			return c, false
		}
		c.Permissions[p] = role
	}
	return c, (!c.Public && limitsOf(&c) == nil) || kind == parley.Channel
}

// CanOverride reports whether a kind of conversation can have a least role for a permission. The followers
// of a channel have no place in its row, so they can be given only FollowerPermissions.
func CanOverride(kind parley.ConversationKind, p parley.Permission, role parley.Role) bool {
	switch {
	case !p.Overridable() || role > nobody:
		return false
	case role == 0 || kind == parley.Group:
		return true
	case kind == parley.Direct:
		return role >= authority[p].direct
	}
	return role >= authority[p].channel || FollowerPermissions.Has(p)
}

// control applies a ControlChange: conversation (16) actor (16) fields.
func (m *Machine) control(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, change := d.Conversation(), d.User(), d.fields(validControlChange)
	if !d.Whole() || ((change.has(changeFollowThreads) || change.has(changePublic)) && !enabled(tx, Version7)) {
		return refuse(parley.BadRequest)
	}
	if ControlChange(change).setsLimits() && !enabled(tx, Version8) {
		return refuse(parley.BadRequest)
	}
	needs := parley.MaySetSlowMode
	if change.has(changePermissions) || change.has(changePublic) {
		needs = parley.MaySetPermissions
	}
	at, by, code := controller(tx, c, id, actor, needs)
	if code != parley.OK {
		return refuse(code)
	}
	before := by.Row.Controls()
	now, ok := ControlChange(change).applyTo(before, by.Row.Kind())
	switch {
	case (change.has(changeLocked) || change.has(changeFollowThreads)) && !by.None():
		return refuse(parley.NotAllowed)
	case !ok, (ControlChange(change).NeedsVersion7() || ControlChange(change).Opens(by.Row.Kind())) && !enabled(tx, Version7):
		return refuse(parley.BadRequest)
	}
	current := enabled(tx, Version7)
	if current && !by.None() && now.Permissions[parley.MayLeave] > by.Row.least(parley.MayLeave) { // only the backend can keep anyone
		now.Permissions[parley.MayLeave] = before.Permissions[parley.MayLeave]
	}
	row := by.Row.withControls(now)
	if current && by.None() {
		row = row.withBackendLeave(ControlChange(change))
	}
	if id.IsChannel() && enabled(tx, Version8) {
		row = row.withWithdrawn(ControlChange(change), &before, by.None())
	}
	if slices.Equal(row.fields(), by.Row.fields()) {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	if announces(row.Kind(), before, now) {
		seq := tx.Link(at, row.Ordinal())
		return m.altered(tx, replace(tx, at, row), Told{Conversation: id, Seq: seq, command: c})
	}
	row = replace(tx, at, row)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Version: row.Version(), command: c}, row)
	return engine.Result{Version: row.Version()}
}

// controller is authorized for the commands that the backend can also give in a direct conversation.
func controller(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID, p parley.Permission,
) (*engine.Conversation, Member, parley.Code) {
	at, by, ok := actorIn(tx, c, id, actor)
	switch {
	case !ok || (by.Row.Dormant() && by.None()) || HoldsCopies(id):
		return nil, Member{}, parley.NotMember
	case by.Row.Full():
		return nil, Member{}, parley.NotAllowed
	}
	return at, by, by.Refusal(p, tx.Time())
}

// freeze makes a conversation read-only, or lifts that: conversation (16) actor (16) on (1).
// The backend's freeze replaces an admin's.
func (m *Machine) freeze(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, on := d.Conversation(), d.User(), d.U8()
	if !d.Whole() || on > 1 {
		return refuse(parley.BadRequest)
	}
	at, by, code := controller(tx, c, id, actor, parley.MayFreeze)
	if code != parley.OK {
		return refuse(code)
	}
	now := by.Row.Controls()
	now.Frozen, now.FrozenByBackend = on == 1, on == 1 && by.None()
	if now == by.Row.Controls() {
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	seq := tx.Link(at, by.Row.Ordinal())
	row := replace(tx, at, Conversation(at.Row()).withControls(now))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

func showFreeze(d Decoder) (parley.Event, bool) {
	if d.U8() == 1 {
		return parley.Event{Type: parley.EventFrozen}, d.Whole()
	}
	return parley.Event{Type: parley.EventUnfrozen}, d.Whole()
}

func freezeChanged(x Change, a accepted) Change {
	x.Type = ConversationUnfrozen
	if a.rest.U8() == 1 {
		x.Type = ConversationFrozen
	}
	return x
}

func controlsChanged(x Change, _ accepted) Change {
	x.Type = ControlsChanged
	return x
}

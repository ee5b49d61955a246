package verify

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"slices"
	"time"

	"github.com/parleychat/parley"
)

// This file decodes the bytes of docs/internals/format/fields.md.

// Limits of rules version 6.
const (
	cardMax       = 12 << 10
	slowModeMax   = time.Hour
	silencesMax   = 500
	remindedBelow = 50
)

const targetSize = 65

// require marks the input as invalid unless ok holds.
func (f *fields) require(ok bool) { f.short = f.short || !ok }

// tagged reads a list of fields with the tags 1 to last. The result is indexed by tag, and nil for an absent field.
func (f *fields) tagged(last uint64) [][]byte {
	values, list := make([][]byte, last+1), &fields{b: f.next(int(f.num(2)))}
	f.require(len(list.b) > 0)
	for before := uint64(0); len(list.b) > 0; {
		tag := list.num(1)
		value := list.next(int(list.num(2)))
		if f.require(!list.short && tag > before && tag <= last); f.short {
			break
		}
		values[tag], before = append([]byte{}, value...), tag
	}
	return values
}

// marker reports whether a field that must have no value is present.
func (f *fields) marker(value []byte) bool {
	f.require(len(value) == 0)
	return value != nil
}

// userValues decodes a field, which may be absent, that gives users a number.
func (f *fields) userValues(value []byte, limit int) map[parley.UserID]int64 {
	if value == nil {
		return nil
	}
	out, list := make(map[parley.UserID]int64), &fields{b: value}
	for before := []byte(nil); len(list.b) > 0; {
		u, n := list.next(16), int64(list.num(8))
		f.require(!list.short && n > 0 && bytes.Compare(before, u) < 0)
		out[parley.UserID(u)], before = n, u
	}
	f.require(len(out) > 0 && len(out) <= limit)
	return out
}

// sendFields is what rules version 6 adds to a send. An erased one keeps only notice.
type sendFields struct {
	notice, silent, everyone, markdown bool
	card                               int  // its size
	poll                               bool // is the card's type
}

func (f *fields) sendFields(x *sendFields) {
	v := f.tagged(4)
	x.markdown = f.marker(v[4])
	x.silent, x.everyone, x.card = f.marker(v[1]), f.marker(v[2]), len(v[3])
	f.require(v[3] == nil || (x.card > 0 && x.card <= cardMax))
	var card map[string]any
	x.poll = json.Unmarshal(v[3], &card) == nil && card["type"] == "poll"
}

// hashOf hashes the bytes of a valid send, from its kind on.
func (s *Send) hashOf(send []byte) uint32 {
	var thread []byte // without the root's author
	if s.reply.root != 0 {
		thread, send = send[1:1+replySize-16], slices.Concat(send[:1], send[1+replySize:])
	}
	if s.tagged.markdown {
		send = withoutMarkdown(send)
	}
	sum := crc32.Update(crc32.Checksum(send[:1], castagnoli), castagnoli, thread)
	return crc32.Update(sum, castagnoli, send[1:])
}

// withoutMarkdown returns a valid send, from its kind on, as it would be without tag 4, which is its last field.
func withoutMarkdown(send []byte) []byte {
	f := &fields{b: send[2:]}
	list := f.next(int(f.num(2)))
	kind, others := send[0], list[:len(list)-3]
	switch {
	case len(others) > 0:
		send = slices.Concat([]byte{kind, 0, byte(len(others)), byte(len(others) >> 8)}, others, f.b)
	case f.b[0] != 0:
		send = slices.Concat([]byte{kind}, f.b)
	default: // no extras remain
		send = slices.Concat([]byte{kind &^ 0x80}, f.b[1:])
	}
	return send
}

func (f *fields) changeFields(e *event) {
	const (
		tagSilent, tagLast, tagExternalID, tagVote, tagThreads, tagByFollower = 1, 2, 3, 4, 5, 6

		conversationDeleted, pollVoted, callStarted, callEnded = 22, 31, 33, 34 // types of change

		seqSize = 5
	)
	v := f.tagged(tagByFollower)
	f.marker(v[tagByFollower])
	f.require(v[tagThreads] == nil || (v[tagLast] != nil && len(v[tagThreads]) == 4+seqSize))
	if e.kind == callStarted || e.kind == callEnded {
		f.require(validCall(string(v[tagVote])))
	} else if v[tagVote] != nil {
		f.require(e.kind == pollVoted && !e.actor.IsZero()) // an anonymous vote has no value
	}
	if id := v[tagExternalID]; id != nil {
		f.require(e.kind == conversationDeleted && len(id) > 0 && len(id) <= externalIDMax)
	}
	e.silent, e.last = f.marker(v[tagSilent]), (&fields{b: v[tagLast]}).num(seqSize)
	f.require(v[tagLast] == nil || len(v[tagLast]) == seqSize)
}

// rowFields are those of a conversation's row.
type rowFields struct {
	present            bool
	backendOwned       bool
	leaveByBackend     bool
	everHeld           bool
	controls           parley.Controls
	notices            rowMember // lastOwn and the streams
	silences, reminded map[parley.UserID]int64
	backendSilences    map[parley.UserID]int64
	listings           []annotationKey
	threaded           bool
	unreadEntries      int
}

func (f *fields) rowFields(x *rowFields, kind parley.ConversationKind) {
	v := f.tagged(12)
	x.listings, x.threaded, x.unreadEntries = f.listings(v[7]), v[8] != nil, int((&fields{b: v[8]}).num(2))
	f.require(v[8] == nil || (len(v[8]) == 2 && x.unreadEntries <= 2*unreadEntriesMax))
	x.backendSilences = f.userValues(v[6], silencesMax)
	x.backendOwned, x.silences, x.reminded = f.marker(v[1]), f.userValues(v[4], silencesMax), f.userValues(v[5], remindedBelow)
	for u, root := range f.userValues(v[9], remindedBelow) {
		f.require(root < x.reminded[u] || (root == 1<<40-1 && x.reminded[u] != 0))
	}
	if v[2] != nil {
		x.controls = f.controls(v[2], kind)
		x.leaveByBackend = len(v[2]) > 0 && v[2][0]&8 != 0
		f.require(!x.leaveByBackend || x.controls.Permissions[parley.MayLeave] > parley.RoleMember)
	}
	f.roomLimits(&x.controls, kind, v[10], v[11])
	f.require(v[12] == nil || (len(v[12]) == 1 && v[12][0] <= 1))
	x.everHeld, x.controls.Hold = v[12] != nil, bytes.Equal(v[12], []byte{1})
	if v[3] != nil {
		const streamSize = 8 + 4 + 5 + 4
		r := &fields{b: v[3]}
		x.notices.lastOwn = parley.Seq(r.num(5))
		x.notices.streams = make([]stream, min(len(r.b)/streamSize, streamsMax))
		r.part(&x.notices)
		f.require(len(x.notices.streams) > 0 && r.left(v[3]) == nil)
	}
}

func (f *fields) controls(value []byte, kind parley.ConversationKind) parley.Controls {
	r := &fields{b: value}
	flags := r.num(1)
	x := parley.Controls{Frozen: flags&1 != 0, FrozenByBackend: flags&2 != 0, Locked: flags&4 != 0, SlowMode: seconds(r.next(2))}
	x.FollowThreads, x.Public = flags&16 != 0, flags&32 != 0
	f.require(!x.Public || kind == parley.Channel)
	for p, role := range r.next(32) {
		x.Permissions[p] = parley.Role(role)
		f.require(role == 0 || canOverride(kind, parley.Permission(p), parley.Role(role)))
	}
	f.require(r.left(value) == nil && flags < 64 && x.SlowMode <= slowModeMax && x != parley.Controls{})
	return x
}

func seconds(b []byte) time.Duration { return time.Duration((&fields{b: b}).num(2)) * time.Second }

// controlChange has the values of a control command's fields, by tag.
type controlChange [][]byte

const (
	tagLocked = 1 + iota
	tagSlowMode
	tagPermissions
	tagFollowThreads
	tagPublic
	tagMaxLength
	tagJoinedBefore
)

func (f *fields) controlChange() controlChange {
	v := f.tagged(tagJoinedBefore)
	f.require(v[tagMaxLength] == nil || len(v[tagMaxLength]) == 2)
	f.require(v[tagJoinedBefore] == nil || validTime(v[tagJoinedBefore]))
	f.require(v[tagPublic] == nil || (len(v[tagPublic]) == 1 && v[tagPublic][0] <= 1))
	f.require(v[tagFollowThreads] == nil || (len(v[tagFollowThreads]) == 1 && v[tagFollowThreads][0] <= 1))
	f.require(v[tagLocked] == nil || (len(v[tagLocked]) == 1 && v[tagLocked][0] <= 1))
	f.require(v[tagSlowMode] == nil || (len(v[tagSlowMode]) == 2 && seconds(v[tagSlowMode]) <= slowModeMax))
	f.require(v[tagPermissions] == nil || (len(v[tagPermissions]) > 0 && len(v[tagPermissions])%2 == 0))
	return v
}

// applyTo returns the changed controls, and whether a conversation of the kind can have them. A nil change keeps them.
func (v controlChange) applyTo(x parley.Controls, kind parley.ConversationKind, version7 bool) (parley.Controls, bool) {
	if v == nil {
		return x, true
	}
	if v[tagLocked] != nil {
		x.Locked = v[tagLocked][0] == 1
	}
	if v[tagFollowThreads] != nil {
		x.FollowThreads = v[tagFollowThreads][0] == 1
	}
	if v[tagPublic] != nil {
		x.Public = v[tagPublic][0] == 1
		if !version7 || (x.Public && kind != parley.Channel) {
			return x, false
		}
	}
	if v[tagMaxLength] != nil {
		x.MaxLength = int((&fields{b: v[tagMaxLength]}).num(2))
	}
	if v[tagJoinedBefore] != nil {
		x.JoinedBefore = timeOrNone(v[tagJoinedBefore])
	}
	if kind != parley.Channel && (x.MaxLength != 0 || !x.JoinedBefore.IsZero()) {
		return x, false
	}
	if v[tagSlowMode] != nil {
		x.SlowMode = seconds(v[tagSlowMode])
	}
	for pair := range slices.Chunk(v[tagPermissions], 2) {
		if p := parley.Permission(pair[0]); !canOverride(kind, p, parley.Role(pair[1])) || (p > parley.MayPin && !version7) {
			return x, false
		}
		if givesFollowers(kind, parley.Permission(pair[0]), parley.Role(pair[1])) && !version7 {
			return x, false
		}
		x.Permissions[pair[0]] = parley.Role(pair[1])
	}
	return x, version7 || v[tagFollowThreads] == nil
}

func (f *fields) rules6Body(kind uint8) any {
	switch kind {
	case 87:
		return &freeze{f.conv(), f.user(), f.flag()}
	case 88:
		return &control{f.conv(), f.user(), f.controlChange()}
	case 89:
		return &silence{f.conv(), f.user(), f.user(), int64(f.num(8))}
	case 90:
		return f.remind()
	case 95, 96:
		return f.annotate(kind == 96)
	case 97:
		return &unannotate{f.target()}
	case 98:
		return &markThread{f.conv(), f.user(), parley.Seq(f.num(8)), parley.Seq(f.num(8))}
	case 99:
		return &followThread{f.target(), f.flag()}
	case 100:
		return &purgeThread{f.conv(), f.user(), parley.Seq(f.num(8))}
	}
	return f.revise()
}

// revision is what a revise command has beyond an edit.
type revision struct {
	after   parley.Seq
	quiet   bool
	hasCard bool

	imported int64 // the time of an imported edit, or 0
}

// flagCard, in an amendment, says that the newest edit has a card.
const flagCard uint8 = 64

func (r *revision) leavesCard() bool { return r != nil && r.hasCard }

func (f *fields) revise() *Edit {
	e := &Edit{Target: f.target(), revision: &revision{after: parley.Seq(f.num(5))}}
	if len(f.b) > 0 && f.b[0] == 2 {
		const lastTime = 253_402_300_799_000_000
		f.num(1)
		e.revision.imported = int64(f.num(8))
		f.require(e.revision.imported > 0 && e.revision.imported <= lastTime && e.Actor.IsZero())
	} else {
		e.revision.quiet = f.flag()
	}
	hashed := f.b
	card := f.longText()
	e.revision.hasCard = card != ""
	if card == "" {
		hashed = f.b
	}
	e.Hash, e.Size, f.b = crc32.Checksum(hashed, castagnoli), len(card)+len(f.b), nil
	f.require(len(card) <= cardMax && (!e.revision.quiet || e.Actor.IsZero()))
	return e
}

func (f *fields) remind() *remind {
	b := &remind{Target: f.target()}
	if len(f.b) >= 8 {
		b.blocked = f.num(8)
		f.require(b.blocked != 0)
	}
	b.thread = f.optionalRoot()
	return b
}

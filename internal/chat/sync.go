package chat

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Cursor is where a device's next sync starts. Devices hand it back as it is.
type Cursor []byte

// SyncPage is a page of the conversations that may have changed, newest first.
// Applying a page twice, or pages in any order, gives the same.
type SyncPage struct {
	Incarnation   parley.Incarnation
	Conversations []State
	// Cursor asks for the next page if More, and for what changes from now on
	// otherwise.
	Cursor Cursor
	More   bool
	// Authoritative, on a last page: all there is has been listed since the
	// listing began. What the device holds besides is gone.
	Authoritative bool
}

// SyncMax bounds the conversations of a page.
const SyncMax = 200

// tombstones is how long a conversation that was left is told of.
const tombstones = 90 * 24 * time.Hour

// A cursor, little-endian: version (1), flags (1), incarnation (8), since (8),
// until (8), and of the last conversation listed its change (8) and id (16).
// since is the stamp from which changes are told; until is the next listing's
// since; a zero change means that the listing has not begun. The flag says that
// the listing, or one that this one completes, tells all there is. Flag 2 is hourly.
//
// The cursors of a listing that is under way are of the third version. They end with its
// buckets (16 × 4), see note. The second version ended with one sum (8), which is ignored.
type cursor struct {
	whole        bool
	hourly       bool // see hidesTime
	incarnation  parley.Incarnation
	since, until int64
	changed      int64
	conversation parley.ConversationID
	versions     [buckets]uint32
}

const (
	cursorVersion  = 1
	cursorOneSum   = 2
	cursorUnderWay = 3
	buckets        = 16
	cursorSize     = 2 + 4*8 + 16
)

// note adds the version that the user sees of a conversation to the sum of its bucket, if its
// line does not say that it changed before the listing began. The first page notes them,
// and so does the last: where the sums are equal, nothing has changed between. Stamps
// cannot tell, for of some conversations the hour alone is known.
func (c *cursor) note(d *due, v parley.Version) {
	if d.until <= c.until {
		return
	}
	id := d.Conversation
	high, low := bits.Mul64(binary.LittleEndian.Uint64(id[:])^0x9e3779b97f4a7c15, binary.LittleEndian.Uint64(id[8:])^uint64(d.Hour))
	high, low = bits.Mul64(high^low^uint64(v), 0xd6e8feb86659fd93)
	c.versions[d.bucket()] += uint32(high ^ low)
}

// bucket spreads a user's conversations over the sums of a cursor. Those that were left have their own
// half, so that messages elsewhere never have them listed again.
func (d *due) bucket() uint32 {
	n := uint32(binary.LittleEndian.Uint64(d.Conversation[8:])*0x9e3779b97f4a7c15>>56) % (buckets / 2)
	if d.Left {
		n += buckets / 2
	}
	return n
}

// stale reports whether what was left since may be forgotten, so that the whole
// list must be told.
func (c cursor) stale() bool { return c.since == 0 || c.since < c.until-tombstones.Microseconds() }

func (c cursor) encode() Cursor {
	b := make([]byte, 0, cursorSize+4*buckets)
	b = append(b, cursorVersion, 0)
	if c.changed != 0 {
		b[0] = cursorUnderWay
	}
	if c.whole {
		b[1] = 1
	}
	if c.hourly {
		b[1] |= 2
	}
	b = rules.AppendU64(b, uint64(c.incarnation))
	b = rules.AppendU64(b, uint64(c.since))
	b = rules.AppendU64(b, uint64(c.until))
	b = rules.AppendU64(b, uint64(c.changed))
	b = append(b, c.conversation[:]...)
	if c.changed != 0 {
		for _, sum := range c.versions {
			b = binary.LittleEndian.AppendUint32(b, sum)
		}
	}
	return b
}

// decode reads a cursor. One of another version is none at all.
func (b Cursor) decode() (cursor, error) {
	if b.borrowed() {
		return b.decodeBorrowed()
	}
	if len(b) == 0 || b[0] < cursorVersion || b[0] > cursorUnderWay {
		return cursor{}, nil
	}
	sums := [...]int{cursorOneSum: 8, cursorUnderWay: 4 * buckets}
	if len(b) != cursorSize+sums[b[0]] {
		return cursor{}, fmt.Errorf("%w: invalid cursor (%d bytes)", parley.BadRequest, len(b))
	}
	d := rules.Decoder{Rest: b[2:]}
	c := cursor{
		whole: b[1]&^2 == 1, hourly: b[1]&^1 == 2,
		incarnation: parley.Incarnation(d.U64()), since: int64(d.U64()), until: int64(d.U64()),
		changed: int64(d.U64()), conversation: d.Conversation(),
	}
	if b[0] == cursorUnderWay {
		for i := range c.versions {
			c.versions[i] = binary.LittleEndian.Uint32(d.Rest[4*i:])
		}
	}
	return c, nil
}

// Sync tells a device which conversations may have changed since its cursor. An
// empty cursor, one from before a restore and one from the future tell
// everything.
//
// A change while a listing is under way moves its conversation to the front,
// where the listing has been already. So the last of several pages adds what changed
// since the first. If that is more than a page, another listing follows.
//
// It may wait for the list and for rows.
func (s *Service) Sync(ctx context.Context, by parley.Identity, from Cursor, limit int) (SyncPage, error) {
	return s.SyncLive(ctx, by, from, limit, func([]parley.ConversationID) {})
}

// SyncLive is Sync for who is online. Of all channels on his list, changed or not, hears is
// told with the first page of a listing, before any conversation is looked at, and with the
// last, before it is looked whether something has changed since the first: if he is told live
// of what comes to them from then on, nothing falls between that and the pages.
func (s *Service) SyncLive(ctx context.Context, by parley.Identity, from Cursor, limit int, hears func(channels []parley.ConversationID)) (SyncPage, error) {
	at, err := from.decode()
	if err != nil {
		return SyncPage{}, err
	}
	timeline := s.timeline()
	// Asked for before any row is looked at: what is stamped below it stands in
	// the rows.
	floor := s.engine.Floor()
	if at.incarnation != timeline || at.since > floor {
		at = cursor{incarnation: timeline}
	}
	began := at.changed != 0
	if !began {
		at.until, at.versions = floor, [buckets]uint32{}
		if at.stale() { // the device drops what an authoritative listing omits
			at.whole, at.since = true, 0
		}
	}
	limit = min(max(limit, 1), SyncMax)
	page := SyncPage{Incarnation: s.engine.Incarnation()}
	var l *listing
	if began {
		l = s.listings.take(by.User, from)
	}
	if l == nil {
		if l, err = s.changes(ctx, by, &at, hears); err != nil {
			return SyncPage{}, err
		}
	}
	told, more, err := l.page(limit, func(some []due, places []place) error { return s.changedAt(ctx, by, &at, some, places) })
	var moved []place
	if err == nil && began && !more {
		moved, err = s.moved(ctx, by, at, hears)
	}
	if err != nil {
		return SyncPage{}, err
	}
	rest := slices.DeleteFunc(slices.Clone(told), func(p place) bool {
		return slices.ContainsFunc(moved, func(m place) bool { return m.conversation == p.conversation })
	})
	if len(moved) <= limit && len(moved)+len(rest) > limit { // they get a page of their own
		more, l.before = true, told[len(told)-1]
	}
	switch {
	case more:
		page.More = true
		at.changed, at.conversation = l.before.at, l.before.conversation
	case len(moved) > limit:
		page.More = true
		at = cursor{whole: at.whole, incarnation: at.incarnation, since: at.until}
	default:
		told = slices.Concat(moved, rest)
		slices.SortFunc(told, func(a, b place) int { return b.compare(&a) })
		page.Authoritative = at.whole
		at = cursor{incarnation: at.incarnation, since: at.until}
	}
	page.Cursor = at.encode()
	if more {
		s.listings.keep(by.User, page.Cursor, l)
	}
	page.Conversations, err = s.states(ctx, by, told)
	for i := range page.Conversations {
		if err == nil {
			err = s.settle(ctx, by, &page.Conversations[i])
		}
		s.veilState(by, &page.Conversations[i])
	}
	return page, err
}

// states is what a listing's conversations show now, before they are settled and veiled.
func (s *Service) states(ctx context.Context, by parley.Identity, told []place) ([]State, error) {
	states := make([]State, len(told))
	for i, p := range told {
		states[i] = State{Conversation: p.conversation, Changed: rules.TimeOf(p.at), Left: true}
	}
	err := s.lookAll(ctx, by, len(told), func(i int) parley.ConversationID { return told[i].conversation }, func(i int, m rules.Member, last parley.Seq) {
		if m.Role() != 0 {
			states[i] = s.stateOf(told[i].conversation, m, last)
		} else {
			states[i].Version = m.Left()
		}
	})
	if err == nil {
		s.loadBlocks(ctx, by.User, states...)
		err = s.loadPeers(ctx, by, states...)
	}
	return states, err
}

// changes is what a device has yet to be told. Of hears see SyncLive.
func (s *Service) changes(ctx context.Context, by parley.Identity, at *cursor, hears func([]parley.ConversationID)) (*listing, error) {
	began := at.changed != 0
	l := newListing(place{at.changed, at.conversation})
	if !began {
		l.before.at = math.MaxInt64
	}
	err := s.dues(ctx, by, hears, func(d due) {
		if d.Left && !began {
			at.note(&d, 0)
		}
		switch {
		case d.until <= at.since || d.Left && at.stale():
		case began && d.from() > at.changed && d.until <= at.until: // on a page before
		default:
			l.dues.all = append(l.dues.all, d)
		}
	})
	l.dues.order()
	return l, err
}

// dues calls f for the lines of a user's list, and then hears with the channels among them.
func (s *Service) dues(ctx context.Context, by parley.Identity, hears func([]parley.ConversationID), f func(d due)) error {
	list, err := s.engine.Conversations(ctx, by.User)
	if err != nil {
		return err
	}
	var channels []parley.ConversationID
	for i := range list {
		if list[i].Conversation.IsChannel() && !list[i].Left {
			channels = append(channels, list[i].Conversation)
		}
		f(dueOf(list[i]))
	}
	hears(channels)
	return nil
}

// moved returns the conversations that may have changed since a listing began. One whose
// time is known only by the hour is among them only if the sum of its bucket has changed.
func (s *Service) moved(ctx context.Context, by parley.Identity, at cursor, hears func([]parley.ConversationID)) ([]place, error) {
	now := cursor{hourly: at.hourly, since: at.until, until: at.until}
	var some, left []due
	err := s.dues(ctx, by, hears, func(d due) {
		switch {
		case d.until <= at.until:
		case d.Left:
			now.note(&d, 0)
			left = append(left, d)
		default:
			some = append(some, d)
		}
	})
	if err != nil {
		return nil, err
	}
	places := make([]place, len(some))
	err = s.changedAt(ctx, by, &now, some, places)
	for _, d := range left {
		some, places = append(some, d), append(places, place{d.from(), d.Conversation})
	}
	var moved []place
	for i, p := range places {
		if b := some[i].bucket(); !p.conversation.IsZero() && now.versions[b] != at.versions[b] {
			moved = append(moved, p)
		}
	}
	return moved, err
}

// changedAt finds where some conversations stand that changed since a cursor. For the first
// page it notes their versions: whatever that page tells, it looks at all that changed in the
// hour in which the listing begins, or may have, for they come first.
func (s *Service) changedAt(ctx context.Context, by parley.Identity, at *cursor, some []due, places []place) error {
	changed, err := s.changed(ctx, by, some)
	if s.shards != nil { // a failure only hides times
		_ = loadNamed(ctx, s, changed, func(users []parley.UserID, c *lastChange) []parley.UserID { return append(users, c.peer, by.User) })
	}
	for i, c := range changed {
		d := &some[i]
		if at.changed == 0 && !d.Left {
			at.note(d, c.version)
		}
		newest := c.at
		switch {
		case c.at < 0: // he left, or has blocked the other one: known by the hour
			c.at, newest = d.from(), d.from()+rules.HourMicros-1
		case c.concealed || !c.peer.IsZero() && at.hidesTime(s, by.User, c.peer): // cursors must not show the time of a read
			c.at -= c.at % rules.HourMicros
			newest = c.at + rules.HourMicros - 1
		}
		if newest >= at.since {
			places[i] = place{c.at, d.Conversation}
		}
	}
	return err
}

// hidesTime reports whether a direct conversation is listed by the hour. That is so while a
// user's home is unreachable, and then for the rest of the listing: a conversation that moved
// back up could pass the cursor without being listed.
func (c *cursor) hidesTime(s *Service, u, peer parley.UserID) bool {
	if !s.foreign(u) && !s.foreign(peer) {
		return s.ReadsHidden(u, peer)
	}
	hides := c.hourly
	for _, who := range []parley.UserID{u, peer} {
		if !s.foreign(who) {
			hides = hides || s.hidesReads(who)
			continue
		}
		info := s.shards.peek(who)
		hides, c.hourly = hides || info.Profile.HideReads, c.hourly || !info.Current && !mutant.On(mutant.ShardSyncOrderUnstable)
	}
	return hides
}

// lastChange is when a conversation changed last, as far as the user may know.
type lastChange struct {
	at      int64 // -1 where that is the hour alone
	version parley.Version

	peer      parley.UserID // of a direct conversation
	concealed bool          // the peer's read watermark
}

// changed asks some conversations when they changed last.
func (s *Service) changed(ctx context.Context, by parley.Identity, some []due) ([]lastChange, error) {
	changed := make([]lastChange, len(some))
	for i := range changed {
		changed[i].at = -1
	}
	err := s.lookAt(ctx, by, some, func(i int, m rules.Member) {
		if m.Role() != 0 && !m.Flag(rules.FlagBlocks) && !some[i].Left {
			changed[i] = lastChange{at: m.Row.Changed(), version: m.Row.Version()}
			if m.Row.Kind() == parley.Direct {
				changed[i].peer, changed[i].concealed = m.Peer().User(), m.Peer().Flag(rules.FlagConcealed)
			}
		} else {
			changed[i].version = m.Left()
		}
	})
	return changed, err
}

// loadsTogether is how many rows are loaded at once for one user.
const loadsTogether = 128

// lookAll shows a user's places in some of n conversations: where he is a member or
// was one. Those in memory come first; the others are loaded some at a time, and f
// is then called by several goroutines at once.
func (s *Service) lookAll(ctx context.Context, by parley.Identity, n int, id func(i int) parley.ConversationID, f func(i int, m rules.Member, last parley.Seq)) error {
	var onDisk []int
	for i := range n {
		c := id(i)
		s.engine.View(s.engine.Partition(by.Tenant, c), func(v *engine.View) {
			at := v.Conversation(c)
			if at == nil || !showPlace(at, by, func(m rules.Member, last parley.Seq) { f(i, m, last) }) && c.IsChannel() {
				onDisk = append(onDisk, i)
			}
		})
	}
	errs := make([]error, loadsTogether)
	together := loadsTogether
	if s.opts.Engine.Manual { // such an engine is stepped by one goroutine at a time
		together = 1
	}
	for some := range slices.Chunk(onDisk, together) {
		var loads sync.WaitGroup
		for k, i := range some {
			loads.Go(func() {
				errs[k] = s.lookPlace(ctx, by, id(i), func(m rules.Member, last parley.Seq) { f(i, m, last) })
			})
		}
		loads.Wait()
		if err := errors.Join(errs[:len(some)]...); err != nil {
			return err
		}
	}
	return nil
}

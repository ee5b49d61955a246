package chat

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat/rules"
)

// model is the rules over plain lists: slow, and easy to believe.
type model struct {
	groupMax, fanoutMax int
	window              int64 // for which messages may be edited; 0 for ever
	now                 int64 // of the command, where a plan says so
	retention           time.Duration
	rooms               map[parley.ConversationID]*modelRoom
}

type modelRoom struct {
	direct  bool
	title   string
	policy  parley.Policy
	log     []modelMessage // of sequence 1, 2, 3, …
	places  map[parley.UserID]*modelPlace
	changes int              // of messages, and of who belongs
	codes   map[[16]byte]int // by which strangers join, and how many may yet; 0 for any number
	timer   time.Duration    // after which messages disappear that are sent now
	timers  int              // how many there were
	ended   map[int]int      // of the messages of each, how many up to which have expired
}

type modelMessage struct {
	from     parley.UserID
	stream   parley.StreamID // 0 for a system message
	number   parley.Number
	body     string
	mentions []parley.UserID
	at       int64

	ends      int64 // when it disappears, 0 for never
	expired   bool  // and it has
	timer     int   // under which it came
	changed   int   // the newest of the room's changes, 0 for none
	deleted   bool
	edits     []string
	reactions map[parley.UserID]string
}

type modelPlace struct {
	role             parley.Role
	belongs          []parley.SeqRange
	delivered, read  parley.Seq
	flagged          bool
	archived, pinned bool
	blocks           bool
	left             int // which of the room's changes it was; for a blocker, the one at which the block began
	muted            int64
	hidden           map[parley.Seq]bool
}

// readsAll reports whether a member can read every message.
func (p *modelPlace) readsAll() bool {
	for i := 1; i < len(p.belongs); i++ {
		if p.belongs[i].From != p.belongs[i-1].To+1 {
			return false
		}
	}
	return p.belongs[0].From == 1
}

func (r *modelRoom) last() parley.Seq { return parley.Seq(len(r.log)) }

func (r *modelRoom) member(u parley.UserID) *modelPlace {
	if p := r.places[u]; p != nil && p.role != 0 {
		return p
	}
	return nil
}

func (r *modelRoom) size() (n int) {
	for _, p := range r.places {
		if p.role != 0 {
			n++
		}
	}
	return n
}

func (r *modelRoom) join(u parley.UserID, role parley.Role) {
	p := r.places[u]
	if p == nil {
		p = &modelPlace{hidden: make(map[parley.Seq]bool)}
		r.places[u] = p
	}
	p.role, p.flagged, p.archived, p.pinned = role, false, false, false
	p.belongs = append(p.belongs, parley.SeqRange{From: max(r.last(), 1)})
	if r.policy&parley.OpenHistory != 0 {
		p.belongs = []parley.SeqRange{{From: 1}}
	}
	p.delivered, p.read = max(p.delivered, r.last()), max(p.read, r.last())
}

func (r *modelRoom) system(from parley.UserID) {
	r.log = append(r.log, modelMessage{from: from, timer: r.timers})
}

func (m *model) create(id parley.ConversationID, direct bool, by parley.UserID, others []parley.UserID) {
	r := &modelRoom{direct: direct, places: make(map[parley.UserID]*modelPlace), codes: make(map[[16]byte]int), ended: make(map[int]int)}
	m.rooms[id] = r
	role := parley.RoleMember
	if !direct {
		r.title = "title"
		r.system(by)
		role = parley.RoleOwner
	}
	r.join(by, role)
	for _, u := range others {
		r.join(u, parley.RoleMember)
	}
}

// send returns the sequence of a message sent now or before, or the refusal.
func (m *model) send(id parley.ConversationID, msg modelMessage) (parley.Seq, parley.Code) {
	r := m.rooms[id]
	if r == nil || r.member(msg.from) == nil {
		return 0, parley.NotMember
	}
	newest := parley.Number(0)
	for i, old := range r.log {
		if old.from != msg.from || old.stream != msg.stream {
			continue
		}
		newest = old.number
		if old.number != msg.number {
			continue
		}
		if old.body != msg.body {
			return 0, parley.NumberReused
		}
		return parley.Seq(i + 1), parley.OK
	}
	switch p := r.member(msg.from); {
	case msg.number != newest+1:
		return 0, parley.RetryInOrder
	case p.blocks || !r.may(p, parley.AdminsSend, parley.RoleMember, parley.RoleAdmin):
		return 0, parley.NotAllowed
	}
	msg.at, msg.timer = m.now, r.timers
	if r.timer > 0 {
		msg.ends = m.now + r.timer.Microseconds()
	}
	r.log = append(r.log, msg)
	return r.last(), parley.OK
}

// may reports whether a member has the role that an operation needs, which is another one
// where the group has a policy.
func (r *modelRoom) may(p *modelPlace, policy parley.Policy, otherwise, under parley.Role) bool {
	if r.policy&policy != 0 {
		return p.role >= under
	}
	return p.role >= otherwise
}

func (m *model) mark(id parley.ConversationID, u parley.UserID, delivered, read parley.Seq) parley.Code {
	r := m.rooms[id]
	if r == nil || r.member(u) == nil {
		return parley.NotMember
	}
	p := r.member(u)
	if p.blocks {
		return parley.OK
	}
	delivered, read = min(delivered, r.last()), min(read, r.last())
	if r.size() < m.fanoutMax {
		p.delivered = max(p.delivered, delivered)
	}
	if read > p.read {
		p.read, p.delivered, p.flagged = read, max(p.delivered, read), false
	}
	return parley.OK
}

func (m *model) prefer(id parley.ConversationID, u parley.UserID, what uint8, value uint64) parley.Code {
	r := m.rooms[id]
	if r == nil || r.member(u) == nil {
		return parley.NotMember
	}
	p := r.member(u)
	blocked := p.blocks
	switch what {
	case rules.PreferMute:
		p.muted = int64(value)
	case rules.PreferUnread:
		p.flagged = value == 1
	case rules.PreferArchive:
		p.archived = value == 1
	case rules.PreferPin:
		p.pinned = value == 1
	case rules.PreferBlock:
		if code := r.block(p, value == 1); code != parley.OK {
			return code
		}
	}
	if p.blocks && !blocked {
		p.left = r.changes
	}
	return parley.OK
}

// block has a member see nothing of what comes from now on, or what comes from now on.
func (r *modelRoom) block(p *modelPlace, on bool) parley.Code {
	switch {
	case !r.direct:
		return parley.BadRequest
	case p.blocks == on:
		return parley.OK
	}
	p.blocks = on
	if on {
		p.flagged = false
		p.belongs[len(p.belongs)-1].To = r.last()
		if r.last() < p.belongs[len(p.belongs)-1].From {
			p.belongs[len(p.belongs)-1].From = rules.NoSeq
		}
		return parley.OK
	}
	p.belongs = append(p.belongs, parley.SeqRange{From: r.last() + 1})
	p.read, p.delivered = r.last(), r.last()
	return parley.OK
}

// group finds a group and an actor in it for a change of its members.
func (m *model) group(id parley.ConversationID, by parley.UserID) (*modelRoom, *modelPlace, parley.Code) {
	r := m.rooms[id]
	switch {
	case r == nil || r.member(by) == nil:
		return nil, nil, parley.NotMember
	case r.direct:
		return nil, nil, parley.NotAllowed
	}
	return r, r.member(by), parley.OK
}

func (m *model) add(id parley.ConversationID, by parley.UserID, users []parley.UserID) parley.Code {
	r, actor, code := m.group(id, by)
	if code != parley.OK {
		return code
	}
	if !r.may(actor, parley.MembersAdd, parley.RoleAdmin, parley.RoleMember) {
		return parley.NotAllowed
	}
	return m.admit(r, by, users)
}

// admit makes those of the users members who are none.
func (m *model) admit(r *modelRoom, by parley.UserID, users []parley.UserID) parley.Code {
	var fresh []parley.UserID
	for _, u := range users {
		if r.member(u) == nil && !slices.Contains(fresh, u) {
			fresh = append(fresh, u)
		}
	}
	if len(fresh) == 0 {
		return parley.OK
	}
	if r.size()+len(fresh) > m.groupMax {
		return parley.GroupFull
	}
	r.system(by)
	for _, u := range fresh {
		r.join(u, parley.RoleMember)
	}
	return parley.OK
}

func (m *model) invite(id parley.ConversationID, by parley.UserID, code [16]byte, uses int) parley.Code {
	r, actor, refused := m.group(id, by)
	if refused != parley.OK {
		return refused
	}
	if !r.may(actor, parley.MembersAdd, parley.RoleAdmin, parley.RoleMember) {
		return parley.NotAllowed
	}
	if _, ok := r.codes[code]; ok {
		return parley.OK
	}
	if len(r.codes) == rules.InvitesMax {
		return parley.GroupFull
	}
	r.codes[code] = uses
	return parley.OK
}

func (m *model) uninvite(id parley.ConversationID, by parley.UserID, code [16]byte) parley.Code {
	r, actor, refused := m.group(id, by)
	if refused != parley.OK {
		return refused
	}
	if !r.may(actor, parley.MembersAdd, parley.RoleAdmin, parley.RoleMember) {
		return parley.NotAllowed
	}
	delete(r.codes, code)
	return parley.OK
}

func (m *model) come(id parley.ConversationID, u parley.UserID, code [16]byte) parley.Code {
	r := m.rooms[id]
	if r == nil {
		return parley.BadInvite
	}
	left, ok := r.codes[code]
	switch {
	case r.member(u) != nil:
		return parley.OK
	case !ok:
		return parley.BadInvite
	}
	refused := m.admit(r, u, []parley.UserID{u})
	switch {
	case refused != parley.OK:
		return refused
	case left == 1:
		delete(r.codes, code)
	case left > 1:
		r.codes[code]--
	}
	return parley.OK
}

func (m *model) remove(id parley.ConversationID, by, who parley.UserID) parley.Code {
	r, actor, code := m.group(id, by)
	if code != parley.OK {
		return code
	}
	gone := r.member(who)
	switch {
	case gone == nil:
		return parley.NotMember
	case by != who && (actor.role < parley.RoleAdmin || gone.role >= actor.role):
		return parley.NotAllowed
	}
	r.system(by)
	gone.role = 0
	gone.belongs[len(gone.belongs)-1].To = r.last()
	r.changes++
	gone.left = r.changes
	r.inherit()
	return parley.OK
}

func (m *model) role(id parley.ConversationID, by, who parley.UserID, role parley.Role) parley.Code {
	r, actor, code := m.group(id, by)
	if code != parley.OK {
		return code
	}
	target := r.member(who)
	switch {
	case target == nil:
		return parley.NotMember
	case actor.role != parley.RoleOwner:
		return parley.NotAllowed
	case target.role == role:
		return parley.OK
	}
	if target.role == parley.RoleOwner && r.owners() == 1 {
		return parley.NotAllowed
	}
	target.role = role
	r.system(by)
	return parley.OK
}

func (m *model) rename(id parley.ConversationID, by parley.UserID, title string) parley.Code {
	r, actor, code := m.group(id, by)
	switch {
	case code != parley.OK:
		return code
	case !r.may(actor, parley.MembersEdit, parley.RoleAdmin, parley.RoleMember):
		return parley.NotAllowed
	case r.title == title:
		return parley.OK
	}
	r.title = title
	r.system(by)
	return parley.OK
}

func (m *model) govern(id parley.ConversationID, by parley.UserID, policy parley.Policy) parley.Code {
	r, actor, code := m.group(id, by)
	switch {
	case code != parley.OK:
		return code
	case actor.role < parley.RoleAdmin:
		return parley.NotAllowed
	case r.policy == policy:
		return parley.OK
	case policy&^r.policy&parley.OpenHistory != 0 && !actor.readsAll():
		return parley.NotAllowed
	}
	r.policy = policy
	r.system(by)
	return parley.OK
}

func (m *model) setTimer(id parley.ConversationID, by parley.UserID, d time.Duration) parley.Code {
	r := m.rooms[id]
	switch {
	case r == nil || r.member(by) == nil:
		return parley.NotMember
	case r.member(by).blocks || !r.direct && !r.may(r.member(by), parley.MembersEdit, parley.RoleAdmin, parley.RoleMember):
		return parley.NotAllowed
	case r.timer == d:
		return parley.OK
	}
	r.system(by)
	r.timer = d
	r.timers++
	return parley.OK
}

// expire has messages disappear whose time is over.
func (m *model) expire() {
	for _, r := range m.rooms {
		for i := range r.log {
			old := r.log[i].stream != 0 && m.retention != 0 && r.log[i].at+m.retention.Microseconds() <= m.now
			r.log[i].expired = r.log[i].expired || old || r.log[i].ends != 0 && r.log[i].ends <= m.now
		}
	}
}

// target finds a message that a member wants to change.
func (m *model) target(id parley.ConversationID, u parley.UserID, seq parley.Seq) (*modelRoom, *modelMessage, parley.Code) {
	r := m.rooms[id]
	switch {
	case r == nil || r.member(u) == nil:
		return nil, nil, parley.NotMember
	case seq == 0 || seq > r.last() || !r.sees(u, seq) || r.log[seq-1].stream == 0:
		return nil, nil, parley.BadRequest
	case r.log[seq-1].expired:
		return nil, nil, parley.TooLate
	case r.member(u).blocks:
		return nil, nil, parley.NotAllowed
	case r.log[seq-1].deleted:
		return r, &r.log[seq-1], parley.TooLate
	}
	return r, &r.log[seq-1], parley.OK
}

func (m *model) edit(id parley.ConversationID, u parley.UserID, seq parley.Seq, body string) parley.Code {
	r, msg, code := m.target(id, u, seq)
	switch {
	case code != parley.OK:
		return code
	case msg.from != u || !r.may(r.member(u), parley.AdminsSend, parley.RoleMember, parley.RoleAdmin):
		return parley.NotAllowed
	case m.window != 0 && m.now-msg.at > m.window:
		return parley.TooLate
	case len(msg.edits) > 0 && msg.edits[len(msg.edits)-1] == body:
		return parley.OK
	}
	msg.edits = append(msg.edits, body)
	r.change(msg)
	return parley.OK
}

func (r *modelRoom) change(msg *modelMessage) {
	r.changes++
	msg.changed = r.changes
}

func (m *model) delete(id parley.ConversationID, u parley.UserID, seq parley.Seq) parley.Code {
	if u.IsZero() {
		return m.deleteAny(id, seq)
	}
	r, msg, code := m.target(id, u, seq)
	switch {
	case code == parley.TooLate && r != nil:
		return parley.OK
	case code != parley.OK:
		return code
	case msg.from != u && (r.direct || r.member(u).role < parley.RoleAdmin):
		return parley.NotAllowed
	}
	msg.deleted = true
	r.change(msg)
	return parley.OK
}

// deleteAny is what the operator deletes.
func (m *model) deleteAny(id parley.ConversationID, seq parley.Seq) parley.Code {
	r := m.rooms[id]
	switch {
	case r == nil:
		return parley.NotMember
	case seq == 0 || seq > r.last() || r.log[seq-1].stream == 0:
		return parley.BadRequest
	case r.log[seq-1].expired:
		return parley.TooLate
	case !r.log[seq-1].deleted:
		r.log[seq-1].deleted = true
		r.change(&r.log[seq-1])
	}
	return parley.OK
}

func (m *model) react(id parley.ConversationID, u parley.UserID, seq parley.Seq, emoji string) parley.Code {
	r, msg, code := m.target(id, u, seq)
	if code != parley.OK || msg.reactions[u] == emoji {
		return code
	}
	if msg.reactions == nil {
		msg.reactions = make(map[parley.UserID]string)
	}
	msg.reactions[u] = emoji
	if emoji == "" {
		delete(msg.reactions, u)
	}
	r.change(msg)
	return parley.OK
}

func (m *model) hide(id parley.ConversationID, u parley.UserID, s parley.SeqRange) parley.Code {
	r := m.rooms[id]
	switch {
	case s.From == 0 || s.Empty():
		return parley.BadRequest
	case r == nil || r.member(u) == nil:
		return parley.NotMember
	case s.To > r.member(u).read:
		return parley.NotAllowed
	}
	for seq := s.From; seq <= s.To; seq++ {
		r.member(u).hidden[seq] = true
	}
	return parley.OK
}

// inherit gives a group without an owner to the member of the highest role, of
// those to the one who sees back furthest, of those to the lowest id.
func (r *modelRoom) inherit() {
	var heirs []parley.UserID
	for u, p := range r.places {
		if p.role == parley.RoleOwner {
			return
		}
		if p.role != 0 {
			heirs = append(heirs, u)
		}
	}
	since := func(u parley.UserID) parley.Seq { b := r.places[u].belongs; return b[len(b)-1].From }
	slices.SortFunc(heirs, func(a, b parley.UserID) int {
		return cmp.Or(
			cmp.Compare(r.places[b].role, r.places[a].role), cmp.Compare(since(a), since(b)), strings.Compare(string(a[:]), string(b[:])),
		)
	})
	if len(heirs) > 0 {
		r.places[heirs[0]].role = parley.RoleOwner
	}
}

// waits are the messages of others that a member has not read, and that count.
func (r *modelRoom) waits(u parley.UserID) (list []modelMessage) {
	p := r.member(u)
	for i, m := range r.log {
		if seq := parley.Seq(i + 1); seq > p.read && r.sees(u, seq) && m.stream != 0 && m.from != u && !m.deleted && !m.expired && !p.blocks {
			list = append(list, m)
		}
	}
	return list
}

// ordinal counts the messages up to one that count.
func (r *modelRoom) ordinal(to parley.Seq) (n parley.Ordinal) {
	for _, m := range r.log[:to] {
		if m.stream != 0 {
			n++
		}
	}
	return n
}

// own counts a user's messages up to one that count.
func (r *modelRoom) own(u parley.UserID, to parley.Seq) (n uint64) {
	for _, m := range r.log[:to] {
		if m.stream != 0 && m.from == u {
			n++
		}
	}
	return n
}

// deleted counts the messages behind one that were deleted, and of these the others'.
func (r *modelRoom) deleted(u parley.UserID, behind parley.Seq) (all, others int) {
	for _, m := range r.log[behind:] {
		if m.deleted || m.expired {
			all++
			if m.from != u {
				others++
			}
		}
	}
	return all, others
}

// sees reports whether a user belonged when a message was sent.
func (r *modelRoom) sees(u parley.UserID, seq parley.Seq) bool {
	for _, b := range r.places[u].belongs {
		if seq >= b.From && (b.To == 0 || seq <= b.To) {
			return true
		}
	}
	return false
}

// lastFor is the last message that a user can know of.
func (r *modelRoom) lastFor(u parley.UserID) parley.Seq {
	if p := r.places[u]; p.role == 0 || p.blocks {
		return p.belongs[len(p.belongs)-1].To
	}
	return r.last()
}

// state is what a list shows a member, as shownState puts it.
func (r *modelRoom) state(u parley.UserID) string {
	p, waits, mentions, ordinal := r.member(u), r.waits(u), 0, r.ordinal(r.last())
	for _, m := range waits {
		if slices.Contains(m.mentions, u) {
			mentions++
		}
	}
	timer := r.timer
	if p.blocks {
		ordinal, timer = r.ordinal(p.read), 0
	}
	return fmt.Sprintf("%q last %d, %d unread, %d mentions, ordinal %d, %v, marks %v, flagged %v, archived %v, pinned %v, blocked %v, muted %d, policy %v, timer %v",
		r.title, r.lastFor(u), len(waits), mentions, ordinal, p.role, parley.Watermarks{Delivered: p.delivered, Read: p.read},
		p.flagged, p.archived, p.pinned, p.blocks, p.muted, r.policy, timer)
}

func shownState(st *State) string {
	muted := int64(0)
	if !st.MutedUntil.IsZero() {
		muted = st.MutedUntil.UnixMicro()
	}
	return fmt.Sprintf("%q last %d, %d unread, %d mentions, ordinal %d, %v, marks %v, flagged %v, archived %v, pinned %v, blocked %v, muted %d, policy %v, timer %v",
		st.Title, st.Last, st.Unread(), st.Mentions, st.Ordinal, st.Role, st.Marks,
		st.MarkedUnread, st.Archived, st.Pinned, st.Blocked, muted, st.Policy, st.Timer)
}

// shown is what a reader sees of a message, as shownItem puts it.
func (r *modelRoom) shown(u parley.UserID, seq parley.Seq) string {
	p, m := r.places[u], r.log[seq-1]
	switch {
	case !r.sees(u, seq):
		return fmt.Sprintf("%d not his", seq)
	case m.expired:
		return fmt.Sprintf("%d expired", seq)
	case p.hidden[seq]:
		return fmt.Sprintf("%d hidden", seq)
	case m.deleted:
		return fmt.Sprintf("%d %v %d/%d deleted", seq, m.from, m.stream, m.number)
	}
	text := fmt.Sprintf("%d %v %d/%d mentions %v ", seq, m.from, m.stream, m.number, m.mentions)
	if p.role == 0 && m.changed > p.left {
		return text + fmt.Sprintf("%q", m.body)
	}
	if p.blocks && m.changed > p.left { // he sees what he has changed himself
		m.reactions = maps.Clone(m.reactions)
		maps.DeleteFunc(m.reactions, func(who parley.UserID, _ string) bool { return who != u })
		if m.from != u {
			m.edits = nil
		}
	}
	var reactions []string
	for who, emoji := range m.reactions {
		n := 0
		for _, e := range m.reactions {
			if e == emoji {
				n++
			}
		}
		if s := fmt.Sprint(emoji, n, m.reactions[u] == emoji); !slices.Contains(reactions, s) && who != (parley.UserID{}) {
			reactions = append(reactions, s)
		}
	}
	slices.Sort(reactions)
	if len(m.edits) > 0 {
		return text + fmt.Sprintf("%q edited %v", m.edits[len(m.edits)-1], reactions)
	}
	if len(reactions) > 0 {
		return text + fmt.Sprintf("%q %v", m.body, reactions)
	}
	return text + fmt.Sprintf("%q", m.body)
}

// shownItem is an item of a page, a line for each message.
func shownItem(it *Item) (lines []string) {
	if it.Withheld != 0 {
		why := map[Withheld]string{NotYours: "not his", Hidden: "hidden", Expired: "expired"}[it.Withheld]
		for seq := it.Range.From; seq <= it.Range.To; seq++ {
			lines = append(lines, fmt.Sprintf("%d %s", seq, why))
		}
		return lines
	}
	m := &it.Message
	if m.Deleted {
		return []string{fmt.Sprintf("%d %v %d/%d deleted%s", m.Seq, m.From, m.Stream, m.Number, m.Body)}
	}
	text := fmt.Sprintf("%d %v %d/%d mentions %v %q", m.Seq, m.From, m.Stream, m.Number, m.Mentions, m.Body)
	if !m.EditedAt.IsZero() {
		text += " edited"
	}
	var reactions []string
	for _, r := range m.Reactions {
		reactions = append(reactions, fmt.Sprint(r.Emoji, r.Count, r.Mine))
	}
	slices.Sort(reactions)
	if len(reactions) > 0 || !m.EditedAt.IsZero() {
		text += fmt.Sprint(" ", reactions)
	}
	return []string{text}
}

func (r *modelRoom) owners() (n int) {
	for _, p := range r.places {
		if p.role == parley.RoleOwner {
			n++
		}
	}
	return n
}

package verify

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// checkImage compares a row with the fold of the messages up to the end of its
// segment. It reports whether the segment has messages of the conversation.
func (f *folder) checkImage(n int, e *segment.RowEntry) bool {
	id := e.Conversation
	at, seen := f.at[id]
	if !seen {
		at.partition = e.Partition
	}
	at.row = n
	f.at[id] = at
	i, err := decodeImage(e.Image)
	if err == nil && slices.Contains([]byte{isAmendments, isFollower, isHidden, isReports, isBans, isKeyLog, isGroupLog, isRoster, isDeviceLists, isAudit, isThread}, i.row[0]) {
		f.keepCompanion(e, i)
		return at.run == n
	}
	var r *row
	if err == nil {
		r, err = decodeConversationRow(i)
	}
	if err != nil {
		f.report.flaw("%v: row in %s: %v", id, f.name(n), err)
		return at.run == n
	}
	if want := partitionOf(f.report.Partitions, r.tenant, id); want != e.Partition {
		f.report.flaw("%v: row in %s is in partition %d, expected %d", id, f.name(n), e.Partition, want)
	}
	if !r.isDirect(id) && r.kind == parley.Direct {
		f.report.flaw("direct conversation %v: ID does not match its two members", id)
		return at.run == n
	}
	if f.checkDeletedRow(id, r, at) {
		return at.run == n
	}
	if conv := f.report.Model.Conversations[id]; conv == nil {
		f.report.flaw("%v: %s has its row, but its creation event is missing", id, f.name(n))
	} else if !at.broken {
		f.checkRow(id, r, conv, at)
	}
	return at.run == n
}

// What a line of a user's list notes. One that he has left notes nothing else.
const (
	lineLeft uint8 = 1 << iota
	lineAsks
	linePinned
	lineArchived
)

// line is what the list of a user must note of a conversation; ok is false where it was
// never there.
func (conv *Conversation) line(u parley.UserID) (note uint8, ok bool) {
	who, w := conv.Members[u], conv.Followers[u]
	flags := uint8(0)
	switch {
	case who != nil && who.Role == 0 && conv.Dormant && !who.Erased && conv.deletion == nil:
		return 0, false // the stranger
	case who != nil && who.Role != 0:
		flags = who.claims.flags
	case w != nil && w.Follows():
		flags = w.flags
	default:
		return lineLeft, who != nil || w != nil
	}
	if conv.claims.asks {
		note |= lineAsks
	}
	if flags&flagPinned != 0 {
		note |= linePinned
	}
	if flags&flagArchived != 0 {
		note |= lineArchived
	}
	return note, true
}

// checkLists holds the members of conversations and the users' lists together.
func (f *folder) checkLists() {
	f.checkListPlaces()
	for line, note := range f.lists {
		if (f.isDormantEntry(line) || f.noticed[line]) && note == 0 || f.checkDeletedLine(line, note) {
			continue
		}
		if f.report.Model.isChannel(parley.ConversationID(line.user)) {
			continue // it is a list of who follows it
		}
		conv, want, ok := f.report.Model.Conversations[line.conversation], uint8(0), false
		if conv != nil {
			want, ok = conv.line(line.user)
		}
		if !ok {
			f.report.flaw("conversation list of %v contains %v, which the user never joined", line.user, line.conversation)
			continue
		}
		if who := conv.Members[line.user]; who != nil && who.Blocked { // nothing moves for him
			want, note = want&^lineAsks, note&^lineAsks
		}
		if note != want {
			f.report.flaw("conversation list of %v has left=%v for %v, with flags %x, expected %x", line.user, note&lineLeft != 0, line.conversation, note, want)
		}
	}
	for id, conv := range f.report.Model.Conversations {
		for _, u := range slices.AppendSeq(slices.Collect(maps.Keys(conv.Members)), maps.Keys(conv.Followers)) {
			if who := conv.Members[u]; conv.deletion != nil && who.Erased {
				continue
			}
			if conv.Dormant && conv.member(u) == nil {
				f.checkStranger(id, u)
				continue
			}
			if _, ok := f.lists[listKey{u, id}]; !ok && !f.at[id].broken {
				f.report.flaw("%v is missing from the conversation list of %v", id, u)
			}
		}
	}
}

// isDirect reports whether a row is that of the conversation between its two members.
func (r *row) isDirect(id parley.ConversationID) bool {
	return r.kind == parley.Direct && len(r.members) == 2 && id == parley.DirectConversation(r.tenant, r.members[0].user, r.members[1].user)
}

func (f *folder) checkRow(id parley.ConversationID, r *row, conv *Conversation, at placement) {
	same := func(what string, got, want any) {
		if got != want {
			f.report.flaw("%v: row has %s %v, but the messages give %v", id, what, got, want)
		}
	}
	same("last", r.last, conv.last())
	if !f.holds(at.run, r.newest) {
		f.report.flaw("%v: row points to segment %d for its newest messages, but they are in %s", id, r.newest, f.name(at.run))
	}
	active := r.created
	if n := len(conv.Messages); n > 0 {
		active = conv.Messages[n-1].At
	}
	if conv.Kind == parley.Direct {
		f.takeDirect(id, r, conv)
	}
	if f.mayHaveWoken(id, r) && r.active > active && r.active <= r.changed || f.rewound && r.active < active {
		active = r.active
	}
	if conv.created = r.created; r.deletion != nil && r.last == r.deletion.floor && r.active <= r.changed {
		active = r.active
	}
	f.checkRules2(id, r, conv)
	f.checkRules6(id, r)
	f.takeGroupState(id, r, conv)
	same("ordinal", r.ordinal, at.ordinal)
	same("tenant", r.tenant, conv.Tenant)
	same("kind", r.kind, conv.Kind)
	same("policy", r.policy, conv.Policy)
	same("title", r.title, conv.Title)
	same("description", r.description, conv.Description)
	same("picture", r.picture, conv.Picture)
	same("metadata", r.metadata, conv.Metadata)
	same("metadata withheld from", r.withheldFrom(), conv.withheldFrom)
	same("external ID", r.externalID, conv.ExternalID)
	same("timer", r.timer, conv.Timer)
	same("active", r.active, active)
	same("members", len(r.members), len(conv.Members))
	same("present", r.present, conv.size())
	if r.amended > r.version || len(r.invites) > 16 {
		f.report.flaw("%v: invalid row (version %d, last amendment at version %d, %d invitations)", id, r.version, r.amended, len(r.invites))
	}
	conv.Invitations = r.invites
	conv.claims = claims{
		r.version, r.amended, r.deletions, r.newestDeleted, r.followers, r.asks, r.answered, len(r.row), r.due, r.terms,
		r.tagged.listings, r.tagged.threaded, r.unread,
	}
	for i := range r.members {
		m := &r.members[i]
		if i > 0 && slices.Compare(r.members[i-1].user[:], m.user[:]) >= 0 {
			f.report.flaw("%v: members are out of order", id)
		}
		who := conv.Members[m.user]
		if who == nil {
			f.report.flaw("%v: %v is listed as a member but never joined", id, m.user)
			continue
		}
		who.take(m, conv.Kind)
		f.checkMember(id, same, conv, r, m, who)
	}
	f.checkTagged(id, same, r, conv)
}

// take takes over what no message tells, and so stands in the row alone. What follows
// from it is counted again.
func (who *Member) take(m *rowMember, kind parley.ConversationKind) {
	who.Delivered, who.Read, who.Muted = m.delivered, m.read, m.muted
	who.Unread, who.Archived, who.Pinned = m.flags&flagUnread != 0, m.flags&flagArchived != 0, m.flags&flagPinned != 0
	who.Blocked, who.Concealed, who.Erased = m.flags&flagBlocks != 0, m.flags&flagConcealed != 0, m.flags&flagErased != 0
	if who.partUnknown || kind == parley.Direct {
		who.TookPart, who.partUnknown = m.flags&flagTookPart != 0, false
	}
	who.claims = memberClaims{m.flags, m.gone, m.mentions}
	if kind == parley.Direct { // who blocks the other one, and when, is no message
		who.Belongs = m.belongs
	}
}

func (f *folder) checkMember(id parley.ConversationID, same func(string, any, any), conv *Conversation, r *row, m *rowMember, who *Member) {
	ordinal, ownAtRead := conv.count(m.user, min(m.read, conv.last()))
	_, own := conv.count(m.user, conv.last())
	name := func(what string) string { return fmt.Sprintf("%s of %v", what, m.user) }
	same(name("role"), m.role, who.Role)
	same(name("took-part flag"), m.flags&flagTookPart != 0, who.TookPart)
	same(name("own"), m.own, own)
	same(name("last own message"), m.lastOwn, conv.lastOwn[m.user])
	same(name("own messages at the read mark"), m.ownAtRead, ownAtRead)
	same(name("ordinal at the read mark"), m.ordinal, ordinal)
	same(name("intervals"), fmt.Sprint(m.belongs), fmt.Sprint(who.Belongs))
	same(name("forgotten"), m.forgotten, who.forgotten)
	for i := range min(len(m.streams), len(who.streams)) {
		if who.streams[i].seq == m.streams[i].seq && conv.erased[m.streams[i].seq] {
			who.streams[i].hash = m.streams[i].hash // nothing else tells it
		}
	}
	same(name("streams"), fmt.Sprint(m.streams), fmt.Sprint(who.streams))
	if m.read > conv.last() || m.delivered > conv.last() {
		f.report.flaw("watermarks %d/%d of %v are past the last message", m.delivered, m.read, m.user)
	}
	if m.left > r.version || m.role == 0 && m.left == 0 && conv.Kind == parley.Group {
		f.report.flaw("%v: %v has invalid leave version %d (conversation version %d)", id, m.user, m.left, r.version)
	}
	if conv.Kind == parley.Direct {
		f.checkIntervals(id, conv, m)
	}
	if m.flags&flagErased != 0 && m.role != 0 || m.flags&(flagBlocks|flagConcealed) != 0 && conv.Kind != parley.Direct {
		f.report.flaw("%v: %v has invalid flags %x", id, m.user, m.flags)
	}
}

// checkIntervals holds those of a direct conversation to what blocking does: they end
// while he blocks the other one, he writes nothing outside, and what came before one
// begins counts as read.
func (f *folder) checkIntervals(id parley.ConversationID, conv *Conversation, m *rowMember) {
	own, _ := slices.BinarySearch(conv.own[m.user], conv.floor()+1)
	blocks, next := m.flags&flagBlocks != 0, conv.floor()+1
	sound := len(m.belongs) > 0 && len(m.belongs) <= intervalsMax
	for i, r := range m.belongs {
		newest := i == len(m.belongs)-1
		if newest && blocks && r.From == never && r.To <= conv.last() {
			break
		}
		sound = sound && r.From >= next && r.From <= m.read+1 && (r.To == 0) == (newest && !blocks) && (r.To == 0 || !r.Empty())
		if next = r.To + 1; r.To == 0 {
			r.To = conv.last()
		}
		for _, s := range conv.own[m.user] {
			if r.Contains(s) && !conv.Messages[s-1].notice {
				own++
			}
		}
	}
	for _, s := range conv.own[m.user] {
		if s > conv.floor() && conv.Messages[s-1].notice { // its author may have blocked the peer
			own++
		}
	}
	if !sound || own != len(conv.own[m.user]) {
		f.report.flaw("%v: invalid membership intervals %v for %v, who has read up to %d and sent %d messages, %d of them in those intervals", id, m.belongs, m.user, m.read, len(conv.own[m.user]), own)
	}
}

// claims are what a conversation's newest row says of its companions.
type claims struct {
	version, amended uint64
	deletions        uint32
	newestDeleted    parley.Seq
	followers        uint32
	asks, answered   bool
	size             int // of the row
	due              uint32
	terms            []term
	listings         []annotationKey
	threaded         bool
	unread           []unreadEntry
}

// memberClaims are what it says there of a member.
type memberClaims struct {
	flags    uint8
	gone     uint32
	mentions []parley.Seq
}

// checkUsers holds the two rows of each user together.
func (f *folder) checkUsers() {
	for hash, s := range f.subjects {
		u, ok := f.users[s.user]
		switch {
		case !ok:
			f.report.flaw("subject row %x points to user %v, who has no row", hash, s.user)
		case subjectHash(u.tenant, u.subject) != hash:
			f.report.flaw("subject row %x points to user %v, who has a different subject", hash, s.user)
		case s.partition != u.partition:
			f.report.flaw("rows of user %v are in different partitions, %d and %d", s.user, s.partition, u.partition)
		}
	}
	for id, u := range f.users {
		if f.subjects[subjectHash(u.tenant, u.subject)].user != id {
			f.report.flaw("no subject row points to user %v", id)
		}
		if a, ok := f.accounts[id]; ok && a.partition != u.partition {
			f.report.flaw("account of user %v is in partition %d, but the user row is in %d", id, a.partition, u.partition)
		}
		f.report.Model.Users[userKey(u.tenant, u.subject)] = id
		f.report.Model.taken[id] = true
	}
}

// checkAccounts holds every account to a user.
func (f *folder) checkAccounts() {
	for id := range f.accounts {
		if _, ok := f.users[id]; !ok {
			f.report.flaw("user %v has an account but no user row", id)
		}
	}
}

// readLog folds what stands behind the cut.
func (f *folder) readLog() {
	indexes := slices.Clone(f.cut)
	file := uint64(0)
	next, torn, err := wal.Scan(f.fs, f.fs.PathJoin(f.dir, "wal"), f.report.Cut+1, func(g wal.Group) error {
		if g.File != file {
			file, f.report.Newest = g.File, 0
		}
		for lsn, record := range g.Records() {
			f.foldLogged(lsn, record, indexes)
		}
		f.report.Newest += uint64(g.Count)
		return nil
	})
	f.report.Next, f.report.Torn = next, torn
	var gap *wal.CorruptError
	switch {
	case f.dropped != nil && errors.As(err, &gap) && gap.Missing && gap.Next <= f.report.Cut+1:
		f.report.flaw("catalogue: the checkpoint at record %d is older than the log", f.report.Cut)
	case err != nil:
		f.report.flaw("log: %v", err)
	case next <= f.report.Cut:
		f.report.flaw("log: ends at record %d, before the checkpoint at %d: log files were lost", next-1, f.report.Cut)
	}
}

func (f *folder) foldLogged(lsn wal.LSN, record []byte, at []cutPartition) {
	c, err := DecodeRecord(record)
	if err != nil || int(c.Partition) >= len(at) {
		f.report.flaw("log record %d: cannot be decoded (%v)", lsn, err)
		return
	}
	p := &at[c.Partition]
	if c.Index != p.index+1 {
		f.report.flaw("log record %d: found index %d in partition %d, expected %d", lsn, c.Index, c.Partition, p.index+1)
	}
	if setsTime(record) {
		p.time = c.Time
	} else if c.Time < p.time {
		f.report.flaw("log record %d: timestamp goes backwards", lsn)
	}
	p.index, p.time = c.Index, max(p.time, c.Time)
	f.report.Replayed++
	if f.damaged {
		return
	}
	c.Time, c.LSN = p.time, lsn
	f.checkFacts(lsn, c)
	f.report.Model.Apply(c)
}

// checkFacts looks up again what a command says of older messages.
func (f *folder) checkFacts(lsn wal.LSN, c *Command) {
	switch b := c.Body.(type) {
	case *Mark:
		f.checkMark(lsn, c, b)
	case *Edit:
		f.checkTarget(lsn, c, &b.Target)
	case *Delete:
		f.checkTarget(lsn, c, &b.Target)
		f.checkThreadOf(lsn, c, b.Conversation, b.Seq, b.root)
	case *Send:
		f.checkRoot(c, b.Conversation, b.reply.root, b.reply.rootAuthor)
	case *followThread:
		f.checkRoot(c, b.Conversation, b.Seq, b.Author)
	case *annotate:
		f.checkTarget(lsn, c, &b.Target)
	case *React:
		f.checkTarget(lsn, c, &b.Target)
	case *remind:
		f.checkTarget(lsn, c, &b.Target)
	case *Expire:
		f.checkExpire(lsn, c, b)
	case *handshake:
		f.checkHandshake(lsn, c, b)
	case *Rules:
		if recorded := f.report.Model.recorded; b.Version > recorded {
			f.report.flaw("log record %d: enables rules version %d, but the catalogue records version %d", lsn, b.Version, recorded)
		}
	}
}

func (f *folder) checkMark(lsn wal.LSN, c *Command, k *Mark) {
	conv := f.report.Model.of(c, k.Conversation)
	if conv == nil || k.Read > conv.last() || conv.member(k.User) == nil && !conv.follows(k.User) {
		return // refused
	}
	if who := conv.member(k.User); who != nil && k.scope == parley.ReadAll && k.Read <= who.Read {
		return // it only clears threads, and needs no counts
	}
	ordinal, own := conv.count(k.User, k.Read)
	if conv.member(k.User) == nil { // his own are not counted
		own = k.Own
	}
	if ordinal != k.Ordinal || own != k.Own {
		f.report.flaw("log record %d: read mark at %v/%d has %d counted and %d own messages, expected %d and %d",
			lsn, k.Conversation, k.Read, k.Ordinal, k.Own, ordinal, own)
	}
	if gone := conv.gone(k.User, k.Read); k.Deletions > 0 && int(k.Deletions) == len(conv.deleted) && k.Gone != gone {
		f.report.flaw("log record %d: read mark at %v/%d has %d deleted messages after it, expected %d", lsn, k.Conversation, k.Read, k.Gone, gone)
	}
}

func (f *folder) checkTarget(lsn wal.LSN, c *Command, t *Target) {
	conv := f.report.Model.of(c, t.Conversation)
	if conv == nil || t.Seq == 0 || t.Seq > conv.last() {
		return // refused
	}
	if m := &conv.Messages[t.Seq-1]; t.Author != m.From || t.At != m.At || t.Kind != m.Kind {
		f.report.flaw("log record %d: amendment describes message %v/%d as %v from %v at %d, but it is %v from %v at %d",
			lsn, t.Conversation, t.Seq, t.Kind, t.Author, t.At, m.Kind, m.From, m.At)
	}
}

// Sorted is the conversations in the order of their ids.
func (m *Model) Sorted() []parley.ConversationID {
	ids := make([]parley.ConversationID, 0, len(m.Conversations))
	for id := range m.Conversations {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b parley.ConversationID) int { return cmp.Compare(string(a[:]), string(b[:])) })
	return ids
}

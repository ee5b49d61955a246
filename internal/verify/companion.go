package verify

import (
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// companion is what the segments hold of one: its newest row, and its messages, which
// are edits.
type companion struct {
	partition parley.PartitionID
	row       []byte
	edits     []edit
	entries   []entry // of a group log
	judged    bool    // it has a conversation
}

type edit struct {
	Target
	hash   uint32
	time   int64
	erased bool
	number parley.Seq // in its companion

	finishes bool
	revision *revision
}

func (f *folder) companion(id parley.ConversationID, p parley.PartitionID) *companion {
	x := f.companions[id]
	if x == nil {
		x = &companion{partition: p}
		f.companions[id] = x
	}
	return x
}

// foldEdit keeps a message of a companion, which must stand in that of the message
// that it changes.
func (f *folder) foldEdit(n int, m *segment.Placed, c *Command, e *Edit) {
	x := f.companion(m.Conversation, m.Partition)
	if amendmentsID(e.Conversation, e.Seq) != m.Conversation {
		f.report.flaw("%v/%d: %s stores an edit of message %v/%d under the wrong companion", m.Conversation, m.Seq, f.name(n), e.Conversation, e.Seq)
	}
	if int(m.Seq) != len(x.edits)+1 || m.Ordinal != 0 {
		f.report.flaw("%v: edit with sequence %d in %s should have sequence %d and ordinal 0 (its ordinal is %d)", m.Conversation, m.Seq, f.name(n), len(x.edits)+1, m.Ordinal)
	}
	x.edits = append(x.edits, edit{e.Target, e.Hash, c.Time, m.Erased, parley.Seq(len(x.edits) + 1), e.finishes, e.revision})
}

// keepCompanion keeps a companion's row until all segments are folded.
func (f *folder) keepCompanion(e *segment.RowEntry, i image) {
	x, at := f.companion(e.Conversation, e.Partition), f.at[e.Conversation]
	last := len(x.edits) + len(x.entries)
	if int(i.last) != last || !f.holds(at.run, i.newest) || x.partition != e.Partition {
		f.report.flaw("%v: row has last sequence %d, segment %d and partition %d, but the messages give %d, %s and %d",
			e.Conversation, i.last, i.newest, e.Partition, last, f.name(at.run), x.partition)
	}
	x.row = slices.Clone(i.row)
}

// checkCompanions holds the newest rows of conversations and those of their companions
// together, and has the model know what stands in companions alone.
func (f *folder) checkCompanions() {
	f.checkClosedReports()
	broken, followers := false, f.listedFollowers()
	for id, conv := range f.report.Model.Conversations {
		if f.at[id].broken {
			broken = true
			continue
		}
		j := judge{f: f, id: id, conv: conv}
		j.amendments(j.groupLog())
		j.openReplies()
		j.timers()
		j.threads()
		j.members()
		j.bans()
		if conv.Kind == parley.Channel {
			j.followers(followers[id])
			j.followerSends()
			j.reactions()
		}
		j.hiddenLists()
		j.annotationTotals()
		j.listings()
	}
	f.checkPurges()
	for id, x := range f.companions {
		if !x.judged && !broken {
			f.report.flaw("%v: orphaned companion with %d edits: no conversation refers to it", id, len(x.edits))
		}
	}
}

// judge holds one conversation to its companions.
type judge struct {
	f    *folder
	id   parley.ConversationID
	conv *Conversation

	tallies map[annotationKey][]int // of each stored set
}

func (j *judge) flaw(format string, args ...any) {
	j.f.report.flaw("%v: %s", j.id, fmt.Sprintf(format, args...))
}

func (j *judge) same(what string, got, want any) {
	if got != want {
		j.flaw("row has %s %v, but the companions give %v", what, got, want)
	}
}

// take finds a companion of the conversation with its row, nil where there is none.
func (j *judge) take(id parley.ConversationID, what byte) *companion {
	x := j.f.companions[id]
	if x == nil {
		return nil
	}
	x.judged = true
	if want := partitionOf(j.f.report.Partitions, j.conv.Tenant, j.id); x.partition != want {
		j.flaw("companion %v is in partition %d, expected %d", id, x.partition, want)
	}
	if len(x.row) == 0 || x.row[0] != what {
		j.flaw("companion %v has no row of type %q", id, what)
		return nil
	}
	return x
}

// amendments are those of all messages, which the model learns from here.
func (j *judge) amendments(entries map[parley.Seq][]entry) {
	conv, newest, expires := j.conv, uint64(0), false
	for block := parley.Seq(0); (conv.claims.amended > 0 || conv.claims.answered) && block <= conv.last()/amendedTogether; block++ {
		x := j.take(amendmentsID(j.id, block*amendedTogether), isAmendments)
		if x == nil {
			continue
		}
		list, gone, err := decodeAmendments(x.row)
		if err != nil {
			j.flaw("invalid amendments for messages from %d on: %v", block*amendedTogether, err)
			continue
		}
		conv.edits[block] = parley.Seq(len(x.edits))
		for i := range list {
			s := block*amendedTogether + parley.Seq(list[i].place)
			if s != 0 && s <= conv.floor() { // it awaits its purge
				continue
			}
			j.amendment(x, s, &list[i], entries[s])
			newest = max(newest, list[i].newestVersion())
		}
		j.expired(block, gone)
		expires = expires || len(gone) > 0
		for _, e := range x.edits {
			if e.Seq != 0 && e.Seq <= conv.floor() {
				continue
			}
			if conv.Amendments[e.Seq] == nil {
				j.flaw("message %d was edited, but its row has no record of the edit", e.Seq)
			}
			if conv.isEncrypted(e.Seq) {
				j.flaw("message %d is encrypted, but has a plaintext edit", e.Seq)
			}
		}
	}
	for s := range entries {
		if conv.Amendments[s] == nil && (s == 0 || s > conv.floor()) {
			j.flaw("message %d has entries in the group log, but no amendment", s)
		}
	}
	if expires || conv.deletion != nil { // which no row has the version of
		newest = max(newest, conv.claims.amended)
	}
	if conv.Kind != parley.Channel { // where reactions change no version
		j.same("last amendment version", conv.claims.amended, newest)
	}
	for s := range conv.erased {
		if !conv.IsGone(s) && s > conv.floor() {
			j.flaw("message %d has no body but was not deleted", s)
		}
	}
	newestDeleted := parley.Seq(0)
	for _, s := range conv.deleted {
		newestDeleted = max(newestDeleted, s)
	}
	j.same("deletions", int(conv.claims.deletions), len(conv.deleted))
	j.same("newest deleted message", conv.claims.newestDeleted, newestDeleted)
}

// amendment holds what was changed about a message to the message and its edits.
func (j *judge) amendment(x *companion, s parley.Seq, a *rowAmendment, entries []entry) {
	if s == 0 || s > j.conv.last() {
		j.flaw("message %d has an amendment, but the last message is %d", s, j.conv.last())
		return
	}
	m, want := &j.conv.Messages[s-1], rowAmendment{}
	edits := x.edits
	if encrypted := encryptedEdits(entries); len(encrypted) > 0 {
		if edits, want.flags = encrypted, flagEncryptedEdits; !j.conv.isEncrypted(s) {
			j.flaw("message %d is plaintext, but has an encrypted edit", s)
		}
	}
	want.flags |= j.encryptedReactions(s, a, entries)
	for _, e := range edits {
		if e.Seq != s || a.flags&flagDeleted != 0 {
			continue
		}
		if e.finishes != (m.placeholder && want.edit == 0) {
			j.flaw("message %d has edit %d with finish=%v, but placeholder=%v", s, e.number, e.finishes, m.placeholder)
		}
		if e.finishes {
			want.flags |= flagStreamed
		}
		if want.edit != 0 {
			want.flags, want.earlier = want.flags|flagEarlier, append(want.earlier, want.edit)
		}
		if e.revision != nil && e.revision.after != want.edit {
			j.flaw("message %d has edit %d after edit %d, but it names edit %d", s, e.number, want.edit, e.revision.after)
		}
		want.edit, want.hash = e.number, e.hash
		want.flags &^= flagCard
		if e.revision.leavesCard() {
			want.flags |= flagCard
		}
		if e.revision != nil && e.revision.imported != 0 {
			want.at = e.revision.imported
		} else if e.revision == nil || !e.revision.quiet {
			want.at = e.time
		} else if want.flags&flagStreamed != 0 && len(want.earlier) == 1 { // it is the time of the finish
			want.at = 0
		}
		if e.erased {
			j.flaw("message %d is missing edit %d but was not deleted", s, e.number)
		}
		if e.Actor != m.From && !e.Actor.IsZero() || e.Author != m.From || e.At != m.At || e.Kind != m.Kind {
			j.flaw("message %d from %v has a mismatched edit by %v", s, m.From, e.Actor)
		}
	}
	switch {
	case a.flags&flagDeleted != 0:
		if a.flags&^flagCounted != flagDeleted || (a.flags&flagCounted != 0) != m.Counts || a.author != m.countedAuthor() || a.edit != 0 || a.hash > 1 || len(a.reactions)+len(a.counts) > 0 {
			j.flaw("message %d from %v has an invalid deletion record (author %v, flags %x, edit %d, %d reactions)", s, m.From, a.author, a.flags, a.edit, len(a.reactions)+len(a.counts))
		}
		j.conv.deleted = append(j.conv.deleted, s)
		j.conv.unindex(s)
	case a.flags != want.flags || a.edit != want.edit || !slices.Equal(a.earlier, want.earlier) || a.hash != want.hash || a.at != want.at:
		j.flaw("message %d is recorded with edit %d at %d, hash %x and flags %x, expected edit %d at %d with hash %x", s, a.edit, a.at, a.hash, a.flags, want.edit, want.at, want.hash)
	}
	last := j.conv.claims.version
	if j.conv.Kind == parley.Channel {
		last++ // a reaction there waits for the next change
	}
	if a.kind != m.Kind && !a.onlyMarksRoot() || !m.Kind.BySender() || a.newestVersion() > last || len(a.counts) > 0 && j.conv.Kind != parley.Channel || len(a.reactions) > 0 && j.conv.Kind == parley.Channel {
		j.flaw("message %d of kind %v has an invalid amendment (kind %v, version %d, conversation version %d)", s, m.Kind, a.kind, a.version, j.conv.claims.version)
	}
	for u := range a.reactions {
		if j.conv.Members[u] == nil {
			j.flaw("%v reacted to message %d but was never a member", u, s)
		}
	}
	j.conv.Amendments[s] = &Amendment{Deleted: a.flags&flagDeleted != 0, Edit: a.edit, Earlier: len(a.earlier), Hash: a.hash, Reactions: a.reactions, imported: a.imported, Counts: a.counts, hasEntries: a.entries != nil, hasCard: a.flags&flagCard != 0}
	j.takeSets(s, a.sets, entries)
}

// members holds what a row says of each to what was deleted, hidden, and says whom it
// mentions.
func (j *judge) members() {
	for u, who := range j.conv.Members {
		if who.Role == 0 {
			continue
		}
		j.same(fmt.Sprintf("deleted messages after the read mark of %v", u), who.claims.gone, j.conv.gone(u, who.Read))
		all := len(j.conv.mentions[u]) + len(j.conv.erased)
		j.conv.takeThreadMarks(u, who)
		want := j.conv.timelineMentions(u)
		if !slices.Equal(who.claims.mentions, want) && (all <= mentionsMax && j.conv.claims.size < rowMax/2 || !within(who.claims.mentions, want)) {
			j.flaw("row has mentions of %v in %v, but the messages give %v", u, who.claims.mentions, want)
		}
	}
}

// mentionsMax bounds the mentions of a member that are noted: of more, the next are left
// out.
const mentionsMax = 100

// within reports whether a list is a part of another, in one order.
func within(part, all []parley.Seq) bool {
	i := 0
	for _, s := range all {
		if i < len(part) && part[i] == s {
			i++
		}
	}
	return i == len(part)
}

// hiddenLists checks the hidden messages of those whose place or follower row announces any.
func (j *judge) hiddenLists() {
	for u, who := range j.conv.Members {
		if who.claims.flags&flagHides != 0 {
			j.hidden(u, who)
		}
	}
	for u, w := range j.conv.Followers {
		if !w.hides {
			continue
		}
		if version := j.f.report.Model.recorded; j.conv.Members[u] != nil || version < rules9 {
			j.flaw("the follower row of %v announces hidden messages, but they have a place or the rules version is only %d", u, version)
		}
		j.hidden(u, j.conv.streamsOf(u))
	}
}

func (j *judge) hidden(u parley.UserID, who *Member) {
	x := j.take(companionID(isHidden, j.id, u), isHidden)
	if x == nil {
		j.flaw("%v has hidden messages, but their list is missing", u)
		return
	}
	list, err := decodeHidden(x.row)
	if read := j.conv.readBy(u); err != nil || len(list) == 0 || list[len(list)-1].To > read {
		j.flaw("%v has read up to %d but has an invalid list of hidden messages %v: %v", u, read, list, err)
	}
	who.Hidden = list
}

// listedFollowers are the users on the lists of channels: who follows one, or did.
func (f *folder) listedFollowers() map[parley.ConversationID][]parley.UserID {
	out := make(map[parley.ConversationID][]parley.UserID)
	for line := range f.lists {
		if id := parley.ConversationID(line.user); f.report.Model.isChannel(id) {
			out[id] = append(out[id], parley.UserID(line.conversation))
		}
	}
	return out
}

func (m *Model) isChannel(id parley.ConversationID) bool {
	conv := m.Conversations[id]
	return conv != nil && conv.Kind == parley.Channel
}

// followers are those on the channel's list, and who has a role there and has answered
// a message.
func (j *judge) followers(listed []parley.UserID) {
	conv, n, seen := j.conv, 0, make(map[parley.UserID]bool)
	for _, u := range slices.AppendSeq(listed, maps.Keys(conv.Members)) {
		if seen[u] {
			continue
		}
		seen[u] = true
		follows := false
		if x := j.take(companionID(isFollower, j.id, u), isFollower); x != nil {
			w, err := decodeFollower(x.row)
			ordinal, _ := conv.count(u, min(w.Read, conv.last()))
			if err != nil || w.Read > conv.last() || w.ordinal != ordinal {
				j.flaw("invalid follower row: %v has read up to %d, which gives %d counted messages; the row has %d: %v", u, w.Read, ordinal, w.ordinal, err)
			}
			conv.Followers[u], follows = w, w.Follows()
		}
		if note, ok := j.f.lists[listKey{parley.UserID(j.id), parley.ConversationID(u)}]; follows != (ok && note == 0) || follows && conv.member(u) != nil {
			j.flaw("inconsistent follower %v: follows=%v, in the channel's list=%v, has a role=%v", u, follows, ok && note == 0, conv.member(u) != nil)
		}
		if follows {
			n++
		}
	}
	j.same("followers", int(conv.claims.followers), n)
}

// reactions counts the emojis of all messages again, as far as it is remembered who gave
// which.
func (j *judge) reactions() {
	counted, settled := make(map[parley.Seq]map[string]int), parley.Seq(0)
	for _, w := range j.conv.Followers {
		settled = max(settled, w.settled)
		for s, emoji := range w.reacted {
			if counted[s] == nil {
				counted[s] = make(map[string]int)
			}
			counted[s][emoji]++
		}
	}
	for s := parley.Seq(1); s <= j.conv.last(); s++ {
		a := j.conv.Amendments[s]
		if a == nil {
			a = &Amendment{}
		}
		if !a.Deleted && !a.Expired && s > settled && !maps.Equal(a.Counts, counted[s]) {
			j.flaw("message %d has reaction counts %v, but the follower rows give %v", s, a.Counts, counted[s])
		}
	}
}

package verify

import (
	"cmp"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// foldSegments folds every message of the segments, oldest first, and holds the
// rows of each to what stands up to its end.
func (f *folder) foldSegments() {
	f.report.Model.past = true
	defer func() { f.report.Model.past = false }()
	if err := cmp.Or(f.seedOld(), f.findDeleted()); err != nil {
		f.report.flaw("%v", err)
		f.damaged = true
		return
	}
	for i, l := range f.segments {
		if err := f.foldSegment(i+1, l); err != nil {
			f.report.flaw("segment %s: %v", l.file(), err)
			f.damaged = true
			return
		}
	}
}

// seedOld makes the direct conversations whose messages may be in pages: their rows are in
// the rest.
func (f *folder) seedOld() error {
	i := slices.IndexFunc(f.segments, func(l listed) bool { return l.folder == restFolder })
	if i < 0 {
		return nil
	}
	r, err := f.openSegment(&f.segments[i])
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	for row, err := range r.AllRows() {
		if err != nil {
			return err
		}
		f.seedDirect(&row)
	}
	return nil
}

func (f *folder) foldSegment(n int, l listed) error {
	r, err := f.openSegment(&l)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	for row, err := range r.AllRows() {
		if err != nil {
			return err
		}
		f.seedDirect(&row)
	}
	for m, err := range r.All() {
		if err != nil {
			return err
		}
		if !f.owns(m.Partition) {
			f.report.Replica.Foreign++
			continue
		}
		f.foldStored(n, &m)
		f.report.Messages++
	}
	with := uint32(0) // rows of conversations that have messages here
	for row, err := range r.AllRows() {
		if err != nil {
			return err
		}
		if !f.owns(row.Partition) {
			f.report.Replica.Foreign++
			continue
		}
		if f.checkImage(n, &row) {
			with++
		}
		f.report.Rows++
	}
	if l.folder == restFolder || l.folder == youngFolder && with < r.Info().Runs {
		f.checkRowless(n, l.folder == restFolder)
	}
	return nil
}

// checkRowless names who has messages in the n-th segment and no row there, or, where that
// holds the rows of all before it, who has messages anywhere.
func (f *folder) checkRowless(n int, ofAll bool) {
	for id, at := range f.at {
		if at.row != n && (at.run == n || ofAll) {
			f.report.flaw("%v: %s has its messages but not its row", id, f.name(at.run))
		}
	}
}

// seedDirect makes a direct conversation, whose making is no message, of its
// first row.
func (f *folder) seedDirect(e *segment.RowEntry) {
	id := e.Conversation
	i, err := decodeImage(e.Image)
	if err != nil || !f.owns(e.Partition) || i.row[0] != conversationVersion || f.report.Model.Conversations[id] != nil {
		return
	}
	r, err := decodeConversationRow(i)
	if err != nil || !r.isDirect(id) {
		return // named when the row is judged
	}
	f.report.Model.Apply(&Command{
		Partition: partitionOf(f.report.Partitions, r.tenant, id), Tenant: r.tenant,
		Body: &Create{Conversation: id, Actor: r.members[0].user, Kind: parley.Direct, Users: []parley.UserID{r.members[1].user}},
	})
	if conv := f.report.Model.Conversations[id]; conv != nil {
		conv.metadataUnknown = true
	}
}

// foldStored folds one message of a segment and holds its place to the promises.
func (f *folder) foldStored(n int, m *segment.Placed) {
	conv := m.Conversation
	before, seen := f.at[conv]
	if !seen {
		before.partition = m.Partition
	}
	if before.run != n {
		if !f.holds(before.run, m.Previous) {
			f.report.flaw("%v: %s links to previous segment %d, expected %s", conv, f.name(n), m.Previous, f.name(before.run))
		}
		before.run = n
	}
	c := decodeStored(m)
	if c.Partition != before.partition {
		f.report.flaw("%v/%d: is in partition %d, but earlier messages are in %d", conv, m.Seq, c.Partition, before.partition)
	}
	if int(c.Partition) < len(f.cut) && c.Index > f.cut[c.Partition].index {
		f.report.flaw("%v/%d: index %d is past the checkpoint", conv, m.Seq, c.Index)
	}
	if c.Index <= before.index {
		f.report.flaw("%v/%d: index %d does not increase", conv, m.Seq, c.Index)
	}
	before.index = c.Index
	if id, ok := entryOf(c); ok {
		f.foldGroupEntry(n, m, c, id)
		f.at[conv] = before
		return
	}
	switch b := c.Body.(type) {
	case *Edit:
		f.foldEdit(n, m, c, b)
	case *Reported:
		f.foldReport(n, m, c)
	case *auditEntry:
		f.foldAudit(n, m, b)
	case *publishKeys:
		f.foldKeys(n, m, b)
	case *setDeviceList:
		f.foldDeviceList(n, m, b)
	default:
		f.noteNotice(c)
		if !before.broken && !f.foldDeleted(&before, m, c) {
			f.foldMessage(&before, n, m, c)
		}
	}
	f.at[conv] = before
}

// foldMessage decides a stored message anew: it must get what it has.
func (f *folder) foldMessage(at *placement, n int, m *segment.Placed, c *Command) {
	conv := m.Conversation
	_, begins := c.Body.(*Create)
	if f.report.Model.Conversations[conv] == nil && !begins {
		f.report.flaw("%v: messages start at %d in %s without a creation event: its row or an older segment is missing", conv, m.Seq, f.name(n))
		at.broken = true
		return
	}
	seq, code := f.report.Model.Apply(c)
	if code != parley.OK || seq != m.Seq {
		f.report.flaw("%v: sequence %d in %s should be %d according to replay (%v)", conv, m.Seq, f.name(n), seq, code)
		at.broken = true
		return
	}
	s, sent := c.Body.(*Send)
	if sent {
		f.checkRoot(c, conv, s.reply.root, s.reply.rootAuthor)
	}
	if sent && s.Kind.Counts() && !s.reply.threadOnly {
		at.ordinal++
	}
	if m.Erased {
		f.report.Model.Conversations[conv].erased[m.Seq] = true
		if !sent && f.deleted[conv] == nil {
			f.report.flaw("%v/%d: system message was erased", conv, m.Seq)
		}
	}
	if m.Ordinal != at.ordinal {
		f.report.flaw("%v/%d: ordinal is %d, expected %d", conv, m.Seq, m.Ordinal, at.ordinal)
		at.broken = true
	}
}

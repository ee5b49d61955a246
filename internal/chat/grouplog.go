package chat

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// GroupEntry is a handshake, a note, or an encrypted edit, reaction or annotation.
type GroupEntry struct {
	Number uint64
	After  parley.Seq // the conversation's last sequence when it was stored
	At     time.Time
	From   parley.UserID

	Handshake *Handshake // nil for the other types
	Seq       parley.Seq // of the message that is edited or reacted to
	Data      []byte

	Note      bool       // Data is a note
	Delivered parley.Seq // of a note: its sender's delivered watermark when it was stored
}

// GroupLog is a page of a group log. It omits what is erased, and what is not for the reader.
type GroupLog struct {
	Entries    []GroupEntry
	Next       uint64 // the number to continue from
	More       bool
	Last       parley.Seq // of the conversation; without More, no entry before it is left to read
	Handshakes uint64     // the count of the newest handshake; for a former member, of the page's last
}

// A page has at most PageMax entries. Its other limits are the bytes that it returns, which its
// first entry may exceed, and the entries and bytes that are read for it.
const (
	logPageBytesMax = 128 << 10
	logScanMax      = 4096
	logScanBytesMax = 8 << 20
)

func entryOf(m *engine.Message) GroupEntry {
	return GroupEntry{Number: uint64(m.Seq), After: parley.Seq(m.Ordinal), At: rules.TimeOf(m.Time)}
}

func errEntry(c parley.ConversationID, entry parley.Seq) error {
	return fmt.Errorf("%w: cannot decode entry %d of the group log of conversation %v", engine.ErrCorrupt, entry, c)
}

// decodeHandshake copies the handshake of an entry that is not erased.
func decodeHandshake(c parley.ConversationID, m *engine.Message) (GroupEntry, *rules.Handshake, error) {
	d := rules.Decoder{Rest: bytes.Clone(m.Body)}
	e, h := entryOf(m), d.Handshake()
	e.From = h.By.User
	if m.Kind != rules.KindHandshake || !d.Whole() {
		return e, nil, errEntry(c, m.Seq)
	}
	return e, h, nil
}

// readHandshake returns a nil handshake for entry 0, and for an erased one.
func (g Groups) readHandshake(
	ctx context.Context, t parley.TenantID, c parley.ConversationID, entry parley.Seq,
) (GroupEntry, *rules.Handshake, error) {
	e := g.Service.engine
	for m, err := range e.Read(ctx, e.Partition(t, c), rules.GroupLogOf(c), parley.SeqRange{From: entry, To: entry}) {
		if err != nil || m.Erased {
			return GroupEntry{}, nil, err
		}
		return decodeHandshake(c, &m)
	}
	return GroupEntry{}, nil, nil
}

// hasEntry reports whether an entry that follows a sequence is in or next to one of the reader's intervals.
func (v *sight) hasEntry(after parley.Seq) bool { return v.has(after) || v.has(after+1) }

// logReader reads one page for one device.
type logReader struct {
	Groups
	by     parley.Identity
	device parley.DeviceID
	c      parley.ConversationID
	wants  LogQuery
	sees   sight

	index    rules.NoteIndex         // loaded at the first note
	overlays map[parley.Seq]*overlay // by block of amendments
	scanned  int                     // bytes
}

// LogQuery selects a page of a group log.
type LogQuery struct {
	From    uint64
	Welcome bool // start at the first handshake from there on that adds the device

	Notes, Annotations bool // include these entries, which older clients do not know
}

// ReadLog returns a page of a group log. A page can be empty although more follows.
func (g Groups) ReadLog(
	ctx context.Context, by parley.Identity, device parley.DeviceID, c parley.ConversationID, q LogQuery,
) (GroupLog, error) {
	return (&logReader{Groups: g, by: by, device: device, c: c, wants: q}).read(ctx, q.From, q.Welcome)
}

func (r *logReader) read(ctx context.Context, from uint64, welcome bool) (GroupLog, error) {
	sees, err := r.Service.sight(ctx, r.by, r.c)
	if err != nil {
		return GroupLog{}, err
	}
	r.sees, r.overlays = sees, make(map[parley.Seq]*overlay)
	page := GroupLog{Next: min(max(from, 1), sees.logEnd.Entries+1), Last: sees.last, Handshakes: sees.logEnd.Handshakes}
	if sees.former {
		page.Next, page.Handshakes = max(from, 1), 0 // the log's length would show activity since they left
	}
	if welcome {
		if found, err := r.findWelcome(ctx, &page); err != nil || !found {
			return page, err
		}
	}
	if err := r.fill(ctx, &page); err != nil {
		return page, err
	}
	return page, loadNamed(ctx, r.Service, page.Entries, func(users []parley.UserID, e *GroupEntry) []parley.UserID {
		return append(users, e.From)
	})
}

func (r *logReader) welcomes(h *rules.Handshake) bool {
	return slices.ContainsFunc(h.Add, func(l rules.Leaf) bool { return l.User == r.by.User && l.Device == r.device })
}

// findWelcome moves page.Next to the device's next welcome, or as far as it has searched.
func (r *logReader) findWelcome(ctx context.Context, page *GroupLog) (found bool, err error) {
	if page.Next > r.sees.logEnd.Entries {
		return false, nil
	}
	index, err := r.roster(ctx, r.by.Tenant, r.c)
	if err != nil {
		return false, err
	}
	first, _ := slices.BinarySearch(index.Handshakes, parley.Seq(page.Next))
	for _, entry := range index.Handshakes[first:] {
		if uint64(entry) > r.sees.logEnd.Entries {
			break
		}
		e, h, err := r.readHandshake(ctx, r.by.Tenant, r.c, entry)
		switch {
		case err != nil || e.After > r.sees.last:
			return false, err
		case h == nil:
			continue
		}
		found = r.sees.hasEntry(e.After) && r.welcomes(h)
		r.scanned += len(h.Commit.Data) + len(h.Welcome.Data) + len(h.Tree.Data) + len(h.Add)*rules.LeafSize
		page.Next = e.Number
		if found {
			return true, nil
		}
		page.Next++
		if r.scanned > logScanBytesMax {
			page.More = true
			return false, nil
		}
	}
	if !r.sees.former {
		page.Next = r.sees.logEnd.Entries + 1
	}
	return false, nil
}

// fill reads entries from page.Next on.
func (r *logReader) fill(ctx context.Context, page *GroupLog) error {
	end, e := r.sees.logEnd.Entries, r.Service.engine
	if page.Next > end {
		return nil
	}
	want := parley.SeqRange{From: parley.Seq(page.Next), To: parley.Seq(min(end, page.Next+logScanMax-1))}
	size := 0
	for m, err := range e.Read(ctx, e.Partition(r.by.Tenant, r.c), rules.GroupLogOf(r.c), want) {
		if err != nil || parley.Seq(m.Ordinal) > r.sees.last { // the reader has left
			return err
		}
		entry, ok, err := r.show(ctx, &m)
		if err != nil {
			return err
		}
		if ok {
			size += entry.size()
			if size > logPageBytesMax && len(page.Entries) > 0 {
				break
			}
			page.Entries = append(page.Entries, entry)
			if r.sees.former && entry.Handshake != nil {
				page.Handshakes = entry.Handshake.Count
			}
		}
		page.Next++
		r.scanned += len(m.Body)
		if r.scanned > logScanBytesMax || len(page.Entries) == PageMax {
			break
		}
	}
	page.More = page.Next <= end
	return nil
}

func (e *GroupEntry) size() int {
	if h := e.Handshake; h != nil {
		return len(h.Commit.Data) + len(h.Welcome.Data) + len(h.Tree.Data)
	}
	return len(e.Data)
}

// show returns an entry as the device gets it, or false if it is omitted.
func (r *logReader) show(ctx context.Context, m *engine.Message) (GroupEntry, bool, error) {
	deleted := m.Seq <= r.sees.deletion.Entries && m.Kind != rules.KindHandshake
	if m.Erased || !r.sees.hasEntry(parley.Seq(m.Ordinal)) || deleted {
		return GroupEntry{}, false, nil
	}
	if m.Kind == rules.KindNote {
		return r.showNote(ctx, m)
	}
	if m.Kind != rules.KindHandshake {
		return r.showAmendment(ctx, m)
	}
	e, h, err := decodeHandshake(r.c, m)
	if err != nil || h.Count+HandshakesKept <= r.sees.logEnd.Handshakes {
		return e, false, err
	}
	e.Handshake = showHandshake(h)
	e.Handshake.Commit = h.Commit
	if r.welcomes(h) {
		e.Handshake.Welcome, e.Handshake.Tree = h.Welcome, h.Tree
	}
	return e, true, nil
}

// belongedAfter narrows hasEntry. An interval of a group ends with the removal, which precedes the
// entries at that sequence.
func (r *logReader) belongedAfter(seq parley.Seq) bool { return r.c.IsDirect() || r.sees.has(seq+1) }

// showAmendment omits what is waiting to be erased from the disk, and what concerns a message
// that the reader cannot see.
func (r *logReader) showAmendment(ctx context.Context, m *engine.Message) (GroupEntry, bool, error) {
	d := rules.Decoder{Rest: m.Body}
	e, t := entryOf(m), d.Target()
	if d.Bad {
		return e, false, errEntry(r.c, m.Seq)
	}
	if !r.sees.has(t.Seq) || !r.belongedAfter(e.After) {
		return e, false, nil
	}
	o := r.overlays[t.Seq/rules.AmendedTogether]
	if o == nil {
		var err error
		all := sight{amended: true, hides: r.sees.hides, timers: r.sees.timers}
		o, err = r.Service.overlay(ctx, r.by, r.c, &all, parley.SeqRange{From: t.Seq, To: t.Seq})
		if err != nil {
			return e, false, err
		}
		r.overlays[t.Seq/rules.AmendedTogether] = o
		r.scanned += logScanBytesMax / PageMax // a row may have to be loaded
	}
	a := o.of(&parley.Message{Seq: t.Seq})
	if a == nil || o.redaction(t.Seq, t.At) != 0 || o.hides(t.Seq) ||
		(m.Kind == rules.KindEncryptedReact && !slices.ContainsFunc(a.Reactions, func(x rules.Reaction) bool { return x.Entry == m.Seq })) {
		return e, false, nil
	}
	data := d.Rest
	if m.Kind == rules.KindEncryptedAnnotate {
		command, ok := rules.AnnotateOf(m.Body)
		if !ok {
			return e, false, errEntry(r.c, m.Seq)
		}
		if !r.wants.Annotations || !a.HasEntry(m.Seq) {
			return e, false, nil
		}
		data = command.Value
	}
	e.From, e.Seq, e.Data = t.Actor, t.Seq, bytes.Clone(data)
	return e, true, nil
}

// Keeps reports whether the handshake with a count is still in the group log, and has a file as a part.
func (g Groups) Keeps(ctx context.Context, t parley.TenantID, c parley.ConversationID, count uint64, file parley.MediaID) (bool, error) {
	index, err := g.roster(ctx, t, c)
	if err != nil {
		return false, err
	}
	entry, deleted := index.EntryOf(count), parley.Seq(0)
	err = g.Service.lookStored(ctx, t, c, func(row rules.Conversation) { deleted = row.Deletion().Entries })
	if err != nil || (entry <= deleted && entry != rules.KeptHandshake(c, index)) {
		return false, err
	}
	_, h, err := g.readHandshake(ctx, t, c, entry)
	return h != nil && slices.Contains(h.Files(), file), err
}

// Reads reports whether a user may download a file as a part of the handshake with a count.
func (g Groups) Reads(ctx context.Context, by parley.Identity, c parley.ConversationID, count uint64, file parley.MediaID) (bool, error) {
	sees, err := g.Service.sight(ctx, by, c)
	if err != nil || count > sees.logEnd.Handshakes {
		return false, err
	}
	index, err := g.roster(ctx, by.Tenant, c)
	if err != nil {
		return false, err
	}
	e, h, err := g.readHandshake(ctx, by.Tenant, c, index.EntryOf(count))
	switch {
	case h == nil:
		return false, err
	case sees.hasEntry(e.After):
		added := slices.ContainsFunc(h.Add, func(l rules.Leaf) bool { return l.User == by.User })
		return file == h.Commit.Media || file == h.Tree.Media || (file == h.Welcome.Media && added), nil
	case file != h.Tree.Media || sees.former || sees.blocker:
		return false, nil
	}
	// A member gets the tree of the latest handshake, also if the next one overtakes the download.
	next, h, err := g.readHandshake(ctx, by.Tenant, c, index.EntryOf(count+1))
	return err == nil && (h == nil || sees.hasEntry(next.After)), err
}

package chat

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wal"
)

// Redaction says why a change has no content.
type Redaction uint8

// The reasons.
const (
	RedactedDeleted Redaction = 1 // the message was deleted for everyone
	RedactedExpired Redaction = 2
	RedactedDamaged Redaction = 3 // the stored data is corrupt
)

// Content is the text that belongs to a Change, as far as it still exists.
type Content struct {
	Redacted Redaction // if set, nothing else is but ExternalID and Controls

	// Kind, Body and Extras are those of a MessageCreated, as it was sent. A MessageEdited has
	// Kind, Body, Card, Markdown, Thread and ThreadOnly.
	Kind parley.Kind
	Body []byte
	parley.Extras
	Failed bool // see parley.Amended

	// Event is set if the change made a system message and has more to say than its type.
	// Description, Picture and Metadata are set by a parley.EventDescribed, and Field names the
	// one that changed. Metadata is also set by a parley.EventCreated. ExternalID is set for any change
	// of a conversation that has one, until that is deleted, and for the deletion.
	Event                                   *parley.Event
	Field, Description, Picture, ExternalID string

	// OpenHistory is set by a parley.EventCreated or EventAdded that asked for open or shared history.
	OpenHistory bool

	Report *Report // of a ReportCreated, without its copies

	// A UserUpdated has Name, Picture and Metadata, and the ConversationCreated of a direct conversation can
	// have Metadata, Timer and Encrypted. These are the current values.
	Name      string
	Timer     time.Duration
	Encrypted bool

	Service  bool             // of a UserUpdated: the user is a service account
	Controls *parley.Controls // of a ControlsChanged or ConversationCreated: the current ones; nil after a deletion

	rowRead bool // ExternalID and Controls are known
}

// Resolver reads the content of changes. It reuses its memory, and is not safe for
// concurrent use.
type Resolver struct {
	Service *Service
	// ReadAhead is for a consumer that resolves the outbox in order. While it is behind, it
	// reads fewer blocks and uses about 100 MiB more.
	ReadAhead bool

	changes  []Change
	contents []Content
	order    []int32   // of the changes that have messages, by conversation
	cold     [][]int32 // the parts of order that are not in memory
	bodies   [coldReaders]bodyBuffer

	ahead                    *Resolver // has the messages between these positions; may be nil
	aheadAfter, aheadThrough Position

	readFailed time.Time // see unedited
}

// bodyBuffer holds the message bodies that one goroutine has read.
type bodyBuffer []byte

// A consumer that is behind reads segments, and mostly waits for the disk. Up to coldReaders
// goroutines then share a batch, each with at least coldReadsMin reads.
const (
	coldReaders  = 8
	coldReadsMin = 12
)

// resolvedKeptMax limits the memory for bodies that a Resolver keeps between calls.
const resolvedKeptMax = 8 << 20

// Resolve returns the content of each change, which is valid until the next call.
func (r *Resolver) Resolve(ctx context.Context, changes []Change) ([]Content, error) {
	clear(r.contents)
	kept := 0
	for i, b := range r.bodies {
		r.bodies[i], kept = b[:0], kept+cap(b)
		if kept > resolvedKeptMax {
			r.bodies[i] = nil
		}
	}
	r.changes, r.contents, r.order, r.cold = changes, slices.Grow(r.contents[:0], len(changes))[:len(changes)], r.order[:0], r.cold[:0]
	for i := range changes {
		var err error
		switch c := &changes[i]; {
		case c.Type == MessageEdited:
			err = r.edit(ctx, c, &r.contents[i])
		case c.Type == ReactionAdded || c.Type == PollVoted:
			err = r.amendment(ctx, c, &r.contents[i])
		case rules.IsStreamed(c):
			err = r.streamed(ctx, int32(i))
		case c.Type == ConversationDeleted:
			r.contents[i].ExternalID, r.contents[i].rowRead = rules.DeletedExternalID(c), true
		case c.Type == ReportCreated:
			err = r.report(ctx, c, &r.contents[i])
		case c.Type == UserUpdated:
			p, _ := r.Service.Profile(c.User) // this shard is the user's home
			r.contents[i].Name, r.contents[i].Picture, r.contents[i].Metadata = p.Name, p.Picture, p.Metadata
			r.contents[i].Service = p.Service
		case rules.HasSettings(c):
			err = r.settings(ctx, c, &r.contents[i])
		case c.Size > 0 && c.Seq > 0:
			r.order = append(r.order, int32(i))
		}
		if err := r.redactDamaged(err, int32(i)); err != nil {
			return nil, err
		}
	}
	// One read serves the neighbouring messages of a conversation, and segments have this order too.
	slices.SortFunc(r.order, func(i, j int32) int {
		a, b := &changes[i], &changes[j]
		if a.Partition != b.Partition {
			return cmp.Compare(a.Partition, b.Partition)
		}
		return cmp.Or(bytes.Compare(a.Conversation[:], b.Conversation[:]), cmp.Compare(a.Seq, b.Seq))
	})
	for rest := r.order; len(rest) > 0; {
		first, n := &changes[rest[0]], 1
		for n < len(rest) && changes[rest[n]].Conversation == first.Conversation &&
			changes[rest[n]].Tenant == first.Tenant && changes[rest[n]].Seq == first.Seq+parley.Seq(n) {
			n++
		}
		if !r.recent(rest[:n]) {
			r.cold = append(r.cold, rest[:n])
		}
		rest = rest[n:]
	}
	err := r.readAhead(ctx)
	if err == nil && len(r.cold) > 0 {
		err = r.readCold(ctx)
	}
	if err != nil {
		return r.contents, err
	}
	return r.contents, r.readRows(ctx)
}

// readCold resolves r.cold.
func (r *Resolver) readCold(ctx context.Context) error {
	var errs [coldReaders]error
	var readers sync.WaitGroup
	n := min(max(len(r.cold)/coldReadsMin, 1), coldReaders)
	read := func(i int) {
		for _, run := range r.cold[i*len(r.cold)/n : (i+1)*len(r.cold)/n] {
			errs[i] = r.redactDamaged(r.messages(ctx, run, &r.bodies[i]), run...)
			if errs[i] != nil {
				return
			}
		}
	}
	for i := 1; i < n; i++ {
		readers.Go(func() { read(i) })
	}
	read(0)
	readers.Wait()
	return cmp.Or(errs[:]...)
}

func isDamage(err error) bool {
	return err != nil && (errors.Is(err, engine.ErrCorrupt) || errors.Is(err, segment.ErrCorrupt))
}

// redactDamaged keeps corrupt data from blocking every later change. It returns other errors.
func (r *Resolver) redactDamaged(err error, changes ...int32) error {
	if !isDamage(err) {
		return err
	}
	for _, i := range changes {
		r.contents[i] = Content{Redacted: RedactedDamaged}
	}
	return nil
}

// mayRedact reports whether some message of a conversation may be deleted or may have expired.
func mayRedact(s *Service, row rules.Conversation) bool {
	return row.Amends() || row.TimerBytes() != nil || s.retention != 0
}

// overlay returns what was deleted or has expired in a range, or nil if nothing can be.
func (r *Resolver) overlay(ctx context.Context, c *Change, over parley.SeqRange) (*overlay, error) {
	s := r.Service
	var sees sight
	err := s.engine.Look(ctx, c.Partition, c.Conversation, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.StoredRow(at, c.Tenant); ok && mayRedact(s, row) {
			sees = sight{amended: row.Amends(), timers: row.Timers(), deletion: row.Deletion()}
		}
	})
	if err != nil || sees.timers.Terms == nil {
		return nil, err
	}
	return s.overlay(ctx, parley.Identity{Tenant: c.Tenant}, c.Conversation, &sees, over)
}

// redaction says whether a message is gone. It was sent at the given time, or 0 if that is unknown.
func (o *overlay) redaction(seq parley.Seq, sent int64) Redaction {
	if o == nil {
		return 0
	}
	if a := o.of(&parley.Message{Seq: seq}); seq <= o.floor || (a != nil && a.Flags&rules.FlagDeleted != 0) {
		return RedactedDeleted
	}
	if o.expired(&engine.Message{Seq: seq, Command: engine.Command{Kind: rules.KindSend, Time: cmp.Or(sent, o.now)}}) {
		return RedactedExpired
	}
	return 0
}

// recentMax limits the messages that recent looks through while it holds a partition's lock.
const recentMax = 128

// recent is messages for the usual case, which needs no allocation: the newest sends of a
// conversation, in memory, with nothing to redact. Otherwise it reports false.
func (r *Resolver) recent(run []int32) bool {
	first, found := &r.changes[run[0]], 0
	r.Service.engine.View(first.Partition, func(v *engine.View) {
		at := v.Conversation(first.Conversation)
		row, ok := rules.RowOf(at, first.Tenant)
		if !ok || mayRedact(r.Service, row) || at.Last()-first.Seq >= recentMax {
			return
		}
		externalID := row.ExternalID()
		v.Newest(at, func(m engine.Message) bool {
			if i := int(m.Seq - first.Seq); i < len(run) && m.Kind == rules.KindSend && r.bodies[0].send(m.Body, &r.contents[run[i]]) {
				r.contents[run[i]].ExternalID, r.contents[run[i]].rowRead = externalID, true
				found++
			}
			return m.Seq > first.Seq
		})
	})
	return found == len(run)
}

// send copies the content of a send command, and reports whether it is valid.
func (b *bodyBuffer) send(command []byte, out *Content) (ok bool) {
	_, _, _, out.Kind = rules.SendOf(command)
	out.Extras, out.Body, ok = rules.ContentOf(command)
	*b = append(*b, out.Body...)
	out.Body = (*b)[len(*b)-len(out.Body):]
	return ok
}

// messages resolves changes that made consecutive messages of one conversation.
func (r *Resolver) messages(ctx context.Context, run []int32, bodies *bodyBuffer) error {
	first, last := &r.changes[run[0]], &r.changes[run[len(run)-1]]
	want := parley.SeqRange{From: first.Seq, To: last.Seq}
	o, err := r.overlay(ctx, first, want)
	if err != nil || r.fromAhead(run, o) {
		return err
	}
	stored := engine.OutboxOf(r.Service.engine).Messages(ctx, wal.LSN(last.Position), first.Partition, first.Conversation, want)
	if rules.IsStreamed(last) { // its placeholder may be in an earlier segment than its event
		stored = r.Service.engine.Read(ctx, first.Partition, first.Conversation, want)
	}
	for m, err := range stored {
		if err != nil {
			return err
		}
		out, ok := &r.contents[run[m.Seq-first.Seq]], true
		*out = Content{} // recent may have filled it
		switch {
		case o != nil && m.Seq <= o.floor:
			out.Redacted = RedactedDeleted
		case m.Kind != rules.KindSend:
			ok = out.system(first.Conversation, m)
		case m.Erased:
			out.Redacted = cmp.Or(o.redaction(m.Seq, m.Time), RedactedDeleted)
		default:
			out.Redacted = o.redaction(m.Seq, m.Time)
			if out.Redacted == 0 {
				ok = bodies.send(m.Body, out)
			}
		}
		if !ok {
			return fmt.Errorf("%w: cannot decode message %d of conversation %v", engine.ErrCorrupt, m.Seq, first.Conversation)
		}
	}
	return nil
}

// system reads a system message, and reports whether it is valid.
func (c *Content) system(id parley.ConversationID, m engine.Message) bool {
	shown, ok := rules.MessageOf(id, &m)
	c.Event = shown.Event
	if !ok {
		return false
	}
	d := rules.Decoder{Rest: m.Body[32:]}
	switch m.Kind {
	case rules.KindCreate:
		_, _, _ = d.U8(), d.Text(), d.Users()
		x := d.CreateExtras()
		c.Metadata, c.ExternalID, c.OpenHistory = x.Metadata, x.ExternalID, x.Flags&rules.CreateOpenHistory != 0
	case rules.KindAdd:
		d.Users()
		c.OpenHistory = d.Shared()
	case rules.KindDescribe:
		switch what, text := d.U8(), d.LongText(); what {
		case rules.DescribeText:
			c.Field, c.Description = "description", text
		case rules.DescribePicture:
			c.Field, c.Picture = "picture", text
		default:
			c.Field, c.Metadata = "metadata", text
		}
	}
	return true
}

// amendment resolves an edit, a reaction or a vote without reading the message, which may be archived.
func (r *Resolver) amendment(ctx context.Context, c *Change, out *Content) error {
	if c.Type != MessageEdited && !c.Actor.IsZero() {
		if err := DirectoryOf(r.Service).Load(ctx, c.Actor); err != nil {
			return err
		}
		if _, known := r.Service.Subject(c.Actor); !known { // the emoji is the erased user's text
			out.Redacted = RedactedDeleted
			return nil
		}
	}
	o, err := r.overlay(ctx, c, parley.SeqRange{From: c.Seq, To: c.Seq})
	out.Redacted = o.redaction(c.Seq, 0)
	if err != nil || o == nil || out.Redacted != 0 || c.Type != MessageEdited {
		return err
	}
	a := o.of(&parley.Message{Seq: c.Seq})
	if a == nil {
		return nil
	}
	edit, sent, err := o.edited(ctx, a, c.Seq, rules.EditOf(c))
	if err == nil {
		out.Redacted = o.redaction(c.Seq, sent)
		if out.Redacted == 0 {
			out.Kind, out.Body, out.Card, out.Failed = a.Kind, edit.Body, edit.Card, edit.Failed
		}
	}
	return err
}

// settings resolves the creation of a direct conversation.
func (r *Resolver) settings(ctx context.Context, c *Change, out *Content) error {
	return r.Service.engine.Look(ctx, c.Partition, c.Conversation, func(_ *engine.View, at *engine.Conversation) {
		if row, ok := rules.RowOf(at, c.Tenant); ok {
			out.Metadata, out.Timer, out.Encrypted = row.Info().Metadata, time.Duration(row.Timer())*time.Second, row.Encrypted()
		}
	})
}

func (r *Resolver) report(ctx context.Context, c *Change, out *Content) error {
	list, err := readReports(ctx, r.Service, c.Tenant, c.Seq, 1)
	if err == nil && len(list) == 1 {
		out.Report = &list[0]
	}
	return err
}

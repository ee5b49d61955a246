package chat

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// sight is what a member may see of a conversation, and what lies over it.
type sight struct {
	belongs []parley.SeqRange
	last    parley.Seq
	version parley.Version // with which he sees it; of a channel that he follows its own
	amended bool           // some message was changed
	hides   bool
	former  bool           // he belongs no longer, since version
	blocker bool           // he has blocked the other one, and changed nothing for himself since version
	cutoff  parley.Version // see cutoff.go
	timers  rules.Timers

	encryptedSince parley.Seq // 0 if the conversation is not encrypted
	logEnd         rules.LogEnd
	deletion       rules.Deletion
	threads        bool // some message has a thread
	room           bool
}

func sightOf(m rules.Member, last parley.Seq) sight {
	s := sight{belongs: m.Belongs(), last: last, version: m.Row.Version(), amended: m.Row.Amends(), hides: m.Flag(rules.FlagHides), former: m.Role() == 0, blocker: m.Flag(rules.FlagBlocks), cutoff: m.Cutoff(), timers: m.Row.Timers()}
	s.encryptedSince, s.logEnd = m.Encryption()
	s.deletion = m.Row.Deletion()
	s.threads, s.room = m.Row.HasThreads(), m.Row.Room()
	switch {
	case s.former || s.blocker: // what came after is not his to know
		s.last, s.version = m.Newest().To, m.Left()
	case m.Row.Alone():
		s.version -= m.Left()
	}
	return s
}

// overlay is what lies over the messages of a range: what was changed about them, and
// what the reader has hidden.
type overlay struct {
	service *Service
	reader  parley.UserID
	p       parley.PartitionID
	c       parley.ConversationID
	until   parley.Version // of what was changed since, the reader sees no more than AmendedMessage.Until says
	blocker bool
	first   parley.Seq // of the blocks, divided by rules.AmendedTogether
	blocks  []rules.AmendedBlock
	hidden  rules.Hidden
	own     *rules.Follower // the reader's reactions and annotations in a channel, or nil
	floor   parley.Seq      // see rules.Deletion

	// belongs are the reader's intervals, for the summaries of threads. Without them, lay adds none.
	belongs []parley.SeqRange

	// What no command has said yet of messages whose time is over, the clock does.
	timers rules.Timers
	now    int64
}

// overlay reads what lies over a range.
func (s *Service) overlay(ctx context.Context, by parley.Identity, c parley.ConversationID, sees *sight, over parley.SeqRange) (*overlay, error) {
	o := &overlay{service: s, reader: by.User, p: s.engine.Partition(by.Tenant, c), c: c, until: rules.CountMax, first: over.From / rules.AmendedTogether, timers: sees.timers, now: s.expiryNow(&sees.timers)}
	o.belongs = sees.belongs
	if o.floor = sees.deletion.Floor; sees.former || sees.blocker {
		o.until, o.blocker = sees.version, sees.blocker
	}
	if sees.blocker && sees.cutoff != 0 {
		o.until = min(o.until, sees.cutoff)
	}
	if over.Empty() {
		return o, nil
	}
	if sees.hides {
		err := o.look(ctx, rules.HiddenOf(c, by.User), func(row []byte) (err error) {
			o.hidden, err = rules.DecodeHidden(row)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if !sees.amended {
		return o, nil
	}
	counts := false
	for block := o.first; block <= over.To/rules.AmendedTogether; block++ {
		var list rules.AmendedBlock
		err := o.look(ctx, rules.AmendmentsOf(c, block*rules.AmendedTogether), func(row []byte) (err error) {
			list, err = rules.DecodeAmendments(row)
			return err
		})
		if err != nil {
			return nil, err
		}
		o.blocks = append(o.blocks, list)
		counts = counts || slices.ContainsFunc(list, func(a rules.AmendedMessage) bool { return a.Counted() })
	}
	if !counts {
		return o, nil
	}
	return o, o.look(ctx, rules.FollowerOf(c, by.User), func(row []byte) error {
		f, err := rules.DecodeFollower(row)
		o.own = &f
		return err
	})
}

// look shows the row of a companion, if there is one.
func (o *overlay) look(ctx context.Context, id parley.ConversationID, f func(row []byte) error) error {
	var found error
	err := o.service.engine.Look(ctx, o.p, id, func(_ *engine.View, at *engine.Conversation) {
		if at != nil {
			found = f(at.Row())
		}
	})
	if err != nil {
		return err
	}
	return found
}

// of is what was changed about a message, as far as it is the reader's to see; nil for nothing.
func (o *overlay) of(m *parley.Message) *rules.AmendedMessage {
	if a := o.stored(m.Seq); a != nil {
		return a.Until(o.until, o.reader, m.From, o.blocker)
	}
	return nil
}

// stored returns all changes of a message, also those that the reader must not see, or nil.
func (o *overlay) stored(seq parley.Seq) *rules.AmendedMessage {
	block := int(seq/rules.AmendedTogether - o.first)
	if block >= len(o.blocks) {
		return nil
	}
	i, ok := o.blocks[block].Find(seq)
	if !ok {
		return nil
	}
	return &o.blocks[block][i]
}

// withholds says why a message that stands is not shown; 0 if it is.
func (o *overlay) withholds(m *engine.Message) Withheld {
	switch {
	case o.expired(m):
		return Expired
	case o.hides(m.Seq):
		return Hidden
	}
	return 0
}

// expired reports whether the time of a message is over.
func (o *overlay) expired(m *engine.Message) bool {
	if m.Kind != rules.KindSend {
		return false
	}
	block := int(m.Seq/rules.AmendedTogether - o.first)
	return block < len(o.blocks) && o.blocks[block].Expired()&(1<<(m.Seq%rules.AmendedTogether)) != 0 || o.timers.Over(m.Seq, m.Time, o.now, o.service.retention)
}

// hides reports whether the reader has deleted a message for himself.
func (o *overlay) hides(s parley.Seq) bool {
	_, ok := slices.BinarySearchFunc(o.hidden, s, func(r parley.SeqRange, s parley.Seq) int {
		switch {
		case r.To < s:
			return -1
		case r.From > s:
			return 1
		}
		return 0
	})
	return ok
}

// lay puts over a message what was changed about it.
func (o *overlay) lay(ctx context.Context, m *parley.Message) (err error) {
	a := o.of(m)
	m.Streaming = m.Streaming && o.until == rules.CountMax && (a == nil || a.Edit == 0) // a former member or a blocker would not see it end
	if a != nil {
		m.Amended = o.amended(a, m.Seq)
	} else if o.until == rules.CountMax { // nothing is kept from the reader, so there is no thread either
		return nil
	}
	if all := o.stored(m.Seq); all != nil && all.Edit != 0 {
		m.Card = "" // also for a reader who does not get the edit: they may never have seen the first card
	}
	if o.belongs != nil && o.hasThread(m.Seq) {
		m.Summary, err = o.summary(ctx, m.Seq)
	}
	if a == nil || err != nil {
		return err
	}
	switch {
	case m.Deleted:
		m.Body, m.Extras = nil, parley.Extras{Thread: m.Thread, ThreadOnly: m.ThreadOnly}
	case a.Edit != 0:
		r, _, err := o.edited(ctx, a, m.Seq, a.Edit)
		m.Body, m.Card, m.Failed = r.Body, r.Card, r.Failed
		return err
	}
	return nil
}

func (o *overlay) amended(a *rules.AmendedMessage, s parley.Seq) parley.Amended {
	out := a.Amended(o.reader)
	if o.own != nil {
		o.own.AddOwn(s, &out)
	}
	return out
}

// edited is the body of an edit, which is a message of the companion, and when the message was
// sent that it is about.
func (o *overlay) edited(ctx context.Context, a *rules.AmendedMessage, s, edit parley.Seq) (r rules.Revision, sent int64, err error) {
	for m, err := range o.service.engine.Read(ctx, o.p, a.EditsIn(o.c, s), parley.SeqRange{From: edit, To: edit}) {
		if err != nil {
			return r, 0, err
		}
		if d := (rules.Decoder{Rest: m.Body}); rules.IsEdit(m.Kind) && len(m.Body) >= rules.TargetSize {
			sent = d.Target().At
			r, _ = rules.RevisionOf(&m.Command) // it is empty if it was erased meanwhile
			r.Body = append([]byte{}, r.Body...)
			return r, sent, nil
		}
	}
	return r, 0, fmt.Errorf("%w: cannot decode edit %d of message %d in conversation %v", engine.ErrCorrupt, edit, s, o.c)
}

// AmendmentsPage is what was changed about the messages of a stretch.
type AmendmentsPage struct {
	Version    parley.Version    // of the conversation, when the page was read
	Range      parley.SeqRange   // what the page covers; less than asked for if it was full
	Amendments []Amendment       // in the order of the messages
	Hidden     []parley.SeqRange // what the reader has deleted for himself, or has expired, in all of the range
}

// amendmentBlocksMax bounds the rows that are read for a page.
const amendmentBlocksMax = 256

// Amendments tells what was changed about the messages of a range since a version of the
// conversation, for a device that holds them: as it is now. Bodies of edited messages
// are among it.
func (s *Service) Amendments(ctx context.Context, by parley.Identity, c parley.ConversationID, want parley.SeqRange, since parley.Version) (AmendmentsPage, error) {
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return AmendmentsPage{}, err
	}
	if sees.cutoff != 0 {
		since = 0
	}
	want.From, want.To = max(want.From, 1), min(want.To, sees.last)
	if most := want.From + amendmentBlocksMax*rules.AmendedTogether - 1; want.To > most {
		want.To = most
	}
	page := AmendmentsPage{Version: sees.version, Range: want}
	o, err := s.overlay(ctx, by, c, &sees, want)
	if err != nil || want.Empty() {
		return page, err
	}
	page.Hidden = o.hiddenIn(want, &sees)
	room, summaries := pageBytesMax, 0
	for i, list := range o.blocks {
		for k := range list {
			a, seq := &list[k], (o.first+parley.Seq(i))*rules.AmendedTogether+parley.Seq(list[k].Place)
			if a.Place == rules.PlaceExpired || a.Version > o.until && a.Flags&rules.FlagDeleted == 0 || !want.Contains(seq) || !sees.has(seq) {
				continue
			}
			a = a.Until(o.until, o.reader, parley.UserID{}, o.blocker)
			if a == nil || a.NewestVersion() <= since {
				continue
			}
			out := Amendment{Seq: seq, Amended: o.amended(a, seq), Kind: a.Kind, Edited: a.Edit != 0}
			if list[k].HasThread() {
				summaries++
				out.Summary, err = o.summary(ctx, seq)
				if err != nil {
					return page, err
				}
			}
			if out.Edited {
				r, sent, err := o.edited(ctx, a, seq, a.Edit)
				if err != nil {
					return page, err
				}
				out.Body, out.Card, out.Failed = r.Body, r.Card, r.Failed
				if o.timers.Over(seq, sent, o.now, s.retention) {
					continue
				}
			}
			if room -= bytesOf(out.Body, &out.Amended) + len(out.Card) + 64; (room < 0 || summaries > PageMax) && len(page.Amendments) > 0 {
				page.Range.To = seq - 1
				return page, loadNamed(ctx, s, page.Amendments, namedInAmendment)
			}
			page.Amendments = append(page.Amendments, out)
		}
	}
	return page, loadNamed(ctx, s, page.Amendments, namedInAmendment)
}

// hiddenIn are the messages of a range that the reader is not shown, though he belonged.
func (o *overlay) hiddenIn(want parley.SeqRange, sees *sight) (list rules.Hidden) {
	for _, r := range o.hidden {
		if r.To >= want.From && r.From <= want.To {
			list = append(list, parley.SeqRange{From: max(r.From, want.From), To: min(r.To, want.To)})
		}
	}
	if want.From <= o.floor { // the device may not have learned of the deletion
		list = list.With(parley.SeqRange{From: want.From, To: min(o.floor, want.To)})
	}
	for i, block := range o.blocks {
		first := (o.first + parley.Seq(i)) * rules.AmendedTogether
		for _, belongs := range sees.belongs {
			if belongs.To == 0 {
				belongs.To = sees.last
			}
			for _, r := range rules.RangesOf(block.Expired()&rules.BitsOf(want, first)&rules.BitsOf(belongs, first), first) {
				list = list.With(r)
			}
		}
	}
	return list
}

func (v *sight) has(s parley.Seq) bool { return inIntervals(v.belongs, s) }

func inIntervals(belongs []parley.SeqRange, s parley.Seq) bool {
	return slices.ContainsFunc(belongs, func(r parley.SeqRange) bool { return s >= r.From && (r.To == 0 || s <= r.To) })
}

// sight is what a user may see of a conversation. Who never belonged is told
// parley.NotMember, whether there is one or not.
func (s *Service) sight(ctx context.Context, by parley.Identity, c parley.ConversationID) (v sight, err error) {
	err = s.lookPlace(ctx, by, c, func(m rules.Member, last parley.Seq) { v = sightOf(m, last) })
	if err == nil && v.belongs == nil {
		err = parley.NotMember
	}
	return v, err
}

// Edit is a body that a message had.
type Edit struct {
	At   int64 // microseconds since 1970
	Body []byte
}

// What Edits looks through: the newest changes of the message and its neighbours. It tells
// as many bodies as fit a page.
const editsLookMax = PageMax

// Edits tells the bodies that a message has had: the first one, then the newest. Of a
// deleted one there are none.
func (s *Service) Edits(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (parley.Kind, []Edit, error) {
	t, err := s.targetOf(ctx, by, c, seq)
	if err != nil {
		return 0, nil, err
	}
	if t.Deleted {
		return 0, nil, parley.TooLate
	}
	p, id := s.engine.Partition(by.Tenant, c), t.editsIn
	edits, room := []Edit{{At: t.At.UnixMicro(), Body: t.first}}, pageBytesMax
	look := parley.SeqRange{From: t.edit - min(t.edit, editsLookMax) + 1, To: t.edit} // empty where it was not edited
	for m, err := range s.engine.Read(ctx, p, id, look) {
		if err != nil {
			return 0, nil, err
		}
		d := rules.Decoder{Rest: m.Body}
		if !rules.IsEdit(m.Kind) || d.Target().Seq != seq || d.Bad {
			continue
		}
		r, _ := rules.RevisionOf(&m.Command)
		if r.Quiet {
			continue
		}
		edits = append(edits, Edit{m.Time, append([]byte{}, r.Body...)})
		for room -= len(r.Body); room < 0 && len(edits) > 2; {
			room += len(edits[1].Body)
			edits = slices.Delete(edits, 1, 2)
		}
	}
	if t.streamed && len(edits) > 1 { // without the placeholder
		edits = edits[1:]
	}
	return t.Kind, edits, nil
}

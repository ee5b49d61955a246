package chat

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Withheld says why a page has a range in place of messages.
type Withheld uint8

// The reasons.
const (
	NotYours Withheld = 1 // the reader did not belong then
	Hidden   Withheld = 2 // the reader has deleted them for himself
	Expired  Withheld = 3 // their time is over, for everybody
)

// Item is a message, or a range of sequences that has none to show.
type Item struct {
	Message  parley.Message  // if Withheld is 0
	Range    parley.SeqRange // otherwise
	Withheld Withheld
}

// Bytes is about how many it takes to tell the item.
func (it *Item) Bytes() int {
	return bytesOf(it.Message.Body, &it.Message.Amended) + len(it.Message.Metadata) + len(it.Message.Card)
}

// bytesOf is about how many it takes to tell a body, and who has reacted to it.
func bytesOf(body []byte, a *parley.Amended) int {
	const name = 32 // of a user, mostly
	n, reactions := len(body)+annotationBytes(a.Annotations), a.Reactions
	for i := range reactions {
		n += len(reactions[i].Emoji) + 8 + name*len(reactions[i].Users)
	}
	return n
}

// Page is a stretch of a conversation without a gap: every sequence of Range is
// in one of Items, in order.
type Page struct {
	Last    parley.Seq // of the conversation, when the page was read
	Version parley.Version
	Range   parley.SeqRange // what the page covers; less than asked for if it was full
	Items   []Item

	Room  bool            // the conversation is a channel whose followers can send
	Staff []parley.UserID // of a room

	Banned []parley.UserID // those senders in a room's page whose names must not be shown
}

// PageMax bounds the messages of a page.
const PageMax = 200

// A page also ends where the bodies and reactions in it pass this; one message it always has.
const pageBytesMax = 256 << 10

// History reads a page of a conversation: the first of the range that was asked
// for, or with backward its last. Who never belonged is told
// parley.NotMember, whether the conversation exists or not.
func (s *Service) History(ctx context.Context, by parley.Identity, c parley.ConversationID, want parley.SeqRange, backward bool) (Page, error) {
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return Page{}, err
	}
	return s.page(ctx, nil, by, c, &sees, want, PageMax, backward)
}

// Latest reads the last messages of a range, so many at most, as History does.
func (s *Service) Latest(ctx context.Context, by parley.Identity, c parley.ConversationID, want parley.SeqRange, limit int) (Page, error) {
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return Page{}, err
	}
	return s.page(ctx, nil, by, c, &sees, want, min(max(limit, 1), PageMax), true)
}

// HistoryInto is History for up to limit messages. It reuses the memory of items, and overwrites them from the first on.
func (s *Service) HistoryInto(
	ctx context.Context, items []Item, by parley.Identity, c parley.ConversationID, want parley.SeqRange, limit int, backward bool,
) (Page, error) {
	sees, err := s.sight(ctx, by, c)
	if err != nil {
		return Page{}, err
	}
	return s.page(ctx, items, by, c, &sees, want, min(max(limit, 1), PageMax), backward)
}

func (s *Service) page(ctx context.Context, items []Item, by parley.Identity, c parley.ConversationID, sees *sight, want parley.SeqRange, limit int, backward bool) (Page, error) {
	page := Page{Last: sees.last, Version: sees.version, Items: items[:0], Room: sees.room}
	if page.Room {
		if err := s.addStaff(ctx, by.Tenant, c, &page); err != nil {
			return Page{}, err
		}
	}
	page.Range = window(want, page.Last, uint64(limit), backward)
	o, err := s.overlay(ctx, by, c, sees, page.Range)
	if err != nil {
		return Page{}, err
	}
	if err := o.fill(ctx, sees.belongs, &page, backward); err != nil {
		return Page{}, err
	}
	if page.Room {
		if err := s.addBanned(ctx, by.Tenant, c, &page); err != nil {
			return Page{}, err
		}
	}
	if rules.HoldsCopies(c) { // their author is no user
		return page, nil
	}
	if err := loadNamed(ctx, s, page.Items, func(users []parley.UserID, it *Item) []parley.UserID { return Named(users, &it.Message) }); err != nil {
		return Page{}, err
	}
	return page, nil
}

// window is the part of a range that a page can hold.
func window(want parley.SeqRange, last parley.Seq, limit uint64, backward bool) parley.SeqRange {
	want.From, want.To = max(want.From, 1), min(want.To, last)
	if want.Len() > limit {
		if backward {
			want.From = want.To - parley.Seq(limit) + 1
		} else {
			want.To = want.From + parley.Seq(limit) - 1
		}
	}
	return want
}

// stretch is the longest range from at, up to a limit, that lies wholly inside
// one interval of belonging, or wholly outside.
func stretch(belongs []parley.SeqRange, at, limit parley.Seq) (part parley.SeqRange, yours bool) {
	part = parley.SeqRange{From: at, To: limit}
	for _, r := range belongs {
		switch {
		case r.To != 0 && r.To < at:
		case r.From > at:
			part.To = min(part.To, r.From-1)
			return part, false
		default:
			if r.To != 0 {
				part.To = min(part.To, r.To)
			}
			return part, true
		}
	}
	return part, false
}

// fill reads what stands in a page's range, and cuts the range where it is full.
func (o *overlay) fill(ctx context.Context, belongs []parley.SeqRange, page *Page, backward bool) error {
	room := pageBytesMax
	var kept bodies
	for at := page.Range.From; page.Range.Contains(at); {
		part, yours := stretch(belongs, at, page.Range.To)
		at = part.To + 1
		if !yours {
			page.Items = append(page.Items, Item{Range: part, Withheld: NotYours})
			continue
		}
		for m, err := range o.service.engine.Read(ctx, o.p, o.c, part) {
			if err != nil {
				return err
			}
			if why := o.withholds(&m); why != 0 {
				page.withhold(m.Seq, why)
				continue
			}
			if page.Items == nil {
				page.Items = make([]Item, 0, page.Range.To-m.Seq+1)
			}
			n := len(page.Items)
			page.Items = slices.Grow(page.Items, 1)[:n+1] // filled in place: a message is too large to copy
			page.Items[n].Range, page.Items[n].Withheld = parley.SeqRange{}, 0
			shown, ok := &page.Items[n].Message, false
			*shown, ok = rules.MessageOf(o.c, &m)
			if !ok {
				return fmt.Errorf("%w: cannot decode message %d of conversation %v", engine.ErrCorrupt, m.Seq, o.c)
			}
			shown.Body = kept.keep(shown.Body, int(page.Range.To-m.Seq+1))
			if err := o.lay(ctx, shown); err != nil {
				return err
			}
			if room -= page.Items[n].Bytes(); room < 0 && !backward && n > 0 {
				page.Items, page.Range.To = page.Items[:n], m.Seq-1
				return nil
			}
		}
	}
	if room < 0 {
		page.cutFront()
	}
	return nil
}

// bodies has copies of bodies next to each other, many in one piece of memory.
type bodies struct{ rest []byte }

const bodiesTogether = 16 << 10

// keep copies a body. After it come some more, of which each is taken to be as long.
func (b *bodies) keep(body []byte, more int) []byte {
	if len(body) > len(b.rest) {
		b.rest = make([]byte, max(len(body), min(len(body)*more, bodiesTogether)))
	}
	n := copy(b.rest, body)
	kept := b.rest[:n:n]
	b.rest = b.rest[n:]
	return kept
}

// withhold puts the place of a message at the end of a page, in one range with those before
// it.
func (p *Page) withhold(s parley.Seq, why Withheld) {
	if n := len(p.Items); n > 0 && p.Items[n-1].Withheld == why && p.Items[n-1].Range.To == s-1 {
		p.Items[n-1].Range.To = s
		return
	}
	p.Items = append(p.Items, Item{Range: parley.SeqRange{From: s, To: s}, Withheld: why})
}

// cutFront leaves as many items at the end of a page as it may hold bytes, and
// one in any case.
func (p *Page) cutFront() {
	room, first := pageBytesMax, len(p.Items)
	for first > 0 {
		room -= p.Items[first-1].Bytes()
		if room < 0 && first < len(p.Items) {
			break
		}
		first--
	}
	if first == 0 {
		return
	}
	p.Items = p.Items[first:]
	p.Range.From = p.Items[0].Message.Seq
	if p.Items[0].Withheld != 0 {
		p.Range.From = p.Items[0].Range.From
	}
}

// lookPlace shows a user's place in a conversation, if he is a member or was one.
// It may wait for the row.
func (s *Service) lookPlace(ctx context.Context, by parley.Identity, c parley.ConversationID, f func(m rules.Member, last parley.Seq)) error {
	if !c.IsChannel() {
		return s.engine.Look(ctx, s.engine.Partition(by.Tenant, c), c, func(_ *engine.View, at *engine.Conversation) { showPlace(at, by, f) })
	}
	return s.lookUser(ctx, by, c, func(x userRows) {
		switch was, _, known := x.row.Find(by.User); {
		case known && was.Role() != 0:
			f(was, x.last)
		case x.follower != nil && x.follower.Follows():
			f(x.row.Following(by.User, x.follower), x.last)
		}
	})
}

// showPlace shows a user's place in a row. It is false where he has none, or one in a
// channel that he may follow now.
func showPlace(at *engine.Conversation, by parley.Identity, f func(m rules.Member, last parley.Seq)) bool {
	row, ok := rules.RowOf(at, by.Tenant)
	if !ok {
		return false
	}
	m, _, ok := row.Find(by.User)
	if !ok || m.Role() == 0 && row.Kind() == parley.Channel {
		return false
	}
	f(m, at.Last())
	return true
}

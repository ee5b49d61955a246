package leader

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/wire"
)

const (
	pinType    = wire.AnnotationType_ANNOTATION_PIN
	voteType   = wire.AnnotationType_ANNOTATION_VOTE
	closedType = wire.AnnotationType_ANNOTATION_CLOSED
	threadType = wire.AnnotationType_ANNOTATION_THREAD
)

// talk is a conversation of session 0, with the numbers of each session's sends.
type talk struct {
	*house
	id      []byte
	numbers map[int]uint32
}

// openTalk returns a group of ann, bob and carl. The fourth session is that of eve, who is no member.
func openTalk(t *testing.T) *talk {
	t.Parallel()
	h := open(t, Options{}, chat.Options{}, "ann", "bob", "carl", "eve")
	return h.talkIn(h.group(0, "bob", "carl"))
}

func (h *house) talkIn(id []byte) *talk { return &talk{h, id, make(map[int]uint32)} }

// draft completes a send with the user's next number.
func (c *talk) draft(user int, s *wire.Send) *wire.Request {
	s.Conversation, s.Stream, s.Number, s.Kind = c.id, uint64(c.streams[user]), c.numbers[user]+1, wire.Kind_KIND_TEXT
	if s.Text == "" {
		s.Text = "hello"
	}
	return &wire.Request{Send: s}
}

func (c *talk) send(user int, s *wire.Send) uint64 {
	c.t.Helper()
	m := c.ask(user, c.draft(user, s))
	if m.Sent == nil {
		c.t.Fatalf("got %v for %v", m, s)
	}
	c.numbers[user]++
	return m.Sent.Seq
}

func (c *talk) annotation(seq uint64, typ wire.AnnotationType, value ...byte) *wire.Request {
	return &wire.Request{Annotate: &wire.Annotate{Conversation: c.id, Seq: seq, Type: typ, Value: value}}
}

func (c *talk) deletion(seq uint64, forEveryone bool) *wire.Request {
	return &wire.Request{Delete: &wire.Delete{Conversation: c.id, Ranges: []*wire.SeqRange{{From: seq, To: seq}}, ForEveryone: forEveryone}}
}

func (c *talk) stored(user int, seq uint64) *wire.Message {
	return c.ask(user, &wire.Request{History: &wire.History{Conversation: c.id, From: seq, To: seq}}).Page.Items[0].Message
}

// refused checks that a request gets an error that names its cause, and changes nothing.
func (c *talk) refused(user int, q *wire.Request, code parley.Code, cause string) {
	c.t.Helper()
	before := c.state(0, c.id).Version
	if m := c.ask(user, q); m.Error.GetCode() != uint32(code) || !strings.Contains(m.Error.Message, cause) {
		c.t.Errorf("got %v, want %v with %q, for %.300s", m, code, cause, q.String())
	}
	if c.state(0, c.id).Version != before {
		c.t.Errorf("%.300s has changed the conversation", q.String())
	}
}

func seqsOf(list []*wire.Message) (seqs []uint64) {
	for _, m := range list {
		seqs = append(seqs, m.Seq)
	}
	return seqs
}

func (c *talk) wantPins(user int, want ...uint64) (pages int) {
	c.t.Helper()
	var got []uint64
	for cursor := uint64(0); pages == 0 || cursor != 0; pages++ {
		list := c.ask(user, &wire.Request{PinnedMessages: &wire.GetPinnedMessages{Conversation: c.id, Cursor: cursor}}).MessageList
		got, cursor = append(got, seqsOf(list.Messages)...), list.Cursor
	}
	if listed := c.state(user, c.id).Pins; !slices.Equal(got, want) || !slices.Equal(listed, want) {
		c.t.Errorf("user %d has the pins %v and the pinned messages %v, want %v", user, listed, got, want)
	}
	return pages
}

func TestPinnedMessages(t *testing.T) {
	c := openTalk(t)
	const ann, bob, eve = 0, 1, 3
	var pins []uint64
	for range parley.PinsMax {
		pins = slices.Insert(pins, 0, c.send(bob, &wire.Send{Text: strings.Repeat("long ", 500)}))
		c.done(ann, c.annotation(pins[0], pinType, 1))
	}
	if pages := c.wantPins(bob, pins...); pages != 2 {
		t.Errorf("the pins took %d pages, want 2", pages)
	}
	if e := c.stored(bob, pins[0]+1).Event; e.GetType() != wire.EventType_EVENT_PINNED || e.Seq != pins[0] {
		t.Errorf("the system message is %v", e)
	}
	c.refused(eve, &wire.Request{PinnedMessages: &wire.GetPinnedMessages{Conversation: c.id}}, parley.NotMember, "")
	c.refused(eve, c.annotation(pins[0], pinType), parley.NotMember, "")
	c.done(ann, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: []string{"eve"}}})

	next := c.send(bob, &wire.Send{})
	c.refused(ann, c.annotation(next, pinType, 1), parley.TooLarge, "50 pinned messages, including any from before the user joined")
	c.refused(bob, c.annotation(pins[0], pinType), parley.NotAllowed, "the permission pin")
	c.refused(ann, c.annotation(1, pinType, 1), parley.BadRequest, "system message")
	c.refused(ann, c.annotation(next+1, pinType, 1), parley.BadRequest, "not found")
	c.refused(ann, c.annotation(next, pinType, 2), parley.BadRequest, "the byte 1")
	for _, typ := range []wire.AnnotationType{0, threadType, 256 + pinType} {
		c.refused(ann, c.annotation(next, typ, 1), parley.BadRequest, "type")
	}

	c.done(bob, c.deletion(pins[0], true))
	c.refused(ann, c.annotation(pins[0], pinType, 1), parley.TooLate, "deleted")
	c.wantPins(bob, pins[1:]...)
	c.done(ann, c.annotation(next, pinType, 1))
	c.wantPins(eve, next)
}

// fillPins has a user send and pin as many messages as fit. It returns them, the latest first.
func (c *talk) fillPins(user int) (pins []uint64) {
	for range parley.PinsMax {
		pins = slices.Insert(pins, 0, c.send(user, &wire.Send{}))
		c.done(user, c.annotation(pins[0], pinType, 1))
	}
	return pins
}

func TestAdminReplacesAPinFromBeforeJoining(t *testing.T) {
	c := openTalk(t)
	const ann, eve = 0, 3
	pins := c.fillPins(ann)
	c.done(ann, &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: c.id, Add: []string{"eve"}}})
	c.done(ann, &wire.Request{Describe: &wire.Describe{Conversation: c.id, Policy: &wire.Policy{MembersEdit: true}}})
	next := c.send(eve, &wire.Send{})
	c.refused(eve, c.annotation(next, pinType, 1), parley.TooLarge, "An admin's pin")

	c.done(ann, &wire.Request{SetRole: &wire.SetRole{Conversation: c.id, User: "eve", Role: wire.Role_ROLE_ADMIN}})
	c.done(eve, c.annotation(next, pinType, 1))
	c.wantPins(eve, next)
	c.wantPins(ann, slices.Insert(pins[:parley.PinsMax-1], 0, next)...)
}

func TestBlockedPeerCannotUseUpThePins(t *testing.T) {
	h := openTalk(t).house
	const ann, bob = 0, 1
	c := h.talkIn(h.direct(ann, "bob"))
	first := c.send(ann, &wire.Send{})
	c.ask(ann, &wire.Request{Block: &wire.Block{User: "bob"}})
	pins := c.fillPins(bob)
	c.ask(ann, &wire.Request{Block: &wire.Block{User: "bob", Off: true}})
	c.done(ann, c.annotation(first, pinType, 1))
	c.wantPins(ann, first)
	oldest := pins[parley.PinsMax-1]
	if m := c.stored(bob, pins[0]+2); m.From != "ann" || m.Event.GetType() != wire.EventType_EVENT_UNPINNED || m.Event.Seq != oldest {
		t.Errorf("bob sees %v, want an ordinary removal of pin %d", m, oldest)
	}
	c.refused(ann, c.annotation(pins[0], pinType), parley.BadRequest, "not found")
}

func TestLinkCards(t *testing.T) {
	c := openTalk(t)
	const ann, link = 0, `{"type":"link","url":"https://example.com/a"%s}`
	for more, cause := range map[string]string{
		`,"title":"` + strings.Repeat("語", 201) + `"`:       "201 characters",
		`,"description":"` + strings.Repeat("x", 401) + `"`: "401 characters",
		`,"image":"/9j/` + strings.Repeat("A", 8192) + `"`:  "6144 bytes",
		`,"image":"PHN2Zz4="`:                               "JPEG",
		`,"title":1`:                                        "title",
		`,"Title":"unchecked"`:                              "Title",
		`,"url":"https://example.com/b"`:                    "repeated",
	} {
		c.refused(ann, c.draft(ann, &wire.Send{Card: fmt.Sprintf(link, more)}), parley.BadCard, cause)
	}
	c.refused(ann, c.draft(ann, &wire.Send{Card: `{"type":"link","url":"javascript:alert(1)"}`}), parley.BadCard, "http")

	card := fmt.Sprintf(link, `,"image":"/9j/4A==","title":"`+strings.Repeat("語", 200)+`"`)
	seq := c.send(ann, &wire.Send{Text: "https://example.com/a", Card: card})
	for _, edit := range []struct{ text, card string }{{"See https://example.com/a", card}, {"https://example.com/ab", ""}} {
		c.done(ann, &wire.Request{Edit: &wire.Edit{Conversation: c.id, Seq: seq, Text: edit.text}})
		if got := c.stored(ann, seq).Card; got != edit.card {
			t.Errorf("after the edit %q, the card is %q", edit.text, got)
		}
	}
}

package e2eetest

import (
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/parleychat/parley/internal/test/livekittest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// TestReleasedClientsBesideThreads has the SDKs of the latest release in a group that uses threads, pins, polls, link previews and calls.
func TestReleasedClientsBesideThreads(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	g := newMixedGroup(t, livekittest.Start(t).Flags()...)
	for _, reader := range g.devices[:2] {
		g.useThreads(reader)
	}
	g.usePoll()
	g.useLink()
	g.addDevices(releasedGo, releasedNode)
	g.expectUnread("a sync from nothing", 4)
	g.useCall()
}

// mixedGroup is a plain group of ann and bob. Both write through the protocol, and ann also has released and current SDKs.
type mixedGroup struct {
	*deployment
	c        id
	ann, bob *observer
	devices  []*device // the released Go and JavaScript SDKs come first
	numbers  map[*observer]uint32
	texts    map[uint64]string // what every device must show
}

func newMixedGroup(t *testing.T, flags ...string) *mixedGroup {
	must(t, buildRelease())
	d := deploy(t, 1, flags...)
	g := &mixedGroup{deployment: d, ann: d.observe("ann"), bob: d.observe("bob"), numbers: map[*observer]uint32{}, texts: map[uint64]string{}}
	g.addDevices(releasedGo, releasedNode, goSDK, nodeJS)
	g.c = id(g.bob.call(&wire.Request{Create: &wire.Create{Title: "group", Members: []string{"ann"}}}).State.Conversation)
	return g
}

func (g *mixedGroup) addDevices(platforms ...platform) {
	for _, p := range platforms {
		v := g.newDevice("ann", p)
		v.options = object{"encryption": false, "subprotocol": "proto"}
		v.open()
		g.devices = append(g.devices, v)
	}
}

func (g *mixedGroup) send(from *observer, q *wire.Send) uint64 {
	g.numbers[from]++
	q.Conversation, q.Stream, q.Number, q.Kind = g.c[:], from.conn.Welcome().Stream, g.numbers[from], wire.Kind_KIND_TEXT
	seq := from.call(&wire.Request{Send: q}).Sent.Seq
	g.texts[seq] = q.Text
	return seq
}

func (g *mixedGroup) reply(from *observer, root uint64) uint64 {
	return g.send(from, &wire.Send{Text: fmt.Sprint("reply ", len(g.texts)), Thread: root, ThreadOnly: true, ReplyTo: root})
}

func (g *mixedGroup) state() *wire.State {
	return g.ann.call(&wire.Request{State: &wire.GetState{Conversation: g.c[:]}}).State
}

// expectUnread has bob send a message, which the count includes. A device that shows it has handled all earlier pushes, and
// it brings no state that would correct a wrong count.
func (g *mixedGroup) expectUnread(after string, unread uint64) (last uint64) {
	g.t.Helper()
	last = g.send(g.bob, &wire.Send{Text: "after " + after})
	must(g.t, unless(g.state().Unread == unread, "after %s the server has %v, want %d unread", after, g.state(), unread))
	for _, v := range g.devices {
		await(g.t, func() error {
			s, err := v.tryProgress(g.c)
			return errors.Join(err, unless(s.Last == last && s.Unread == unread, "after %s, %s has %+v, want %d unread", after, v.name, s, unread))
		})
		await(g.t, func() error {
			messages, err := v.tryMessages(g.c)
			got := map[uint64]string{}
			for _, m := range messages {
				if m.readable() {
					got[m.Seq] = m.Text
				}
			}
			return errors.Join(err, unless(maps.Equal(got, g.texts), "%s shows %v, want %v", v.name, got, g.texts))
		})
	}
	return last
}

func (g *mixedGroup) read(v *device, seq uint64) {
	v.do(nil, "markRead", g.c, seq)
	await(g.t, func() error { return unless(g.state().Read == seq, "%s has not marked message %d", v.name, seq) })
}

// useThreads begins and ends with nothing unread.
func (g *mixedGroup) useThreads(reader *device) {
	root := g.expectUnread("the start", 1)
	g.reply(g.bob, root)
	g.expectUnread("another user's reply", 2)
	g.reply(g.ann, root)
	deleted := g.reply(g.bob, root)
	g.expectUnread("a reply from another device", 3)
	g.bob.call(&wire.Request{
		Delete: &wire.Delete{Conversation: g.c[:], ForEveryone: true, Ranges: []*wire.SeqRange{{From: deleted, To: deleted}}},
	})
	delete(g.texts, deleted)
	g.expectUnread("the deletion of a reply", 4)
	g.read(reader, root)
	g.expectUnread("a mark that stops before a reply", 4)
	g.send(g.bob, &wire.Send{Text: "for all", Thread: root, ReplyTo: root})
	g.expectUnread("a reply in the timeline", 6)

	// Each delivery mark of a released SDK repeats the read watermark, which must not read the thread.
	mark := &wire.Mark{Conversation: g.c[:], Read: g.reply(g.bob, root), TimelineOnly: true}
	g.ann.call(&wire.Request{Acknowledge: &wire.Acknowledge{Marks: []*wire.Mark{mark}}})
	last := g.expectUnread("a mark of the timeline", 1)
	await(g.t, func() error { return unless(g.state().Delivered == last, "message %d is not delivered", last) })
	last = g.expectUnread("the delivery marks", 2)
	must(g.t, unless(len(g.state().Threads) == 1, "the state is %v, want one unread thread", g.state()))
	g.read(reader, last)
	must(g.t, unless(len(g.state().Threads) == 0, "the state is %v, want no unread thread", g.state()))
}

func (g *mixedGroup) usePoll() {
	poll := g.send(g.ann, &wire.Send{Text: "Lunch?\n1. Soup\n2. Rice", Card: `{"type":"poll","question":"Lunch?","options":["Soup","Rice"]}`})
	annotate := func(by *observer, kind wire.AnnotationType, value ...byte) {
		by.call(&wire.Request{Annotate: &wire.Annotate{Conversation: g.c[:], Seq: poll, Type: kind, Value: value}})
	}
	for _, voter := range []*observer{g.ann, g.bob} {
		voter.call(&wire.Request{React: &wire.React{Conversation: g.c[:], Seq: poll, Emoji: "👍"}})
		annotate(voter, wire.AnnotationType_ANNOTATION_VOTE, 1, 0)
	}
	annotate(g.ann, wire.AnnotationType_ANNOTATION_VOTE)
	annotate(g.ann, wire.AnnotationType_ANNOTATION_CLOSED, 1)
	annotate(g.bob, wire.AnnotationType_ANNOTATION_PIN, 1)
	g.expectUnread("votes and a pin", 1)
	for _, v := range g.devices {
		messages, err := v.tryMessages(g.c)
		must(g.t, err)
		m := messages[poll-1]
		must(g.t, unless(len(m.Reactions) == 2 && m.OwnReaction == "👍" && !m.Edited, "%s has the poll %+v, want both reactions", v.name, m))
	}
}

func (g *mixedGroup) useLink() {
	const link = "https://news.example/a"
	seq := g.send(g.ann, &wire.Send{Text: link, Card: `{"type":"link","url":"` + link + `","title":"News"}`})
	g.expectUnread("a link", 2)
	edit := func(text string, keepsCard bool) {
		g.devices[1].do(nil, "edit", g.c, seq, text)
		g.texts[seq] = text
		m := g.bob.call(&wire.Request{History: &wire.History{Conversation: g.c[:], From: seq, To: seq}}).Page.Items[0].Message
		must(g.t, unless(m.Text == text && (m.Card != "") == keepsCard, "a released SDK's edit leaves %v", m))
	}
	edit("see "+link, true)
	edit("never mind", false)
	g.expectUnread("the edits", 3)
}

func (g *mixedGroup) useCall() {
	unread, seq := g.state().Unread, g.send(g.bob, &wire.Send{Text: "Video call", Card: `{"type":"call","video":true}`})
	act := func(by *observer, action wire.CallAction) {
		by.call(&wire.Request{Call: &wire.Call{Conversation: g.c[:], Seq: seq, Action: action}})
	}
	act(g.bob, wire.CallAction_CALL_ACTION_START)
	g.expectUnread("the start of a call", unread+2)
	act(g.ann, wire.CallAction_CALL_ACTION_DECLINE)
	act(g.bob, wire.CallAction_CALL_ACTION_LEAVE)
	g.expectUnread("its end", unread+3)
}

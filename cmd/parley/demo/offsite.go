package demo

import (
	"time"

	"github.com/parleychat/parley"
)

// The offsite is a short group chat with a link preview, a pin, a poll and a thread. Its members are the first three people.
const offsiteTitle = "Team offsite"

// The sequences of the messages that others refer to. Sequence 1 reports the group's creation.
const (
	offsiteLink parley.Seq = 2 + iota
	offsitePoll
	offsiteRoot
)

type offsiteLine struct {
	from       int
	text, card string
	thread     parley.Seq
}

// offsiteLines returns the messages, which count towards Options.Messages. A very small world has none.
func offsiteLines(o Options) []offsiteLine {
	if o.Messages < 100 {
		return nil
	}
	return []offsiteLine{
		{
			from: 1, text: "This place is free in May: https://example.org/boathouse",
			card: `{"type":"link","url":"https://example.org/boathouse","title":"The Boathouse",` +
				`"description":"Two meeting rooms and a terrace on the lake."}`,
		},
		{
			from: 2, text: "Which day suits you?\n1. Thursday\n2. Friday",
			card: `{"type":"poll","question":"Which day suits you?","options":["Thursday","Friday"]}`,
		},
		{from: mainPerson, text: "How do we get there?"},
		{from: 1, text: "The 8:40 train stops right outside.", thread: offsiteRoot},
		{from: 2, text: "I'll book a group ticket.", thread: offsiteRoot},
	}
}

// offsite creates the group. It follows the planned history, so its times are the newest.
func (f *filler) offsite() error {
	lines := offsiteLines(f.o)
	if len(lines) == 0 {
		return nil
	}
	f.clock.Store(max(f.clock.Load(), f.o.Until.Add(-time.Minute).UnixMicro()))
	owner := f.logins[mainPerson].Identity
	id, err := f.service.CreateGroup(f.ctx, owner, offsiteTitle, f.users([]int{1, 2}))
	if err != nil {
		return err
	}
	room := &filledRoom{id: id, numbers: make(map[int]parley.Number)}
	for _, line := range lines {
		d := f.draft(room, line.from, line.text)
		d.Card, d.Thread, d.ThreadOnly = line.card, line.thread, line.thread != 0
		if err := f.post(room, line.from, &d); err != nil {
			return err
		}
		f.drain() // a reply needs its root to be stored
	}
	for voter, option := range []int{1, 0, 1} {
		if err := f.service.Vote(f.ctx, f.logins[voter].Identity, id, offsitePoll, []int{option}); err != nil {
			return err
		}
	}
	return f.service.PinMessage(f.ctx, owner, id, offsiteLink, true)
}

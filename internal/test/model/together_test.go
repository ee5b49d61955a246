package model

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley/wire"
)

// asked is a request on its way, and what came of it.
type asked struct {
	by      *device
	request *wire.Request
	id      uint32
	answer  *wire.ServerMessage
}

// together has several devices ask for several things each, without waiting. With a crash the
// server is killed meanwhile: what was not answered is sent again to the next one, as
// docs/reference/protocol.md says. What comes of it depends on who came first, and that is told by the
// sequences of the messages: the model follows them.
func (p *play) together(crash bool) error {
	p.sum.together.Add(1)
	here := p.present()
	var all []*asked
	busy := map[string]bool{}
	for _, i := range p.rng.Perm(len(here))[:min(len(here), 2+p.rng.IntN(3))] {
		d := here[i]
		if err := d.listen(0); err != nil {
			return err
		}
		if !busy[d.user] { // on two devices it would matter which comes first
			all = append(all, p.aSide(d)...)
		}
		busy[d.user] = true
		all = append(all, p.aRow(d)...)
	}
	for _, a := range all {
		ids, err := a.by.begin(a.request)
		if err != nil {
			return err
		}
		a.id = ids[0]
	}
	if crash {
		if err := p.crash(all); err != nil {
			return err
		}
	} else if err := await(all); err != nil {
		return err
	}
	for _, a := range all {
		if err := a.by.takeIn(len(a.by.waiting)); err != nil {
			return err
		}
	}
	return p.follow(all)
}

// aSide is now and then one thing that does not mind what others do meanwhile.
func (p *play) aSide(d *device) []*asked {
	switch q := p.aReaction(d); p.rng.IntN(4) {
	case 0:
		if q.React.Seq <= p.lastOf(q.React.Conversation) { // or it may come meanwhile
			return []*asked{{by: d, request: q}}
		}
	case 1:
		q = p.aMark(d)
		for _, m := range q.Acknowledge.Marks { // whether another scope reads a thread depends on the replies that come meanwhile
			m.TimelineOnly, m.AllThreads = m.Thread == 0, false
		}
		return []*asked{{by: d, request: q}}
	case 2:
		q = p.aVote(d)
		if q.Annotate.Seq <= p.lastOf(q.Annotate.Conversation) {
			return []*asked{{by: d, request: q}}
		}
	}
	return nil
}

// aRow is some messages of a device.
func (p *play) aRow(d *device) []*asked {
	var all []*asked
	numbers := map[string]uint32{}
	for range 1 + p.rng.IntN(4) {
		q := p.aSend(d)
		q.Send.ReplyTo = min(q.Send.ReplyTo, p.lastOf(q.Send.Conversation)) // not to what comes meanwhile
		numbers[string(q.Send.Conversation)]++
		q.Send.Number = d.numbers[string(q.Send.Conversation)] + numbers[string(q.Send.Conversation)]
		all = append(all, &asked{by: d, request: q})
	}
	return all
}

func (p *play) lastOf(conversation []byte) uint64 {
	if c := p.world.find(conversation); c != nil {
		return c.last()
	}
	return 0
}

// await waits for the answers, device by device.
func await(all []*asked) error {
	for _, a := range all {
		if a.answer != nil {
			continue
		}
		got, err := a.by.answers([]uint32{a.id})
		if err != nil {
			return err
		}
		a.answer = got[0]
	}
	return nil
}

// crash kills the server, starts it again, and has all devices come back: each sends again
// what was not answered, and then syncs.
func (p *play) crash(all []*asked) error {
	p.server.Kill()
	p.sum.kills.Add(1)
	p.log = append(p.log, "the server is killed")
	here := p.present()
	for _, d := range here {
		for _, m := range d.cut() {
			for _, a := range all {
				if a.by == d && a.id == m.ReplyTo {
					a.answer = m
				}
			}
		}
	}
	if err := p.server.start(); err != nil {
		return err
	}
	for _, d := range here {
		if err := d.connect(p.server); err != nil {
			return err
		}
	}
	for _, a := range all {
		if a.answer != nil {
			continue
		}
		ids, err := a.by.begin(a.request)
		if err != nil {
			return err
		}
		a.id = ids[0]
	}
	if err := await(all); err != nil {
		return err
	}
	for _, d := range here {
		if err := d.sync(); err != nil {
			return err
		}
	}
	return nil
}

// follow has the model do the same, in an order that explains the answers: of each device in
// its order, and of each conversation by the sequences.
func (p *play) follow(all []*asked) error {
	begun := p.world.moment
	came := map[*conversation]int64{} // when the newest message did
	for _, a := range all {
		if a.answer.Sent != nil {
			c := p.world.find(a.request.Send.Conversation)
			came[c] = max(came[c], a.answer.Sent.At)
		}
	}
	for len(all) > 0 {
		i := p.next(all)
		if i < 0 {
			return errors.New("no order of these explains the sequences: " + fmt.Sprint(tell(all)))
		}
		a := all[i]
		all = append(all[:i:i], all[i+1:]...)
		if err := p.judge(a.by, a.request, a.answer, nil, false); err != nil {
			return err
		}
	}
	moments := slices.Compact(slices.Sorted(maps.Values(came)))
	for c, at := range came {
		c.active = begun + 1 + slices.Index(moments, at)
	}
	return nil
}

// next is the first that can come next, below 0 if there is none. What is no new message comes
// as early as it can.
func (p *play) next(all []*asked) int {
	type queue struct {
		by           *device
		conversation string
	}
	seen, found := map[queue]bool{}, -1
	for i, a := range all {
		in := queue{by: a.by}
		if p.server.cluster != nil { // a device's requests to different shards can overtake each other
			in.conversation = string(a.request.GetSend().GetConversation())
		}
		if seen[in] {
			continue
		}
		seen[in] = true
		sent := a.answer.Sent
		if sent == nil {
			return i
		}
		if sent.Seq == p.lastOf(a.request.Send.Conversation)+1 {
			found = i
		}
	}
	return found
}

func tell(all []*asked) []string {
	var lines []string
	for _, a := range all {
		lines = append(lines, fmt.Sprintf("%s on %d: %s → %s", a.by.user, a.by.id[0], text(a.request), text(a.answer)))
	}
	return lines
}

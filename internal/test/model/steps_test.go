package model

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/parleychat/parley/wire"
)

// act is something that a user does, more often the heavier it is.
type act struct {
	weight int
	make   func(*play, *device) *wire.Request
}

var acts = []act{
	{300, (*play).aSend},
	{20, (*play).aSendAgain},
	{20, (*play).aGroup},
	{6, (*play).aChannel},
	{20, (*play).aDirect},
	{40, (*play).anEdit},
	{50, (*play).aReply},
	{40, (*play).aDelete},
	{30, (*play).aHide},
	{60, (*play).aReaction},
	{100, (*play).aMark},
	{40, (*play).aChangeOfMembers},
	{15, (*play).aRole},
	{30, (*play).aPreference},
	{10, (*play).aTitle},
	{40, (*play).aDescription},
	{12, (*play).anInvite},
	{5, (*play).anInviteTakenBack},
	{20, (*play).aJoin},
	{20, (*play).aProfile},
	{20, (*play).aBlock},
	{12, (*play).aMetadata},
	{25, (*play).aPresence},
	{5, (*play).aReport},
	{15, (*play).anUpload},
	{25, (*play).aControl},
	{40, (*play).aThreadReply},
	{10, (*play).aFollow},
	{25, (*play).aPin},
	{25, (*play).aPoll},
	{30, (*play).aVote},
	{5, (*play).aClose},
	{70, (*play).aLook},
}

// choose is the next thing that a device does.
func (p *play) choose(d *device) *wire.Request {
	sum := 0
	for _, a := range acts {
		sum += a.weight
	}
	n := p.rng.IntN(sum)
	for _, a := range acts {
		if n -= a.weight; n < 0 {
			return a.make(p, d)
		}
	}
	panic("unreachable")
}

// one in n is true.
func (p *play) oneIn(n int) bool { return p.rng.IntN(n) == 0 }

// somebody is a user, or now and then a name that nobody has.
func (p *play) somebody() string {
	if p.oneIn(40) {
		return fmt.Sprintf("nobody%d", p.seed)
	}
	return p.people[p.rng.IntN(len(p.people))]
}

// some are n different users.
func (p *play) some(n int) []string {
	var all []string
	for range n {
		if u := p.somebody(); !slices.Contains(all, u) {
			all = append(all, u)
		}
	}
	return all
}

// somewhere is a conversation of the user's, most of the time.
func (p *play) somewhere(d *device) *conversation {
	if p.focus != nil {
		return p.focus
	}
	// A stranger has no way to learn the ID of a dormant conversation.
	all := slices.DeleteFunc(slices.Clone(p.world.conversations), func(c *conversation) bool {
		return c.dormant && c.members[d.user] != nil && !c.has(d.user)
	})
	if mine := p.world.mineByNews(d.user); len(mine) > 0 && !p.oneIn(15) {
		all = mine
	}
	if len(all) == 0 {
		return &conversation{id: make([]byte, 16)}
	}
	return all[p.rng.IntN(len(all))]
}

func (p *play) word() string { return []string{"", "sun", "moon", "ü😀"}[p.rng.IntN(4)] }

// orLong returns the text, or sometimes one at or just above a limit in characters.
func (p *play) orLong(text string, limit int) string {
	if p.oneIn(8) {
		return strings.Repeat([]string{"ก", "😀"}[p.rng.IntN(2)], limit+p.rng.IntN(2))
	}
	return text
}

// words are a body.
func (p *play) words(d *device) string {
	if p.oneIn(50) {
		return strings.Repeat("x", p.world.limits.BodyMax+p.rng.IntN(2))
	}
	return []string{"hello", "yes", "where?", "at noon", "ü😀"}[p.rng.IntN(5)] + p.signature(d.user)
}

func (p *play) aSend(d *device) *wire.Request {
	c := p.somewhere(d)
	q := &wire.Send{Conversation: c.id, Stream: d.stream, Number: d.numbers[string(c.id)] + 1, Kind: wire.Kind_KIND_TEXT, Text: p.words(d)}
	if p.oneIn(8) {
		q.Kind, q.Text, q.Data = wire.Kind(p.rng.IntN(8)), "", p.data(d)
	}
	if p.oneIn(6) {
		q.ReplyTo = p.aSeq(c)
	}
	if p.oneIn(5) {
		q.Mentions = p.some(1 + p.rng.IntN(3))
	}
	q.Forwarded, q.Metadata = p.oneIn(10), p.metadata(8, p.signature(d.user))
	q.Card, q.MentionsEveryone, q.Markdown = p.card(6), p.oneIn(12), p.oneIn(6)
	if c.last() > 1 && p.oneIn(5) {
		q.Thread, q.ThreadOnly = max(1, min(p.aRoot(c), c.last())), !p.oneIn(4)
		q.ReplyTo = cmp.Or(q.ReplyTo, q.Thread) // as REST does
	}
	if file := p.aFile(c); file != nil {
		q.Media = [][]byte{file}
	}
	return &wire.Request{Send: q}
}

// aSendAgain repeats the last one of the device, or does something wrong with its number.
func (p *play) aSendAgain(d *device) *wire.Request {
	if d.last == nil {
		return p.aSend(d)
	}
	q := proto.Clone(d.last).(*wire.Send)
	switch p.rng.IntN(4) {
	case 0:
		q.Text += "!"
	case 1:
		q.Number += 1 + uint32(p.rng.IntN(3))
	}
	return &wire.Request{Send: q}
}

// aSeq is that of a message, most of the time.
func (p *play) aSeq(c *conversation) uint64 {
	if p.oneIn(30) {
		return p.rng.Uint64N(2) * (c.last() + 1)
	}
	if p.oneIn(2) { // the last ones are talked of more
		return c.last() - p.rng.Uint64N(min(c.last(), 4)+1)
	}
	return 1 + p.rng.Uint64N(c.last()+1)
}

// aRange is a short stretch of messages.
func (p *play) aRange(c *conversation) *wire.SeqRange {
	from := p.aSeq(c)
	return &wire.SeqRange{From: from, To: from + p.rng.Uint64N(3)}
}

// aMessage is one of the user's own, most of the time.
func (p *play) aMessage(d *device) (*conversation, uint64) {
	c := p.somewhere(d)
	for range 5 {
		seq := p.aSeq(c)
		if seq > 0 && seq <= c.last() && c.messages[seq-1].from == d.user {
			return c, seq
		}
	}
	return c, p.aSeq(c)
}

func (p *play) anEdit(d *device) *wire.Request {
	c, seq := p.aMessage(d)
	q := &wire.Edit{Conversation: c.id, Seq: seq, Text: p.words(d)}
	if seq > 0 && seq <= c.last() && c.messages[seq-1].kind != wire.Kind_KIND_TEXT && !p.oneIn(5) {
		q.Text, q.Data = "", p.data(d)
	}
	if c.has(d.user) && seq > 0 && seq <= c.last() && c.messages[seq-1].from == d.user {
		p.changeCard(q)
	}
	return &wire.Request{Edit: q}
}

func (p *play) aDelete(d *device) *wire.Request {
	c, seq := p.aMessage(d)
	q := &wire.Delete{Conversation: c.id, ForEveryone: true, Ranges: []*wire.SeqRange{{From: seq, To: seq}}}
	if p.oneIn(5) {
		q.Ranges = append(q.Ranges, p.aRange(c))
	}
	return &wire.Request{Delete: q}
}

func (p *play) aHide(d *device) *wire.Request {
	c := p.somewhere(d)
	q := &wire.Delete{Conversation: c.id, Ranges: []*wire.SeqRange{p.aRange(c)}}
	if m := c.members[d.user]; m != nil && m.read > 0 && !p.oneIn(5) {
		from := 1 + p.rng.Uint64N(m.read)
		q.Ranges[0] = &wire.SeqRange{From: from, To: from + p.rng.Uint64N(m.read-from+1)}
	}
	return &wire.Request{Delete: q}
}

func (p *play) aReaction(d *device) *wire.Request {
	c := p.somewhere(d)
	emoji := []string{"👍", "❤️", "👩🏻‍❤️‍💋‍👨🏿", "👍" + p.signature(d.user), ""}[p.rng.IntN(5)]
	return &wire.Request{React: &wire.React{Conversation: c.id, Seq: p.aSeq(c), Emoji: emoji}}
}

// aMark is for what the device holds: who says more than he knows misses what he has not seen.
func (p *play) aMark(d *device) *wire.Request {
	q := &wire.Acknowledge{}
	for range 1 + p.rng.IntN(2) {
		c := p.somewhere(d)
		mark := &wire.Mark{Conversation: c.id}
		if h := d.shows[string(c.id)]; h != nil {
			mark.Delivered = p.rng.Uint64N(h.state.Last + 1)
			if !p.oneIn(4) {
				mark.Read = p.rng.Uint64N(h.state.Last + 1)
			}
			if p.oneIn(2) {
				mark.Read = h.state.Last
			}
		}
		p.chooseScope(c, mark)
		q.Marks = append(q.Marks, mark)
	}
	return &wire.Request{Acknowledge: q}
}

func (p *play) aChangeOfMembers(d *device) *wire.Request {
	q := &wire.ChangeMembers{Conversation: p.somewhere(d).id}
	switch p.rng.IntN(8) {
	case 0, 1, 2:
		q.Add, q.ShareHistory = p.some(1+p.rng.IntN(2)), p.oneIn(4)
	case 3, 4:
		q.Remove = p.some(1 + p.rng.IntN(2))
	case 5, 6:
		q.Remove = []string{d.user}
	default:
		q.Add, q.Remove = p.some(1), p.some(1)
	}
	return &wire.Request{ChangeMembers: q}
}

func (p *play) aRole(d *device) *wire.Request {
	return &wire.Request{SetRole: &wire.SetRole{Conversation: p.somewhere(d).id, User: p.somebody(), Role: wire.Role(p.rng.IntN(4))}}
}

func (p *play) aPreference(d *device) *wire.Request {
	q := &wire.Prefer{Conversation: p.somewhere(d).id}
	yes := p.oneIn(2)
	switch p.rng.IntN(4) {
	case 0:
		q.MuteUntil = new(int64)
		if yes {
			*q.MuteUntil = 4e15 // 2096
		}
	case 1:
		q.MarkUnread = &yes
	case 2:
		q.Archive = &yes
	case 3:
		q.Pin = &yes
	}
	return &wire.Request{Prefer: q}
}

func (p *play) aTitle(d *device) *wire.Request {
	return &wire.Request{Rename: &wire.Rename{Conversation: p.somewhere(d).id, Title: p.orLong(fmt.Sprintf("title %d", p.rng.IntN(100)), 200)}}
}

func (p *play) aDescription(d *device) *wire.Request {
	q := &wire.Describe{Conversation: p.somewhere(d).id}
	if p.oneIn(2) {
		q.Timer = proto.Uint32([]uint32{0, 60, 3600, 3600, 7200}[p.rng.IntN(5)])
		return &wire.Request{Describe: q}
	}
	word := p.word()
	if p.oneIn(3) {
		q.Description = new(p.orLong(word, 2000))
	}
	if p.oneIn(3) {
		q.Picture = &word
	}
	if p.oneIn(2) {
		q.Policy = &wire.Policy{AdminsSend: p.oneIn(4), MembersAdd: p.oneIn(2), MembersEdit: p.oneIn(2), OpenHistory: p.oneIn(2)}
	}
	return &wire.Request{Describe: q}
}

func (p *play) anInvite(d *device) *wire.Request {
	return &wire.Request{Invite: &wire.Invite{Conversation: p.somewhere(d).id, Uses: uint32(p.rng.IntN(3))}}
}

// aCode is that of an invitation, which may have ended.
func (p *play) aCode() string {
	if len(p.codes) == 0 || p.oneIn(20) {
		return "AAAAAAAAAAAAAAAAAAAAAA"
	}
	return p.codes[p.rng.IntN(len(p.codes))]
}

func (p *play) anInviteTakenBack(*device) *wire.Request {
	return &wire.Request{TakeBackInvite: &wire.TakeBackInvite{Code: p.aCode()}}
}

func (p *play) aJoin(*device) *wire.Request {
	return &wire.Request{Join: &wire.Join{Code: p.aCode()}}
}

func (p *play) aProfile(d *device) *wire.Request {
	q := &wire.SetProfile{}
	switch name, yes := p.word(), p.oneIn(2); p.rng.IntN(4) {
	case 0:
		q.Name = new(p.orLong(name+p.world.users[d.user].nameMark(), 100))
	case 1:
		q.Picture = &name
	case 2:
		q.HideReads = &yes
	case 3:
		q.LastSeenTo = new(wire.Audience(p.rng.IntN(3)))
	}
	return &wire.Request{SetProfile: q}
}

func (p *play) aBlock(*device) *wire.Request {
	return &wire.Request{Block: &wire.Block{User: p.somebody(), Off: p.oneIn(2)}}
}

func (p *play) aReport(d *device) *wire.Request {
	c := p.somewhere(d)
	return &wire.Request{Report: &wire.Report{Conversation: c.id, Seqs: []uint64{p.aSeq(c)}, Reason: p.orLong("rude", 1000)}}
}

// anUpload is of a file that does not come again: who names it first has it.
func (p *play) anUpload(d *device) *wire.Request {
	b := p.aFileFor(d)
	sum := sha256.Sum256(b)
	return &wire.Request{Upload: &wire.Upload{Conversation: p.somewhere(d).id, Size: uint64(len(b)), Type: "text/plain", Sha256: sum[:]}}
}

// aFileFor is what a device uploads: the same each time.
func (p *play) aFileFor(d *device) []byte { return []byte("a file of " + d.user) }

// aFile is one that came to a conversation and that no message has named, or now and then one
// that is not there. Which files go with a message that is deleted is not the model's to know.
func (p *play) aFile(c *conversation) []byte {
	if p.oneIn(50) {
		return []byte("0123456789abcdef")
	}
	if len(p.files) == 0 || p.world.files[string(p.files[0])] != c {
		return nil
	}
	f := p.files[0]
	p.files = p.files[1:]
	return f
}

// aDownload is of a file that some message has named.
func (p *play) aDownload(c *conversation) *wire.Request {
	media := []byte("0123456789abcdef")
	for _, x := range c.messages {
		if len(x.media) > 0 && !p.oneIn(3) {
			media = x.media[0]
		}
	}
	return &wire.Request{Download: &wire.Download{Conversation: c.id, Media: media}}
}

// aLook asks for something that is shown.
func (p *play) aLook(d *device) *wire.Request {
	c := p.somewhere(d)
	switch p.rng.IntN(11) {
	case 0:
		return &wire.Request{State: &wire.GetState{Conversation: c.id}}
	case 1:
		return &wire.Request{Members: &wire.ListMembers{Conversation: c.id}}
	case 2:
		return &wire.Request{Badge: &wire.GetBadge{}}
	case 3:
		return &wire.Request{Edits: &wire.GetEdits{Conversation: c.id, Seq: p.aSeq(c)}}
	case 4:
		return &wire.Request{Invites: &wire.ListInvites{Conversation: c.id}}
	case 5:
		return &wire.Request{LookAtInvite: &wire.LookAtInvite{Code: p.aCode()}}
	case 7, 8:
		return p.aDownload(c)
	case 6:
		return &wire.Request{Profiles: &wire.GetProfiles{Users: p.some(3)}}
	}
	return p.aHistory(d)
}

func (p *play) aGroup(*device) *wire.Request {
	q := &wire.Create{Title: p.orLong(fmt.Sprintf("group %d", p.rng.IntN(100)), 200), Metadata: p.metadata(3, "group")}
	q.Members, q.OpenHistory = p.some(p.rng.IntN(4)), p.oneIn(5)
	return &wire.Request{Create: q}
}

func (p *play) aChannel(*device) *wire.Request {
	return &wire.Request{Create: &wire.Create{Title: fmt.Sprintf("channel %d", p.rng.IntN(100)), Channel: true, Metadata: p.metadata(3, "channel")}}
}

func (p *play) aDirect(*device) *wire.Request {
	return &wire.Request{Create: &wire.Create{Peer: p.somebody(), Metadata: p.metadata(3, "direct")}}
}

func (p *play) aHistory(d *device) *wire.Request {
	c := p.somewhere(d)
	from := 1 + p.rng.Uint64N(c.last()+1)
	q := &wire.History{Conversation: c.id, From: from, Backward: p.oneIn(2), Limit: uint32(p.rng.IntN(6))}
	if p.oneIn(2) {
		q.To = from + p.rng.Uint64N(4)
	}
	return &wire.Request{History: q}
}

package chat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// plan is what a seed asks of a store, command by command, and what the model says
// to each. It knows nothing of options.
type plan struct {
	rng   *rand.Rand
	users []Login
	rooms []parley.ConversationID
	next  map[sender]parley.Number
	time  int64
	limit Options // of members and fan-out
	model *model  // after all steps
	steps []step
}

// step is one command. The stamps of a plan's steps rise, so that the newest in a
// store says how far it is.
type step struct {
	engine.Command          // of no partition yet
	of             [16]byte // the conversation or the user that it is about
	more           bool     // the next is about the same conversation
	do             func(m *model) (parley.Seq, parley.Code)
	seq            parley.Seq // of a send
	code           parley.Code
}

// roomsMax is how many conversations a plan makes.
const roomsMax = 24

// partitionsMost is the most that a run has; every other number divides it.
const partitionsMost = 8

// planUsers are people whose two rows lie in one partition, however many
// partitions there are.
func planUsers(t *testing.T) []Login {
	t.Helper()
	s, err := Open(vfs.NewMem(), "data", testOptions(Options{Engine: engine.Options{Partitions: partitionsMost}}))
	if err != nil {
		t.Fatal(err)
	}
	users := make([]Login, 6)
	for i := range users {
		of := s.place(rules.SubjectKey(parley.DefaultTenant, subjectOf(i)).A)
		for n := byte(0); users[i].User.IsZero() || s.place(users[i].User) != of; n++ {
			users[i].User = parley.UserID{0: byte(i + 1), 7: n}
		}
		users[i].Stream = parley.StreamID(1000<<32 | i + 1)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return users
}

func subjectOf(i int) string { return fmt.Sprint("subject ", i) }

func newPlan(seed uint64, users []Login, steps int) *plan {
	p := &plan{rng: rand.New(rand.NewPCG(seed, 0)), users: users, next: make(map[sender]parley.Number), time: planBegins.UnixMicro()}
	p.limit = Options{GroupMax: 5, FanoutMax: 3 + p.rng.IntN(4), EditWindow: time.Duration(p.rng.IntN(3)) * time.Hour}
	p.model = p.anew()
	for i, u := range users {
		p.add(rules.KindUser, u.User, rules.AppendUser(nil, u.User, subjectOf(i)), allowed)
	}
	for len(p.steps) < steps {
		switch k := p.rng.IntN(20); {
		case len(p.rooms) < 2 || k < 3 && len(p.rooms) < roomsMax:
			p.create()
		case k < 5:
			p.profile()
		default:
			p.burst()
		}
	}
	return p
}

// planBegins is when the plan's first command is stamped, the settings before it.
var planBegins = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func (p *plan) anew() *model {
	return &model{
		groupMax: p.limit.GroupMax, fanoutMax: p.limit.FanoutMax, window: p.limit.EditWindow.Microseconds(),
		rooms: make(map[parley.ConversationID]*modelRoom),
	}
}

// after is the model after so many steps.
func (p *plan) after(n int) *model {
	m := p.anew()
	for i := range p.steps[:n] {
		p.steps[i].do(m)
	}
	return m
}

func allowed(*model) (parley.Seq, parley.Code) { return 0, parley.OK }

func (p *plan) add(kind uint8, of [16]byte, body []byte, do func(m *model) (parley.Seq, parley.Code)) {
	p.time += 1 + p.rng.Int64N(time.Minute.Microseconds())
	if p.rng.IntN(20) == 0 {
		p.time += p.rng.Int64N(2 * time.Hour.Microseconds())
	}
	now := p.time
	st := step{of: of, do: func(m *model) (parley.Seq, parley.Code) {
		m.now = now
		return do(m)
	}}
	st.Kind, st.Version, st.Body, st.Time = kind, rules.CommandVersion, body, now
	st.seq, st.code = st.do(p.model)
	p.steps = append(p.steps, st)
}

// decide adds a command to which the model says a code alone.
func (p *plan) decide(kind uint8, of [16]byte, body []byte, do func(m *model) parley.Code) {
	p.add(kind, of, body, func(m *model) (parley.Seq, parley.Code) { return 0, do(m) })
}

func (p *plan) someone() Login { return p.users[p.rng.IntN(len(p.users))] }

func (p *plan) create() {
	a, b := p.someone(), p.someone()
	if a.User == b.User {
		return
	}
	if p.rng.IntN(2) == 0 {
		id := parley.DirectConversation(parley.DefaultTenant, a.User, b.User)
		if p.model.rooms[id] == nil {
			p.rooms = append(p.rooms, id)
		}
		p.add(rules.KindCreate, id, rules.AppendCreate(nil, id, a.User, parley.Direct, "", []parley.UserID{b.User}), func(m *model) (parley.Seq, parley.Code) {
			if m.rooms[id] == nil {
				m.create(id, true, a.User, []parley.UserID{b.User})
			}
			return 0, parley.OK
		})
		return
	}
	id := parley.ConversationID{0: byte(p.rng.Uint32()), 1: byte(p.rng.Uint32()), 15: byte(len(p.rooms))}
	p.rooms = append(p.rooms, id)
	p.add(rules.KindCreate, id, rules.AppendCreate(nil, id, a.User, parley.Group, "title", []parley.UserID{b.User}), func(m *model) (parley.Seq, parley.Code) {
		m.create(id, false, a.User, []parley.UserID{b.User})
		return 0, parley.OK
	})
}

func (p *plan) profile() {
	u := p.someone()
	body := rules.AppendProfile(nil, u.User, rules.ChangeName, &rules.Account{Name: fmt.Sprint("name ", p.rng.IntN(9))})
	p.add(rules.KindProfile, u.User, body, allowed)
}

// burst is some commands about one conversation.
func (p *plan) burst() {
	c := p.rooms[p.rng.IntN(len(p.rooms))]
	if p.rng.IntN(40) == 0 {
		c = parley.ConversationID{0: 0xff, 1: byte(p.rng.Uint32())} // there is none
	}
	first := len(p.steps)
	for range 1 + p.rng.IntN(8) {
		switch k := p.rng.IntN(29); {
		case k < 10:
			p.send(p.someone(), c)
		case k < 15:
			p.mark(p.someone().User, c)
		case k < 18:
			p.prefer(p.someone().User, c)
		case k < 23:
			p.amend(p.someone().User, c)
		case k == 23:
			p.expire(c)
		default:
			p.regroup(p.someone().User, p.someone().User, c)
		}
	}
	alone := func(i int) bool {
		var ids [engine.CompanionsMax]parley.ConversationID
		return (&Machine{}).Companions(&p.steps[i].Command, &ids) == 0
	}
	for i := first; i < len(p.steps)-1; i++ {
		p.steps[i].more = alone(i) && alone(i+1) // or one might pass the other
	}
}

// send sends a message; sometimes one that was sent, its number with another body,
// or one number too far.
func (p *plan) send(u Login, c parley.ConversationID) {
	key := sender{u.Stream, c}
	d := parley.Draft{Conversation: c, Stream: u.Stream, Number: p.next[key] + 1, Kind: parley.KindText}
	k := p.rng.IntN(20)
	switch {
	case k == 0:
		d.Number++
	case k < 3 && d.Number > 1:
		d.Number = 1 + parley.Number(p.rng.IntN(int(d.Number-1)))
	}
	d.Body = fmt.Appendf(nil, "%d/%d %s", d.Stream, d.Number, p.filler(d.Number))
	if d.Number%4 == 0 {
		d.Mentions = []parley.UserID{p.users[int(d.Number)/4%len(p.users)].User, p.users[0].User}
	}
	if k == 3 && d.Number > 1 {
		d.Number--
	}
	msg := message(u, &d)
	p.add(rules.KindSend, c, rules.AppendSend(nil, u.User, &d), func(m *model) (parley.Seq, parley.Code) { return m.send(c, msg) })
	if st := &p.steps[len(p.steps)-1]; st.code == parley.OK {
		p.next[key] = max(p.next[key], d.Number)
	}
}

// filler makes bodies of many lengths, each number of a stream always the same one.
func (p *plan) filler(n parley.Number) []byte {
	b := make([]byte, int(n)*int(n)*37%700)
	for i := range b {
		b[i] = byte('a' + (i*7+int(n))%26)
	}
	return b
}

// mark raises marks, with the facts that a proposer would have looked up.
func (p *plan) mark(u parley.UserID, c parley.ConversationID) {
	k := rules.Mark{Conversation: c, User: u}
	if r := p.model.rooms[c]; r != nil && r.member(u) != nil {
		k.Delivered = parley.Seq(p.rng.Uint64N(uint64(r.last()) + 1))
		k.Read = parley.Seq(p.rng.Uint64N(uint64(r.last()) + 1))
		if k.Read <= r.member(u).read {
			k.Read = 0
		}
		k.Ordinal, k.Own = r.ordinal(k.Read), r.own(u, k.Read)
		all, _ := r.deleted(u, 0)
		_, gone := r.deleted(u, k.Read)
		if k.Read > 0 {
			k.Gone, k.Deletions = uint32(gone), uint32(all)
		}
	}
	p.decide(rules.KindMark, c, rules.AppendMark(nil, k), func(m *model) parley.Code { return m.mark(c, u, k.Delivered, k.Read) })
}

func (p *plan) prefer(u parley.UserID, c parley.ConversationID) {
	what, value := rules.PreferMute, uint64(p.rng.IntN(2))*uint64(p.time)
	if k := p.rng.IntN(7); k > 0 {
		what, value = []uint8{rules.PreferUnread, rules.PreferArchive, rules.PreferPin, rules.PreferBlock}[k%4], uint64(p.rng.IntN(2))
	}
	p.decide(rules.KindPrefer, c, rules.AppendPrefer(nil, c, u, what, value), func(m *model) parley.Code { return m.prefer(c, u, what, value) })
}

// amend changes a message, with the facts that a proposer would have looked up.
func (p *plan) amend(u parley.UserID, c parley.ConversationID) {
	t := rules.Target{Conversation: c, Actor: u, Seq: 1, Kind: parley.KindText}
	if r := p.model.rooms[c]; r != nil && len(r.log) > 0 {
		t.Seq = 1 + parley.Seq(p.rng.IntN(len(r.log)))
		msg := r.log[t.Seq-1]
		t.Author, t.At = msg.from, msg.at
		if msg.stream == 0 {
			t.Kind = parley.KindSystem
		}
		if p.rng.IntN(2) == 0 {
			u = msg.from // who may do more
			t.Actor = u
		}
	}
	b := rules.AppendTarget(nil, &t)
	switch p.rng.IntN(4) {
	case 0:
		body := fmt.Sprint("edited ", p.rng.IntN(3), string(p.filler(parley.Number(p.rng.IntN(9)))))
		p.decide(rules.KindEdit, c, append(b, body...), func(m *model) parley.Code { return m.edit(c, u, t.Seq, body) })
	case 1:
		if p.rng.IntN(4) == 0 { // the operator
			u, t.Actor = parley.UserID{}, parley.UserID{}
		}
		p.decide(rules.KindDelete, c, rules.AppendTarget(nil, &t), func(m *model) parley.Code { return m.delete(c, u, t.Seq) })
	case 2:
		emoji := []string{"", "👍", "🎉"}[p.rng.IntN(3)]
		p.decide(rules.KindReact, c, rules.AppendText(b, emoji), func(m *model) parley.Code { return m.react(c, u, t.Seq, emoji) })
	default:
		s := parley.SeqRange{From: t.Seq, To: t.Seq + parley.Seq(p.rng.IntN(3))}
		b := rules.AppendVarint(rules.AppendVarint(rules.AppendActor(nil, c, u), uint64(s.From)), uint64(s.To))
		p.decide(rules.KindHide, c, b, func(m *model) parley.Code { return m.hide(c, u, s) })
	}
}

// expire has the next messages disappear that ever do, of one timer and one block.
func (p *plan) expire(c parley.ConversationID) {
	r := p.model.rooms[c]
	if r == nil {
		return
	}
	first := slices.IndexFunc(r.log, func(m modelMessage) bool { return m.ends != 0 && !m.expired })
	if first < 0 {
		return
	}
	timer := r.log[first].timer
	first = max(r.ended[timer], slices.IndexFunc(r.log, func(m modelMessage) bool { return m.timer == timer }))
	x := rules.Expiry{Conversation: c, Seen: r.last(), Next: p.rng.Uint32N(3)}
	x.Messages.From = parley.Seq(first + 1)
	for i := first; i < len(r.log) && r.log[i].timer == timer; i++ {
		if x.Messages.To != 0 && ((x.Messages.To+1)%rules.AmendedTogether == 0 || p.rng.IntN(9) == 0) {
			break
		}
		if x.Messages.To = parley.Seq(i + 1); r.log[i].stream != 0 {
			x.Sent = append(x.Sent, rules.Authored{User: r.log[i].from, Which: 1 << (x.Messages.To % rules.AmendedTogether)})
		}
	}
	p.decide(rules.KindExpire, c, x.AppendTo(nil), func(m *model) parley.Code {
		r := m.rooms[c]
		for i := first; i < int(x.Messages.To); i++ {
			r.log[i].expired = r.log[i].ends != 0
		}
		r.ended[timer] = int(x.Messages.To)
		return parley.OK
	})
}

// regroup changes who belongs to a conversation, and as what.
func (p *plan) regroup(by, who parley.UserID, c parley.ConversationID) {
	code := [16]byte{1, byte(p.rng.IntN(3))}
	switch p.rng.IntN(10) {
	case 8, 9:
		if r := p.model.rooms[c]; r != nil && len(r.log) > 0 && r.log[r.last()-1].stream == 0 {
			return // a timer under which nothing was sent would leave one term, where the model has two
		}
		d := time.Duration(p.rng.IntN(3)) * time.Hour
		b := rules.AppendU32(rules.AppendActor(nil, c, by), uint32(d/time.Second))
		p.decide(rules.KindTimer, c, b, func(m *model) parley.Code { return m.setTimer(c, by, d) })
	case 0:
		users := []parley.UserID{who, p.someone().User}
		p.decide(rules.KindAdd, c, rules.AppendAdd(nil, c, by, users), func(m *model) parley.Code { return m.add(c, by, users) })
	case 1:
		p.decide(rules.KindRemove, c, rules.AppendRemove(nil, c, by, who), func(m *model) parley.Code { return m.remove(c, by, who) })
	case 2:
		role := parley.Role(1 + p.rng.IntN(3))
		p.decide(rules.KindRole, c, rules.AppendRole(nil, c, by, who, role), func(m *model) parley.Code { return m.role(c, by, who, role) })
	case 3:
		policy := parley.Policy(p.rng.IntN(int(parley.Policies) + 1))
		p.decide(rules.KindGovern, c, append(rules.AppendActor(nil, c, by), byte(policy)), func(m *model) parley.Code { return m.govern(c, by, policy) })
	case 4:
		uses := p.rng.IntN(3)
		b := rules.AppendU32(rules.AppendU64(append(rules.AppendActor(nil, c, by), code[:]...), 0), uint32(uses))
		p.decide(rules.KindInvite, c, b, func(m *model) parley.Code { return m.invite(c, by, code, uses) })
	case 5:
		p.decide(rules.KindUninvite, c, append(rules.AppendActor(nil, c, by), code[:]...), func(m *model) parley.Code { return m.uninvite(c, by, code) })
	case 6:
		p.decide(rules.KindJoin, c, append(rules.AppendActor(nil, c, who), code[:]...), func(m *model) parley.Code { return m.come(c, who, code) })
	default:
		title := fmt.Sprint("title ", p.rng.IntN(3))
		p.decide(rules.KindRename, c, rules.AppendRename(nil, c, by, title), func(m *model) parley.Code { return m.rename(c, by, title) })
	}
}

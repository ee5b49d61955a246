package verify_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/segment"
)

// lockstep gives the same random commands to a store and to the model that was read from its files.
type lockstep struct {
	*timed
	*rand.Rand
	model   *verify.Model
	people  []parley.UserID // the backend first
	ids     []parley.ConversationID
	stream  parley.StreamID
	numbers map[string]parley.Number
}

func pick[T any](x *lockstep, from ...T) T { return from[x.IntN(len(from))] }

// apply reports whether the command has added a message.
func (x *lockstep) apply(kind uint8, parts ...[]byte) bool {
	e, body := x.s.Engine(), slices.Concat(parts...)
	p := e.Partition(0, parley.ConversationID(body))
	var results []engine.Result
	x.do(func() (err error) {
		results, err = e.AppendWait(x.t.Context(), engine.Command{Partition: p, Kind: kind, Version: rules.CommandVersion, Body: body})
		return err
	})
	c, err := verify.DecodeRecord(slices.Concat([]byte{kind, rules.CommandVersion}, make([]byte, 15), body))
	must(x.t, err)
	got := results[0]
	c.Partition, c.Time = p, got.Time
	seq, code := x.model.Apply(c)
	if code != got.Code || (seq != got.Seq && !got.Repeat) {
		x.t.Fatalf("%s %+v: the store gives %+v, the model sequence %d and %v", rules.CommandName(kind), c.Body, got, seq, code)
	}
	return seq != 0
}

func (x *lockstep) controls() []byte {
	change := rules.ControlChange(nil).WithSlowMode(pick(x, 0, time.Second))
	for range x.IntN(4) {
		change = change.WithPermission(cmp.Or(parley.Permission(x.IntN(13)), parley.MayPin+parley.Permission(x.IntN(4))), parley.Role(x.IntN(5)))
	}
	if x.IntN(4) == 0 {
		change = change.WithLocked(x.IntN(2) == 0)
	}
	if x.IntN(6) == 0 {
		change = change.WithFollowThreads(x.IntN(2) == 0)
	}
	return change.AppendTo(nil)
}

func (x *lockstep) create(id parley.ConversationID, actor parley.UserID, kind parley.ConversationKind, users ...parley.UserID) {
	end := pick(x, []byte{1, 0, 0, 0}, append([]byte{9, 0, 0, 0}, x.controls()...))
	x.apply(rules.KindCreate, rules.AppendCreate(nil, id, actor, kind, "", users), end)
}

func (x *lockstep) send(id parley.ConversationID, from parley.UserID, root parley.Seq) {
	d := parley.Draft{Conversation: id, Stream: x.stream, Kind: pick(x, parley.KindText, parley.KindText, parley.KindImage)}
	d.Notice, d.Silent, d.MentionsEveryone, d.Card = x.IntN(3) == 0, x.IntN(5) == 0, x.IntN(5) == 0, pick(x, "", "", `{"type":"poll"}`)
	d.Markdown = x.IntN(3) == 0
	switch x.IntN(8) {
	case 0:
		d.Imported, d.Quiet = time.Unix(1, 0), x.IntN(2) == 0
	case 1:
		d.Streaming = true
	case 2:
		d.Mentions = x.people[1:3]
	}
	key := fmt.Sprint(id, x.stream, from)
	if d.Notice {
		key = fmt.Sprint(id, x.stream)
	}
	d.Number = x.numbers[key] + parley.Number(min(1, x.IntN(10)))
	d.Thread, d.ThreadOnly = root, root != 0 && x.IntN(4) > 0
	body := rules.AppendSend(nil, from, &d)
	if root != 0 {
		rules.SetRoot(body, x.model.Conversations[id].RootAuthor(root))
	}
	if x.apply(rules.KindSend, body) {
		x.numbers[key]++
	}
}

// amend changes one of the last messages.
func (x *lockstep) amend(id parley.ConversationID, actor parley.UserID) {
	conv := x.model.Conversations[id]
	if conv == nil || len(conv.Messages) == 0 {
		return
	}
	seq := parley.Seq(max(1, len(conv.Messages)-x.IntN(4)))
	m, revision := conv.Messages[seq-1], rules.Revision{Card: pick(x, "", "one", "two"), Body: []byte(pick(x, "a", "b"))}
	if a := conv.Amendments[seq]; a != nil && a.Expired {
		return
	} else if a != nil && x.IntN(6) > 0 {
		revision.After = a.Edit
	}
	actor = pick(x, actor, actor, m.From)
	revision.Quiet = actor.IsZero() && x.IntN(3) > 0
	facts := &rules.Target{Conversation: id, Actor: actor, Seq: seq, Author: m.From, At: m.At, Kind: m.Kind}
	target := rules.AppendTarget(nil, facts)
	switch x.IntN(8) {
	case 0:
		x.apply(rules.KindRemind, rules.AppendRemind(nil, facts, rules.BlockedCounts{Timeline: uint32(facts.Seq % 2)}, m.Root()))
	case 1:
		x.apply(rules.KindDelete, rules.AppendDelete(nil, facts, m.Root()))
	case 2:
		x.apply(rules.KindReact, rules.AppendText(target, "👍"))
	case 3:
		x.apply(rules.KindEdit, target, revision.Body)
	case 4:
		x.apply(pick(x, rules.KindFinish, rules.KindFail), target, revision.Body)
	default:
		x.apply(rules.KindRevise, revision.AppendTo(target))
	}
}

func (x *lockstep) step() {
	id, actor, user := pick(x, x.ids...), pick(x, x.people...), pick(x, x.people[1:]...)
	start, own, code := rules.AppendActor(nil, id, actor), rules.AppendActor(nil, id, user), bytes.Repeat([]byte{1}, 16)
	until, on := rules.AppendU64(nil, uint64(x.clock.Add(1e6)+x.Int64N(200e6)-10e6)), []byte{pick[byte](x, 0, 0, 0, 1)}
	switch n := x.IntN(40); n {
	case 0, 1, 2:
		x.apply(rules.KindFreeze, start, on)
	case 3, 4:
		x.apply(rules.KindControl, start, x.controls())
	case 5, 6:
		x.apply(rules.KindSilence, start, user[:], pick(x, until, until, make([]byte, 8)))
	case 7:
		x.apply(rules.KindBan, own, pick(x, on, append([]byte{1}, until...)))
	case 8, 9:
		x.apply(rules.KindAdd, rules.AppendAdd(nil, id, actor, []parley.UserID{user}))
		x.apply(rules.KindFollow, start, user[:])
	case 10:
		x.apply(rules.KindRemove, start, user[:])
	case 11, 12:
		x.apply(rules.KindRole, start, user[:], []byte{pick[byte](x, 1, 2, 3)})
	case 13:
		x.apply(rules.KindDescribe, start, rules.AppendLongText([]byte{pick[byte](x, 1, 3)}, pick(x, "a", "b")))
		x.apply(rules.KindGovern, start, []byte{byte(x.IntN(16))})
	case 14:
		x.apply(rules.KindTimer, rules.AppendU32(start, pick[uint32](x, 0, 3600)))
	case 15:
		x.apply(rules.KindInvite, start, code, make([]byte, 12))
		x.apply(pick(x, rules.KindJoin, rules.KindUninvite), own, code)
	case 16:
		x.apply(rules.KindPrefer, rules.AppendPrefer(nil, id, user, rules.PreferBlock, uint64(on[0])))
	case 17:
		x.create(x.ids[0], x.people[1], parley.Direct, x.people[2])
	case 18:
		x.apply(rules.KindHold, rules.AppendActor(nil, id, pick(x, x.people[0], x.people[0], actor)), on)
	default:
		if n < 29 {
			x.send(id, user, 0)
		} else {
			x.amend(id, actor)
		}
	}
}

// reload verifies the store, and compares each member's unread count with a recount.
func (x *lockstep) reload(when string) {
	r := x.check(when)
	if x.t.Failed() {
		x.t.FailNow()
	}
	x.model = r.Model
	for id, conv := range x.model.Conversations {
		for _, u := range x.people[1:] {
			if st, err := x.s.State(x.t.Context(), parley.Identity{User: u}, id); err == nil && st.Unread() != conv.CountUnread(u) {
				x.t.Fatalf("%s: %v has %d unread messages in the %v, want %d", when, u, st.Unread(), conv.Kind, conv.CountUnread(u))
			}
		}
	}
}

func (x *lockstep) run() {
	ctx, group, channel := x.t.Context(), parley.ConversationID{1, 6: 0x40}, parley.ConversationID{2}
	for !channel.IsChannel() {
		channel[6]++
	}
	x.people = []parley.UserID{{}, x.users[0].User, x.users[1].User, x.users[2].User}
	x.ids = []parley.ConversationID{parley.DirectConversation(0, x.people[1], x.people[2]), group, channel}
	must(x.t, chat.Outbox{Service: x.s}.SetEnabled(ctx, true),
		errorOf(x.s.SetProfile(ctx, x.users[2].Identity, chat.ProfileChange{Service: new(true)})))
	x.reload("at the start")
	for round := range 8 {
		x.create(group, pick(x, x.people[:2]...), parley.Group, x.people[2:]...)
		x.create(channel, pick(x, x.people[:2]...), parley.Channel)
		for i := range 300 {
			x.stream = parley.StreamID(1+3*round+i/100) << 32
			x.step()
			x.discuss()
		}
		for _, id := range x.ids {
			if conv := x.model.Conversations[id]; conv != nil {
				ack := chat.Acknowledgement{Conversation: id}
				ack.Read = parley.Seq(x.IntN(len(conv.Messages) + 1))
				_ = x.s.Acknowledge(ctx, pick(x, x.users...).Identity, ack) // the user may not be a member
			}
		}
		switch round {
		case 3:
			x.apply(rules.KindDeleteConversation, rules.AppendDeletion(nil, x.ids[0], x.clock.Load()))
		case 5:
			x.apply(rules.KindEncrypt, rules.AppendActor(nil, x.ids[0], pick(x, x.people...)))
		case 6:
			x.apply(rules.KindDeleteConversation, rules.AppendDeletion(nil, pick(x, group, channel), x.clock.Load()))
			must(x.t, x.s.Erase(ctx, x.users[1].Identity, true))
		}
		if round%2 == 0 { // messages expire, and those that are gone lose their bodies
			x.pass(8 * 24 * time.Hour)
		}
		x.reload(fmt.Sprint("in the log of round ", round))
		logged := x.model.FormatAnnotations()
		must(x.t, x.s.Engine().Checkpoint(ctx), x.s.Engine().Settle(ctx))
		x.reload(fmt.Sprint("after the checkpoint of round ", round))
		sameLines(x.t, logged, x.model.FormatAnnotations())
	}
}

func TestControlsAreDecidedAlike(t *testing.T) {
	first, last := testenv.Seeds(t, testenv.Depth[uint64](3, 6, 100))
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			store := newTimed(t, engine.Options{Manual: true, ScrubEvery: -1, Random: rand.NewChaCha8([32]byte{byte(seed)})})
			(&lockstep{timed: store, Rand: rand.New(rand.NewPCG(seed, 0)), numbers: map[string]parley.Number{}}).run()
		})
	}
}

func TestDamageToFieldsIsNamed(t *testing.T) {
	ctx, disk, backend, end := t.Context(), vfs.NewCrashableMem(), parley.Identity{}, time.Now().Add(24*time.Hour)
	v := &versioned{T: t, disk: disk, Service: openWithRules(t, disk, 6)}
	s, ann, bob := v.Service, v.user("ann"), v.user("bob")
	group, err := chat.Create(ctx, s, backend, chat.Creation{Kind: parley.Group, Backend: true, Users: []parley.UserID{ann.User, bob.User}})
	notice := parley.Draft{Conversation: group, Stream: 1, Number: 1, Kind: parley.KindText, Body: []byte("shipped")}
	notice.Notice, notice.Card = true, `{"type":"shop.first"}`
	must(t, err, s.Control(ctx, backend, group, chat.ControlChange{Frozen: new(true)}))
	receipt, err := s.Send(ctx, ann, notice)
	must(t, err, s.Revise(ctx, backend, group, 3, chat.Revision{Card: new(`{"type":"shop.second"}`)}),
		s.Silence(ctx, backend, group, bob.User, end), chat.Admin{Service: s}.BanUntil(ctx, group, v.user("cid").User, end))
	unread := rules.Target{Conversation: group, Actor: bob.User, Seq: 3, Author: ann.User, At: receipt.At.UnixMicro(), Kind: notice.Kind}
	must(t, errorOf(s.Engine().AppendWait(ctx, engine.Command{Kind: rules.KindRemind, Version: 1, Body: rules.AppendTarget(nil, &unread)})))
	v.verify()

	const ( // where the values of the row's fields start
		owned     = 71 + 2 + 3
		controls  = owned + 3
		notices   = controls + 35 + 3
		silences  = notices + 26 + 3
		reminders = silences + 24 + 3
	)
	for _, c := range []struct {
		row   parley.ConversationID
		kind  uint8 // of a stored command, in place of a row
		at    int
		flip  byte
		named string
	}{
		{row: group, at: owned - 3, flip: 8, named: "invalid tagged fields"},
		{row: group, at: controls, flip: 1, named: "row has frozen flag"},
		{row: group, at: controls, flip: 2, named: "row has frozen-by-backend flag"},
		{row: group, at: controls + 3 + int(parley.MaySetRoles), flip: 1, named: "invalid tagged fields"},
		{row: group, at: notices, flip: 1, named: "row has last notice"},
		{row: group, at: notices + 5 + 8, flip: 2, named: "row has streams of notices"},
		{row: group, at: silences, flip: 1, named: "is silenced but was never a member"},
		{row: group, at: reminders + 16, flip: 1, named: "invalid reminder"},
		{row: companion('b', group, [16]byte{}), at: 3, flip: 1, named: "invalid end of the ban"},
		{kind: rules.KindSend, at: 44, flip: 0x40, named: "according to replay (" + parley.Frozen.Error()},
		{kind: rules.KindSend, at: 55, flip: 1, named: "row has streams of notices"},
		{kind: rules.KindRevise, at: 65, flip: 1, named: "but it names edit 1"},
		{kind: rules.KindRevise, at: 70, flip: 1, named: "is recorded with edit 1 at 0"},
		{kind: rules.KindRevise, at: 75, flip: 1, named: "is recorded with edit 1 at 0"},
	} {
		fs := disk.CrashClone(vfs.CrashCloneCfg{})
		forgeIn(t, fs, "segments", -1, func(k *segment.Key, image []byte) []byte {
			if k.Conversation == c.row {
				image[rowAt+c.at] ^= c.flip
			}
			return image
		}, nil, func(m *segment.Placed) {
			if m.Kind == c.kind {
				m.Body = bytes.Clone(m.Body)
				m.Body[c.at] ^= c.flip
			}
		})
		if got := judge(fs); !strings.Contains(got, c.named) {
			t.Errorf("byte %d: named %q, want %q", c.at, got, c.named)
		}
	}
}

package rules

import (
	"bytes"
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// The users of a rig. ann creates its conversation.
var ann, bob, cat, backend = parley.UserID{1}, parley.UserID{2}, parley.UserID{3}, parley.UserID{}

// rig applies commands to one conversation under the newest rules.
type rig struct {
	*testing.T
	fs      *vfs.MemFS
	engine  *engine.Engine
	id      parley.ConversationID
	numbers map[parley.UserID]parley.Number
	told    []Told // by the last command

	wholeRuns bool
}

func newRig(t *testing.T, kind parley.ConversationKind) *rig { return newRigAt(t, kind, NewestRules) }

func newRigAt(t *testing.T, kind parley.ConversationKind, version uint32) *rig {
	r := &rig{T: t, fs: vfs.NewCrashableMem(), id: goldenRoom, numbers: make(map[parley.UserID]parley.Number)}
	r.open()
	r.do(KindRules, AppendU32(nil, version))
	switch kind {
	case parley.Direct:
		r.id = parley.DirectConversation(0, ann, bob)
		r.do(KindCreate, AppendCreate(nil, r.id, ann, kind, "", []parley.UserID{bob}))
	case parley.Group:
		r.do(KindCreate, AppendCreate(nil, r.id, ann, kind, "title", []parley.UserID{bob, cat}))
	case parley.Channel:
		r.id[6] = 0x70 // see IsChannel
		r.do(KindCreate, AppendCreate(nil, r.id, ann, kind, "title", nil))
		r.do(KindFollow, append(AppendActor(nil, r.id, ann), bob[:]...))
	}
	return r
}

func (r *rig) open() {
	machine := &Machine{}
	effects := Listen(machine)
	e, err := engine.Open(r.fs, "data", machine, engine.Options{
		Partitions: 1, HeadSize: 4 << 20, Logger: slog.New(slog.DiscardHandler), Applied: func() { effects.Deliver(r, r.wholeRuns) },
	})
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { _ = e.Close() })
	r.engine = e
}

// crash continues on a copy of what was synced.
func (r *rig) crash() {
	r.fs = r.fs.CrashClone(vfs.CrashCloneCfg{})
	r.open()
}

func (r *rig) Deliver(told []Told) {
	for _, t := range told {
		t.To = slices.Clone(t.To)
		DetachRun(&t)
		r.told = append(r.told, t)
	}
}

func (*rig) Delivered() {}

// try applies a command. It checks that the row stays valid, and that only an accepted command changes it.
func (r *rig) try(kind uint8, body []byte) (result engine.Result) {
	r.Helper()
	before := r.row()
	r.told = nil
	insist(r, func() error {
		results, err := r.engine.AppendWait(r.Context(), engine.Command{Kind: kind, Version: CommandVersion, Body: body})
		if err == nil {
			result = results[0]
		}
		return err
	})
	if after := r.row(); (result.Code != parley.OK || result.Repeat) && !bytes.Equal(before, after) {
		r.Fatalf("%s returned %+v, and changed the row", CommandName(kind), result)
	}
	return result
}

func (r *rig) do(kind uint8, body []byte) parley.Seq {
	r.Helper()
	return r.expect(parley.OK, r.try(kind, body))
}

func (r *rig) expect(code parley.Code, got engine.Result) parley.Seq {
	r.Helper()
	if got.Code != code {
		r.Fatalf("got %v, want %v", got.Code, code)
	}
	return got.Seq
}

// look returns a copy of a row, which must be valid, or nil.
func (r *rig) look(id parley.ConversationID) (row []byte) {
	r.Helper()
	err := r.engine.Look(r.Context(), 0, id, func(_ *engine.View, at *engine.Conversation) {
		if at != nil {
			row = bytes.Clone(at.Row())
		}
	})
	if err == nil && row != nil {
		err = (&Machine{}).CheckConversation(row)
	}
	if err != nil {
		r.Fatal(err)
	}
	return row
}

func (r *rig) row() Conversation { return r.look(r.id) }

func (r *rig) amendment(seq parley.Seq) *AmendedMessage {
	list, _ := DecodeAmendments(r.look(AmendmentsOf(r.id, seq)))
	if i, ok := list.Find(seq); ok {
		return &list[i]
	}
	return &AmendedMessage{}
}

// stored returns the zero message if there is none.
func (r *rig) stored(seq parley.Seq) (found engine.Message) {
	for m, err := range r.engine.Read(r.Context(), 0, r.id, parley.SeqRange{From: seq, To: seq}) {
		if err != nil {
			r.Fatal(err)
		}
		found = m
		found.Body = bytes.Clone(m.Body)
	}
	return found
}

func (r *rig) message(seq parley.Seq) parley.Message {
	m, _ := MessageOf(r.id, new(r.stored(seq)))
	return m
}

func (r *rig) target(actor parley.UserID, seq parley.Seq) *Target {
	m := r.message(seq)
	return &Target{Conversation: r.id, Actor: actor, Seq: seq, Author: m.From, At: m.At.UnixMicro(), Kind: m.Kind}
}

func (r *rig) trySend(from parley.UserID, x parley.Extras) engine.Result {
	r.Helper()
	d := parley.Draft{Conversation: r.id, Stream: 1, Number: r.numbers[from] + 1, Kind: parley.KindText, Body: []byte("text"), Extras: x}
	body := AppendSend(nil, from, &d)
	if x.Thread != 0 {
		SetRoot(body, RootAuthor(new(r.stored(x.Thread))))
	}
	result := r.try(KindSend, body)
	if result.Code == parley.OK {
		r.numbers[from]++
	}
	return result
}

func (r *rig) send(from parley.UserID) parley.Seq {
	r.Helper()
	return r.expect(parley.OK, r.trySend(from, parley.Extras{}))
}

func (r *rig) delete(seq parley.Seq) engine.Result {
	return r.try(KindDelete, AppendDelete(nil, r.target(backend, seq), r.message(seq).Thread))
}

// expire removes all messages up to a sequence.
func (r *rig) expire(to parley.Seq) {
	r.Helper()
	for seq := r.row().Timers().Terms[0].From; seq <= to; {
		x := Expiry{Conversation: r.id, Messages: parley.SeqRange{From: seq}, Seen: to}
		for seq <= to && seq/AmendedTogether == x.Messages.From/AmendedTogether && x.Add(new(r.stored(seq))) {
			seq++
		}
		r.do(KindExpire, x.AppendTo(nil))
	}
}

func (r *rig) block(u parley.UserID, on bool) {
	r.do(KindPrefer, AppendPrefer(nil, r.id, u, PreferBlock, one(on)))
}

func (r *rig) rejoin(u parley.UserID) {
	r.do(KindRemove, AppendRemove(nil, r.id, backend, u))
	r.do(KindAdd, AppendAdd(nil, r.id, backend, []parley.UserID{u}))
}

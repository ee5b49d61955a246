package rules

import (
	"testing"

	"github.com/parleychat/parley"
)

func TestGoldenHold(t *testing.T) {
	row := newConversation(0, parley.Channel, Info{}, 0)
	checkSamples(t, "testdata/hold.golden", map[string][]byte{
		"command hold": AppendHold(nil, goldenRoom, true),
		"row held":     row.withField(fieldHold, []byte{1}),
		"row released": row.withField(fieldHold, []byte{0}),
	})
}

func TestHoldRefusesEveryDestructiveCommand(t *testing.T) {
	r := newRig(t, parley.Group)
	seq := r.do(KindSend, textFrom(r.id, bob))
	target := func(actor parley.UserID) []byte {
		return AppendTarget(nil, &Target{Conversation: r.id, Actor: actor, Seq: seq, Author: bob, Kind: parley.KindText})
	}
	expiry := Expiry{Conversation: r.id, Messages: parley.SeqRange{From: 1, To: seq}, Seen: seq, Sent: []Authored{{bob, 1 << seq}}}
	r.expect(parley.BadRequest, r.try(KindHold, append(AppendActor(nil, r.id, ann), 1)))
	r.do(KindHold, AppendHold(nil, r.id, true))
	r.do(KindControl, ControlChange(nil).WithLocked(true).AppendTo(AppendActor(nil, r.id, backend)))
	r.crash()
	for _, actor := range []parley.UserID{ann, bob, backend} {
		r.expect(parley.Held, r.try(KindDelete, target(actor)))
	}
	r.expect(parley.Held, r.try(KindExpire, expiry.AppendTo(nil)))
	r.expect(parley.Held, r.try(KindUnreact, target(cat)))
	r.expect(parley.Held, r.try(KindUnannotate, target(cat)))
	r.expect(parley.Held, r.try(KindDeleteConversation, AppendDeletion(nil, r.id, 1<<62)))
	r.do(KindHold, AppendHold(nil, r.id, false))
	r.do(KindExpire, expiry.AppendTo(nil))

	older := newRigAt(t, parley.Group, Version8)
	older.expect(parley.Unsupported, older.try(KindHold, AppendHold(nil, older.id, true)))
}

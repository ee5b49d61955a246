package rules

import (
	"reflect"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

func same[T any](t testing.TB, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %+v\nwant %+v", got, want)
	}
}

func (r *rig) annotate(by parley.UserID, seq parley.Seq, t parley.AnnotationType, terms Terms, value ...byte) engine.Result {
	return r.try(KindAnnotate, (&Annotate{*r.target(by, seq), t, terms, value}).AppendTo(nil))
}

func (r *rig) pin(by parley.UserID, seq parley.Seq) engine.Result {
	return r.annotate(by, seq, parley.AnnotationPin, Terms{}, 1)
}

func (r *rig) pins(u parley.UserID) []parley.Seq {
	return r.row().Member(u).Listed(parley.AnnotationPin)
}

func TestAnnotationTypesAreConsistent(t *testing.T) {
	listings := 0
	for typ, rule := range annotationTypes {
		listings += rule.listed
		announced := rule.set.system != 0 || rule.removed.system != 0
		if (rule.personal && (announced || rule.listed > 0 || rule.permanent)) || (rule.secret && announced) ||
			(rule.accepts == nil) != (rule.refusal == nil) || (rule.survives && rule.accepts != nil) {
			t.Errorf("type %d combines properties that apply does not support", typ)
		}
	}
	same(t, listings, listingsMax)
}

func TestPinsFollowTheirMessages(t *testing.T) {
	r := newRig(t, parley.Group)
	first, second := r.send(bob), r.send(bob)
	dan := parley.UserID{4}
	r.do(KindAdd, AppendAdd(nil, r.id, ann, []parley.UserID{dan}))
	third := r.send(bob)
	for _, seq := range []parley.Seq{second, third, first} {
		system := r.expect(parley.OK, r.pin(ann, seq))
		same(t, r.message(system).Event, &parley.Event{Type: parley.EventPinned, Seq: seq})
	}
	same(t, r.pin(backend, second).Repeat, true)
	same(t, r.pins(bob), []parley.Seq{first, third, second})
	same(t, r.pins(dan), []parley.Seq{third})
	same(t, r.row().Member(ann).Counts().Unread(), 3)

	r.expect(parley.OK, r.delete(second))
	r.expire(first)
	same(t, len(r.told), 2) // the expiry and the state
	same(t, r.pins(bob), []parley.Seq{third})
	r.expect(parley.TooLate, r.pin(ann, first))
	r.expect(parley.TooLate, r.pin(ann, second))

	removal := r.annotate(backend, third, parley.AnnotationPin, Terms{})
	same(t, r.message(removal.Seq).Event.Type, parley.EventUnpinned)
	same(t, r.amendment(third).Amended(bob), parley.Amended{Version: removal.Version})
	same(t, r.row().extended(), false)
}

func TestPinRefusals(t *testing.T) {
	r := newRig(t, parley.Group)
	seq := r.send(bob)
	r.expect(parley.NotMember, r.pin(parley.UserID{9}, seq))
	r.expect(parley.NotAllowed, r.pin(bob, seq))
	r.expect(parley.BadRequest, r.pin(ann, 1))
	r.expect(parley.BadRequest, r.annotate(ann, seq, parley.AnnotationPin, Terms{}, 2))
	r.expect(parley.BadRequest, r.annotate(ann, seq, parley.AnnotationThread, Terms{}, 1))
	r.expect(parley.BadRequest, r.annotate(ann, seq, 200, Terms{}, 1))
	r.do(KindControl, ControlChange(nil).WithPermission(parley.MayPin, parley.RoleMember).AppendTo(AppendActor(nil, r.id, ann)))
	for range parley.PinsMax {
		r.expect(parley.OK, r.pin(bob, r.send(bob)))
	}
	r.expect(parley.TooLarge, r.pin(bob, seq))
	r.do(KindFreeze, append(AppendActor(nil, r.id, ann), 1))
	r.expect(parley.Frozen, r.pin(ann, seq))
}

func TestPinChangesNothingForABlocker(t *testing.T) {
	r := newRig(t, parley.Direct)
	seq := r.send(ann)
	r.do(KindEdit, append(AppendTarget(nil, r.target(ann, seq)), "edited"...))
	r.block(bob, true)
	seen := func() parley.Amended {
		return r.amendment(seq).Until(r.row().Member(bob).Left(), bob, ann, true).Amended(bob)
	}
	before := seen()
	r.expect(parley.OK, r.pin(ann, seq))
	same(t, slices.ContainsFunc(r.told, func(t Told) bool { return slices.Contains(t.To, bob) }), false)
	same(t, seen(), before)
	same(t, r.pins(bob), nil)
	r.block(bob, false)
	same(t, r.pins(bob), []parley.Seq{seq})

	// An earlier pin stays on its message, because the end of a block would not bring it back to a device.
	r.block(bob, true)
	same(t, len(seen().Annotations), 1)
}

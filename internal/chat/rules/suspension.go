package rules

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// SuspensionReasonMax limits the reason for a suspension, in characters.
const SuspensionReasonMax = 1000

// SuspensionTerms are the end of a suspension and the reason for it. They are stored only if one is set.
//
//	until (8)  reason (long text)
type SuspensionTerms struct {
	Until  int64 // 0 for no end
	Reason string
}

// OrZero returns the terms, which are zero for nil.
func (t *SuspensionTerms) OrZero() SuspensionTerms {
	if t == nil {
		return SuspensionTerms{}
	}
	return *t
}

func (t *SuspensionTerms) appendTo(b []byte) []byte {
	if t.OrZero() == (SuspensionTerms{}) {
		return b
	}
	return AppendLongText(AppendU64(b, uint64(t.Until)), t.Reason)
}

func (d *Decoder) suspensionTerms() *SuspensionTerms {
	if len(d.Rest) == 0 {
		return nil
	}
	t := &SuspensionTerms{int64(d.U64()), d.LongText()}
	d.Bad = d.Bad || *t == SuspensionTerms{} || t.Until < 0 || len(t.Reason) > utf8.UTFMax*SuspensionReasonMax
	return t
}

// AppendSuspend appends the body of a suspend command. A reinstatement with terms ends only a suspension that has their end.
//
//	user (16)  on (1)  [terms]
func AppendSuspend(b []byte, u parley.UserID, on bool, terms SuspensionTerms) []byte {
	return terms.appendTo(append(append(b, u[:]...), flagIf(1, on)))
}

// SuspendedUntil returns the end of the suspension that an accepted suspend command begins, or 0.
func SuspendedUntil(body []byte) int64 {
	d := Decoder{Rest: body}
	if _, on := d.User(), d.U8(); on == 0 {
		return 0
	}
	return d.suspensionTerms().OrZero().Until
}

// suspend suspends or reinstates a user. It changes nothing else of theirs.
func (*Machine) suspend(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	u, on, terms := d.User(), d.U8(), d.suspensionTerms()
	switch {
	case !d.Whole() || on > 1 || (terms != nil && !enabled(tx, Version7)):
		return refuse(parley.BadRequest)
	case !known(tx, c, u) || retired(tx, u):
		return refuse(parley.UnknownUser)
	}
	slot := tx.Find(UserKey(u))
	before := slot.Row().(*User)
	if on == 0 && terms != nil {
		if terms.Until != before.Terms.OrZero().Until {
			return refuse(parley.TooLate)
		}
		terms = nil
	}
	if before.Suspended == (on == 1) && before.Terms.OrZero() == terms.OrZero() {
		return engine.Result{Repeat: true}
	}
	user := tx.Change(slot).(*User)
	user.Suspended, user.Terms = on == 1, terms
	return engine.Result{}
}

func suspensionChanged(x Change, a accepted) Change {
	x.Type, x.User = UserReinstated, parley.UserID(a.Body)
	if a.Body[16] == 1 {
		x.Type, x.value = UserSuspended, uint64(SuspendedUntil(a.Body))
	}
	return x
}

// Heirs returns the members other than one, in the order in which handOver prefers them. Apply cannot
// see who is suspended, because users are in other partitions, so the server chooses among these.
func (c Conversation) Heirs(except parley.UserID) []Member {
	var heirs []Member
	for i := range c.Members() {
		if m := c.Place(i); m.Role() != 0 && m.User() != except {
			heirs = append(heirs, m)
		}
	}
	slices.SortStableFunc(heirs, func(a, b Member) int {
		return cmp.Or(cmp.Compare(b.Role(), a.Role()), cmp.Compare(a.Newest().From, b.Newest().From))
	})
	return heirs
}

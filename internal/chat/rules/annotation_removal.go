package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// dropAnnotations cleans up after a message that is deleted, expired or purged. It returns the sets that outlast a deletion.
func (a *AmendedMessage) dropAnnotations(tx *engine.Tx, at *engine.Conversation, seq parley.Seq) (kept []annotationSet) {
	for _, s := range a.annotations {
		rule := annotationTypes[s.typ]
		if rule.survives {
			kept = append(kept, s)
		}
		if rule.listed > 0 {
			setListed(tx, at, s.typ, seq, false)
		}
		for _, v := range s.values {
			eraseEntry(tx, at.ID(), v.entry)
		}
	}
	return kept
}

// unannotate removes all personal values that a user, who is being erased, has on a message.
func (m *Machine) unannotate(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	t := d.Target()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	at, row := conversationIn(tx, c, t.Conversation)
	switch {
	case at == nil:
		return refuse(parley.NotMember)
	case row.Full():
		return refuse(parley.NotAllowed)
	case row.Held():
		return refuse(parley.Held)
	case t.Conversation.IsChannel():
		return unannotateInChannel(tx, &t, row.Version())
	}
	x := changeOf(tx, t.Conversation, t.Seq)
	if !x.AnnotatedBy(t.Actor) {
		return engine.Result{Repeat: true, Version: row.Version()}
	}
	row = tx.Alter(at)
	m.changed(tx, t.Conversation, row)
	row.setAmended(row.Version())
	var changed parley.AnnotationType
	for i := range x.annotations {
		if s := &x.annotations[i]; annotationTypes[s.typ].personal && s.find(t.Actor) >= 0 {
			eraseEntry(tx, t.Conversation, s.valueOf(t.Actor).entry)
			s.put(annotationValue{user: t.Actor})
			s.version, changed = row.Version(), s.typ
		}
	}
	x.store(tx, false)
	m.tellAnnotated(tx, &t, x.AmendedMessage, changed, row)
	return engine.Result{Version: row.Version()}
}

func unannotateInChannel(tx *engine.Tx, t *Target, version parley.Version) engine.Result {
	f := followingOf(tx, t.Conversation, t.Actor)
	onTarget := func(own OwnAnnotation) bool { return own.Seq == t.Seq }
	if !slices.ContainsFunc(f.Annotated, onTarget) {
		return engine.Result{Repeat: true, Version: version}
	}
	if x := changeOf(tx, t.Conversation, t.Seq); !x.gone(t.Seq) {
		for i := range x.annotations {
			s := &x.annotations[i]
			if value := f.valueOf(t.Seq, s.typ); value != "" {
				s.tally(value, -1)
				s.version = version + 1 // as in annotate
			}
		}
		x.store(tx, false)
	}
	f.Annotated = slices.DeleteFunc(f.Annotated, onTarget)
	f.store(tx)
	return engine.Result{Version: version}
}

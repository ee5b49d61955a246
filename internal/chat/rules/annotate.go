package rules

import (
	"crypto/sha256"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Annotate is the body of the commands annotate and encrypted-annotate. The zero actor is the backend.
//
//	target (65)  type (1)  options (1)  most (1)  anonymous (1)  closes (8)  value
type Annotate struct {
	Target
	Type  parley.AnnotationType
	Terms Terms
	Value []byte // empty to remove it; an MLS message in an encrypted-annotate
}

// Terms are what a message has fixed about its personal values. The proposer looks them up.
type Terms struct {
	Options   uint8 // how many bits of a value are counted
	Most      uint8 // how many of them one value may set
	Anonymous bool
	Closes    int64 // from this time on no value changes; 0 for never
}

const annotateHeaderSize = TargetSize + 4 + 8

// AppendTo appends the body of the command.
func (a *Annotate) AppendTo(b []byte) []byte {
	b = append(AppendTarget(b, &a.Target), byte(a.Type), a.Terms.Options, a.Terms.Most, byte(one(a.Terms.Anonymous)))
	return append(AppendU64(b, uint64(a.Terms.Closes)), a.Value...)
}

// AnnotateOf reads the body of either command. The value shares its memory.
func AnnotateOf(body []byte) (a Annotate, ok bool) {
	d := Decoder{Rest: body}
	a.Target, a.Type = d.Target(), parley.AnnotationType(d.U8())
	options, most, anonymous, closes := d.U8(), d.U8(), d.U8(), int64(d.U64())
	a.Terms, a.Value = Terms{options, most, anonymous == 1, closes}, d.Rest
	return a, !d.Bad && anonymous <= 1 && annotationTypes[a.Type] != nil
}

// annotating is an Annotate while it is applied.
type annotating struct {
	Annotate
	rule      *annotationType
	encrypted bool
	totals    bool // see raiseTotals

	at       *engine.Conversation
	message  change
	follower *following // the actor's, for a personal value in a channel
}

// annotate sets or removes one value.
func (m *Machine) annotate(tx *engine.Tx, c *engine.Command, _ Decoder) engine.Result {
	a, ok := AnnotateOf(c.Body)
	w := &annotating{Annotate: a, rule: annotationTypes[a.Type], encrypted: c.Kind == KindEncryptedAnnotate}
	if ok && a.raisesTotals() && enabled(tx, Version9) {
		return m.raiseTotals(tx, c, w)
	}
	if !ok || !enabled(tx, w.rule.since) || !w.valid() {
		return refuse(parley.BadRequest)
	}
	if code := w.authorize(tx, c, m.obeyed(tx)); code != parley.OK {
		return refuse(code)
	}
	row, set, now := Conversation(w.at.Row()), w.message.setOf(w.Type), w.storedValue()
	before := set.valueOf(w.Actor)
	if w.follower != nil {
		if w.Seq <= w.follower.annotationsSettled { // the value is forgotten, so a repeat cannot be recognised
			return refuse(parley.TooLate)
		}
		before.value = w.follower.valueOf(w.Seq, w.Type)
	}
	if before.value == now.value || (before.value != "" && w.rule.permanent) {
		return engine.Result{Repeat: true, Version: row.Version()}
	}
	if w.rule.isFinal([]byte(before.value)) {
		return refuse(parley.TooLate)
	}
	if code := w.checkChange(tx, set, before.value == ""); code != parley.OK {
		return refuse(code)
	}
	if set.count == 0 {
		set.flags, set.tallies = w.flags(), make([]uint32, w.Terms.Options)
	}
	if w.follower != nil {
		set.tally(before.value, -1)
		set.tally(now.value, 1)
		set.version = row.Version() + 1 // devices learn it with the next change
		w.follower.put(OwnAnnotation{w.Seq, w.Type, now.value})
		return m.countedInChannel(tx, c, &w.Target, &w.message, w.follower)
	}
	eraseEntry(tx, w.Conversation, before.entry)
	if w.encrypted {
		now.entry = appendEntry(tx, w.at)
	}
	set.put(now)
	return m.annotated(tx, c, w)
}

func (w *annotating) valid() bool {
	switch {
	case w.rule.accepts == nil, len(w.Value) == 0 && (w.rule.permanent || w.encrypted):
		return false
	case w.encrypted:
		return w.rule.secret && w.Terms == Terms{} && !w.Actor.IsZero() && !w.Conversation.IsChannel()
	}
	return w.rule.accepts(w.Terms, w.Value)
}

// authorize finds the rows, and returns OK if the actor may annotate the message.
func (w *annotating) authorize(tx *engine.Tx, c *engine.Command, s *Settings) parley.Code {
	at, row := conversationIn(tx, c, w.Conversation)
	if at == nil || HoldsCopies(w.Conversation) {
		return parley.NotMember
	}
	by := row.Member(w.Actor)
	if w.Conversation.IsChannel() {
		f := followingOf(tx, w.Conversation, w.Actor)
		if by.None() && f.Follows() {
			by = row.Following(w.Actor, &f.Follower)
		}
		if w.rule.personal {
			w.follower = f
		}
	}
	w.at, w.message = at, changeOf(tx, w.Conversation, w.Seq)
	switch {
	case by.None() && (!w.Actor.IsZero() || (w.rule.personal && !w.totals)):
		return parley.NotMember
	case w.Seq == 0 || w.Seq > at.Last() || !w.Kind.BySender() || (!by.None() && !by.BelongsAt(w.Seq) && !w.unlists()):
		return parley.BadRequest
	case w.message.gone(w.Seq) || w.Seq <= row.Floor():
		return parley.TooLate
	case row.Full():
		return parley.NotAllowed
	case by.None():
		return parley.OK
	case by.Flag(FlagBlocks), w.encrypted && !w.rule.personal && w.Actor != w.Author:
		return parley.NotAllowed
	case s.RefuseBlocked && by.IsBlocked():
		return parley.Blocked
	case by.Row.fields().has(fieldNewcomer):
		row = by.Row
	}
	return w.rule.refusal(row, &w.Annotate, by.Role(), tx.Time())
}

// unlists reports whether the command makes room in a list, which can be full of messages that the actor cannot read.
func (w *annotating) unlists() bool { return w.rule.listed > 0 && len(w.Value) == 0 }

func (w *annotating) storedValue() annotationValue {
	if w.encrypted {
		sum := sha256.Sum256(w.Value)
		return annotationValue{user: w.Actor, value: string(sum[:digestSize])}
	}
	return annotationValue{user: w.Actor, value: string(w.Value)}
}

// anonymous reports whether nobody may learn who the actor is.
func (a *Annotate) anonymous() bool {
	return a.Terms.Anonymous || (a.Conversation.IsChannel() && annotationTypes[a.Type].personal)
}

func (w *annotating) flags() uint8 {
	return flagIf(setAnonymous, w.anonymous()) | flagIf(setEncrypted, w.encrypted)
}

// checkChange returns OK if a value may change now. adds says that there was none.
func (w *annotating) checkChange(tx *engine.Tx, set *annotationSet, adds bool) parley.Code {
	row := Conversation(w.at.Row())
	needsEncryption := row.Encrypted() && w.rule.secret && w.rule.personal
	switch {
	case w.message.has(w.rule.endedBy), w.Terms.Closes != 0 && tx.Time() >= w.Terms.Closes,
		(w.encrypted || needsEncryption) && w.Seq < row.EncryptedSince():
		return parley.TooLate
	case needsEncryption && !w.encrypted:
		return parley.Encrypted
	case w.encrypted && !row.Encrypted(), set.count > 0 && (set.flags&^setRaised != w.flags() || len(set.tallies) != int(w.Terms.Options)):
		return parley.BadRequest
	case len(w.Value) > ReactionDataMax,
		adds && w.rule.listed > 0 && len(row.Listed(w.Type)) >= w.rule.listed,
		adds && w.rule.personal && w.message.list.annotationsSize() >= annotationsMax:
		return parley.TooLarge
	case w.encrypted:
		return row.Group().checkCiphertext(w.Conversation, w.Value)
	}
	return parley.OK
}

// annotated stores a changed set, and notifies the members.
func (m *Machine) annotated(tx *engine.Tx, c *engine.Command, w *annotating) engine.Result {
	if w.rule.listed > 0 {
		setListed(tx, w.at, w.Type, w.Seq, len(w.Value) > 0 && !w.rule.isFinal(w.Value))
	}
	row, system := Conversation(tx.Alter(w.at)), parley.Seq(0)
	if w.rule.outcomeOf(w.Value).system != 0 {
		system = tx.Link(w.at, row.Ordinal())
		row.setActive(tx.Time())
	}
	m.changed(tx, w.Conversation, row)
	row.setAmended(row.Version())
	w.message.setOf(w.Type).version, w.message.Kind = row.Version(), w.Kind
	w.message.store(tx, false)
	m.tellAnnotated(tx, &w.Target, w.message.AmendedMessage, w.Type, row)
	if system != 0 {
		m.tell(tx, Told{Conversation: w.Conversation, Seq: system, Ordinal: row.Ordinal(), Version: row.Version(), command: c}, row)
	}
	return engine.Result{Seq: system, Version: row.Version()}
}

// tellAnnotated delivers the message's new form. It never names the actor: only their own devices get a personal value.
func (m *Machine) tellAnnotated(tx *engine.Tx, t *Target, a *AmendedMessage, typ parley.AnnotationType, row Conversation) {
	if m.effects == nil || !tx.Live() {
		return
	}
	all := Told{Conversation: t.Conversation, Version: row.Version()}
	all.Amendment = &Amendment{Seq: t.Seq, Amended: a.Amended(parley.UserID{}), Kind: a.Kind, Annotated: typ, HasThread: a.HasThread()}
	if annotationTypes[typ].personal && !row.Member(t.Actor).None() {
		own := *all.Amendment
		own.Annotations, own.Own = a.shownAnnotations(t.Actor), true
		m.tell(tx, Told{Conversation: t.Conversation, Version: row.Version(), Amendment: &own, only: t.Actor}, row)
		all.except = t.Actor
	}
	m.tell(tx, all, row)
}

func showAnnotate(d Decoder) (parley.Event, bool) {
	seq := parley.Seq(d.U64())
	d.take(TargetSize - targetAuthorAt)
	rule := annotationTypes[parley.AnnotationType(d.U8())]
	d.take(annotateHeaderSize - TargetSize - 1)
	if d.Bad || rule == nil {
		return parley.Event{}, false
	}
	return parley.Event{Type: rule.outcomeOf(d.Rest).system, Seq: seq}, true
}

func annotationChanged(x Change, accepted accepted) Change {
	a, ok := AnnotateOf(accepted.Body)
	if !ok {
		return x
	}
	if a.Type == parley.AnnotationCall {
		return callChanged(x, &a, accepted)
	}
	rule := annotationTypes[a.Type]
	x.Type, x.Seq = rule.outcomeOf(a.Value).change, a.Seq
	if a.anonymous() || a.raisesTotals() {
		x.Actor = parley.UserID{}
	} else if rule.personal && accepted.Kind == KindAnnotate {
		x.annotation, x.hasAnnotation = string(a.Value), true
	}
	x.Blocked = !x.Actor.IsZero() && accepted.blocked(&x)
	return x
}

// AnnotationOf returns the personal value that a change reports, which is empty for a removal. It is not
// known if it is anonymous or encrypted.
func AnnotationOf(c *Change) (value []byte, known bool) { return []byte(c.annotation), c.hasAnnotation }

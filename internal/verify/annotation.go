package verify

import (
	"cmp"
	"crypto/sha256"
	"math/bits"
	"slices"

	"github.com/parleychat/parley"
)

// This file decodes and decides the commands of docs/internals/format/annotations.md.

const (
	annotationDataMax = 4096
	annotatedMax      = 200 // values in a follower's row
)

// annotationType is a row of the specification's table of types.
type annotationType struct {
	personal, secret, permanent bool
	listedMax                   int // above 0 if it is listed; a change of a pin is a system message
	endedBy                     parley.AnnotationType
	permission                  parley.Permission
	byAuthor                    bool // or by a moderator, whatever role the permission needs
	version7                    bool
}

// annotationTypes are those that an annotate command can write.
var annotationTypes = map[parley.AnnotationType]annotationType{
	parley.AnnotationPin:        {listedMax: 50, permission: parley.MayPin},
	parley.AnnotationVote:       {personal: true, secret: true, endedBy: parley.AnnotationPollClosed, permission: parley.MayReact},
	parley.AnnotationPollClosed: {secret: true, permanent: true, permission: parley.MayReact, byAuthor: true},
	parley.AnnotationCall:       {listedMax: 1, permission: parley.MayCall, version7: true},
	parley.AnnotationCallAnswer: {personal: true, permission: parley.MayRead, version7: true},
}

// annotationKey names a message's annotations of one type.
type annotationKey struct {
	seq  parley.Seq
	kind parley.AnnotationType
}

func (k annotationKey) compare(o annotationKey) int {
	return cmp.Or(cmp.Compare(k.seq, o.seq), cmp.Compare(k.kind, o.kind))
}

// annotationSet is their state. The personal values of a channel are with its followers, and only counted here.
type annotationSet struct {
	annotationShape
	count  int
	raised bool // the backend has added votes without values
	values map[parley.UserID]string
}

// annotationShape is what all values of a set have in common.
type annotationShape struct {
	anonymous, encrypted bool
	options              int
}

// ownAnnotations are those in a follower's row.
type ownAnnotations struct {
	settled parley.Seq
	values  map[annotationKey]string
}

type (
	annotate struct {
		Target
		kind      parley.AnnotationType
		terms     annotationTerms
		value     string // as it is stored
		encrypted bool
		data      ciphertext
	}
	annotationTerms struct{ options, most, anonymous, closes uint64 }

	unannotate struct{ Target }
)

func (f *fields) annotate(encrypted bool) *annotate {
	b := &annotate{Target: f.target(), kind: parley.AnnotationType(f.num(1)), encrypted: encrypted}
	b.terms = annotationTerms{f.num(1), f.num(1), f.num(1), f.num(8)}
	value := f.next(len(f.b))
	if encrypted && len(value) > 0 {
		sum := sha256.Sum256(value)
		b.data, value = readCiphertext(value), sum[:16]
	}
	b.value = string(value)
	return b
}

func (b *annotate) key() annotationKey { return annotationKey{b.Seq, b.kind} }

// byFollower reports whether the value belongs into the actor's follower row.
func (b *annotate) byFollower() bool {
	return b.Conversation.IsChannel() && annotationTypes[b.kind].personal
}

func (b *annotate) shape() annotationShape {
	return annotationShape{b.terms.anonymous == 1 || b.byFollower(), b.encrypted, int(b.terms.options)}
}

// chosen returns the options of a personal value as a bit mask.
func chosen(value string) uint64 { return (&fields{b: []byte(value)}).num(2) }

func validChoice(value string, options, most int) bool {
	mask := chosen(value)
	return len(value) == 2 && mask != 0 && mask>>options == 0 && bits.OnesCount64(mask) <= most
}

func (b *annotate) valid() bool {
	t, known := annotationTypes[b.kind]
	switch x := b.terms; {
	case !known, b.kind == parley.AnnotationCallAnswer && x != annotationTerms{options: 2, most: 1}:
		return false
	case b.encrypted:
		return x == annotationTerms{} && b.value != "" && t.secret && !b.Actor.IsZero() && !b.Conversation.IsChannel()
	case !t.personal:
		return x == annotationTerms{} && (validShared(b.kind, b.value) || (b.value == "" && b.kind == parley.AnnotationPin))
	case x.options < 2 || x.options > 12 || x.most < 1 || x.most > x.options || x.anonymous > 1:
		return false
	}
	return b.value == "" || validChoice(b.value, int(b.terms.options), int(b.terms.most))
}

func (b *annotate) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv, t := m.of(c, b.Conversation), annotationTypes[b.kind]
	switch {
	case !m.allows(c, rules6):
		return 0, parley.Unsupported
	case b.kind == parley.AnnotationVote && b.Actor.IsZero() && len(b.value) > 2 && m.allows(c, rules9):
		return 0, b.raiseTotals(m, c, conv)
	case !b.valid(), t.version7 && !m.allows(c, rules7):
		return 0, parley.BadRequest
	case !m.backendReaches(b.Conversation, conv):
		return 0, parley.NotMember
	}
	if code := b.refusal(m, c, conv); code != parley.OK {
		return 0, code
	}
	if w := conv.Followers[b.Actor]; w != nil && b.byFollower() && b.Seq <= w.annotated.settled {
		return 0, parley.TooLate
	}
	had := conv.annotationOf(b)
	if had == b.value || (had != "" && t.permanent) {
		return 0, parley.OK
	}
	if !m.past { // deletions, which make room for listings, are not known yet
		if code := b.conflict(c, conv, had); code != parley.OK {
			return 0, code
		}
		conv.storeAnnotation(b)
	}
	if t.listedMax == 0 {
		return 0, parley.OK
	}
	conv.listings = slices.DeleteFunc(conv.listings, func(k annotationKey) bool { return k == b.key() })
	if b.value != "" && !isFinal(b.kind, b.value) {
		conv.listings = slices.Insert(conv.listings, 0, b.key())
	}
	if b.kind != parley.AnnotationPin {
		return 0, parley.OK
	}
	return conv.system(c, b.Actor), parley.OK
}

// refusal returns OK if the actor may write the type on the target.
func (b *annotate) refusal(m *Model, c *Command, conv *Conversation) parley.Code {
	t, who := annotationTypes[b.kind], conv.member(b.Actor)
	removesListing := t.listedMax > 0 && b.value == ""
	switch {
	case who == nil && !conv.follows(b.Actor) && (t.personal || !b.Actor.IsZero()):
		return parley.NotMember
	case b.Seq == 0 || b.Seq > conv.last() || !b.Kind.BySender() || (who != nil && !removesListing && !m.mayHaveSeen(conv, who, b.Seq)):
		return parley.BadRequest
	case conv.IsGone(b.Seq) || b.Seq <= conv.floor():
		return parley.TooLate
	case b.Actor.IsZero():
		return parley.OK
	case who != nil && who.Blocked && !m.past, b.encrypted && !t.personal && b.Actor != b.Author:
		return parley.NotAllowed
	case m.obeyed(c.Partition).RefuseBlocked && conv.isBlocked():
		return parley.Blocked
	case !t.byAuthor:
		return m.refusal(c, conv, b.Actor, t.permission)
	}
	code := m.restriction(c, conv, b.Actor, t.permission)
	if code == parley.OK && b.Actor != b.Author && (who == nil || who.Role < m.least(c, conv, parley.MayDeleteAny)) {
		return parley.NotAllowed
	}
	return code
}

// mayHaveSeen is Member.sees, except for a stored command of a direct conversation, whose blocks are not stored.
func (m *Model) mayHaveSeen(conv *Conversation, who *Member, s parley.Seq) bool {
	return who.sees(s) || (m.past && conv.Kind == parley.Direct)
}

// conflict returns OK if the state of the conversation admits a changed value.
func (b *annotate) conflict(c *Command, conv *Conversation, had string) parley.Code {
	t, set := annotationTypes[b.kind], conv.annotations(b.key())
	mustEncrypt := conv.Encryption != nil && (b.encrypted || (t.personal && t.secret))
	switch {
	case conv.annotations(annotationKey{b.Seq, t.endedBy}).count > 0, isFinal(b.kind, had),
		b.terms.closes != 0 && int64(b.terms.closes) <= c.Time,
		mustEncrypt && !conv.isEncrypted(b.Seq):
		return parley.TooLate
	case mustEncrypt && !b.encrypted:
		return parley.Encrypted
	case b.encrypted && !mustEncrypt, set.count > 0 && set.annotationShape != b.shape():
		return parley.BadRequest
	case b.data.size > annotationDataMax,
		had == "" && t.listedMax > 0 && len(conv.listed(b.kind)) >= t.listedMax,
		had == "" && t.personal && conv.annotationBytes(b.Seq/amendedTogether) >= rowMax:
		return parley.TooLarge
	case b.encrypted:
		return conv.Encryption.checkEpoch(b.Conversation, b.data)
	}
	return parley.OK
}

// annotations returns a set, which is empty if there is none.
func (conv *Conversation) annotations(k annotationKey) annotationSet {
	if a := conv.Amendments[k.seq]; a != nil && a.sets[k.kind] != nil {
		return *a.sets[k.kind]
	}
	return annotationSet{}
}

// annotationSet returns a set to change it.
func (conv *Conversation) annotationSet(k annotationKey) *annotationSet {
	a := conv.amendment(k.seq)
	if a.sets[k.kind] == nil {
		put(&a.sets, k.kind, &annotationSet{})
	}
	return a.sets[k.kind]
}

// put sets a key of a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = value
}

// annotationOf returns the stored value that a command replaces.
func (conv *Conversation) annotationOf(b *annotate) string {
	values := conv.annotations(b.key()).values
	switch w := conv.Followers[b.Actor]; {
	case b.kind == parley.AnnotationPin && slices.Contains(conv.listings, b.key()):
		return "\x01"
	case b.byFollower() && w != nil:
		return w.annotated.values[b.key()]
	case annotationTypes[b.kind].personal:
		return values[b.Actor]
	}
	for _, shared := range values {
		return shared
	}
	return ""
}

func (conv *Conversation) listed(kind parley.AnnotationType) (list []parley.Seq) {
	for _, k := range conv.listings {
		if k.kind == kind {
			list = append(list, k.seq)
		}
	}
	return list
}

func (conv *Conversation) storeAnnotation(b *annotate) {
	set := conv.annotationSet(b.key())
	set.annotationShape = b.shape()
	if annotationTypes[b.kind].personal {
		conv.removeOwnAnnotation(b.Actor, b.key())
	} else {
		set.count, set.values = 0, nil
	}
	if b.value == "" {
		return
	}
	set.count++
	if b.encrypted {
		conv.Encryption.end.entries++
	}
	if b.byFollower() {
		conv.follower(b.Actor).annotated.add(b.key(), b.value)
	} else {
		put(&set.values, b.Actor, b.value)
	}
}

func (own *ownAnnotations) add(k annotationKey, value string) {
	put(&own.values, k, value)
	if len(own.values) <= annotatedMax {
		return
	}
	for other := range own.values {
		if other.compare(k) < 0 {
			k = other
		}
	}
	own.settled = k.seq
	delete(own.values, k)
}

func (conv *Conversation) removeOwnAnnotation(u parley.UserID, k annotationKey) {
	values := conv.annotations(k).values
	had := values[u]
	delete(values, u)
	if w := conv.Followers[u]; w != nil {
		had = w.annotated.values[k]
		delete(w.annotated.values, k)
	}
	if had != "" && !conv.IsGone(k.seq) {
		conv.annotationSet(k).count--
	}
}

func (b *unannotate) apply(m *Model, c *Command) (parley.Seq, parley.Code) {
	conv := m.of(c, b.Conversation)
	switch {
	case !m.allows(c, rules6):
		return 0, parley.Unsupported
	case conv == nil:
		return 0, parley.NotMember
	case conv.Controls.Hold:
		return 0, parley.Held
	}
	for kind, t := range annotationTypes {
		if t.personal {
			conv.removeOwnAnnotation(b.Actor, annotationKey{b.Seq, kind})
		}
	}
	return 0, parley.OK
}

// annotationBytes returns what the annotations of a block of messages take in its row.
func (conv *Conversation) annotationBytes(block parley.Seq) (n int) {
	for s := block * amendedTogether; s < (block+1)*amendedTogether; s++ {
		a := conv.Amendments[s]
		if a == nil || len(a.sets) == 0 {
			continue
		}
		n++
		for _, set := range a.sets {
			n += 1 + 1 + 5 + 4 + 1 + 4*set.options + 2
			for _, value := range set.values {
				n += 16 + 1 + len(value)
			}
			if set.encrypted {
				n += 5 * len(set.values)
			}
		}
	}
	return n
}

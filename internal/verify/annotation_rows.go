package verify

import (
	"fmt"
	"maps"
	"slices"

	"github.com/parleychat/parley"
)

// This file decodes the stored annotations, and checks them against the messages, the group log and each other.

// flagAnnotated says that an amendment ends with sets of annotations.
const flagAnnotated uint8 = 128

// storedSet is a set as a row has it.
type storedSet struct {
	annotationSet
	kind    parley.AnnotationType
	version uint64
	tallies []int
	entries map[parley.UserID]parley.Seq // in the group log
}

func (f *fields) annotationSets() (sets []storedSet) {
	for n := f.num(1); n > 0 && !f.short; n-- {
		kind, flags := parley.AnnotationType(f.num(1)), f.num(1)
		s := storedSet{kind: kind, version: f.num(5)}
		s.anonymous, s.encrypted, s.count, s.options = flags&1 != 0, flags&2 != 0, int(f.num(4)), int(f.num(1))
		s.raised = flags&4 != 0
		for range s.options {
			s.tallies = append(s.tallies, int(f.num(4)))
		}
		values := int(f.num(2))
		for range values {
			u := f.user()
			put(&s.values, u, f.text())
			if s.encrypted {
				put(&s.entries, u, parley.Seq(f.num(5)))
			}
		}
		f.require(flags < 8 && len(s.values) == values && (len(sets) == 0 || sets[len(sets)-1].kind < kind))
		sets = append(sets, s)
	}
	f.require(len(sets) > 0)
	return sets
}

// listings decodes field 7 of a conversation's row, which may be absent.
func (f *fields) listings(value []byte) (list []annotationKey) {
	r := &fields{b: value}
	for len(r.b) > 0 {
		list = append(list, annotationKey{kind: parley.AnnotationType(r.num(1)), seq: parley.Seq(r.num(5))})
	}
	f.require(!r.short && (value == nil || len(list) > 0))
	return list
}

// ownAnnotations decodes the end of a follower's row.
func (f *fields) ownAnnotations() ownAnnotations {
	own := ownAnnotations{settled: parley.Seq(f.num(5))}
	for before := (annotationKey{seq: own.settled}); len(f.b) > 0; {
		k := annotationKey{parley.Seq(f.num(5)), parley.AnnotationType(f.num(1))}
		put(&own.values, k, f.text())
		f.require(before.compare(k) < 0 && annotationTypes[k.kind].personal)
		before = k
	}
	f.require(len(own.values) <= annotatedMax && (len(own.values) > 0 || own.settled > 0))
	return own
}

// newestVersion returns the highest version of an amendment and its sets.
func (a *rowAmendment) newestVersion() uint64 {
	version := a.version
	for i := range a.sets {
		version = max(version, a.sets[i].version)
	}
	return version
}

// onlyMarksRoot reports whether nothing but a thread has made the amendment, which then has no kind.
func (a *rowAmendment) onlyMarksRoot() bool {
	return a.kind == 0 && a.version == 0 && len(a.sets) == 1 && a.sets[0].kind == parley.AnnotationThread
}

// takeSets checks a message's sets, apart from their totals, and copies them into the model.
func (j *judge) takeSets(s parley.Seq, sets []storedSet, entries []entry) {
	for i := range sets {
		set, k := &sets[i], annotationKey{s, sets[i].kind}
		if !j.validSet(s, set) || j.f.report.Model.recorded < rules6 {
			j.flaw("message %d has an invalid annotation of type %d", s, set.kind)
			continue
		}
		for u := range set.values {
			if annotationTypes[set.kind].personal && j.conv.Members[u] == nil {
				j.flaw("%v annotated message %d but was never a member", u, s)
			}
		}
		j.encryptedValues(s, set, entries)
		*j.conv.annotationSet(k) = set.annotationSet
		put(&j.tallies, k, set.tallies)
	}
}

func (j *judge) validSet(s parley.Seq, set *storedSet) bool {
	t, known := annotationTypes[set.kind]
	switch {
	case set.kind == parley.AnnotationThread:
		return set.annotationShape == annotationShape{} && len(set.values) == 0
	case !known, j.conv.IsGone(s), set.encrypted && !t.secret,
		set.raised && (set.kind != parley.AnnotationVote || j.f.report.Model.recorded < rules9):
		return false
	case t.personal && j.conv.Kind == parley.Channel:
		return set.anonymous && len(set.values) == 0
	case t.personal:
		return set.encrypted == (t.secret && j.conv.isEncrypted(s))
	}
	return len(set.values) == 1 || (len(set.values) == 0 && !t.permanent)
}

// encryptedValues checks that each value is its user's newest entry of that type in the group log.
func (j *judge) encryptedValues(s parley.Seq, set *storedSet, entries []entry) {
	newest := make(map[parley.UserID]entry)
	for _, x := range entries {
		if b, ok := x.Body.(*annotate); ok && b.kind == set.kind {
			newest[b.Actor] = x
		}
	}
	for u, number := range set.entries {
		if x, ok := newest[u]; !ok || x.number != number || x.Body.(*annotate).value != set.values[u] {
			j.flaw("the annotation of %v on message %d does not match the group log (entry %d, expected %d)", u, s, number, x.number)
		}
	}
}

// annotationTotals counts all values again. The model must have the followers.
func (j *judge) annotationTotals() {
	values, settled := make(map[annotationKey][]string), parley.Seq(0)
	for k := range j.tallies {
		values[k] = slices.Collect(maps.Values(j.conv.annotations(k).values))
	}
	for _, w := range j.conv.Followers {
		settled = max(settled, w.annotated.settled)
		for k, value := range w.annotated.values {
			if !j.conv.IsGone(k.seq) {
				values[k] = append(values[k], value)
			}
		}
	}
	for k, all := range values {
		set, personal := j.conv.annotations(k), annotationTypes[k.kind].personal
		tallies := make([]int, set.options)
		for _, value := range all {
			if !set.encrypted && ((personal && !validChoice(value, set.options, set.options)) || (!personal && !validShared(k.kind, value))) {
				j.flaw("message %d has the invalid value %x of annotation %d", k.seq, value, k.kind)
			}
			for option := range tallies {
				tallies[option] += int(chosen(value) >> option & 1)
			}
		}
		if set.raised && set.count >= len(all) && covers(j.tallies[k], tallies) {
			continue
		}
		if (k.seq > settled || !personal) && (set.count != len(all) || !slices.Equal(j.tallies[k], tallies)) {
			j.flaw("message %d has %d values of annotation %d with the tallies %v, but a recount gives %d and %v",
				k.seq, set.count, k.kind, j.tallies[k], len(all), tallies)
		}
	}
}

// listings checks that the system messages, the conversation's row and the sets agree on what is listed.
func (j *judge) listings() {
	conv := j.conv
	announced := slices.DeleteFunc(slices.Clone(conv.claims.listings), isCallListing) // a call has no system message
	j.same("listed annotations", fmt.Sprint(announced), fmt.Sprint(conv.listings))
	if slices.Equal(announced, conv.listings) {
		conv.listings = slices.Clone(conv.claims.listings)
	}
	for _, k := range slices.AppendSeq(slices.Clone(conv.listings), maps.Keys(j.tallies)) {
		listed, set := slices.Contains(conv.listings, k), conv.annotations(k).count > 0
		for _, value := range conv.annotations(k).values {
			set = set && !isFinal(k.kind, value)
		}
		if annotationTypes[k.kind].listedMax > 0 && listed != set {
			j.flaw("annotation %d of message %d has listed=%v, but set=%v", k.kind, k.seq, listed, set)
		}
	}
}

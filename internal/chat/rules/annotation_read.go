package rules

import (
	"math"
	"slices"

	"github.com/parleychat/parley"
)

// This file decides what a reader sees of a message's annotations.

// NewestVersion returns the version of the message's last change, including those of its annotations.
func (a *AmendedMessage) NewestVersion() parley.Version {
	newest := a.Version
	for i := range a.annotations {
		newest = max(newest, a.annotations[i].version)
	}
	return newest
}

func (a *AmendedMessage) shownAnnotations(reader parley.UserID) (list []parley.Annotation) {
	for i := range a.annotations {
		if s := &a.annotations[i]; s.count > 0 {
			list = append(list, s.shown(reader))
		}
	}
	return list
}

func (s *annotationSet) shown(reader parley.UserID) parley.Annotation {
	out, own := parley.Annotation{Type: s.typ}, s.valueOf(reader)
	if annotationTypes[s.typ].personal {
		out.Count = int(s.count)
	} else {
		out.By = own.user
	}
	if s.flags&setEncrypted != 0 {
		for _, v := range s.values {
			out.Encrypted = append(out.Encrypted, parley.EncryptedAnnotation{User: v.user, Digest: [digestSize]byte([]byte(v.value))})
		}
		return out
	}
	out.Value = append(out.Value, own.value...)
	for option, n := range s.tallies {
		out.Tallies = append(out.Tallies, parley.Tally{Count: int(n), Users: s.choosers(option, reactionUsersMax)})
	}
	return out
}

func (s *annotationSet) choosers(option, most int) (users []parley.UserID) {
	if s.flags&setAnonymous != 0 {
		return nil
	}
	for i := 0; i < len(s.values) && len(users) < most; i++ {
		if chooses(s.values[i].value, option) {
			users = append(users, s.values[i].user)
		}
	}
	return users
}

// Choosers returns all users whose value has an option, the oldest value first. It reports false if
// the values are anonymous or encrypted.
func (a *AmendedMessage) Choosers(t parley.AnnotationType, option int) (users []parley.UserID, ok bool) {
	i, found := a.findSet(t)
	switch {
	case !found || option < 0:
		return nil, true
	case a.annotations[i].flags&(setAnonymous|setEncrypted) != 0:
		return nil, false
	}
	return a.annotations[i].choosers(option, math.MaxInt), true
}

// AnnotatedBy reports whether a user has a personal value. In a channel, their Follower row says so instead.
func (a *AmendedMessage) AnnotatedBy(u parley.UserID) bool {
	return slices.ContainsFunc(a.annotations, func(s annotationSet) bool { return annotationTypes[s.typ].personal && s.find(u) >= 0 })
}

// HasEntry reports whether an entry of the group log is a current value.
func (a *AmendedMessage) HasEntry(entry parley.Seq) bool {
	return slices.ContainsFunc(a.annotations, func(s annotationSet) bool {
		return slices.ContainsFunc(s.values, func(v annotationValue) bool { return v.entry == entry })
	})
}

// Counted reports whether the message has reactions or annotations that are stored in Follower rows.
func (a *AmendedMessage) Counted() bool {
	return len(a.Counts) > 0 || slices.ContainsFunc(a.annotations, func(s annotationSet) bool { return int(s.count) > len(s.values) })
}

// Until returns what a former member or a blocker sees, whose view ended at a version, or nil for nothing.
// Of a part that has changed since, they see a deletion, and a blocker also what is their own.
// With CountMax it returns a.
func (a *AmendedMessage) Until(until parley.Version, reader, author parley.UserID, blocker bool) *AmendedMessage {
	if until == CountMax {
		return a
	}
	seen := AmendedMessage{Place: a.Place, Kind: a.Kind}
	if a.Version <= until || a.Flags&FlagDeleted != 0 {
		seen = *a
	} else if own := a.By(reader, author); blocker && own != nil {
		seen = *own
	}
	seen.annotations = nil
	for _, s := range a.annotations {
		switch t := annotationTypes[s.typ]; {
		case s.version <= until:
			seen.annotations = append(seen.annotations, s)
		case blocker && t.personal && s.find(reader) >= 0:
			own := annotationSet{typ: s.typ, flags: s.flags, version: until, tallies: make([]uint32, len(s.tallies))}
			own.put(s.valueOf(reader))
			seen.annotations = append(seen.annotations, own)
		}
	}
	if seen.NewestVersion() == 0 {
		return nil
	}
	return &seen
}

package export

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

// Mapping is a row of a user map.
type Mapping struct {
	Subject, Where string
	Problem        string // counts only if the row names a user, so that titles and totals are ignored
}

// UserMap has the subjects of tokens by MapKey.
type UserMap struct {
	Table[Mapping]
	Path   string
	Prefix string // of the subjects of bots and deactivated users that are not listed

	Lookup func(subject string) (name string, exists bool, err error) // asks the server; nil without one
}

// MapKey returns the key of a user's ID or email address.
func MapKey(user string) Key {
	if strings.Contains(user, "@") {
		user = strings.ToLower(user)
	}
	return KeyOf(user)
}

// row returns the row of an ID or address, or nil if it has none with a subject.
func (names *UserMap) row(user string) *Mapping {
	if to := names.Get(MapKey(user)); user != "" && to != nil && (to.Subject != "" || to.Problem != "") {
		return to
	}
	return nil
}

func (e *Export) prepareUsers(names *UserMap) {
	owners, taken := NewTable[string](e), e.findTaken(names)
	hasUnmapped := false
	for u := range e.Users.All(nil) {
		e.Report.Found(Counts{Users: 1})
		e.noteAccess(u)
		to := e.mapDeactivated(u, names, taken)
		if to == nil {
			to = new(e.mapUser(u, names))
		}
		switch other := owners.Get(KeyOf(to.Subject)); {
		case to.Problem != "":
			e.Invalid(to.Where, "the user %.60q (%.60q) %s", u.ID, u.Name, to.Problem)
			continue
		case to.Subject == "." || to.Subject == "..":
			e.Invalid(to.Where, "%q cannot name a user, because it cannot be part of a URL path; map them with --users", to.Subject)
		case !auth.ValidSubject(to.Subject):
			e.Invalid(to.Where, "%.60q cannot name a user: expected 1 to 128 bytes of plain UTF-8; map them with --users", to.Subject)
		case other != nil:
			e.Invalid(to.Where, "the users %.60q and %.60q both map to %q, and would read each other's messages", *other, u.ID, to.Subject)
		}
		owners.Set(KeyOf(to.Subject), &u.ID)
		if slices.Contains(e.Access.Erased, to.Subject) {
			e.leaveOut(u)
			continue
		}
		u.Subject = to.Subject
		u.Name = e.fitText(Users, u.Where, "name", oneLine(u.Name), nameMax)
		u.Picture = e.fitPicture(Users, u.Where, u.Picture)
		u.Metadata = e.fitObject(Users, u.Where, "metadata", u.Metadata, parley.MetadataMax)
		if u.Deactivated {
			e.Report.Change(Users, u.Where, "deactivated in the source: left out of groups and rooms, but not suspended")
		}
		u.Unmapped = names != nil && !u.Service && u.Subject == names.Prefix+u.ID && names.row(u.ID) == nil
		hasUnmapped = hasUnmapped || u.Unmapped
		e.SetUser(*u)
	}
	if !hasUnmapped {
		return
	}
	for to := range names.All(nil) {
		if to.Problem == "" && auth.ValidSubject(to.Subject) && owners.Get(KeyOf(to.Subject)) == nil {
			e.Unused = append(e.Unused, to.Subject)
		}
	}
}

const erasedUser = "names a user who was erased in Parley"

func (e *Export) leaveOut(u *User) {
	e.Report.Skip(Counts{Users: 1}, u.Where, "erased in Parley")
	e.erased[u.ID] = true
	e.Users.delete(KeyOf(u.ID))
	delete(e.cachedUsers, u.ID)
	e.fullMembers = slices.DeleteFunc(e.fullMembers, func(id string) bool { return id == u.ID })
}

func (e *Export) mapUser(u *User, names *UserMap) Mapping {
	if names == nil {
		return Mapping{Subject: u.ID, Where: u.Where}
	}
	to := names.row(u.ID)
	if to == nil && !u.Deactivated {
		to = names.row(u.Email)
	}
	switch {
	case to != nil:
		return *to
	case u.Outsider:
		e.Report.Change(Users, u.Where, "outside user who is not in the map: named "+names.Prefix+"ID")
		return Mapping{Subject: names.Prefix + u.ID, Where: u.Where}
	case u.Service || u.Deactivated:
		e.Report.Change(Users, u.Where, "bot or deactivated user who is not in the map: named "+names.Prefix+"ID")
		return Mapping{Subject: names.Prefix + u.ID, Where: u.Where}
	}
	const advice = "; add a row with their ID and the subject of their tokens; --write-users lists everyone"
	return Mapping{Where: u.Where, Problem: "has no subject in " + names.Path + advice}
}

// findTaken lists the IDs of the users who have a claim to each subject, by their own row or by that of their address.
func (e *Export) findTaken(names *UserMap) Table[string] {
	taken := NewTable[string](e)
	if names == nil {
		return taken
	}
	for u := range e.Users.All(nil) {
		for _, to := range []*Mapping{names.row(u.ID), names.row(u.Email)} {
			if to != nil {
				taken.Set(KeyOf(to.Subject).Text(u.ID), &u.ID)
			}
		}
	}
	return taken
}

// mapDeactivated returns the row of a deactivated user's address if they keep its subject, or nil. The address
// may have a new owner, who must not get their messages, so the server decides: they stay who an earlier run made them.
func (e *Export) mapDeactivated(u *User, names *UserMap, taken Table[string]) *Mapping {
	if names == nil || !u.Deactivated || names.row(u.ID) != nil {
		return nil
	}
	to := names.row(u.Email)
	if to == nil || to.Problem != "" {
		return nil
	}
	sameName := true
	if names.Lookup != nil {
		_, renamed, err := names.Lookup(names.Prefix + u.ID)
		name, known, err2 := names.Lookup(to.Subject)
		sameName = u.Name == "" || name == oneLine(u.Name) // an earlier run has stored their name
		if err := cmp.Or(err, err2); err != nil {
			e.cancel(fmt.Errorf("look up the user %.60q: %w", u.ID, err))
		}
		if renamed || !known {
			return nil
		}
	}
	for other := range taken.All(KeyOf(to.Subject)) {
		if *other == u.ID {
			continue
		} else if names.Lookup == nil {
			return nil
		}
		to.Problem = fmt.Sprintf("is deactivated, and Parley's user %q can be them or %.60q; add a row with the ID of each", to.Subject, *other)
	}
	if !sameName && to.Problem == "" {
		return nil
	}
	e.Report.Change(Users, u.Where, "deactivated, and keeps the subject of their email address: check that it has no new owner")
	return to
}

// requireUser returns the user whom a record names.
func (e *Export) requireUser(id, where string) *User {
	if u := e.User(id); u != nil {
		return u
	}
	e.Invalid(where, "the user %.60q is not among the export's users; add them there", id)
	u := &User{ID: id, Subject: id}
	e.cachedUsers[id] = u // to name them once
	return u
}

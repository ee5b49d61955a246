package export

import (
	"strings"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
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
}

// MapKey returns the key of a user's ID or email address.
func MapKey(user string) Key {
	if strings.Contains(user, "@") {
		user = strings.ToLower(user)
	}
	return KeyOf(user)
}

func (e *Export) prepareUsers(names *UserMap) {
	owners := NewTable[string](e)
	for u := range e.Users.All(nil) {
		e.Report.Found(Counts{Users: 1})
		to := e.mapUser(u, names)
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
		u.Subject = to.Subject
		u.Name = e.fitText(Users, u.Where, "name", oneLine(u.Name), nameMax)
		u.Picture = e.fitPicture(Users, u.Where, u.Picture)
		u.Metadata = e.fitObject(Users, u.Where, "metadata", u.Metadata, parley.MetadataMax)
		if u.Deactivated {
			e.Report.Change(Users, u.Where, "deactivated in the source: left out of groups and rooms, but not suspended")
		}
		e.SetUser(*u)
	}
}

func (e *Export) mapUser(u *User, names *UserMap) Mapping {
	if names == nil {
		return Mapping{Subject: u.ID, Where: u.Where}
	}
	to := names.Get(MapKey(u.ID))
	if to == nil && u.Email != "" && !u.Deactivated { // the address may have a new owner
		to = names.Get(MapKey(u.Email))
	}
	switch {
	case to != nil && (to.Subject != "" || to.Problem != ""):
		return *to
	case u.Service || u.Deactivated:
		e.Report.Change(Users, u.Where, "bot or deactivated user who is not in the map: named "+names.Prefix+"ID")
		return Mapping{Subject: names.Prefix + u.ID, Where: u.Where}
	}
	return Mapping{Where: u.Where, Problem: "has no subject in " + names.Path + "; add a row with their ID and the subject of their tokens"}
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

package chat

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/plain"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Profile is what a user shows of himself.
type Profile struct {
	Name    string // up to 100 characters; empty is none
	Picture string // a reference of up to 512 bytes, into which nothing looks
	// LastSeenTo is to whom he shows whether he is online, and when he was.
	LastSeenTo parley.Privacy
	// HideReads has nobody see in direct conversations what he has read, nor him what
	// they have.
	HideReads bool
	// Metadata is the backend's JSON object, or empty. It must not be shown to other users.
	Metadata string

	Service bool // the backend has marked the user as a service account
}

// UsersCanSetNames reports whether Options.BackendNames lets users set their own display names.
// SetProfile does not check that, because it also serves the backend.
func UsersCanSetNames(s *Service) bool { return !s.opts.BackendNames }

// ProfileChange says what becomes of a profile. Nil leaves a part as it is.
type ProfileChange struct {
	Name, Picture *string
	LastSeenTo    *parley.Privacy
	HideReads     *bool
	Metadata      *string // only for the backend; an empty text or object removes it
	Service       *bool   // only for the backend

	// NameIssued is when the token that Name comes from was issued, or zero. From rules version 7 on,
	// the whole change is ignored if a newer token has given the user a name.
	NameIssued time.Time
}

// Check returns the error with which SetProfile would reject the change.
func (c ProfileChange) Check(s *Service) error {
	if c.Name != nil {
		if err := s.checkChars("name", *c.Name, rules.NameMax); err != nil {
			return err
		}
	}
	if c.LastSeenTo != nil && *c.LastSeenTo > parley.Nobody {
		return fmt.Errorf("%w: last_seen_to has the unknown value %d", parley.BadRequest, *c.LastSeenTo)
	}
	if c.Metadata != nil {
		if err := s.checkMetadata(*c.Metadata); err != nil {
			return err
		}
	}
	if c.Picture != nil {
		return checkText("picture", *c.Picture, rules.PictureMax)
	}
	return nil
}

// Profile returns a user's profile, and whether the user exists. It waits only where Subject does.
func (s *Service) Profile(u parley.UserID) (p Profile, ok bool) {
	if s.foreign(u) {
		subject, p := s.Person(u)
		return p, subject != ""
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		if ok = v.Find(rules.UserKey(u)) != nil; !ok {
			return
		}
		if a := rules.AccountOf(v, u); a != nil {
			p = Profile{plain.Name(a.Name), a.Picture, a.Privacy, a.HideReads, a.Metadata, a.Service}
		}
	})
	return p, ok
}

// PictureRemoved reports whether a user of this shard had a picture and has none now.
// It assumes so if they had a name without a picture before rules version 6.
func (s *Service) PictureRemoved(u parley.UserID) (removed bool) {
	s.engine.View(s.place(u), func(v *engine.View) {
		if a := rules.AccountOf(v, u); a != nil {
			removed = a.PictureRemoved()
		}
	})
	return removed
}

// Person is how a user is known outside, and what he shows of himself: Subject and Profile
// in one look.
func (s *Service) Person(u parley.UserID) (subject string, p Profile) {
	if s.foreign(u) {
		s.shards.named(u)
		info := s.shards.peek(u)
		return info.Subject, info.Profile
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		slot := v.Find(rules.UserKey(u))
		if slot == nil {
			return
		}
		subject = slot.Row().(*rules.User).Subject
		if a := rules.AccountOf(v, u); a != nil {
			p = Profile{plain.Name(a.Name), a.Picture, a.Privacy, a.HideReads, a.Metadata, a.Service}
		}
	})
	return subject, p
}

// SetProfile changes what a user shows of himself, and returns all of it.
func (s *Service) SetProfile(ctx context.Context, by parley.Identity, to ProfileChange) (Profile, error) {
	var p Profile
	what := uint8(0)
	if to.Name != nil {
		what, p.Name = what|rules.ChangeName, plain.Name(*to.Name)
	}
	if to.Picture != nil {
		what, p.Picture = what|rules.ChangePicture, *to.Picture
	}
	if to.LastSeenTo != nil {
		what, p.LastSeenTo = what|rules.ChangePrivacy, *to.LastSeenTo
	}
	if to.HideReads != nil {
		what, p.HideReads = what|rules.ChangeHideReads, *to.HideReads
	}
	if to.Metadata != nil {
		if what |= rules.ChangeMetadata; *to.Metadata != "{}" {
			p.Metadata = *to.Metadata
		}
	}
	if to.Service != nil {
		what, p.Service = what|rules.ChangeService, *to.Service
	}
	if err := to.Check(s); err != nil {
		return Profile{}, err
	}
	if to.HideReads != nil && !p.HideReads {
		if err := s.concealAllReads(ctx, by); err != nil {
			return Profile{}, err
		}
	}
	if what != 0 {
		stored := rules.Account{Privacy: p.LastSeenTo, HideReads: p.HideReads, Name: p.Name, Picture: p.Picture, Metadata: p.Metadata, Service: p.Service}
		if to.NameIssued.Unix() > 0 {
			what, stored.NameIssued = what|rules.ChangeNameIssued, to.NameIssued.UnixMicro()
		}
		err := s.appendAccount(ctx, by, rules.KindProfile, rules.AppendProfile(nil, by.User, what, &stored))
		if err != nil {
			return Profile{}, err
		}
	}
	if err := DirectoryOf(s).LoadCurrent(ctx, by.User); err != nil {
		return Profile{}, err
	}
	now, _ := s.Profile(by.User)
	return now, nil
}

// sharedMax bounds the lines of a list that are looked through for a common one.
const sharedMax = 1000

// Share reports whether two users belong to a conversation together now, in which b has
// taken part (see SharesIn). Beside
// the direct one it looks through the list of the one who has fewer conversations,
// and no further than a thousand of them. It may wait for lists and rows.
func (s *Service) Share(ctx context.Context, a, b parley.Identity) (bool, error) {
	if a.Tenant != b.Tenant {
		return false, nil
	}
	if a.User == b.User {
		return true, nil
	}
	if ok, err := SharesIn(ctx, s, a, b.User, parley.DirectConversation(a.Tenant, a.User, b.User)); ok || err != nil && s.shards == nil {
		return ok, err
	} else if s.shards != nil { // one shard that says yes is enough
		failed := askPartitions(ctx, s, callShare, a.User, [2]parley.Identity{a, b}, func(shares bool) { ok = ok || shares })
		if ok {
			return true, nil
		}
		return false, cmp.Or(err, failed)
	}
	return s.shareHere(ctx, a, b)
}

// shareHere looks through the lists of this shard.
func (s *Service) shareHere(ctx context.Context, a, b parley.Identity) (bool, error) {
	common, err := s.engine.Common(ctx, a.User, b.User, sharedMax)
	if err != nil {
		return false, err
	}
	for _, c := range common {
		if ok, err := SharesIn(ctx, s, a, b.User, c); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

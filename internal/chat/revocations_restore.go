package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// RevokeAgain repeats revocations in a store that was restored to an earlier time. It takes the
// entries of this shard from that time on, in order. It returns how many those are, and describes
// the ones that it could not repeat although they may matter.
func RevokeAgain(ctx context.Context, s *Service, entries []revocation.Entry, since time.Time) (n int, lost []string, err error) {
	type subject struct {
		tenant parley.TenantID
		of     [16]byte
		kind   revocation.Kind
	}
	settings := make(map[revocation.Entry]*revocation.Entry) // the last entry, by entrySubject
	var own []*revocation.Entry
	last, members := make(map[subject]*revocation.Entry), make(map[subject][]*revocation.Entry)
	returned := make(map[[2][16]byte]int64) // the time of the last Rejoin, by conversation and user
	for i := range entries {
		e := &entries[i]
		p := s.engine.Partition(e.Tenant, e.Of)
		if e.OfUser() {
			p = s.place(e.Of)
		}
		if !s.owns(p) || e.At < since.UnixMicro() {
			continue
		}
		own, last[subject{e.Tenant, e.Of, e.Kind}] = append(own, e), e
		settings[entrySubject(*e)] = e
		if key := (subject{tenant: e.Tenant, of: e.Of}); e.OfMembership() {
			members[key] = append(members[key], e)
		}
		if e.Kind == revocation.Rejoin {
			returned[[2][16]byte{e.Of, e.Target}] = e.At
		}
	}
	r, closed := &repetition{s: s}, s.closings(ctx, own)
	if err := r.holdsFirst(ctx, own); err != nil {
		return 0, r.lost, err
	}
	for _, e := range own { // while the members who have set these still have their roles
		if !e.SetByMember() || e != settings[entrySubject(*e)] || last[subject{e.Tenant, e.Of, revocation.Deletion}] != nil {
			continue
		}
		if err := r.try(ctx, e, func() error { return s.tightenControl(ctx, e) }); err != nil {
			return 0, r.lost, err
		}
	}
	for _, e := range own { // before the bans, whose removals would choose other owners
		all := members[subject{tenant: e.Tenant, of: e.Of}]
		if len(all) == 0 || all[0] != e || last[subject{e.Tenant, e.Of, revocation.Deletion}] != nil {
			continue
		}
		if err := r.lowerMembers(ctx, all); err != nil {
			return 0, r.lost, err
		}
	}
	for _, e := range own {
		if e.Kind == revocation.Ban && e.Value != 0 && e.Value <= s.now().UnixMicro() {
			// It has lapsed, but may have replaced a longer ban. The removal has its own entry.
			e = &revocation.Entry{At: e.At, Tenant: e.Tenant, Kind: revocation.Unban, Of: e.Of, Target: e.Target}
		}
		switch {
		case e.Kind == revocation.Followers:
			continue
		case e.OfMembership(), e.SetByMember(), e.Kind == revocation.Hold:
		case !e.OfSetting():
			err = r.try(ctx, e, func() error { return s.revokeAgain(ctx, e, returned[[2][16]byte{e.Of, e.Target}] > e.At) })
		case e == settings[entrySubject(*e)]:
			err = r.try(ctx, e, func() error { return s.tighten(ctx, e) })
		}
		if err != nil {
			return n, r.lost, err
		}
		n++
	}
	for _, x := range closed {
		if err := r.removeDeparted(ctx, x); err != nil {
			return n, r.lost, err
		}
	}
	err = r.reportUndoneErasures(ctx, entries, since)
	return n, r.lost, err
}

// repetition is a RevokeAgain in progress.
type repetition struct {
	s    *Service
	lost []string
}

// holdsFirst repeats the last hold or release of each conversation among this shard's own entries.
func (r *repetition) holdsFirst(ctx context.Context, own []*revocation.Entry) error {
	var holds []revocation.Entry
	for _, e := range own {
		if e.Kind == revocation.Hold {
			holds = append(holds, *e)
		}
	}
	for _, e := range revocation.Holds(holds, true) {
		if err := r.try(ctx, &e, func() error { return r.s.holdAgain(ctx, &e) }); err != nil {
			return err
		}
	}
	return nil
}

// try repeats an entry with a function. It notes a refusal that may matter, and returns other errors.
func (r *repetition) try(ctx context.Context, e *revocation.Entry, repeat func() error) error {
	err := repeat()
	for errors.Is(err, parley.Overloaded) && ctx.Err() == nil { // heads wait for their flush
		time.Sleep(time.Millisecond)
		err = repeat()
	}
	code, refused := errors.AsType[parley.Code](err)
	switch {
	case err != nil && (!refused || code.Retry() || code == parley.DiskFull):
		return fmt.Errorf("repeat the %s: %w", e.Describe(), err)
	case err == nil || e.Kind == revocation.Unban || e.Kind == revocation.Unblock || e.Kind == revocation.Reinstatement:
	case code != parley.UnknownUser && code != parley.NotMember, e.Kind == revocation.Silence, e.SetByMember():
		r.lost = append(r.lost, fmt.Sprintf("%s: %v", e.Describe(), err))
	case e.Kind == revocation.Device || e.Kind == revocation.Ban || e.Kind == revocation.Block || e.Kind == revocation.Suspension,
		e.Kind == revocation.Hold:
		// The other kinds have nothing to undo.
		r.lost = append(r.lost, e.Describe()+": the user or conversation is newer than the restored data")
	}
	return nil
}

// revokeAgain repeats one entry. returned says that its Target has rejoined the conversation later.
func (s *Service) revokeAgain(ctx context.Context, e *revocation.Entry, returned bool) error {
	who, admin := parley.Identity{Tenant: e.Tenant, User: e.Of}, Admin{s, e.Tenant}
	var users []parley.UserID
	if e.OfUser() {
		users = append(users, e.Of)
	}
	if e.TargetsUser() {
		users = append(users, e.Target)
	}
	if err := DirectoryOf(s).Load(ctx, users...); err != nil {
		return err
	}
	for _, u := range users {
		if _, known := s.Subject(u); !known {
			return parley.UnknownUser
		}
	}
	switch e.Kind {
	case revocation.Suspension:
		return admin.suspendAgain(ctx, e)
	case revocation.Reinstatement:
		return admin.Suspend(ctx, e.Of, false)
	case revocation.Deletion:
		return s.appendTo(ctx, admin.Identity(), e.Of, rules.KindDeleteConversation, append(e.Of[:], e.Target[:8]...))
	case revocation.Device:
		return s.revokeDeviceAgain(ctx, who, e)
	case revocation.Logout:
		return KeysOf(s).Withdraw(ctx, who, e.Target)
	case revocation.Block, revocation.Unblock:
		return s.Block(ctx, who, e.Target, e.Kind == revocation.Block)
	case revocation.Ban:
		return admin.banAgain(ctx, e, returned)
	case revocation.Cleanup:
		return s.deleteRecentAgain(ctx, e)
	case revocation.Message:
		return s.deleteAgain(ctx, e)
	case revocation.Unban:
		return admin.setBan(ctx, e.Of, e.Target, false)
	default:
		return s.Uninvite(ctx, admin.Identity(), codeOf(e.Of, e.Target))
	}
}

// deleteAgain is revokeAgain for a message. Its timestamp tells it from one that has the same sequence in another history.
func (s *Service) deleteAgain(ctx context.Context, e *revocation.Entry) error {
	backend := parley.Identity{Tenant: e.Tenant}
	sees, err := s.operatorSight(ctx, e.Tenant, e.Of)
	if err != nil {
		return err
	}
	f, err := s.targetIn(ctx, backend, e.Of, &sees, e.Seq())
	if err == nil && f.target(backend.User).At == e.Value {
		err = s.deleteFound(ctx, backend, &f)
	}
	if errors.Is(err, parley.BadRequest) || errors.Is(err, parley.TooLate) { // it is newer than the restored data, or has expired
		return nil
	}
	return err
}

// banAgain is revokeAgain for a ban, which keeps its end. That of staff becomes the backend's if the restored roles do not allow it.
func (a Admin) banAgain(ctx context.Context, e *revocation.Entry, returned bool) (err error) {
	by, ban := parley.Identity{Tenant: e.Tenant, User: e.Token}, rules.Ban{Conversation: e.Of, User: e.Target, On: true, Until: e.Value}
	switch {
	case !by.User.IsZero() && a.Service.appendBan(ctx, by, ban) == nil:
	case e.Value == 0:
		err = a.setBan(ctx, e.Of, e.Target, true)
	default:
		err = a.setTimedBan(ctx, e.Of, e.Target, rules.TimeOf(e.Value))
	}
	switch {
	case e.Value != 0 && errors.Is(err, parley.BadRequest): // it has just lapsed
		return a.setBan(ctx, e.Of, e.Target, false)
	case err != nil:
		return err
	case returned: // lowerMembers has decided the membership
		return a.revokeInvitations(ctx, e.Of, e.Target)
	}
	return a.expel(ctx, e.Of, e.Target)
}

// revokeDeviceAgain first connects a device that the store does not list with its last token,
// because apply revokes only what is listed.
func (s *Service) revokeDeviceAgain(ctx context.Context, who parley.Identity, e *revocation.Entry) error {
	d := Device{ID: e.Target}
	if expires := rules.TimeOf(e.TokenExpires); expires.After(s.now()) && s.admit(who, &Device{Token: e.Token}) == nil {
		d.Token, d.TokenExpires = e.Token, expires
	}
	listed := false
	s.engine.View(s.place(who.User), func(v *engine.View) {
		a := rules.AccountOf(v, who.User)
		listed = a != nil && slices.ContainsFunc(a.Devices, func(x rules.AccountDevice) bool {
			return x.ID == d.ID && (d.TokenExpires.IsZero() || x.Token == d.Token)
		})
	})
	if !listed {
		if err := s.connect(ctx, who, &d); errors.Is(err, parley.Revoked) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return s.Revoke(ctx, who, d.ID)
}

package chat

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/directory"
)

// Directory finds users wherever their home shard is. Those of other shards are cached. A user
// is "cached" if their subject can be read from memory, and "current" if their profile, privacy
// settings and blocks can too. Users of this shard are always both, so with one shard no method
// waits. With several, only those that take a context do.
type Directory struct{ s *Service }

// DirectoryOf returns the directory of a service.
func DirectoryOf(s *Service) Directory { return Directory{s} }

// userEntry is what other shards cache of a user.
type userEntry struct {
	Retired bool
	Profile Profile
	Blocked []parley.UserID // in ascending order
	Revoked []Device        // with ID, Token and TokenExpires

	Suspended bool
}

type userRecord = directory.Record[userEntry]

// readRecord reads a user of this shard.
func (s *Service) readRecord(u parley.UserID) userRecord {
	r := userRecord{ID: u}
	s.engine.View(s.place(u), func(v *engine.View) {
		slot := v.Find(rules.UserKey(u))
		if slot == nil {
			return
		}
		row := slot.Row().(*rules.User)
		r.Name, r.Value.Retired = directory.Name{Tenant: row.Tenant, Subject: row.Subject}, row.Retired
		r.Value.Suspended = row.Suspended
		if a := rules.AccountOf(v, u); a != nil {
			r.Value.Profile, r.Value.Blocked = Profile{a.Name, a.Picture, a.Privacy, a.HideReads, a.Metadata, a.Service}, slices.Clone(a.Blocked)
			for _, d := range a.Revoked {
				r.Value.Revoked = append(r.Value.Revoked, Device{ID: d.ID, Token: d.Token, TokenExpires: rules.TimeOf(d.Expires)})
			}
		}
	})
	return r
}

// HomePartition returns the partition of the user with a subject, for a process without a store.
func HomePartition(tenant parley.TenantID, subject string, partitions int) parley.PartitionID {
	return shard.Partition(parley.DefaultTenant, rules.SubjectKey(tenant, subject).A, partitions)
}

// Home returns a user's partition.
func (d Directory) Home(u parley.UserID) parley.PartitionID { return d.s.place(u) }

// HomeOf returns the partition of the user with a subject, who need not exist.
func (d Directory) HomeOf(tenant parley.TenantID, subject string) parley.PartitionID {
	return d.s.place(rules.SubjectKey(tenant, subject).A)
}

// IsHome reports whether this shard is a user's home.
func (d Directory) IsHome(u parley.UserID) bool { return !d.s.foreign(u) }

// Cached reports whether Service.Subject, Person and Profile answer without waiting for the
// users, for the next 10 seconds at least. It starts to load those for whom they do not.
func (d Directory) Cached(users ...parley.UserID) bool {
	all := true
	for i := 0; d.s.shards != nil && i < len(users); i++ {
		if u := users[i]; d.s.foreign(u) && d.s.shards.cache.Peek(u) == nil {
			d.s.shards.cache.Get(u)
			all = false
		}
	}
	return all
}

// Current reports whether the users' profiles, privacy settings and blocks are known exactly.
// It starts to load those for whom they are not; until then privacy answers fail closed.
func (d Directory) Current(users ...parley.UserID) bool {
	all := true
	for i := 0; d.s.shards != nil && i < len(users); i++ {
		if d.s.foreign(users[i]) {
			_, current := d.s.shards.cache.Get(users[i])
			all = all && current
		}
	}
	return all
}

// Pin keeps a user cached and current until as many calls of Unpin. Without a subject the user
// is cached only once their home has answered.
func (d Directory) Pin(who parley.Identity, subject string) {
	if d.s.foreign(who.User) {
		d.s.shards.cache.Pin(who.User, directory.Name{Tenant: who.Tenant, Subject: subject})
	}
}

// Unpin undoes one Pin.
func (d Directory) Unpin(u parley.UserID) {
	if d.s.foreign(u) {
		d.s.shards.cache.Unpin(u)
	}
}

// Load makes users cached, and also current if their homes answer.
func (d Directory) Load(ctx context.Context, users ...parley.UserID) error {
	return d.load(ctx, users, true)
}

// LoadCurrent is Load that fails unless the users' homes answer or have granted a lease.
func (d Directory) LoadCurrent(ctx context.Context, users ...parley.UserID) error {
	return d.load(ctx, users, false)
}

func (d Directory) load(ctx context.Context, users []parley.UserID, lenient bool) error {
	if d.s.shards == nil {
		return nil
	}
	return d.s.shards.cache.Load(ctx, slices.DeleteFunc(slices.Clone(users), d.IsHome), lenient)
}

// UserInfo is a copy of what the directory knows of a user.
type UserInfo struct {
	ID      parley.UserID
	Tenant  parley.TenantID
	Subject string // empty if there is no such user
	Retired bool   // the user is being erased
	Profile Profile
	// Current is false if the user's home is unreachable. The profile then has the strictest
	// privacy settings, and HasBlocked is true for everybody.
	Current bool

	blocked []parley.UserID
}

// HasBlocked reports whether the user has blocked another.
func (u *UserInfo) HasBlocked(other parley.UserID) bool {
	_, has := slices.BinarySearchFunc(u.blocked, other, rules.CompareUsers)
	return has || !u.Current
}

func infoOf(r *userRecord, current bool) UserInfo {
	current = current || mutant.On(mutant.ShardPrivacyFailsOpen)
	info := UserInfo{r.ID, r.Name.Tenant, r.Name.Subject, r.Value.Retired, r.Value.Profile, current, r.Value.Blocked}
	if !current {
		info.Profile.LastSeenTo, info.Profile.HideReads = parley.Nobody, true
	}
	return info
}

// Get loads users and returns them in the same order.
func (d Directory) Get(ctx context.Context, users ...parley.UserID) ([]UserInfo, error) {
	if err := d.Load(ctx, users...); err != nil {
		return nil, err
	}
	list := make([]UserInfo, len(users))
	for i, u := range users {
		if !d.s.foreign(u) {
			r := d.s.readRecord(u)
			list[i] = infoOf(&r, true)
		} else if r, current := d.s.shards.cache.Get(u); r != nil {
			list[i] = infoOf(r, current)
		} else {
			return nil, errEvicted
		}
	}
	return list, nil
}

var errEvicted = fmt.Errorf("%w: a user left the cache during the request", parley.Unavailable)

// exact returns users with every change that was acknowledged before the call.
func (x *shards) exact(ctx context.Context, users ...parley.UserID) ([]*userRecord, error) {
	if err := DirectoryOf(x.service).LoadCurrent(ctx, users...); err != nil {
		return nil, err
	}
	list := make([]*userRecord, len(users))
	for i, u := range users {
		if !x.service.foreign(u) {
			list[i] = new(x.service.readRecord(u))
			continue
		}
		list[i] = x.cache.Peek(u)
		if list[i] == nil {
			return nil, errEvicted
		}
	}
	return list, nil
}

// peek returns a user of another shard without waiting.
func (x *shards) peek(u parley.UserID) UserInfo {
	r, current := x.cache.Get(u)
	if r == nil {
		r = &userRecord{ID: u}
	}
	return infoOf(r, current)
}

// named returns a user of another shard for a method that cannot return an error. It waits if
// the user is not cached.
func (x *shards) named(u parley.UserID) *userRecord {
	r := x.cache.Peek(u)
	if r == nil && x.cache.Load(x.life, []parley.UserID{u}, true) == nil {
		r = x.cache.Peek(u)
	}
	if r == nil {
		x.failures.Add(1)
		return &userRecord{ID: u}
	}
	return r
}

// Failures counts the lookups that failed inside Service.Subject, Person, Profile and User,
// which then answered as if there were no such user. A request during which it has risen must
// fail with parley.Unavailable, unless it had loaded its users.
func (d Directory) Failures() uint64 {
	if d.s.shards == nil {
		return 0
	}
	return d.s.shards.failures.Load()
}

// Find returns the users with the subjects, in the same order, and makes them cached. The ID is
// zero if there is no such user, or if they are being erased.
func (d Directory) Find(ctx context.Context, tenant parley.TenantID, subjects ...string) ([]parley.UserID, error) {
	return d.find(ctx, tenant, subjects, false)
}

func (d Directory) find(ctx context.Context, tenant parley.TenantID, subjects []string, retiredToo bool) ([]parley.UserID, error) {
	users := make([]parley.UserID, len(subjects))
	var names []directory.Name
	for i, subject := range subjects {
		if len(subject) > rules.SubjectMax {
			continue
		}
		if d.s.shards != nil && !d.s.owns(d.HomeOf(tenant, subject)) {
			names = append(names, directory.Name{Tenant: tenant, Subject: subject})
		} else if id, ok, retired := d.s.findUser(tenant, subject); ok && (!retired || retiredToo) {
			users[i] = id
		}
	}
	if len(names) == 0 {
		return users, nil
	}
	found, err := d.s.shards.cache.Find(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, subject := range subjects {
		if r := found[directory.Name{Tenant: tenant, Subject: subject}]; r != nil && (!r.Value.Retired || retiredToo) {
			users[i] = r.ID
		}
	}
	return users, nil
}

// UsersNow is Service.Users for callers that must not wait. If it reports false, call that.
func (d Directory) UsersNow(tenant parley.TenantID, subjects []string) (users []parley.UserID, ok bool) {
	if len(subjects) > usersMax {
		return nil, false
	}
	users = make([]parley.UserID, len(subjects))
	for i, subject := range subjects {
		retired := false
		if d.s.shards == nil || d.s.owns(d.HomeOf(tenant, subject)) {
			users[i], ok, retired = d.s.findUser(tenant, subject)
		} else if r := d.s.shards.cache.Named(directory.Name{Tenant: tenant, Subject: subject}); r != nil {
			users[i], ok, retired = r.ID, d.Current(r.ID), r.Value.Retired
		} else {
			ok = false
		}
		if !ok || retired {
			return nil, false
		}
	}
	return users, true
}

// OnChange has f called after a pinned user of another shard has changed: their profile,
// privacy settings, blocks or revoked devices, or they were erased. f runs on a goroutine of its
// own and may wait. Changes in quick succession may be reported as one.
func (d Directory) OnChange(f func(u parley.UserID, before, now Profile)) {
	if d.s.shards != nil {
		d.s.shards.onChange.Store(&f)
	}
}

// Named appends the users whom a message names.
func Named(users []parley.UserID, m *parley.Message) []parley.UserID {
	users = append(append(users, m.From), m.Mentions...)
	if m.Event != nil {
		users = append(users, m.Event.Users...)
	}
	return namedInAmended(users, &m.Amended)
}

func namedInReactions(users []parley.UserID, reactions []parley.Reaction) []parley.UserID {
	for i := range reactions {
		users = append(users, reactions[i].Users...)
	}
	return users
}

// loadNamed loads the users that named appends for the items of a result.
func loadNamed[T any](ctx context.Context, s *Service, items []T, named func([]parley.UserID, *T) []parley.UserID) error {
	if s.shards == nil {
		return nil
	}
	var users []parley.UserID
	for i := range items {
		users = named(users, &items[i])
	}
	return DirectoryOf(s).Load(ctx, users...)
}

func namedInAmendment(users []parley.UserID, a *Amendment) []parley.UserID {
	return namedInAmended(users, &a.Amended)
}

func namedMember(users []parley.UserID, m *Member) []parley.UserID { return append(users, m.User) }

// loadPeers loads the users whose names and privacy settings some states need. A user's own
// settings fail closed if they cannot be loaded.
func (s *Service) loadPeers(ctx context.Context, by parley.Identity, states ...State) error {
	if s.shards == nil {
		return nil
	}
	var peers []parley.UserID
	for i := range states {
		if states[i].Kind == parley.Direct {
			peers = append(peers, states[i].Peer.User)
		}
	}
	if len(peers) == 0 {
		return nil
	}
	err := DirectoryOf(s).Load(ctx, append(peers, by.User)...)
	if err != nil && DirectoryOf(s).Cached(peers...) {
		return nil
	}
	return err
}

package chat

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/invariant"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Login is what a user's device is given at the handshake.
type Login struct {
	parley.Identity
	// Stream is a fresh outbox. A device that has kept one goes on with that.
	Stream      parley.StreamID
	Incarnation parley.Incarnation
}

// place is the partition of a user's rows, by the A of either key.
func (s *Service) place(a [16]byte) parley.PartitionID {
	return s.engine.Partition(parley.DefaultTenant, a)
}

// Login finds the user of a token's subject, or makes one at the first login,
// and writes down that one of his devices has come; only where the disk is nearly
// full, a user who is known comes in without. It is parley.Revoked where he has
// shut the device out, or the token that it comes with. When ctx ends first, the
// device may still be written down: the Identity says whose, to say that it is gone.
func (s *Service) Login(ctx context.Context, tenant parley.TenantID, subject string, d Device) (Login, error) {
	if p := DirectoryOf(s).HomeOf(tenant, subject); !s.owns(p) {
		return Login{}, fmt.Errorf("%w: the user's home is partition %d", engine.ErrForeign, p)
	}
	who, err := s.identify(ctx, tenant, subject)
	if err != nil {
		return Login{}, err
	}
	if err := s.checkSuspension(who.User); err != nil {
		return Login{Identity: who}, cmp.Or(s.admit(who, &d), err)
	}
	if err := s.connect(ctx, who, &d); err != nil {
		return Login{Identity: who}, err
	}
	return Login{
		Identity: who,
		Stream:   s.NewStream(), Incarnation: s.engine.Incarnation(),
	}, nil
}

// Enter is Login for who comes without a session: no device is written down. It is
// parley.Revoked where the user has shut out the token, of which it is given the
// beginning of the SHA-256; see Device.
func (s *Service) Enter(ctx context.Context, tenant parley.TenantID, subject string, token [16]byte) (parley.Identity, error) {
	who, err := s.identify(ctx, tenant, subject)
	if err != nil {
		return who, err
	}
	if s.foreign(who.User) {
		if token == [16]byte{} { // nothing to check, so the home may be down
			return who, nil
		}
		return who, s.shards.admits(ctx, who.User, &Device{Token: token})
	}
	if token == [16]byte{} { // the backend can act for a suspended user
		return who, nil
	}
	return who, cmp.Or(s.admit(who, &Device{Token: token}), s.checkSuspension(who.User))
}

// identify finds the user of a subject, or makes one.
func (s *Service) identify(ctx context.Context, tenant parley.TenantID, subject string) (parley.Identity, error) {
	if subject == "" || len(subject) > rules.SubjectMax || !utf8.ValidString(subject) {
		return parley.Identity{}, fmt.Errorf("%w: invalid subject (%d bytes): it is empty, too long or not valid UTF-8", parley.BadRequest, len(subject))
	}
	p := DirectoryOf(s).HomeOf(tenant, subject)
	if !s.owns(p) {
		return s.shards.identify(ctx, p, subjectRequest{tenant, subject})
	}
	id, ok, retired := s.findUser(tenant, subject)
	if retired {
		return parley.Identity{}, fmt.Errorf("%w: the user is being erased", parley.Revoked)
	}
	if !ok {
		fresh := s.drawUser(p)
		if s.shards != nil {
			if err := s.shards.startPartitions(ctx, fresh); err != nil {
				return parley.Identity{}, err
			}
		}
		if err := s.append(ctx, p, tenant, rules.KindUser, rules.AppendUser(nil, fresh, subject)); err != nil {
			return parley.Identity{}, err
		}
		if id, ok = s.User(tenant, subject); !ok {
			return parley.Identity{}, parley.Unavailable
		}
		if s.shards != nil && id != fresh { // another login was first
			_ = s.shards.dropPartitions(ctx, fresh) // otherwise it only takes space
		}
	}
	return parley.Identity{Tenant: tenant, User: id}, nil
}

// identify finds or makes a user whose home is the owner of another partition, and caches them.
func (x *shards) identify(ctx context.Context, home parley.PartitionID, q subjectRequest) (who parley.Identity, err error) {
	d := DirectoryOf(x.service)
	found, err := d.Find(ctx, q.Tenant, q.Subject)
	switch {
	case err != nil:
		return who, err
	case !found[0].IsZero():
		return parley.Identity{Tenant: q.Tenant, User: found[0]}, nil
	}
	if who, err = callIdentify.Call(ctx, x.peers, home, q); err != nil {
		return who, err
	}
	return who, d.Load(ctx, who.User)
}

// drawUser draws an id in a partition. It takes as many draws as there are
// partitions, a tenth of a microsecond each.
func (s *Service) drawUser(p parley.PartitionID) parley.UserID {
	var id [16]byte // escapes to the heap, so all draws share it
	for {
		if s.drawUUID(&id); s.place(id) == p {
			return id
		}
	}
}

// User finds a user by token subject. It does not find a user who is being erased.
// It may wait for another shard; see Directory.Failures.
func (s *Service) User(tenant parley.TenantID, text string) (id parley.UserID, ok bool) {
	if s.shards != nil {
		found, err := DirectoryOf(s).Find(s.shards.life, tenant, text)
		if err != nil {
			s.shards.failures.Add(1)
			return id, false
		}
		return found[0], !found[0].IsZero()
	}
	id, ok, retired := s.findUser(tenant, text)
	return id, ok && !retired
}

func (s *Service) isRetired(u parley.UserID) (retired bool) {
	if s.foreign(u) {
		return s.shards.peek(u).Retired
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		slot := v.Find(rules.UserKey(u))
		retired = slot != nil && slot.Row().(*rules.User).Retired
	})
	return retired
}

func (s *Service) findUser(tenant parley.TenantID, text string) (id parley.UserID, ok, retired bool) {
	key := rules.SubjectKey(tenant, text)
	s.engine.View(s.place(key.A), func(v *engine.View) {
		slot := v.Find(key)
		if slot == nil {
			return
		}
		found := slot.Row().(*rules.Subject).ID
		if back := v.Find(rules.UserKey(found)); back != nil {
			u := back.Row().(*rules.User)
			id, ok = found, u.Subject == text && u.Tenant == tenant
			retired = ok && u.Retired
		}
	})
	return id, ok, retired
}

// Users finds users by their subjects, in the same order. The error matches
// parley.UnknownUser and names the first who never logged in. It may wait for other shards.
func (s *Service) Users(tenant parley.TenantID, subjects []string) ([]parley.UserID, error) {
	if len(subjects) > usersMax {
		return nil, fmt.Errorf("%w: %d users in one request, the limit is %d", parley.GroupFull, len(subjects), usersMax)
	}
	users, err := DirectoryOf(s).Find(s.life, tenant, subjects...)
	if err != nil {
		return nil, err
	}
	for i, subject := range subjects {
		if users[i].IsZero() {
			return nil, fmt.Errorf("%w: %q", parley.UnknownUser, subject[:min(len(subject), rules.SubjectMax)])
		}
	}
	return users, nil
}

// Subject is how a user is known outside: the subject of his token. It is
// called for every message that is delivered, and allocates nothing. It waits for a user of
// another shard who is not cached; see Directory.
func (s *Service) Subject(u parley.UserID) (text string, ok bool) {
	if s.foreign(u) {
		r := s.shards.named(u)
		return r.Name.Subject, r.Exists()
	}
	s.engine.View(s.place(u), func(v *engine.View) {
		if slot := v.Find(rules.UserKey(u)); slot != nil {
			text, ok = slot.Row().(*rules.User).Subject, true
		}
	})
	return text, ok
}

func (s *Service) randomUUID() (id [16]byte) {
	s.drawUUID(&id)
	return id
}

func (s *Service) drawUUID(id *[16]byte) {
	s.drawBytes(id[:])
	id[6] = id[6]&0x0f | 0x40
	id[8] = id[8]&0x3f | 0x80
}

// NewStream gives out an outbox: its birth, so that a forgotten stream is known
// for an old one, and 32 random bits.
func (s *Service) NewStream() parley.StreamID {
	var b [4]byte
	s.drawBytes(b[:])
	return parley.StreamID(uint64(uint32(s.steadyNow().Unix()))<<32 | uint64(binary.LittleEndian.Uint32(b[:])))
}

// drawBytes fills b with random bytes.
func (s *Service) drawBytes(b []byte) {
	if _, err := io.ReadFull(s.random, b); err != nil {
		invariant.Violated("cannot generate an ID: Options.Random failed: %v", err)
	}
}

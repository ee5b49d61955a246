package chat

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// controlEntries returns the entries for an accepted command that has set controls. They name the member who has
// set them, because no admin could lift a freeze or a silence that was repeated as the backend's.
func controlEntries(c *engine.Command) (entries []revocation.Entry) {
	if c.Kind != rules.KindFreeze && c.Kind != rules.KindSilence && c.Kind != rules.KindControl {
		return nil
	}
	d := rules.Decoder{Rest: c.Body}
	id, actor := d.Conversation(), d.User()
	add := func(kind revocation.Kind, target [16]byte, value int64) {
		entries = append(entries, revocation.Entry{Tenant: c.Tenant, Kind: kind, Of: id, Target: target, Token: actor, Value: value})
	}
	switch c.Kind {
	case rules.KindFreeze:
		add(revocation.Freeze, [16]byte{}, int64(d.U8()))
	case rules.KindSilence:
		add(revocation.Silence, d.User(), int64(d.U64()))
	default:
		if on, set := rules.PublicOf(c.Body); set { // it decides who can read, so the backend repeats an owner's too
			entries = append(entries, revocation.Entry{Tenant: c.Tenant, Kind: revocation.Public, Of: id, Value: int64(one(on))})
		}
		maxLength, joinedBefore := rules.LimitChangeOf(c.Body)
		if maxLength != nil {
			add(revocation.MaxLength, [16]byte{}, int64(*maxLength))
		}
		if joinedBefore != nil {
			add(revocation.Newcomers, [16]byte{}, rules.Micros(*joinedBefore))
		}
		locked, slowMode, permissions := rules.ControlChangeOf(c.Body)
		if !actor.IsZero() { // only the backend can keep anyone from leaving
			delete(permissions, parley.MayLeave)
		}
		if locked != nil {
			add(revocation.Lock, [16]byte{}, int64(one(*locked)))
		}
		if slowMode != nil {
			add(revocation.SlowMode, [16]byte{}, int64(*slowMode/time.Second))
		}
		for _, p := range slices.Sorted(maps.Keys(permissions)) {
			add(revocation.Permission, [16]byte{byte(p)}, int64(permissions[p]))
		}
	}
	return entries
}

// tightenControl is tighten for an entry of controlEntries.
func (s *Service) tightenControl(ctx context.Context, e *revocation.Entry) error {
	var change ControlChange
	stricter, now := e.Value != 0, s.now().UnixMicro()
	err := s.lookRow(ctx, e.Tenant, e.Of, func(row rules.Conversation, _ parley.Seq) {
		has, same := row.Controls(), false
		switch e.Kind {
		case revocation.Silence:
			until := row.SilencedUntil(e.Target, now)
			stricter, same = e.Value > now && e.Value >= until, e.Value == until
		case revocation.Permission:
			p, role := parley.Permission(e.Target[0]), parley.Role(e.Value)
			change.Permissions = map[parley.Permission]parley.Role{p: role}
			stricter = rules.CanOverride(row.Kind(), p, role) && !row.Relaxes(p, role)
			same = stricter && has.Permissions[p] == role
		case revocation.SlowMode:
			change.SlowMode = new(time.Duration(e.Value) * time.Second)
			stricter = *change.SlowMode > row.SlowMode()
		case revocation.Public:
			change.Public, stricter = new(false), e.Value == 0 && row.Public()
		case revocation.MaxLength:
			change.MaxLength = new(int(e.Value))
			stricter = stricter && (has.MaxLength == 0 || *change.MaxLength < has.MaxLength)
		case revocation.Newcomers:
			change.JoinedBefore = new(rules.TimeOf(e.Value))
			stricter = stricter && (has.JoinedBefore.IsZero() || change.JoinedBefore.Before(has.JoinedBefore))
		case revocation.Lock:
			change.Locked = new(true)
		default:
			change.Frozen, same = new(true), has.Frozen
		}
		if same && e.SetByMember() { // the backend's is still stricter, because no admin can lift it
			stricter = false
		}
	})
	if errors.Is(err, parley.NotMember) { // the conversation is newer than the restored data
		return nil
	}
	if err != nil || !stricter {
		return err
	}
	by := parley.Identity{Tenant: e.Tenant, User: e.Token}
	if e.Kind == revocation.Silence {
		return s.Silence(ctx, by, e.Of, e.Target, rules.TimeOf(e.Value))
	}
	return s.Control(ctx, by, e.Of, change)
}

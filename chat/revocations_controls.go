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
	"github.com/parleychat/parley/internal/rules"
)

// controlEntries returns the entries for an accepted command by which the backend has set controls. Those of admins
// have none: a restore acts as the backend, whose freeze or silence no admin could lift.
func controlEntries(c *engine.Command) (entries []revocation.Entry) {
	if c.Kind != rules.KindFreeze && c.Kind != rules.KindSilence && c.Kind != rules.KindControl {
		return nil
	}
	d := rules.Decoder{Rest: c.Body}
	id, actor := d.Conversation(), d.User()
	add := func(kind revocation.Kind, target [16]byte, value int64) {
		entries = append(entries, revocation.Entry{Tenant: c.Tenant, Kind: kind, Of: id, Target: target, Value: value})
	}
	if c.Kind == rules.KindControl {
		if on, set := rules.PublicOf(c.Body); set { // also by an owner, because it decides who can read
			add(revocation.Public, [16]byte{}, int64(one(on)))
		}
	}
	switch {
	case !actor.IsZero():
	case c.Kind == rules.KindFreeze:
		add(revocation.Freeze, [16]byte{}, int64(d.U8()))
	case c.Kind == rules.KindSilence:
		add(revocation.Silence, d.User(), int64(d.U64()))
	default:
		locked, slowMode, permissions := rules.ControlChangeOf(c.Body)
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
		switch e.Kind {
		case revocation.Silence:
			stricter = e.Value > now && e.Value >= row.SilencedUntil(e.Target, now)
		case revocation.Permission:
			p, role := parley.Permission(e.Target[0]), parley.Role(e.Value)
			change.Permissions = map[parley.Permission]parley.Role{p: role}
			stricter = rules.CanOverride(row.Kind(), p, role) && !row.Relaxes(p, role)
		case revocation.SlowMode:
			change.SlowMode = new(time.Duration(e.Value) * time.Second)
			stricter = *change.SlowMode > row.SlowMode()
		case revocation.Public:
			change.Public, stricter = new(false), e.Value == 0 && row.Public()
		case revocation.Lock:
			change.Locked = new(true)
		default:
			change.Frozen = new(true)
		}
	})
	if errors.Is(err, parley.NotMember) { // the conversation is newer than the restored data
		return nil
	}
	if err != nil || !stricter {
		return err
	}
	version := rules.Version6
	if e.Kind == revocation.Permission && parley.Permission(e.Target[0]) > parley.MayPin {
		version = rules.Version7
	}
	if err := RaiseRules(ctx, s, version); err != nil { // the backup may precede an upgrade
		return err
	}
	backend := parley.Identity{Tenant: e.Tenant}
	if e.Kind == revocation.Silence {
		return s.Silence(ctx, backend, e.Of, e.Target, rules.TimeOf(e.Value))
	}
	return s.Control(ctx, backend, e.Of, change)
}

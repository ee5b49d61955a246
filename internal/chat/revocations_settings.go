package chat

import (
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// tighten repeats the last entry about a setting, in the parts that are stricter than the restored setting.
func (s *Service) tighten(ctx context.Context, e *revocation.Entry) error {
	if e.Kind == revocation.Privacy {
		return s.tightenPrivacy(ctx, e)
	}
	if e.OfControl() {
		return s.tightenControl(ctx, e)
	}
	var policy parley.Policy
	var timer int64
	if err := s.lookRow(ctx, e.Tenant, e.Of, func(row rules.Conversation, _ parley.Seq) {
		policy, timer = row.Policy(), int64(row.Timer())
	}); err != nil {
		return err
	}
	backend := parley.Identity{Tenant: e.Tenant}
	switch later := parley.Policy(e.Value); {
	case e.Kind == revocation.Policy: // AdminsSend forbids, and the others allow
		return s.Govern(ctx, backend, e.Of, policy&later|(policy|later)&parley.AdminsSend)
	case e.Kind == revocation.Timer && e.Value != 0 && (timer == 0 || e.Value < timer):
		return s.repeatTimer(ctx, e)
	case e.Kind == revocation.Encryption: // Options.Encrypt has allowed it once
		return s.appendTo(ctx, backend, e.Of, rules.KindEncrypt, rules.AppendActor(nil, e.Of, backend.User))
	}
	return nil
}

// repeatTimer sets a timer in the name of the user who chose it, so that EndUserTimers does not take it for the backend's.
// The backend sets it if that user has no right to in the restored state.
func (s *Service) repeatTimer(ctx context.Context, e *revocation.Entry) error {
	timer := time.Duration(e.Value) * time.Second
	if by := (parley.Identity{Tenant: e.Tenant, User: e.Token}); !by.User.IsZero() {
		if s.opts.BackendDeletes || s.SetTimer(ctx, by, e.Of, timer) == nil {
			return nil
		}
	}
	return s.SetTimer(ctx, parley.Identity{Tenant: e.Tenant}, e.Of, timer)
}

func (s *Service) tightenPrivacy(ctx context.Context, e *revocation.Entry) error {
	p, known := s.Profile(e.Of)
	if !known {
		return parley.UnknownUser
	}
	var change ProfileChange
	lastSeenTo, hideReads := e.Privacy()
	audiences := []parley.Privacy{parley.Everybody, parley.Shared, parley.Nobody}
	if slices.Index(audiences, lastSeenTo) > slices.Index(audiences, p.LastSeenTo) {
		change.LastSeenTo = &lastSeenTo
	}
	if hideReads && !p.HideReads {
		change.HideReads = &hideReads
	}
	_, err := s.SetProfile(ctx, parley.Identity{Tenant: e.Tenant, User: e.Of}, change)
	return err
}

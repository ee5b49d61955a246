package chat

import (
	"context"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Settings are the Options that are stored in the log and that a cluster's operator can change.
type Settings struct {
	EditWindow, DeleteWindow, Retention time.Duration
	RefuseBlocked                       bool
}

// Rounded returns the settings as the log stores them: in whole seconds, and with a
// retention of at least TimerMin.
func (s Settings) Rounded() Settings {
	var stored rules.Settings
	s.store(&stored, 0)
	return exportSettings(stored)
}

// SettingsOf returns the settings in the log, as far as this replica has applied it.
func SettingsOf(s *Service) Settings { return exportSettings(s.obeyed()) }

// BodyMaxOf returns the limit on message bodies that the log had when the Service was made.
func BodyMaxOf(s *Service) int { return s.bodyMax }

// ChangeSettings logs new settings in a replicated store. A Service reads them when Lead
// makes it, so stop using the current one first, and call Lead again afterwards.
func ChangeSettings(ctx context.Context, s *Service, to Settings) error {
	want := s.obeyed()
	to.store(&want, want.Surveyed)
	return s.propose(ctx, want)
}

func exportSettings(s rules.Settings) Settings {
	duration := func(seconds uint32) time.Duration { return time.Duration(seconds) * time.Second }
	return Settings{duration(s.EditWindow), duration(s.DeleteWindow), duration(s.Retention), s.RefuseBlocked}
}

// store writes the values into a settings row. The conversations were last surveyed for the given retention.
func (to Settings) store(s *rules.Settings, surveyed uint32) {
	s.EditWindow, s.DeleteWindow, s.RefuseBlocked = seconds(to.EditWindow), seconds(to.DeleteWindow), to.RefuseBlocked
	s.Retention = seconds(to.Retention)
	if s.Retention != 0 {
		s.Retention = max(s.Retention, uint32(TimerMin/time.Second))
	}
	s.Surveyed = surveyed
	if s.IsSurveyed() {
		s.Surveyed = s.Retention // none was planned for later
	}
}

// Enabled reports whether the log has the outbox on.
func (o Outbox) Enabled() (on bool) {
	o.Service.engine.View(o.Service.own().From, func(v *engine.View) { on = rules.IsEmitting(v.Find(rules.EmittingKey)) })
	return on
}

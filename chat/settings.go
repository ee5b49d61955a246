package chat

import (
	"context"
	"time"

	"github.com/parleychat/parley/engine"
)

// Settings are the Options that are stored in the log and that a cluster's operator can change.
type Settings struct {
	EditWindow, DeleteWindow, Retention time.Duration
	RefuseBlocked                       bool
}

// Rounded returns the settings as the log stores them: in whole seconds, and with a
// retention of at least TimerMin.
func (s Settings) Rounded() Settings {
	var stored settings
	stored.change(s, 0)
	return stored.exported()
}

// SettingsOf returns the settings in the log, as far as this replica has applied it.
func SettingsOf(s *Service) Settings {
	now := s.obeyed()
	return now.exported()
}

// BodyMaxOf returns the limit on message bodies that the log had when the Service was made.
func BodyMaxOf(s *Service) int { return s.bodyMax }

// ChangeSettings logs new settings in a replicated store. A Service reads them when Lead
// makes it, so stop using the current one first, and call Lead again afterwards.
func ChangeSettings(ctx context.Context, s *Service, to Settings) error {
	want := s.obeyed()
	want.change(to, want.surveyed)
	return s.propose(ctx, want)
}

func (s *settings) exported() Settings {
	duration := func(seconds uint32) time.Duration { return time.Duration(seconds) * time.Second }
	return Settings{duration(s.editWindow), duration(s.deleteWindow), duration(s.retention), s.refuseBlocked}
}

// change takes new values. The conversations were last surveyed for the given retention.
func (s *settings) change(to Settings, surveyed uint32) {
	s.editWindow, s.deleteWindow, s.refuseBlocked = seconds(to.EditWindow), seconds(to.DeleteWindow), to.RefuseBlocked
	if s.retention = seconds(to.Retention); s.retention != 0 {
		s.retention = max(s.retention, uint32(TimerMin/time.Second))
	}
	if s.surveyed = surveyed; s.isSurveyed() {
		s.surveyed = s.retention // none was planned for later
	}
}

// Enabled reports whether the log has the outbox on.
func (o Outbox) Enabled() (on bool) {
	o.Service.engine.View(o.Service.own().From, func(v *engine.View) { on = isOn(v.Find(emittingKey)) })
	return on
}

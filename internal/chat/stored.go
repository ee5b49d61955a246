package chat

import (
	"slices"

	"github.com/parleychat/parley/engine"
)

// The functions of this file are for tools that open a store with engine.Open and a Machine,
// which unlike Open proposes no settings.

// StoredSettings returns the settings in a store's log.
func StoredSettings(e *engine.Engine) Settings { return SettingsOf(&Service{engine: e}) }

// RecordRules calls engine.RequireRules with the highest version that a partition has.
func RecordRules(e *engine.Engine) error {
	return engine.RequireRules(e, slices.Max((&Service{engine: e}).readRules()))
}

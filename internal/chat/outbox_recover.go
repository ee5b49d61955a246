package chat

import (
	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// EpochCommands returns the command that begins the Epoch of another incarnation in a replica. There is
// none if the outbox was never on, or if its state is a replicated value, which Lead renews.
func EpochCommands(e *engine.Engine, to parley.Incarnation) (cmds []engine.Command) {
	p := e.Partition(parley.DefaultTenant, rules.OutboxKey.A)
	if !engine.Owned(e).Has(p) {
		return nil
	}
	e.View(p, func(v *engine.View) {
		if v.Find(rules.OutboxKey) != nil {
			body := append(rules.AppendU64(nil, uint64(to)), 0)
			cmds = []engine.Command{{Partition: p, Kind: rules.KindEpoch, Version: rules.CommandVersion, Body: body}}
		}
	})
	return cmds
}

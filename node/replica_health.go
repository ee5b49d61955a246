package node

import (
	"slices"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/readiness"
	"github.com/parleychat/parley/internal/cluster/settings"
	"github.com/parleychat/parley/internal/shard"
)

func (r *Replica) newWatcher() *readiness.Watcher {
	c := &r.config
	flags := chat.Settings{
		EditWindow: c.Chat.EditWindow, DeleteWindow: c.Chat.DeleteWindow, Retention: c.Chat.Retention, RefuseBlocked: c.Chat.RefuseBlocked,
	}
	return readiness.NewWatcher(readiness.Options{
		Host: r.host, Stores: &r.replicas,
		Ready:    func() bool { return r.health().Status != "unready" },
		Settings: func(logged chat.Settings) { settings.Warn(c.Logger, flags, logged) },
		Disk: func(h engine.Health) (faults []readiness.Reason) {
			for _, d := range diskReasons(h, c.SlowSync) {
				faults = append(faults, readiness.Reason{Code: d.Code, Message: d.Message, Unready: d.unready})
			}
			return faults
		},
	})
}

// health says why a node is not ready. It is public, so it names no cluster address.
func (r *Replica) health() health {
	if r.stopping.Load() {
		return because(reason{"stopping", "the node is shutting down", true})
	}
	var own, others []reason
	if why := r.backups.gate.Reason(); why != "" {
		own = append(own, reason{"restoring", why, true})
	}
	members, placed := r.host.Members(), r.host.Placed()
	for _, m := range members {
		state, faults := r.watcher.Reasons(m, placed)
		own, others = appendReasons(own, state), appendReasons(others, faults)
	}
	if len(members) == 0 && (!r.secrets.InUse() || r.host.Status(shard.Meta).Cluster == 0) {
		own = append(own, reason{"joining", "the node is joining the cluster", true})
	}
	others = append(others, misconfigured(r.breaches())...)
	others = append(others, r.layoutReasons()...)
	others = append(others, r.stores.room.reasons()...)
	others = append(others, r.unreachable().reasons()...)
	others = append(others, r.outages.ofBackend().reasons()...)
	others = append(others, backupReasons(r.backupFailure(), r.backups.keeper.Lapse(), r.revocations.Lapse())...)
	others = append(others, r.clockStats().reasons(r.timestampsAhead())...)
	return because(slices.Concat(own, r.gateway.healthWith(r.overload()).Reasons, r.stores.stats().reasons(), others)...)
}

func appendReasons(to []reason, more []readiness.Reason) []reason {
	for _, r := range more {
		to = append(to, reason{r.Code, r.Message, r.Unready})
	}
	return to
}

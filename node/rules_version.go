package node

import (
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// rulesVersionOf returns the rules version that a store has applied. All its partitions get a version in one batch.
func rulesVersionOf(s *chat.Service) (version int) {
	e := s.Engine()
	e.View(engine.Owned(e).From, func(v *engine.View) { version = int(rules.VersionOf(v.Find(rules.VersionKey))) })
	return version
}

// rulesVersion returns the lowest version of the node's replicas, or 0 if it has none.
func (r *Replica) rulesVersion() (lowest int) {
	for _, store := range r.replicas.All() {
		store.Use(func(s *chat.Service) {
			if version := rulesVersionOf(s); lowest == 0 || version < lowest {
				lowest = version
			}
		})
	}
	return lowest
}

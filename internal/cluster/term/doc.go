// Package term keeps a node's open stores, and runs a leader's layers for each raft term in which the
// node leads one of their shards. The node supplies the layers.
//
//	store := stores.Add(id, service)                  // in member.Options.Open
//	term.New(store, raft, options).Run(layers, serve) // in member.Options.Lead
//
// The layers read the settings and the shard's range when they start, so a change of either is logged
// between two runs of them (Term.PauseFor). Requests wait meanwhile. The layers of a term have stopped
// before Run returns, and so before its store is closed.
package term

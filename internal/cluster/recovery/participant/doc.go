// Package participant is a running node's part in "parley cluster recover", and in a change of its address.
// Package coordinator has the command's side, which plans and gives the orders.
//
//	options.Recovery = participant.Store{Data: data, Backups: location}
//	participant.Leader{Serving: serving, KeysChanged: api.KeysChanged}.Serve(mux)
//
// Store prepares a surviving copy of a shard, or restores one from a backup. Leader gives the shard the
// cluster's new incarnation, and repeats the erasures and revocations that it may have lost. Until that
// has finished, the shard serves no clients.
package participant

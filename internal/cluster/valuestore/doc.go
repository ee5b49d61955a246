// Package valuestore keeps the state that a standalone server has in files beside its store (API keys,
// erasures, revocations, attachment records and secrets) in a cluster's replicated values.
//
//	table := valuestore.NewTable(e, term) // the values.Table of a leader
//	defer table.Close()
//
// Import turns the files into values when a cluster is founded, and Export turns values into files for a
// backup. Import deletes nothing: Adopt does, once the replicated store has opened.
package valuestore

// Package datadir reads and writes the marker files of a data directory, on which the server, backup,
// restore and conversion must agree. Package member has the layout of the replicas in it.
//
//	if datadir.HasRestoredShards(data) {
//		return datadir.RestoredShardsError(data)
//	}
package datadir

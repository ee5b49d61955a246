// Package shipping keeps a backup location current between backups.
//
//	log := shipping.NewLog(location, stores, logger)
//	log.Run(ctx, 0)
//
// A node with a backup location uploads the logs of the shards that it leads (Log); package shardlog has
// their format. Erasures and revocations are uploaded also without a log, so that a restore does not undo
// them: by the node on which the last backup was made (UploadRevocations), or by a tool (SendRevocations).
package shipping

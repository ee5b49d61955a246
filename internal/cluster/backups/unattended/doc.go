// Package unattended makes backups and restores part of a server, for operators who have no shell beside it.
//
//	start := &unattended.Start{Config: c, Data: data, Logger: logger}
//	err := start.Standalone(ctx, rules) // if start.StandaloneDue()
//	server, err := unattended.StartServer(c, data, files, damaged, 0, logger) // once the store is open
//
// Before a new store is made, Config decides whether to restore one instead (first_start.go). A cluster asks
// that only when all its nodes are empty (Gate). Afterwards a Keeper makes and prunes backups, and a Server
// also ships the log of a standalone store. Create is what "parley backup create" does too.
//
// Invariants:
//
//   - A directory that has a store is never restored into, and its server starts whatever the location does.
//   - A location whose latest backup belongs to another store, or that is ahead of this one, is only read.
//   - The schedule has no state but the location.
package unattended

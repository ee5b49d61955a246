// Package tenants lists and counts the users and conversations of the tenants that share one shard.
//
//	x := tenants.NewIndex(engine, machine, 0)
//	defer x.Close()
//	users, err := x.Users(tenant, parley.UserID{}, 100)
//
// Rows are stored by ID, so a scan passes those of all tenants. The Index has the IDs of each partition sorted by tenant.
// It is in memory only, and a listing builds the partitions that it reaches. See docs/internals/decisions/0121.
//
// Invariants:
//
//   - A listing includes every creation that was acknowledged before it.
//   - The order is that of a scan, by partition and ID, so a cursor works with and without the index.
//   - The index only proposes IDs. Each is checked against its row, and no text is kept.
//   - There is no goroutine, and apply does nothing until the first listing.
package tenants

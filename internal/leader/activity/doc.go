// Package activity lists a tenant's conversations by member, kind, metadata and last sender, most
// recently active first. It serves the application's backend, on one shard.
//
//	x := activity.New(engine, machine, 0)
//	defer x.Close()
//	page, err := x.Find(ctx, &activity.Query{Metadata: []string{"status:open"}, Limit: 100})
//
// The index is in memory only. The first query builds it from the stored rows, and each later one
// first reads the conversations that apply has reported since. See docs/internals/decisions/0048.
//
// Invariants:
//
//   - A query sees every change that was acknowledged before it.
//   - The index only proposes conversations. Each is checked against its row before it is returned.
//   - The index holds IDs, times and keyed hashes, but no text.
//   - Only queries do work: there is no goroutine, and apply does nothing until the first query.
package activity

// Package search finds messages by scanning history. There is no index; docs/features/search.md has the design.
//
//	page, err := search.Messages(ctx, service, search.Query{By: who, Text: "lunch"})
//
// Invariants:
//
//   - Messages are read through chat.Scan, so a search shows only what history shows.
//   - A request does a limited amount of work, and advances its cursor unless it fails.
//   - A cursor names a partition and no shard, so it survives a split.
//   - No error and no log line contains the query.
package search

// Package search finds messages by scanning history. There is no index; docs/features/search.md has the design.
//
//	page, err := search.Messages(ctx, service, search.Query{By: who, Text: "lunch"})
//
// A search of all of a user's conversations merges them by time (sorted.go). A search of one conversation or of a whole
// tenant reads one conversation after another (scan.go), and so does one whose cursor is from such a scan.
//
// Invariants:
//
//   - Messages are read through chat.Scan, so a search shows only what history shows.
//   - A request does a limited amount of work, and makes progress unless it fails.
//   - A cursor names no shard, so it survives a split. Losing a cached queue costs time, and no hits.
//   - No error and no log line contains the query.
package search

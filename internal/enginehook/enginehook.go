// Package enginehook gives this module access to parts of package engine that are not in its public API.
// Package engine sets the variables when it is initialised.
package enginehook

// SetConversations is a func(*engine.Batch, []parley.ConversationID). It gives a batch the ID that Machine.Conversation
// would return for each of its commands, so that Append need not ask. The IDs apply until they are set again.
// Append then also loads rows from the page cache itself, so its caller must be free to wait for the disk.
var SetConversations any

// ReadCut is a func(vfs.FS, string) (Cut, error). It reads a closed standalone store with any machine.
var ReadCut any

// Embed is a func(*engine.Options). It marks a store as part of a program that may run only briefly: Open and Close
// finish merges, and few of them wait during a peak.
var Embed any

// EmbedLog is a func(*wal.Options), which package wal sets. It marks the log of such a store.
var EmbedLog any

// FreeRowMemory is a func(*engine.Engine) int64. It returns the unused bytes of Options.RowMemory, which can be negative.
var FreeRowMemory any

// Cut is a store's checkpoint.
type Cut struct {
	Record   uint64
	Time     int64    // in microseconds
	Unlisted []string // segments that the catalogue does not have
}

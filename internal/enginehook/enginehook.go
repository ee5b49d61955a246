// Package enginehook gives this module access to parts of package engine that are not in its public API.
// Package engine sets the variables when it is initialised.
package enginehook

// SetConversations is a func(*engine.Batch, []parley.ConversationID). It gives a batch the ID that Machine.Conversation
// would return for each of its commands, so that Append need not ask. The IDs apply until they are set again.
var SetConversations any

// ReadCut is a func(vfs.FS, string) (wal.LSN, int64, error). It returns the checkpoint of a closed standalone store with any
// machine, and its time in microseconds.
var ReadCut any

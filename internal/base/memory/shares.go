// Package memory has the limits that follow the memory of a server, and a budget that queues use to keep to theirs.
package memory

// Ample is the memory from which no limit is lowered. A machine with 4 GiB reports somewhat less than that.
const Ample = 3584 << 20

// Share is a limit that follows the server's memory. Its sizes are in MiB.
type Share struct {
	divisor, least, usual int
	after                 int // memory that is set aside first
}

// The limits. docs/reference/server.md has the same table.
var (
	Rows            = Share{divisor: 4, least: 16, usual: 1024, after: 256} // fragmentation can double it
	BlockCache      = Share{divisor: 32, least: 16, usual: 64}
	ListIndex       = Share{divisor: 8, least: 16, usual: 512}
	SendBuffers     = Share{divisor: 16, least: 16, usual: 256}
	PartialMessages = Share{divisor: 64, least: 8, usual: 64}
	RequestBodies   = Share{divisor: 64, least: 4, usual: 512} // of the REST API, for users and for API keys each
	Responses       = Share{divisor: 32, least: 8, usual: 512} // of the REST API, that users have not received yet
	WaitingSends    = Share{divisor: 64, least: 4, usual: 512} // for the moderation hook or for attachments
	QueuedRequests  = Share{divisor: 64, least: 4, usual: 128} // that wait for a worker
	ParkedRequests  = Share{divisor: 32, least: 8, usual: 128} // that have given up their worker to wait
	StreamedText    = Share{divisor: 32, least: 8, usual: 128}
	LinkPushes      = Share{divisor: 32, least: 16, usual: 64}
	LinkReplies     = Share{divisor: 8, least: 32, usual: 256}
	LinkRequests    = Share{divisor: 32, least: 16, usual: 64} // that a cluster's gateway keeps until they are answered
)

// Head is the share of each of so many heads (memtables). A smaller one would also lower the maximum size of a batch.
func Head(heads int) Share { return Share{divisor: 8 * heads, least: 16, usual: 64} }

// Of returns the limit in bytes for a server with so many bytes of memory, or 0 if that is unknown.
func (s Share) Of(memory int) int {
	if memory <= 0 || memory >= Ample {
		return s.usual << 20
	}
	return min(max((memory>>20-s.after)/s.divisor, s.least), s.usual) << 20
}

// HTTPConnections returns the limit on a process's connections that are not sessions. Each can hold about 128 KiB with the kernel's part.
func HTTPConnections(memory int) int {
	const each, least, usual = 1 << 20, 256, 2048
	if memory <= 0 {
		return usual
	}
	return min(max(memory/each, least), usual)
}

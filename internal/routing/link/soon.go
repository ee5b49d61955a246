package link

import (
	"slices"
	"time"

	"github.com/parleychat/parley/wire"
)

// markDelay is how long delivered and read marks may wait at a cluster's gateway. They then
// share the write, the log entry and the syncs of the next other request to their shard.
const markDelay = 5 * time.Millisecond

func onlyMarks(requests []*wire.Request) bool {
	return !slices.ContainsFunc(requests, func(r *wire.Request) bool { return r.Acknowledge == nil })
}

// flushSoon has the frames of a quiet link leave with the next flush, or after markDelay.
func (o *outlet) flushSoon() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.soon.Start(markDelay)
}

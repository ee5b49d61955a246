package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/parleychat/parley/engine"
)

// hangsAfter is how long a write may take until the disk is taken for one that
// hangs: whoever asks every second knows within five.
const hangsAfter = 4 * time.Second

// slowSyncDefault is when a sync is slow.
const slowSyncDefault = time.Second

// health is the body of /healthz and /readyz.
type health struct {
	Status  string   `json:"status"` // ok, degraded or unready
	Reasons []reason `json:"reasons"`
}

// reason is why a node is not simply well. Code is for programs, and stays.
type reason struct {
	Code    string `json:"code"`
	Message string `json:"message"`

	unready bool // clients are better off elsewhere
}

// health is asked anew by each request: nothing here waits for the disk.
func (n *Node) health() health {
	switch {
	case n.stopping.Load():
		return because(reason{"stopping", "the node is shutting down", true})
	case !n.opened.Load():
		return because(reason{"starting", "the store is replaying its log", true})
	case n.service.Engine().Err() != nil:
		return because(reason{"store_failed", "a write to the store failed; the node is shutting down", true})
	case n.service.Engine().LogGone():
		return because(reason{"wal_missing", "files of the write-ahead log were deleted or replaced: all writes are rejected", true})
	}
	why := append(diskReasons(n.service.Engine().Health(), n.config.SlowSync), n.stores.stats().reasons()...)
	why = append(why, n.stores.room.reasons()...)
	why = append(why, attachmentReasons(n.media.Stats().Damaged)...)
	why = append(why, misconfigured(n.breaches())...)
	why = append(why, n.ports.certificateReasons()...)
	why = append(why, n.overload().reasons()...)
	why = append(why, n.unreachable().reasons()...)
	why = append(why, backupReasons(n.backups.Failure(), n.backups.Lapse())...)
	return because(append(why, n.clock.stats().reasons(n.timestampsAhead())...)...)
}

// diskReasons says what is wrong with a disk. Where it only is full, or slow,
// reading goes on, and other nodes have no more of the users' conversations than
// this one: it stays in rotation.
func diskReasons(h engine.Health, slow time.Duration) (why []reason) {
	switch hangs := max(hangsAfter, slow); {
	case h.Writing >= hangs:
		why = append(why, reason{"disk_hangs", fmt.Sprintf("a disk write has been blocked for %v: sends are not being acknowledged", h.Writing.Round(time.Millisecond)), true})
	case h.Writing >= slow:
		why = append(why, reason{"disk_slow", fmt.Sprintf("a disk write has been blocked for %v: acknowledgements are delayed", h.Writing.Round(time.Millisecond)), false})
	case h.SlowestSync >= slow:
		why = append(why, reason{"disk_slow", fmt.Sprintf("a disk write in the last 10 seconds took %v: acknowledgements were delayed", h.SlowestSync.Round(time.Millisecond)), false})
	}
	if h.ReadOnly {
		why = append(why, reason{"disk_full",
			"the disk is nearly full: sends and other changes are rejected until more than --disk-reserve is free; reads still work", false})
	}
	if h.Damaged > 0 {
		why = append(why, reason{"store_damaged", fmt.Sprintf("%d data files are corrupt: data in the corrupt blocks is unreadable; other data is unaffected", h.Damaged), false})
	}
	return why
}

func because(why ...reason) health {
	h := health{Status: "ok", Reasons: []reason{}}
	for _, r := range why {
		if h.Reasons = append(h.Reasons, r); h.Status != "unready" {
			h.Status = "degraded"
		}
		if r.unready {
			h.Status = "unready"
		}
	}
	return h
}

// answer writes the state of the node; an unready one is told with status.
func (h health) answer(w http.ResponseWriter, unready int) {
	w.Header().Set("Content-Type", "application/json")
	if h.Status == "unready" {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(unready)
	}
	_ = json.NewEncoder(w).Encode(h)
}

// alive says that the process lives, and what troubles it: to start it anew would
// mend none of that.
func (n *Node) alive(w http.ResponseWriter, _ *http.Request) { n.health().answer(w, http.StatusOK) }

// ready says whether clients should be sent here.
func (n *Node) ready(w http.ResponseWriter, r *http.Request) {
	h := n.health()
	if n.hub != nil && r.Header.Get(expiredHeader) != "" {
		h = because(append(h.Reasons, certificateExpired)...)
	}
	h.answer(w, http.StatusServiceUnavailable)
}

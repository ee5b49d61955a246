package node

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"path"
	"time"

	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/link"
)

// openTools opens the socket for tools on this machine. The node works without it.
func (r *Replica) openTools() {
	c := &r.config
	at, err := link.ListenForTools(c.Data)
	if err != nil {
		c.Logger.Warn("cannot open the socket for tools; online backups are unavailable", "err", err)
		return
	}
	mux := http.NewServeMux()
	serveReplicaSnapshots(mux, c.Data, c.Logger, r.engine, r.host.Client().Shard(0).Dial)
	proxySnapshots(mux, r.host.Client())
	mux.HandleFunc("GET "+shippingPath, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(c.Backups != nil) })
	forwardKeys(mux, r.host.Client().Shard(0).Dial)
	mux.HandleFunc("POST "+clockConfirmPath, r.clock.serveConfirm)
	mux.HandleFunc("POST "+clockRepairPath, r.repairTime)
	mux.Handle("GET "+tiersPath, r.withStores(r.tiers))
	mux.Handle("POST "+tiersPath, r.withStores(settleStores))
	mux.Handle("GET "+revocationsPath, r.withStores(listRevocations))
	r.ports.openInner(at, mux)
}

func (r *Replica) withStores(next func(http.ResponseWriter, *http.Request, []*replicaStore) error) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if stores := r.openStores(); len(stores) == 0 {
			unavailable(w, "this node has no store yet")
		} else if err := next(w, q, stores); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
}

// tiers lists the segments of all replicas. Their names start with the replica's directory.
func (r *Replica) tiers(w http.ResponseWriter, _ *http.Request, stores []*replicaStore) error {
	all := Tiers{Leaving: make(map[string]time.Time)}
	for _, s := range stores {
		t, err := tiersOf(s.Engine(), &r.config.Chat.Engine)
		if err != nil {
			return err
		}
		for _, segment := range t.Segments {
			segment.Name = path.Join(member.Dir("", s.id), segment.Name)
			all.Segments = append(all.Segments, segment)
		}
		if all.Now, all.ArchiveAfter = t.Now, t.ArchiveAfter; t.EraseBy.After(all.EraseBy) {
			all.EraseBy = t.EraseBy
		}
		maps.Copy(all.Leaving, t.Leaving)
	}
	return json.NewEncoder(w).Encode(all)
}

func settleStores(w http.ResponseWriter, q *http.Request, stores []*replicaStore) (err error) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a closed connection needs none
	for _, s := range stores {
		err = errors.Join(err, s.Engine().Settle(q.Context()))
	}
	return err
}

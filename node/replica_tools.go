package node

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"path"
	"time"

	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/shipping"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/routing/link"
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
	snapshot.Node{Data: c.Data, Store: r.engine, Client: r.host.Client(), Ships: c.Backups != nil, Logger: c.Logger}.Serve(mux)
	apikeys.Forward(mux, r.host.Client().Shard(0).Dial)
	mux.HandleFunc("POST "+clockConfirmPath, r.clock.serveConfirm)
	mux.HandleFunc("POST "+clockRepairPath, r.repairTime)
	mux.Handle("GET "+tiersPath, r.withStores(r.tiers))
	mux.Handle("POST "+tiersPath, r.withStores(settleStores))
	mux.Handle("GET "+shipping.RevocationsPath, r.withStores(shipping.ListRevocations))
	r.ports.openInner(at, mux)
}

func (r *Replica) withStores(next func(http.ResponseWriter, *http.Request, []*term.Store) error) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if stores := r.replicas.All(); len(stores) == 0 {
			controlapi.Unavailable(w, "this node has no store yet")
		} else if err := next(w, q, stores); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
}

// tiers lists the segments of all replicas. Their names start with the replica's directory.
func (r *Replica) tiers(w http.ResponseWriter, _ *http.Request, stores []*term.Store) error {
	all := Tiers{Leaving: make(map[string]time.Time)}
	for _, s := range stores {
		t, err := tiersOf(s.Engine(), &r.config.Chat.Engine)
		if err != nil {
			return err
		}
		for _, segment := range t.Segments {
			segment.Name = path.Join(member.Dir("", s.ID), segment.Name)
			all.Segments = append(all.Segments, segment)
		}
		all.Now, all.ArchiveAfter = t.Now, t.ArchiveAfter
		if t.EraseBy.After(all.EraseBy) {
			all.EraseBy = t.EraseBy
		}
		maps.Copy(all.Leaving, t.Leaving)
	}
	return json.NewEncoder(w).Encode(all)
}

func settleStores(w http.ResponseWriter, q *http.Request, stores []*term.Store) (err error) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a closed connection needs none
	for _, s := range stores {
		err = errors.Join(err, s.Engine().Settle(q.Context()))
	}
	return err
}

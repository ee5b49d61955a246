package node

import (
	"net/http"

	"github.com/parleychat/parley/engine"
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
	serveReplicaSnapshots(mux, c.Data, c.Logger, r.engine, r.member.Client().Shard(0).Dial)
	forwardKeys(mux, r.member.Client().Shard(0).Dial)
	mux.Handle("GET "+tiersPath, r.withEngine(func(w http.ResponseWriter, _ *http.Request, e *engine.Engine) { answerTiers(w, e, &c.Chat.Engine) }))
	mux.Handle("POST "+tiersPath, r.withEngine(settleTiers))
	r.ports.openInner(at, mux)
}

func (r *Replica) withEngine(next func(http.ResponseWriter, *http.Request, *engine.Engine)) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		if e := r.engine(); e != nil {
			next(w, q, e)
		} else {
			unavailable(w, "this node has no store yet")
		}
	}
}

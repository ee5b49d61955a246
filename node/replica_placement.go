package node

import (
	"encoding/json"
	"net/http"

	"github.com/parleychat/parley/internal/peer"
	"github.com/parleychat/parley/internal/shared"
)

// placementPath is where the leader of shard 0 serves the shard map.
const placementPath = "/cluster/map"

// startPlacement is called once in each term of shard 0, and must not wait. The table lasts for
// the whole term, also through splits. stop is called when the term is over.
func (r *Replica) startPlacement(_ shared.Table, client *peer.Client) (h http.Handler, stop func()) {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(client.Map()) // the client may have gone
	}), func() {}
}

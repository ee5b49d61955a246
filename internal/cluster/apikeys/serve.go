package apikeys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/shard/values"
)

// keysPath is where the leader lists (GET), adds (POST) and revokes (DELETE ?id=) API keys.
// Each request may be repeated. The caller generates a key, and sends only its hash.
const keysPath = "/cluster/keys"

// keysChange is the answer to a POST or DELETE.
type keysChange struct {
	Unconfirmed []parley.PartitionID `json:"unconfirmed,omitempty"` // the shards that may not have it
}

// Serve adds the routes for API keys to the handler of shard 0's leader. It calls changed
// before it answers a request that may have changed them; see rest.API.KeysChanged.
func Serve(mux *http.ServeMux, t values.Table, changed func(context.Context) []parley.PartitionID) {
	keys := auth.NewSharedAPIKeys(t)
	answer := func(w http.ResponseWriter, body any, err error) {
		switch {
		case errors.Is(err, parley.BadRequest):
			http.Error(w, err.Error(), http.StatusBadRequest)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		default:
			_ = json.NewEncoder(w).Encode(body) // the caller may be gone
		}
	}
	mux.HandleFunc("GET "+keysPath, func(w http.ResponseWriter, _ *http.Request) {
		list, err := keys.List()
		answer(w, list, err)
	})
	mux.HandleFunc("POST "+keysPath, func(w http.ResponseWriter, r *http.Request) {
		var key auth.APIKey
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 2<<10)).Decode(&key); err != nil {
			answer(w, nil, fmt.Errorf("%w: invalid API key: %w", parley.BadRequest, err))
			return
		}
		err := keys.Add(key)
		answer(w, keysChange{changed(r.Context())}, err)
	})
	mux.HandleFunc("DELETE "+keysPath, func(w http.ResponseWriter, r *http.Request) {
		err := keys.Revoke(r.URL.Query().Get("id"))
		answer(w, keysChange{changed(r.Context())}, err)
	})
}

// Forward passes requests for API keys from a node's tools socket to the leader.
func Forward(mux *http.ServeMux, dialLeader controlapi.Dial) {
	mux.Handle(keysPath, &httputil.ReverseProxy{
		Transport: controlapi.Transport(dialLeader),
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: "leader"}) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		},
	})
}

package participant

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/recovery/coordinator"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/cluster/valuestore"
	"github.com/parleychat/parley/internal/shard"
)

// Leader is the part of a shard's leader in a recovery.
type Leader struct {
	*term.Serving

	// KeysChanged is rest.API.KeysChanged.
	KeysChanged func(context.Context) []parley.PartitionID
}

// Serve adds the routes for a recovery to the leader's handler.
func (s Leader) Serve(mux *http.ServeMux) {
	t := s.Term
	serveJSON(mux, coordinator.IncarnationPath, s.changeIncarnation)
	serveJSON(mux, coordinator.RepeatPath, s.repeatRevocations)
	serveJSON(mux, coordinator.UnfinishedPath, func(context.Context, bool) (*peer.Unfinished, error) {
		return member.ReadUnfinished(t.Store.Engine())
	})
	serveJSON(mux, coordinator.FinishPath, func(ctx context.Context, _ bool) (bool, error) {
		return true, t.PauseFor(ctx, func(*chat.Service) error {
			return engine.ValuesOf(t.Store.Engine()).Set(t.Context, engine.Value{Key: member.UnfinishedKey})
		})
	})
	if t.Placement == nil {
		return
	}
	serveJSON(mux, coordinator.RefillPath, func(ctx context.Context, shards []placement.Refill) (*placement.Report, error) {
		return t.Placement.Refill(ctx, shards)
	})
	mux.HandleFunc("POST "+readdressPath, func(w http.ResponseWriter, r *http.Request) {
		answerJSON(w, true, t.Placement.Readdress(r.FormValue("from"), r.FormValue("to")))
	})
}

// recoveryBodyMax limits a request, which may name every revocation at a backup location.
const recoveryBodyMax = 256 << 20

func serveJSON[In, Out any](mux *http.ServeMux, path string, f func(context.Context, In) (Out, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, recoveryBodyMax)).Decode(&in); err != nil {
			http.Error(w, "invalid request: "+err.Error(), http.StatusBadRequest)
			return
		}
		c := http.NewResponseController(w)
		_, _ = c.SetReadDeadline(time.Time{}), c.SetWriteDeadline(time.Time{}) // a closed connection needs none
		out, err := f(r.Context(), in)
		answerJSON(w, out, err)
	})
}

func answerJSON(w http.ResponseWriter, out any, err error) {
	switch {
	case errors.Is(err, parley.NotAllowed):
		http.Error(w, err.Error(), http.StatusConflict)
	case err != nil:
		controlapi.Unavailable(w, err.Error())
	default:
		_ = json.NewEncoder(w).Encode(out) // the caller repeats the request
	}
}

// changeIncarnation stops the layers meanwhile, so that gateways link again and close their sessions.
// It returns the IDs of the shard's API keys, or nil if they may be as old as a survivor.
func (s Leader) changeIncarnation(ctx context.Context, to parley.Incarnation) (keys []string, err error) {
	t, e := s.Term, s.Term.Store.Engine()
	if t.Group() == nil {
		return nil, term.ErrLeaderChanged
	}
	if e.Incarnation() != to {
		err = t.PauseFor(ctx, func(*chat.Service) error {
			cmds, err := engine.IncarnationCommands(e, to)
			if err == nil {
				_, err = e.AppendWait(t.Context, append(chat.EpochCommands(e, to), cmds...)...)
			}
			return err
		})
	}
	if u, readErr := member.ReadUnfinished(e); err != nil || readErr != nil || u != nil {
		return nil, errors.Join(err, readErr)
	}
	list, err := auth.NewSharedAPIKeys(&recordedTable{Reader: valuestore.ReaderOf(e)}).List()
	keys = make([]string, len(list))
	for i := range list {
		keys[i] = list[i].ID
	}
	return keys, err
}

// ClosedWhileUnfinished keeps gateways and REST clients from a recovered shard that may still admit
// revoked devices and show erased messages.
func (s Leader) ClosedWhileUnfinished(next http.Handler) http.Handler {
	if u, err := member.ReadUnfinished(s.Term.Store.Engine()); u == nil && err == nil {
		return next
	}
	s.Recovering = true
	s.Logger.Warn(`the shard serves no clients until "parley cluster recover" has finished; if it was interrupted, run it again`)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/cluster/") {
			next.ServeHTTP(w, r)
		} else {
			controlapi.Unavailable(w, "the shard is being recovered")
		}
	})
}

// readdressPath is where shard 0 changes a node's address in the plan.
const readdressPath = "/cluster/readdress"

// Readdress has shard 0 change a node's address in the plan.
func Readdress(ctx context.Context, client *peer.Client, from, to string) error {
	query := url.Values{"from": {from}, "to": {to}}
	return controlapi.AskLeader(ctx, client.Shard(shard.Meta).Dial, http.MethodPost, readdressPath+"?"+query.Encode(), new(bool))
}

package settings

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"

	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/shard"
)

// bodyMax limits the JSON object of the settings.
const bodyMax = 4 << 10

// Leader keeps the settings of one shard for one term.
type Leader struct {
	term   *term.Term
	client *peer.Client
	logger *slog.Logger

	following sync.Mutex    // held by follow
	stale     chan struct{} // holds one while the settings differ from shard 0's; see Followers.Check
}

// NewLeader returns the Leader of a term. The client reaches the other shards.
func NewLeader(t *term.Term, client *peer.Client, logger *slog.Logger) *Leader {
	return &Leader{term: t, client: client, logger: logger, stale: make(chan struct{}, 1)}
}

// Serve adds the routes for the settings to the handler of one run of the term's layers.
func (l *Leader) Serve(mux *http.ServeMux, s *term.Serving) {
	mux.HandleFunc("GET "+Path, func(w http.ResponseWriter, _ *http.Request) { answerSettings(w, settingsOf(s.Service)) })
	mux.HandleFunc("PATCH "+Path, func(w http.ResponseWriter, r *http.Request) { l.patch(w, r, s) })
	mux.HandleFunc("POST "+followPath, l.serveFollow)
}

// Change logs the settings that are named in one shard, and returns all.
func Change(ctx context.Context, t *term.Term, values map[string]any) (to Values, err error) {
	err = t.PauseFor(ctx, func(s *chat.Service) error {
		to = settingsOf(s) // another change may have come first
		if err := to.parse(values); err != nil {
			return err
		}
		if err := (chat.Outbox{Service: s}).SetEnabled(t.Context, to.events); err != nil {
			return err
		}
		return chat.ChangeSettings(t.Context, s, to.Settings)
	})
	return to, err
}

func answerSettings(w http.ResponseWriter, s Values) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.format()) // the client may have gone
}

func (l *Leader) patch(w http.ResponseWriter, r *http.Request, s *term.Serving) {
	now := settingsOf(s.Service)
	to := now
	var values map[string]any
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, bodyMax)).Decode(&values)
	if err != nil {
		err = fmt.Errorf(`the request body must be a JSON object such as {"retention": "720h"}: %w`, err)
	} else if l.term.Store.ID != shard.Meta {
		err = errors.New("only the leader of shard 0 changes the settings")
	} else {
		err = to.parse(values)
	}
	if err == nil && now.events && !to.events && s.Layers.NeedsEvents() {
		err = errors.New("events cannot be turned off while the leader runs with --events, a webhook or Kafka, or sends notifications")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if to != now {
		to, err = Change(r.Context(), l.term, values)
	}
	if err != nil {
		controlapi.Unavailable(w, err.Error())
		return
	}
	s.Logger.Info("cluster settings", "settings", to.format())
	l.announce(r.Context())
	answerSettings(w, to)
}

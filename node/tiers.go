package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/controlapi"
)

const tiersPath = "/tiers"

// Tiers is what lies where in the store of a server, and when it goes on.
type Tiers struct {
	Now          time.Time
	ArchiveAfter time.Duration // 0: there is no archive
	Segments     []engine.Tiered

	EraseBy time.Time            // when all that was erased has left the disk, at the latest; zero if it has
	Leaving map[string]time.Time // objects of the archive from which nothing is read any more, and when they go
}

func (n *Node) tiers(w http.ResponseWriter, _ *http.Request) {
	t, err := tiersOf(n.service.Engine(), &n.config.Chat.Engine)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_ = json.NewEncoder(w).Encode(t)
}

func tiersOf(e *engine.Engine, o *engine.Options) (Tiers, error) {
	s, t := e.Stats(), Tiers{Now: time.Now(), Segments: e.Tiers()}
	if !s.EraseOldest.IsZero() {
		t.EraseBy = t.Now.Add(s.EraseWithin)
	}
	var err error
	if t.Leaving, err = e.Leaving(); err != nil {
		return t, err
	}
	if o.Archive != nil {
		t.ArchiveAfter = o.ArchiveAfter
	}
	return t, nil
}

func (n *Node) moveTiers(w http.ResponseWriter, r *http.Request) {
	settleTiers(w, r, n.service.Engine())
}

// settleTiers answers when nothing is due any more, or with what went wrong.
func settleTiers(w http.ResponseWriter, r *http.Request, e *engine.Engine) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	if err := e.Settle(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

// ReadTiers asks the server that has a data folder open.
func ReadTiers(ctx context.Context, data string) (t Tiers, err error) {
	r, err := controlapi.AskServer(ctx, data, http.MethodGet, tiersPath)
	if err != nil {
		return t, tiersError(data, err)
	}
	return t, errors.Join(json.NewDecoder(r.Body).Decode(&t), r.Body.Close())
}

// MoveTiers has it move what is due, and returns when that is done.
func MoveTiers(ctx context.Context, data string) error {
	r, err := controlapi.AskServer(ctx, data, http.MethodPost, tiersPath)
	if err != nil {
		return tiersError(data, err)
	}
	return r.Body.Close()
}

func tiersError(data string, err error) error {
	if controlapi.IsAway(err) {
		return fmt.Errorf("node: no server is running on %s; start it first", data)
	}
	return fmt.Errorf("node: %w", err)
}

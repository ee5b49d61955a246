package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/recovery"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/internal/cluster/values"
)

// This file is a node's part in `parley cluster recover`, and in a change of its address.

// recoveryRules is the rules version of the first release that can change the incarnation in the log.
const recoveryRules = 5

// storeRecovery implements member.Recovery.
type storeRecovery struct{ config *ReplicaConfig }

// Prepare implements member.Recovery.
func (storeRecovery) Prepare(e *engine.Engine, o *peer.Refound) (b member.Beginning, err error) {
	// A home may have lost partitions of its users. A user without a set syncs with all shards.
	b.Dropped, b.Commands = []string{partitionSetsPrefix}, chat.EpochCommands(e, o.Incarnation)
	if o.From == shard.Meta && o.APIKeys != nil {
		b.Values, err = revokeKeysExcept(e, o.APIKeys)
	}
	return b, err
}

// serveRecovery adds a leader's routes.
func (s *serving) serveRecovery(mux *http.ServeMux) {
	t := s.term
	serveJSON(mux, recovery.IncarnationPath, s.changeIncarnation)
	serveJSON(mux, recovery.RepeatPath, s.repeatRevocations)
	serveJSON(mux, recovery.UnfinishedPath, func(context.Context, bool) (*peer.Unfinished, error) { return member.ReadUnfinished(t.store.Engine()) })
	serveJSON(mux, recovery.FinishPath, func(ctx context.Context, _ bool) (bool, error) {
		return true, t.pauseFor(ctx, func(*chat.Service) error {
			return engine.ValuesOf(t.store.Engine()).Set(t.context, engine.Value{Key: member.UnfinishedKey})
		})
	})
	if t.placement == nil {
		return
	}
	serveJSON(mux, recovery.RefillPath, func(ctx context.Context, shards []placement.Refill) (*placement.Report, error) {
		return t.placement.Refill(ctx, shards)
	})
	mux.HandleFunc("POST "+readdressPath, func(w http.ResponseWriter, r *http.Request) {
		answerJSON(w, true, t.placement.Readdress(r.FormValue("from"), r.FormValue("to")))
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
		unavailable(w, err.Error())
	default:
		_ = json.NewEncoder(w).Encode(out) // the caller repeats the request
	}
}

// changeIncarnation stops the layers meanwhile, so that gateways link again and close their sessions.
// It returns the IDs of the shard's API keys, or nil if they may be as old as a survivor.
func (s *serving) changeIncarnation(ctx context.Context, to parley.Incarnation) (keys []string, err error) {
	t, e := s.term, s.term.store.Engine()
	g := t.node.host.Member(t.store.id).Group()
	if g == nil {
		return nil, errLeaderChanged
	}
	for _, m := range g.Status().Members {
		if m.Reachable && m.Report != nil && m.Report.Rules < recoveryRules {
			return nil, fmt.Errorf("%w: %s (release %s) is too old for a recovery; upgrade or stop it first", parley.NotAllowed, m.Address, m.Report.Release)
		}
	}
	if e.Incarnation() != to {
		err = t.pauseFor(ctx, func(*chat.Service) error {
			cmds, err := engine.IncarnationCommands(e, to)
			if err == nil {
				_, err = e.AppendWait(t.context, append(chat.EpochCommands(e, to), cmds...)...)
			}
			return err
		})
	}
	if u, readErr := member.ReadUnfinished(e); err != nil || readErr != nil || u != nil {
		return nil, errors.Join(err, readErr)
	}
	list, err := auth.NewSharedAPIKeys(&recordedTable{Reader: sharedReader{engine.ValuesOf(e)}}).List()
	keys = make([]string, len(list))
	for i := range list {
		keys[i] = list[i].ID
	}
	return keys, err
}

// revokeKeysExcept returns the changes that revoke all API keys but some.
func revokeKeysExcept(e *engine.Engine, kept []string) ([]engine.Value, error) {
	table := &recordedTable{Reader: sharedReader{engine.ValuesOf(e)}}
	keys := auth.NewSharedAPIKeys(table)
	list, err := keys.List()
	for i := 0; err == nil && i < len(list); i++ {
		if !slices.Contains(kept, list[i].ID) {
			err = keys.Revoke(list[i].ID)
		}
	}
	return table.changes, err
}

// recordedTable is a values.Table that only notes its changes.
type recordedTable struct {
	values.Reader
	changes []engine.Value
}

// Set implements values.Table.
func (t *recordedTable) Set(changes ...values.Value) error {
	for _, v := range changes {
		t.changes = append(t.changes, engine.Value(v))
	}
	return nil
}

// Confirm implements values.Table.
func (*recordedTable) Confirm() error { return nil }

// closedWhileUnfinished keeps gateways and REST clients from a recovered shard that may still admit
// revoked devices and show erased messages.
func (s *serving) closedWhileUnfinished(next http.Handler) http.Handler {
	if u, err := member.ReadUnfinished(s.term.store.Engine()); u == nil && err == nil {
		return next
	}
	s.config.Logger.Warn(`the shard serves no clients until "parley cluster recover" has finished; if it was interrupted, run it again`)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/cluster/") {
			next.ServeHTTP(w, r)
		} else {
			unavailable(w, "the shard is being recovered")
		}
	})
}

// readdressPath is where shard 0 changes a node's address in the plan.
const readdressPath = "/cluster/readdress"

// moved implements member.Options.Moved.
func (r *Replica) moved(ctx context.Context, from string) error {
	<-r.joined
	query := url.Values{"from": {from}, "to": {r.host.Address()}}
	return askLeader(ctx, r.host.Client().Shard(shard.Meta).Dial, http.MethodPost, readdressPath+"?"+query.Encode(), new(bool))
}

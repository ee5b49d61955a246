package participant

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/events"
	"github.com/parleychat/parley/internal/shard"
)

// Several nodes and shards can notice one loss. Shard 0 draws the new incarnation, and remembers the
// losses that it has drawn one for. Each node then gives shard 0's incarnation to the other shards.

const (
	// lossPath, of shard 0, takes a member.Announcement, and returns the incarnation that follows it.
	lossPath = "/cluster/recovery/loss"

	// followPath, of another shard, takes that incarnation.
	followPath = "/cluster/recovery/follow"

	// tooOldPath, of any shard, returns "". A node of 0.7.0 asks it for a member that cannot apply a new incarnation.
	tooOldPath = "/cluster/recovery/too-old"

	// lossesKey is the replicated value with the last lossesKept losses.
	lossesKey  = "incarnation/losses"
	lossesKept = 2 * member.PeersMax

	// announceWithin limits one attempt, in which each shard restarts its leader's services.
	announceWithin = 30 * time.Second
)

// AnnounceLosses starts a new incarnation after each loss that a node notices, until ctx ends.
func AnnounceLosses(ctx context.Context, h *member.Host) {
	h.AnnounceLosses(ctx, func(ctx context.Context, a member.Announcement) error {
		ctx, cancel := context.WithTimeout(ctx, announceWithin)
		defer cancel()
		return announce(ctx, h.Client(), a)
	})
}

func announce(ctx context.Context, client *peer.Client, a member.Announcement) error {
	var given parley.Incarnation
	for shards := shard.Map(nil); ; { // until neither another loss nor a split has come in between
		known := client.Map()
		for _, r := range known {
			if _, led := client.Shard(r.From).Leader(); !led { // clients cannot sync while shards differ
				return fmt.Errorf("shard %d has no leader", r.From)
			}
		}
		var to parley.Incarnation
		if err := post(ctx, client, shard.Meta, lossPath, a, &to); err != nil || (to == given && slices.Equal(known, shards)) {
			return err
		}
		given, shards = to, known
		if err := eachShard(shards, func(id shard.ID) error { return follow(ctx, client, id, to) }); err != nil {
			return err
		}
	}
}

func eachShard(shards shard.Map, do func(shard.ID) error) error {
	failures := make([]error, len(shards))
	var posting sync.WaitGroup
	for i, r := range shards {
		posting.Go(func() { failures[i] = do(r.From) })
	}
	posting.Wait()
	return errors.Join(failures...)
}

func follow(ctx context.Context, client *peer.Client, id shard.ID, to parley.Incarnation) error {
	if id == shard.Meta {
		return nil
	}
	return post(ctx, client, id, followPath, to, new(bool))
}

func post(ctx context.Context, client *peer.Client, id shard.ID, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://leader"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r, err := controlapi.Transport(client.Shard(id).Dial).RoundTrip(q)
	if err != nil {
		return fmt.Errorf("shard %d: %w", id, err)
	}
	answer, err := io.ReadAll(io.LimitReader(r.Body, recoveryBodyMax))
	err = errors.Join(err, r.Body.Close())
	switch {
	case err != nil:
		return fmt.Errorf("shard %d: %w", id, err)
	case r.StatusCode != http.StatusOK:
		return fmt.Errorf("shard %d: %s", id, bytes.TrimSpace(answer))
	}
	return json.Unmarshal(answer, out)
}

// ServeLosses adds the routes for AnnounceLosses to the leader's handler.
func (s Leader) ServeLosses(mux *http.ServeMux) {
	serveJSON(mux, lossPath, s.incarnationAfter)
	serveJSON(mux, tooOldPath, func(context.Context, bool) (string, error) { return "", nil })
	serveJSON(mux, followPath, func(ctx context.Context, to parley.Incarnation) (bool, error) {
		if s.Term.Store.Engine().Incarnation() == to {
			return true, nil
		}
		return true, s.Term.PauseFor(ctx, func(*chat.Service) error { return s.beginLate(to) })
	})
}

// beginLate logs a new incarnation with some values, while the layers are stopped.
func (s Leader) beginLate(to parley.Incarnation, values ...engine.Value) error {
	e := s.Term.Store.Engine()
	if e.Incarnation() == to {
		return nil
	}
	late, err := events.LateEpoch(e, to)
	if err != nil {
		return err
	}
	cmds, err := engine.IncarnationCommands(e, to, append(values, late)...)
	if err == nil {
		_, err = e.AppendWait(s.Term.Context, append(chat.EpochCommands(e, to), cmds...)...)
	}
	return err
}

func (s Leader) incarnationAfter(ctx context.Context, a member.Announcement) (parley.Incarnation, error) {
	t, e := s.Term, s.Term.Store.Engine()
	if len(a.Names) == 0 {
		return 0, fmt.Errorf("%w: the request names no loss", parley.NotAllowed)
	}
	announced := func(known []member.Loss) bool {
		return slices.ContainsFunc(a.Names, func(x member.Loss) bool { return slices.Contains(known, x) })
	}
	if known, err := knownLosses(e); err != nil || announced(known) {
		return e.Incarnation(), err
	}
	err := t.PauseFor(ctx, func(*chat.Service) error {
		known, err := knownLosses(e)
		if err != nil || announced(known) {
			return err
		}
		for _, x := range slices.Concat(a.Names, a.Covers, []member.Loss{member.Loss(e.Incarnation())}) {
			if !slices.Contains(known, x) {
				known = append(known, x)
			}
		}
		value, _ := json.Marshal(known[max(len(known)-lossesKept, 0):]) //nolint:errchkjson // numbers
		to := parley.Incarnation(rand.Uint64() | 1)                     //nolint:gosec // no secret
		return s.beginLate(to, engine.Value{Key: lossesKey, Value: value})
	})
	return e.Incarnation(), err
}

func knownLosses(e *engine.Engine) (known []member.Loss, err error) {
	value, err := engine.ValuesOf(e).Get(lossesKey)
	if len(value) > 0 {
		err = json.Unmarshal(value, &known)
	}
	return known, err
}

// ClosedWhileDoubted keeps gateways and REST clients from a leader whose data directory may be an outdated copy.
func (s Leader) ClosedWhileDoubted(h *member.Host, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h.MayServe(s.Term.Store.ID) || strings.HasPrefix(r.URL.Path, "/cluster/") {
			next.ServeHTTP(w, r)
		} else {
			controlapi.Unavailable(w, "the node runs on a copied data directory, and is checking whether that is outdated")
		}
	})
}

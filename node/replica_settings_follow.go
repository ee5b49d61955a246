package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/shard"
	"github.com/parleychat/parley/internal/mutant"
)

// Shard 0 has the cluster's settings. The other leaders only ever read them from there, so an
// older change cannot overtake a newer one.

// followSettingsPath makes a leader read them at once.
const followSettingsPath = settingsPath + "/follow"

// settingsCheckEvery is how often a node looks for a change that one of its leaders has missed.
const settingsCheckEvery = 5 * time.Second

// announceSettings returns when the other shards that have a leader use the settings.
func (t *term) announceSettings(ctx context.Context) {
	client := t.node.host.Client()
	var announcing sync.WaitGroup
	defer announcing.Wait()
	for _, r := range client.Map() {
		if _, led := client.Shard(r.From).Leader(); led && r.From != shard.Meta {
			announcing.Go(func() {
				if err := askLeader(ctx, client.Shard(r.From).Dial, http.MethodPost, followSettingsPath, new(bool)); err != nil {
					t.node.config.Logger.Warn("a shard has not confirmed the new settings; it fetches them by itself", "shard", r.From, "err", err)
				}
			})
		}
	}
}

func (t *term) serveFollowSettings(w http.ResponseWriter, r *http.Request) {
	if err := t.followSettings(r.Context()); err != nil {
		unavailable(w, err.Error())
		return
	}
	_ = json.NewEncoder(w).Encode(true) // the caller may have gone
}

// checkSettings compares the settings of the node's leaders with those of shard 0, until the node closes.
func (r *Replica) checkSettings() {
	ctx, cancel := r.untilClosing()
	defer cancel()
	for peer.Sleep(ctx, settingsCheckEvery) {
		followers := slices.DeleteFunc(r.servingNow(), func(s *serving) bool { return s.term.store.id == shard.Meta })
		if len(followers) == 0 {
			continue
		}
		values, err := metaSettings(ctx, r.calls.node.Peers())
		if err != nil {
			continue
		}
		for _, s := range followers {
			now := settingsOf(s.service)
			if to := now; to.parse(s.toFollow(values)) != nil || to != now {
				signal(s.term.stale)
			}
		}
	}
}

// catchUpSettings follows shard 0 at the start, and whenever checkSettings asks, until the term is over.
func (t *term) catchUpSettings() {
	for !mutant.On(mutant.ShardSettingsNotPolled) {
		if err := t.followSettings(t.context); errors.Is(err, errSettingsRefused) && t.context.Err() == nil {
			t.node.config.Logger.Warn("retrying in a minute", "shard", t.store.id, "err", err)
			peer.Sleep(t.context, time.Minute) // each attempt may pause the shard
		}
		select {
		case <-t.stale:
		case <-t.context.Done():
			return
		}
	}
}

var errSettingsRefused = errors.New("cannot change the shard's settings to those of the cluster")

func (t *term) followSettings(ctx context.Context) error {
	t.following.Lock()
	defer t.following.Unlock()
	s := t.await(ctx)
	if s == nil {
		return errLeaderChanged
	}
	values, err := metaSettings(ctx, s.peers)
	if err != nil {
		return err
	}
	values = s.toFollow(values)
	now := settingsOf(s.service)
	to := now
	switch err = to.parse(values); {
	case err != nil:
	case to.Settings != now.Settings || now.events && !to.events:
		_, err = t.changeSettings(ctx, values)
	case to.events != now.events:
		err = s.consumers.hub.Enable(ctx)
	}
	if code, ok := errors.AsType[parley.Code](err); err != nil && (!ok || !code.Retry()) {
		return fmt.Errorf("%w: %w", errSettingsRefused, err)
	}
	return err
}

// toFollow returns those of shard 0's settings that the leader takes over.
func (s *serving) toFollow(values map[string]any) map[string]any {
	if s.needsEvents() { // each leader turns them on for its own consumers
		values = maps.Clone(values)
		delete(values, "events")
	}
	return values
}

func metaSettings(ctx context.Context, peers *shard.Peers) (values map[string]any, err error) {
	ctx, cancel := context.WithTimeout(ctx, askLeaderMax)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+shard.Host(shard.Meta)+settingsPath, nil)
	if err != nil {
		return nil, err
	}
	r, err := peers.Transport().RoundTrip(q)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, askMax))
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("read the settings of shard 0: %s", r.Status)
	}
	err = json.Unmarshal(body, &values)
	return values, err
}

package settings

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/internal/cluster/term"
	"github.com/parleychat/parley/internal/shard"
)

// followPath makes a leader read the settings of shard 0 at once.
const followPath = Path + "/follow"

// checkEvery is how often a node looks for a change that one of its leaders has missed.
const checkEvery = 5 * time.Second

// announce returns when the other shards that have a leader use the settings.
func (l *Leader) announce(ctx context.Context) {
	var announcing sync.WaitGroup
	defer announcing.Wait()
	for _, r := range l.client.Map() {
		if _, led := l.client.Shard(r.From).Leader(); led && r.From != shard.Meta {
			announcing.Go(func() {
				if err := controlapi.AskLeader(ctx, l.client.Shard(r.From).Dial, http.MethodPost, followPath, new(bool)); err != nil {
					l.logger.Warn("a shard has not confirmed the new settings; it fetches them by itself", "shard", r.From, "err", err)
				}
			})
		}
	}
}

func (l *Leader) serveFollow(w http.ResponseWriter, r *http.Request) {
	if err := l.follow(r.Context()); err != nil {
		controlapi.Unavailable(w, err.Error())
		return
	}
	_ = json.NewEncoder(w).Encode(true) // the caller may have gone
}

// Followers are a node's leaders of the shards other than 0. The zero value is ready to use.
type Followers struct {
	leaders sync.Map // a set of *Leader
}

// Check compares the followers' settings with those of shard 0, until ctx ends. peers are the node's.
func (f *Followers) Check(ctx context.Context, peers *shard.Peers) {
	for timing.Sleep(ctx, checkEvery) {
		running := make(map[*Leader]*term.Serving)
		for key := range f.leaders.Range {
			l := key.(*Leader)
			if s := l.term.Current(); s != nil {
				running[l] = s
			}
		}
		if len(running) == 0 {
			continue
		}
		values, err := metaSettings(ctx, peers)
		if err != nil {
			continue
		}
		for l, s := range running {
			now := settingsOf(s.Service)
			if to := now; to.parse(toFollow(s, values)) != nil || to != now {
				select {
				case l.stale <- struct{}{}:
				default:
				}
			}
		}
	}
}

// Follow has a leader follow shard 0 at the start, and whenever Check asks, until its term is over.
func (f *Followers) Follow(l *Leader) {
	f.leaders.Store(l, true)
	defer f.leaders.Delete(l)
	for !mutant.On(mutant.ShardSettingsNotPolled) {
		if err := l.follow(l.term.Context); errors.Is(err, errSettingsRefused) && l.term.Context.Err() == nil {
			l.logger.Warn("retrying in a minute", "shard", l.term.Store.ID, "err", err)
			timing.Sleep(l.term.Context, time.Minute) // each attempt may pause the shard
		}
		select {
		case <-l.stale:
		case <-l.term.Context.Done():
			return
		}
	}
}

var errSettingsRefused = errors.New("cannot change the shard's settings to those of the cluster")

func (l *Leader) follow(ctx context.Context) error {
	l.following.Lock()
	defer l.following.Unlock()
	s := l.term.Await(ctx)
	if s == nil {
		return term.ErrLeaderChanged
	}
	values, err := metaSettings(ctx, s.Peers)
	if err != nil {
		return err
	}
	values = toFollow(s, values)
	now := settingsOf(s.Service)
	to := now
	err = to.parse(values)
	switch {
	case err != nil:
	case to.Settings != now.Settings || (now.events && !to.events):
		_, err = Change(ctx, l.term, values)
	case to.events != now.events:
		err = s.Layers.EnableEvents(ctx)
	}
	if code, ok := errors.AsType[parley.Code](err); err != nil && (!ok || !code.Retry()) {
		return fmt.Errorf("%w: %w", errSettingsRefused, err)
	}
	return err
}

// toFollow returns those of shard 0's settings that the leader takes over.
func toFollow(s *term.Serving, values map[string]any) map[string]any {
	if s.Layers.NeedsEvents() { // each leader turns them on for its own consumers
		values = maps.Clone(values)
		delete(values, "events")
	}
	return values
}

func metaSettings(ctx context.Context, peers *shard.Peers) (values map[string]any, err error) {
	ctx, cancel := context.WithTimeout(ctx, controlapi.AskLeaderMax)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+shard.Host(shard.Meta)+Path, nil)
	if err != nil {
		return nil, err
	}
	r, err := peers.Transport().RoundTrip(q)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, bodyMax))
	if err := errors.Join(err, r.Body.Close()); err != nil {
		return nil, err
	}
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("read the settings of shard 0: %s", r.Status)
	}
	err = json.Unmarshal(body, &values)
	return values, err
}

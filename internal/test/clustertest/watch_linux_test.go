package clustertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// outageAfter is how long sends may fail before operators must be able to see why.
const outageAfter = 10 * time.Second

// returnWithin is how long clients may take to get an acknowledgement from a shard that works again.
var returnWithin = testenv.Timeout(10 * time.Second)

// watch checks a property beside the long form of every test: whenever all sends to a shard have failed for
// outageAfter, parley cluster status fails with a cause, and the condition of a paging alert holds. When sends
// succeed again, so does the shard's status. It knows the processes of cluster.start and the users of cluster.connect.
//
// The short forms go without it, because a stall of the machine would look like an outage.
type watch struct {
	t   *testing.T
	dir string

	mu     sync.Mutex // guards below
	client *peer.Client
	flags  []string
	runs   map[*server.Process]*run
	users  []*user
	seen   []sighting
}

// run is what the watch needs of one run of a process. The test may change the process meanwhile.
type run struct {
	name, address string
	log           *server.Log
	offset        int
	ended         <-chan struct{}
}

// sighting is one time that the property was triggered, and held.
type sighting struct {
	shard  shard.ID
	cause  string
	alerts []string
}

// verdict is a part of the JSON of parley cluster status.
type verdict struct {
	From, To                 shard.ID
	Available                bool
	Cause, Problem, Degraded string
	Shards                   []verdict
}

// of returns the verdict on one shard.
func (v verdict) of(id shard.ID) verdict {
	if i := slices.IndexFunc(v.Shards, func(s verdict) bool { return s.From <= id && id < s.To }); i >= 0 {
		return v.Shards[i]
	}
	return v
}

func startWatch(t *testing.T) *watch {
	w := &watch{t: t, runs: make(map[*server.Process]*run)}
	if !testenv.Long() {
		return w
	}
	if err := installPromtool(); err != nil {
		t.Fatal(err)
	}
	w.dir = t.TempDir()
	var watching sync.WaitGroup
	watching.Go(func() { w.run(t.Context()) })
	t.Cleanup(func() {
		watching.Wait()
		t.Logf("the health property was triggered %d times", len(w.seen))
	})
	return w
}

// launch starts a process, and lets the watch know of it.
func (c *cluster) launch(p *server.Process) {
	offset := len(p.Log.String())
	c.must(p.Launch())
	w := c.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	w.client, w.flags, w.runs[p] = c.Client, c.Flags(), &run{p.Name, p.Address, &p.Log, offset, p.Ended()}
}

func (w *watch) follow(u *user) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.users = append(w.users, u)
}

func (r *run) over() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

func (w *watch) running() []*run {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Collect(maps.Values(w.runs)), (*run).over)
}

func (w *watch) sightings() []sighting {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.seen)
}

// failing returns since when each shard has had a send waiting, and acknowledged none. A send through a
// process that the test has stopped or broken says nothing about its shard.
func (w *watch) failing() map[shard.ID]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	since, acknowledged := make(map[shard.ID]time.Time), make(map[shard.ID]time.Time)
	if len(w.users) == 0 || w.client == nil {
		return since
	}
	m, runs := w.client.Map(), slices.Collect(maps.Values(w.runs))
	if m == nil {
		return since
	}
	owner := func(room parley.ConversationID) shard.ID {
		return m.Owner(shard.Partition(parley.DefaultTenant, room, m.Partitions())).From
	}
	for _, u := range w.users {
		nodeBroken := u.node != nil && u.node.broken.Load()
		cut := nodeBroken || slices.ContainsFunc(runs, func(r *run) bool { return r.address == u.address && r.over() })
		u.mu.Lock()
		for room, at := range u.answered {
			if id := owner(room); at.After(acknowledged[id]) {
				acknowledged[id] = at
			}
		}
		for _, s := range u.pending {
			if id := owner(s.room); !cut && (since[id].IsZero() || s.called.Before(since[id])) {
				since[id] = s.called
			}
		}
		u.mu.Unlock()
	}
	for id := range since {
		if acknowledged[id].After(since[id]) {
			since[id] = acknowledged[id]
		}
	}
	return since
}

// status runs the command. failure is its error, and err says that its output or exit status is malformed.
func (w *watch) status(ctx context.Context) (v verdict, failure, err error) {
	w.mu.Lock()
	command := &server.Process{Args: append([]string{"cluster", "status", "--json"}, w.flags...)}
	w.mu.Unlock()
	out, failure := command.Run(ctx)
	if err := json.Unmarshal([]byte(out), &v); err != nil {
		return v, failure, errors.Join(err, failure)
	}
	problem, _, _ := strings.Cut(v.Problem, "\n")
	if v.Available != (failure == nil) || (failure != nil && !strings.Contains(failure.Error(), problem)) {
		return v, failure, errors.Join(fmt.Errorf("the status ended otherwise than its output says: %s", out), failure)
	}
	return v, failure, nil
}

func (w *watch) run(ctx context.Context) {
	shown := make(map[shard.ID]time.Time) // when the outage of a shard was last checked, until its end is shown
	for timing.Sleep(ctx, 250*time.Millisecond) {
		failing, due := w.failing(), make(map[shard.ID]time.Time)
		for id, since := range failing {
			if time.Since(since) >= outageAfter && time.Since(shown[id]) >= outageAfter {
				due[id], shown[id] = since, time.Now()
			}
		}
		err := w.checkOutages(ctx, due)
		if err == nil {
			err = w.checkReturns(ctx, failing, shown)
		}
		if err != nil && ctx.Err() == nil {
			w.t.Error(err)
			return
		}
	}
}

// checkOutages checks the property for shards whose sends have failed since the given times.
func (w *watch) checkOutages(ctx context.Context, due map[shard.ID]time.Time) error {
	if len(due) == 0 {
		return nil
	}
	var alerts []string
	var alertsErr error
	var scraping sync.WaitGroup
	scraping.Go(func() { alerts, alertsErr = w.pages(ctx) })
	v, failure, err := w.status(ctx)
	if scraping.Wait(); err != nil || alertsErr != nil {
		return errors.Join(err, alertsErr)
	}
	checked := time.Now()
	for id, since := range due {
		s := v.of(id)
		if failure != nil && s.Cause != "" && s.Problem != "" && len(alerts) > 0 {
			w.t.Logf("sends to shard %d have failed since %s: alerts %v; status %s: %s", id, since.Format(time.TimeOnly), alerts, s.Cause, s.Problem)
			w.mu.Lock()
			w.seen = append(w.seen, sighting{id, s.Cause, alerts})
			w.mu.Unlock()
			continue
		}
		for w.failing()[id].Equal(since) && timing.Sleep(ctx, 100*time.Millisecond) { // the outage may just have ended
			if time.Since(checked) > returnWithin {
				return fmt.Errorf("sends to shard %d had failed for %v, but the alerts were %v and the status was %+v",
					id, checked.Sub(since).Round(time.Second), alerts, s)
			}
		}
	}
	return nil
}

// checkReturns deletes from shown the shards that take sends again, once their status says so.
func (w *watch) checkReturns(ctx context.Context, failing, shown map[shard.ID]time.Time) error {
	returned := slices.DeleteFunc(slices.Collect(maps.Keys(shown)), func(id shard.ID) bool { return !failing[id].After(shown[id]) })
	if len(returned) == 0 {
		return nil
	}
	v, _, err := w.status(ctx)
	for _, id := range returned {
		if s := v.of(id); s.Available {
			delete(shown, id)
		} else if time.Since(shown[id]) > patience {
			err = errors.Join(err, fmt.Errorf("shard %d takes sends again, but its status is %+v", id, s))
		}
	}
	return err
}

// awaitHealthy waits until the status has no complaint, and no paging alert's condition holds.
func (c *cluster) awaitHealthy() {
	c.t.Helper()
	if !testenv.Long() {
		return
	}
	c.await("a healthy status", func() bool {
		v, _, err := c.watch.status(c.t.Context())
		c.must(err)
		return v.Available && v.Degraded == ""
	})
	c.await("no paging alert", func() bool {
		alerts, err := c.watch.pages(c.t.Context())
		c.must(err)
		if len(alerts) > 0 {
			c.t.Log("the status is healthy, and the alerts are", alerts)
		}
		return len(alerts) == 0
	})
}

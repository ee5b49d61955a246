package configcheck

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
	"github.com/parleychat/parley/tiering/object"
)

const (
	route       = "/cluster/sharing"
	probePrefix = "probe-shared-"

	// A node is asked up to attempts times, because it may be starting, or its file system may lag.
	attempts     = 6
	attemptPause = 500 * time.Millisecond

	// repeatEvery is the pause between checks while a node does not share a directory, or has not said so.
	repeatEvery = 15 * time.Second

	// confirmEvery is the pause between checks of a watched directory that is shared, because a quick restart can go unnoticed.
	confirmEvery = 45 * time.Second

	storeTimeout = 15 * time.Second

	// stopWithin keeps a directory that hangs from blocking a shutdown.
	stopWithin = 3 * time.Second
)

// Nodes is the part of a peer.Client that reaches the other nodes.
type Nodes interface {
	Changed() <-chan struct{}
	CallableNodes() []string
	DialNode(ctx context.Context, address string) (net.Conn, error)
}

// Checker checks the stores of one node. The zero value has none.
type Checker struct {
	Settings Settings // compared if they have Values

	stores      map[string]object.Store // by flag
	directories []*directory
}

// Add returns the store to use in place of that of a flag, which may be nil. Call it before any other method.
func (c *Checker) Add(flag string, s object.Store) object.Store {
	if c.stores == nil {
		c.stores = make(map[string]object.Store)
	}
	c.stores[flag] = s
	if _, ok := s.(*object.Directory); !ok { // the regions of a cluster may use copies of a bucket
		return s
	}
	d := &directory{Store: s, flag: flag, shares: make(map[string]bool)}
	c.directories = append(c.directories, d)
	return d
}

// Watch is Add for a directory that stays in use although it is not shared: a backup on one node's disk is better than none.
func (c *Checker) Watch(flag string, dir object.Store) {
	c.Add(flag, nil)
	c.stores[flag] = dir
	c.directories = append(c.directories, &directory{Store: dir, flag: flag, watched: true, shares: make(map[string]bool)})
}

// Unshared returns the flags of the directories that some reachable node does not share.
func (c *Checker) Unshared() (flags []string) {
	for _, d := range c.directories {
		if d.apart.Load() {
			flags = append(flags, d.flag)
		}
	}
	return flags
}

// Fault returns Cause while the directory of a flag is isolated, and otherwise "".
func (c *Checker) Fault(flag string) string {
	if slices.ContainsFunc(c.directories, func(d *directory) bool { return d.flag == flag && d.isolated.Load() }) {
		return Cause
	}
	return ""
}

// Routes returns a handler that answers the other nodes, for peer.Client.ServeNode.
func (c *Checker) Routes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+route, c.answer)
	if c.Settings.Values != nil {
		mux.HandleFunc("GET "+settingsRoute, c.Settings.answer)
	}
	return mux
}

// answer says whether the node sees another's file.
func (c *Checker) answer(w http.ResponseWriter, q *http.Request) {
	s, name := c.stores[q.FormValue("store")], q.FormValue("name")
	if s == nil || !strings.HasPrefix(name, probePrefix) {
		http.Error(w, "the node has no such store", http.StatusNotFound)
		return
	}
	_, err := s.Stat(q.Context(), name)
	if err != nil && !errors.Is(err, object.ErrNotFound) {
		controlapi.Unavailable(w, err.Error())
		return
	}
	_ = json.NewEncoder(w).Encode(err == nil) // the caller asks again
}

// probe returns whether each of some nodes shares the directory. It leaves out those that do not say,
// and all if the directory cannot be written, which object.Monitor reports.
func (d *directory) probe(ctx context.Context, nodes Nodes, addresses []string) map[string]bool {
	shares, name := make(map[string]bool), probePrefix+rand.Text()
	if len(addresses) == 0 {
		return shares
	}
	if _, err := d.Store.Put(ctx, name, strings.NewReader(""), 0, object.PutOptions{}); err != nil {
		return shares
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
		defer cancel()
		_ = d.Store.Delete(ctx, name) // an empty file does no harm
	}()
	path := route + "?" + url.Values{"store": {d.flag}, "name": {name}}.Encode()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range addresses {
		asking.Go(func() {
			dial := func(ctx context.Context) (net.Conn, error) { return nodes.DialNode(ctx, address) }
			var seen, answered bool
			for i := 0; i == 0 || (i < attempts && !seen && timing.Sleep(ctx, attemptPause)); i++ {
				answered = controlapi.AskLeader(ctx, dial, http.MethodGet, path, &seen) == nil || answered
			}
			mu.Lock()
			defer mu.Unlock()
			if answered && ctx.Err() == nil {
				shares[address] = seen
			}
		})
	}
	asking.Wait()
	return shares
}

// unshared counts the nodes that do not share the directory, and returns an error if there are any.
func (d *directory) unshared(shares map[string]bool) (n int, err error) {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(shares)), func(address string) bool { return shares[address] })
	if len(others) == 0 {
		return 0, nil
	}
	return len(others), fmt.Errorf("%s is a directory that this node does not share with %s; "+
		"mount the same one on all nodes and restart them, or use s3://BUCKET/PREFIX", d.flag, strings.Join(others, ", "))
}

// Require returns an error if one of the peers of a new cluster does not share a directory.
func (c *Checker) Require(ctx context.Context, nodes Nodes, self string, peers []string) error {
	if len(c.directories) == 0 {
		return nil
	}
	var others []string
	for i := 0; i == 0 || (i < attempts && len(others) < len(peers)-1 && timing.Sleep(ctx, attemptPause)); i++ {
		others = slices.DeleteFunc(nodes.CallableNodes(), func(a string) bool { return a == self || !slices.Contains(peers, a) })
	}
	for _, d := range c.directories {
		if _, err := d.unshared(d.probe(ctx, nodes, others)); err != nil {
			return err
		}
	}
	return nil
}

// Run checks each node when it becomes reachable, until ctx ends.
func (c *Checker) Run(ctx context.Context, nodes Nodes, self string, logger *slog.Logger) {
	var running sync.WaitGroup
	for _, d := range c.directories {
		running.Go(func() { d.watch(ctx, nodes, self, logger) })
	}
	if c.Settings.Values != nil {
		running.Go(func() { c.Settings.watch(ctx, nodes, self, logger) })
	}
	done := make(chan struct{})
	go func() {
		running.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-time.After(stopWithin):
	}
}

func (d *directory) watch(ctx context.Context, nodes Nodes, self string, logger *slog.Logger) {
	asked, logged := make(map[string]time.Time), ""
	for ok := true; ok; ok = timing.Sleep(ctx, attemptPause) {
		changed := nodes.Changed()
		others := slices.DeleteFunc(nodes.CallableNodes(), func(address string) bool { return address == self })
		maps.DeleteFunc(asked, func(address string, at time.Time) bool {
			age := time.Since(at)
			return !slices.Contains(others, address) || (!d.shares[address] && age >= repeatEvery) || (d.watched && age >= confirmEvery)
		})
		due := slices.DeleteFunc(slices.Clone(others), func(address string) bool { return !asked[address].IsZero() })
		maps.Copy(d.shares, d.probe(ctx, nodes, due))
		for _, address := range due {
			asked[address] = time.Now()
		}
		// A node that is down still vouches for the directory, but no longer speaks against it.
		maps.DeleteFunc(d.shares, func(address string, shares bool) bool { return !shares && !slices.Contains(others, address) })
		logged = d.decide(logger, logged)
		var again <-chan time.Time
		if d.watched || slices.ContainsFunc(others, func(address string) bool { return !d.shares[address] }) {
			again = time.After(repeatEvery)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// decide isolates the directory unless most of the nodes that have answered share it. It logs a result
// that differs from the last, and returns it.
func (d *directory) decide(logger *slog.Logger, last string) (result string) {
	against, err := d.unshared(d.shares)
	isolated := 2*against > len(d.shares) && !d.watched
	d.apart.Store(against > 0)
	d.isolated.Store(isolated)
	if err != nil {
		result = fmt.Sprint(isolated, err)
	}
	switch {
	case result == last:
	case isolated:
		logger.Error("this node stores nothing in a directory that most nodes do not share; messaging is unaffected", "err", err)
	case err != nil:
		logger.Warn("another node has a directory of its own", "err", err)
	default:
		logger.Info("all reachable nodes share the directory", "store", d.flag)
	}
	return result
}

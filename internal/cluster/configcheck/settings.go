package configcheck

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/cluster/controlapi"
)

const (
	settingsRoute = "/cluster/shared-settings"

	// A file can change while the nodes run, so they also compare when nothing else happens.
	compareEvery   = time.Minute
	recompareEvery = 5 * time.Second // after a difference, or a missing answer
)

// Settings compares the settings that all nodes must share.
type Settings struct {
	// Values returns this node's values by the names to report. Only names that two nodes both have are compared, so a
	// release can add some. It may be called from any goroutine.
	Values func() map[string]string

	differing atomic.Pointer[[]string]
}

// digests hides the values, which can be secrets.
func (s *Settings) digests() map[string]string {
	digests := make(map[string]string)
	for name, value := range s.Values() {
		sum := sha256.Sum256([]byte(value))
		digests[name] = hex.EncodeToString(sum[:8])
	}
	return digests
}

func (s *Settings) answer(w http.ResponseWriter, _ *http.Request) {
	_ = json.NewEncoder(w).Encode(s.digests()) // the caller asks again
}

// Compare returns the sorted names that differ on each of some nodes. It leaves out nodes that do not answer.
func (s *Settings) Compare(ctx context.Context, nodes Nodes, addresses []string) map[string][]string {
	own, found := s.digests(), make(map[string][]string)
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, address := range addresses {
		asking.Go(func() {
			dial := func(ctx context.Context) (net.Conn, error) { return nodes.DialNode(ctx, address) }
			var theirs map[string]string
			if controlapi.AskLeader(ctx, dial, http.MethodGet, settingsRoute, &theirs) != nil {
				return
			}
			maps.DeleteFunc(theirs, func(name, digest string) bool { return own[name] == "" || own[name] == digest })
			mu.Lock()
			defer mu.Unlock()
			found[address] = slices.Sorted(maps.Keys(theirs))
		})
	}
	asking.Wait()
	return found
}

// Differing returns the names that differed on any reachable node at the last comparison.
func (s *Settings) Differing() []string {
	if names := s.differing.Load(); names != nil {
		return *names
	}
	return nil
}

func (s *Settings) watch(ctx context.Context, nodes Nodes, self string, logger *slog.Logger) {
	var asked []string
	var found map[string][]string
	for next := time.Now(); timing.Sleep(ctx, attemptPause); {
		changed := nodes.Changed()
		others := slices.DeleteFunc(nodes.CallableNodes(), func(address string) bool { return address == self })
		slices.Sort(others)
		if !slices.Equal(others, asked) || !time.Now().Before(next) {
			before := found
			asked, found = others, s.Compare(ctx, nodes, others)
			s.record(before, found, logger)
			next = time.Now().Add(compareEvery)
			if len(s.Differing()) > 0 || len(found) < len(others) {
				next = time.Now().Add(recompareEvery)
			}
		}
		select {
		case <-changed:
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
		}
	}
}

func (s *Settings) record(before, now map[string][]string, logger *slog.Logger) {
	var all []string
	for address, names := range now {
		all = append(all, names...)
		if len(names) > 0 && !slices.Equal(names, before[address]) {
			logger.Warn("another node has different settings; give all nodes the same", "node", address, "settings", names)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	s.differing.Store(&all)
}

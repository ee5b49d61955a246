package configcheck

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/memnet"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

const flag = "--media-store"

type cluster struct {
	memnet.Network
	addresses []string
}

func (c *cluster) Changed() <-chan struct{} { return nil }
func (c *cluster) CallableNodes() []string  { return slices.Clone(c.addresses) }
func (c *cluster) DialNode(ctx context.Context, address string) (net.Conn, error) {
	return c.Dial(ctx, address)
}

// lagging sees a file only after two seconds. If it has an error, it returns that from then on.
type lagging struct {
	object.Store
	err  error
	seen sync.Map
}

func (l *lagging) Stat(ctx context.Context, name string) (object.Info, error) {
	if first, _ := l.seen.LoadOrStore(name, time.Now()); time.Since(first.(time.Time)) < 2*time.Second {
		return object.Info{}, object.ErrNotFound
	}
	if l.err != nil {
		return object.Info{}, l.err
	}
	return l.Store.Stat(ctx, name)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestDirectories(t *testing.T) {
	for name, x := range map[string]struct {
		mounts, isolated string // a letter for each node; "-" does not answer, "l" a slow mount of "a", and "f" one that fails
		founds           bool
	}{
		"shared":         {"aaa", "...", true},
		"none is shared": {"abc", "xxx", false},
		"one is missing": {"aab", "..x", false},
		"no answers":     {"a--", "...", true},
		"a slow mount":   {"aal", "...", true},
		"a late failure": {"aaf", "...", false},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				c, root := &cluster{}, t.TempDir()
				checkers, stores := make([]Checker, len(x.mounts)), make([]object.Store, len(x.mounts))
				for i, mount := range x.mounts {
					d, err := object.OpenDirectory(root + "/" + strings.Replace(string(mount), "l", "a", 1))
					check(t, err)
					defer func() { check(t, d.Close()) }()
					var s object.Store = d
					server := &http.Server{Handler: checkers[i].Routes(), ReadHeaderTimeout: time.Minute}
					switch mount {
					case '-':
						s, server.Handler = object.NewMemory(time.Now), http.NotFoundHandler()
					case 'l':
						s = &lagging{Store: d}
					case 'f':
						s = &lagging{Store: d, err: object.ErrUnavailable}
					}
					stores[i], c.addresses = checkers[i].Add(flag, s), append(c.addresses, strconv.Itoa(i))
					l, err := c.Listen(c.addresses[i])
					check(t, err)
					go func() { _ = server.Serve(l) }()
					defer func() { check(t, server.Close()) }()
				}
				if err := checkers[0].Require(t.Context(), c, "0", c.addresses); (err == nil) != x.founds {
					t.Errorf("Require: %v", err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				var running sync.WaitGroup
				for i := range checkers {
					running.Go(func() { checkers[i].Run(ctx, c, c.addresses[i], slog.New(slog.DiscardHandler)) })
				}
				running.Wait()
				for i, s := range stores {
					for info, err := range s.List(t.Context(), probePrefix) {
						t.Errorf("node %d has left %q, %v", i, info.Name, err)
					}
					_, missing := s.Stat(t.Context(), "missing")
					_, put := s.Put(t.Context(), "file", strings.NewReader(""), 0, object.PutOptions{})
					for _, err := range []error{missing, put, s.Delete(t.Context(), "file")} {
						if want := x.isolated[i] == 'x'; errors.Is(err, object.ErrUnavailable) != want || (checkers[i].Fault(flag) != "") != want {
							t.Errorf("node %d: %v, with the fault %q", i, err, checkers[i].Fault(flag))
						}
					}
				}
			})
		})
	}
}

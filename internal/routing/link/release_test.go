package link

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/base/release"
	"github.com/parleychat/parley/internal/test/testenv"
)

const wayToUpgrade = "stop all processes and start the new release"

// The headers of a gateway's request and a store's response from 0.5.0 to 0.7.0.
const (
	unnamedRequest  = runsHeader + ": 1\r\n"
	unnamedResponse = tokenHeader + ": 1\r\n"
)

// logLines receives each record of a logger.
type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

// greet links to a hub with the headers and statistics of another release. It returns the refusal that such a
// gateway prints, or "" if it is accepted.
func greet(t *testing.T, path, protocol, headers, stats string) (refusal string) {
	conn, err := dialer(path)(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_, _ = fmt.Fprintf(conn, "GET /link HTTP/1.1\r\nHost: parley\r\nConnection: Upgrade\r\nUpgrade: %s\r\n%s\r\n", protocol, headers)
	r := bufio.NewReader(conn)
	answer, err := http.ReadResponse(r, nil) //nolint:bodyclose // the connection is closed
	if err != nil {
		t.Fatal(err)
	}
	if answer.StatusCode == http.StatusUpgradeRequired {
		return answer.Header.Get("Upgrade")
	}
	_, _ = conn.Write(append(life()[0], said(kindStats, func(b []byte) []byte { return append(b, stats...) })...))
	errAnswered := errors.New("answered")
	err = newInlet(conn, r).run(func(k kind, f *fields) error {
		if k == kindBeat {
			return nil
		}
		if k == kindRefused {
			refusal = string(f.rest())
		}
		return errAnswered
	}, func() {})
	if !errors.Is(err, errAnswered) {
		t.Fatal(err)
	}
	return refusal
}

func TestHubRefusesOldGateways(t *testing.T) {
	const statsOf6, statsOf7 = `{"Gateway":{"Partials":0}}`, `{"Gateway":{"Partials":0,"Evicted":0}}`
	for name, c := range map[string]struct {
		term            uint64
		headers, stats  string
		refused, logged bool
	}{
		"0.4.0":                  {0, "", statsOf6, true, true},
		"0.4.0 in a cluster":     {1, "", statsOf6, true, true},
		"0.6.0":                  {0, unnamedRequest, statsOf6, true, true},
		"0.6.0 in a cluster":     {1, unnamedRequest, statsOf6, false, true},
		"0.7.0":                  {0, unnamedRequest, statsOf7, false, false},
		"0.7.0 in a cluster":     {1, unnamedRequest, statsOf7, false, false},
		"a named, older release": {1, unnamedRequest + releaseHeader + ": v0.6.0\r\n", statsOf7, true, true},
		"a later release":        {0, releaseHeader + ": v9.0.0\r\n", "{}", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				path, log := network.Address(), make(logLines, 8)
				logger := slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				p := startProcess(t, path, HubOptions{Term: c.term, Logger: logger}, nil)
				defer p.stop()
				refusal := greet(t, path, protocolOf(c.term > 0), c.headers, c.stats)
				time.Sleep(time.Second) // simulated: the hub has read everything
				if links := p.hub.Stats().Links; strings.Contains(refusal, wayToUpgrade) != c.refused || (links == 0) != c.refused {
					t.Errorf("the refusal is %q, and the hub has had %d links", refusal, links)
				}
				if logged := len(log) > 0 && strings.Contains(<-log, wayToUpgrade); logged != c.logged {
					t.Errorf("the hub has logged the way to upgrade: %v, want %v", logged, c.logged)
				}
			})
		})
	}
}

func TestGatewayRefusesOldStores(t *testing.T) {
	for name, c := range map[string]struct {
		headers string
		status  int // of unnamedRoute
		refused bool
	}{
		"0.3.0":                  {"", http.StatusNotFound, true},
		"0.6.0":                  {unnamedResponse, http.StatusNotFound, true},
		"0.7.0":                  {unnamedResponse, http.StatusUnauthorized, false},
		"a named, older release": {unnamedResponse + releaseHeader + ": v0.6.0\r\n", http.StatusUnauthorized, true},
		"a later release":        {releaseHeader + ": v9.0.0\r\n", http.StatusNotFound, false},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Simulate(t, func(t *testing.T) {
				path, received := network.Address(), make(chan int64, 1)
				store := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.URL.Path == unnamedRoute {
						w.WriteHeader(c.status)
						return
					}
					conn, _, _ := http.NewResponseController(w).Hijack()
					defer func() { _ = conn.Close() }()
					const upgraded = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: parley-link/1\r\n%s\r\n%s"
					_, _ = fmt.Fprintf(conn, upgraded, c.headers, said(kindStore, func(b []byte) []byte { return appendU64(b, 1) }))
					n, _ := io.Copy(io.Discard, conn)
					received <- n
				})}
				listener, err := listen(path)
				if err != nil {
					t.Fatal(err)
				}
				go func() { _ = store.Serve(listener) }()
				defer func() { _ = store.Close() }()
				l := NewUplink(dialer(path), UplinkOptions{Logger: quiet})
				l.Start(newSockets())
				<-l.Tried()
				err = errors.Join(l.Err(), l.Close())
				switch n := <-received; {
				case !c.refused && err != nil:
					t.Error(err)
				case c.refused && (!errors.Is(err, ErrVersion) || !errors.Is(err, release.ErrIncompatible) || n > 0):
					t.Errorf("got %v, and the store has received %d bytes of frames; want a refusal and none", err, n)
				}
			})
		})
	}
}

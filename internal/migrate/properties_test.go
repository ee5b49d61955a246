package migrate_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestTwoExportsMatchTheSource(t *testing.T) {
	eachLayout(t, func(t *testing.T, to *target) {
		for seed, last := testenv.Seeds(t, testenv.Depth[uint64](1, 1, 30)); seed <= last; seed++ {
			t.Log("seed", seed)
			s := newService(fmt.Sprint(seed), seed)
			for period := range 2 {
				s.live(period)
				files := s.export()
				o := to.options(files.write(t))
				o.DryRun, o.URL = true, ""
				planned, err := run(t, o)
				check(t, err)
				stored := to.migrate(t, files)
				if stored.Migrated != planned.Migrated || stored.Migrated != stored.Total || stored.Total[export.Messages] != 70*(period+1) {
					t.Fatalf("dry run:\n%s\nrun:\n%s", planned, stored)
				}
				before := s.check(t, to)
				again := to.migrate(t, files).String()
				if !slices.Equal(before, s.check(t, to)) || strings.Contains(again, "earlier run") || !strings.Contains(again, ": 0 new") {
					t.Fatalf("a repeat has changed something:\n%s", again)
				}
			}
		}
	})
}

// proxy calls lose after the server has applied a write, and drops the response if it returns true.
// Closing it waits for the requests in flight.
func proxy(to *target, lose func(write int64, r *http.Request) bool) *httptest.Server {
	var writes atomic.Int64
	p := httputil.NewSingleHostReverseProxy(admin.Must(url.Parse(to.URL())))
	p.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	p.ModifyResponse = func(r *http.Response) error {
		if r.Request.Method != http.MethodGet && r.StatusCode/100 == 2 && lose(writes.Add(1), r.Request) {
			return errors.New("lost")
		}
		return nil
	}
	return httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancel(context.WithoutCancel(r.Context()))
		defer cancel()
		p.ServeHTTP(w, r.WithContext(ctx))
	}))
}

// compareWithOneRun migrates two exports with faults, and the same two without.
func compareWithOneRun(t *testing.T, to *target, migrate func(s *service, dir string)) {
	defer strict.Check(t)
	seed := testenv.FirstSeed(t)
	t.Log("seed", seed)
	faulty, plain := newService("faulty", seed), newService("plain", seed)
	for period := range 2 {
		faulty.live(period)
		plain.live(period)
		migrate(faulty, faulty.export().write(t))
		to.migrate(t, plain.export())
		if got, want := faulty.check(t, to), plain.check(t, to); !slices.Equal(got, want) {
			t.Errorf("the last sequences are %v, and %v without faults", got, want)
		}
	}
}

func TestKilledCommandResumes(t *testing.T) {
	testenv.LongOnly(t)
	eachLayout(t, func(t *testing.T, to *target) {
		compareWithOneRun(t, to, func(s *service, dir string) {
			for limit, killed := int64(2), true; killed; limit += 2 {
				ctx, kill := context.WithCancel(t.Context())
				p := proxy(to, func(write int64, _ *http.Request) bool {
					if write >= limit {
						kill()
					}
					return write >= limit
				})
				command := to.command(p.URL, dir)
				command.Env = append(command.Env, "TMPDIR="+t.TempDir())
				out, err := command.Run(ctx)
				p.Close()
				killed = ctx.Err() != nil
				kill()
				if err != nil && !killed {
					t.Fatal(err, out)
				}
				s.checkPrivacy(t, to)
			}
		})
	})
}

func TestKilledServerAndLostResponses(t *testing.T) {
	testenv.LongOnly(t)
	eachLayout(t, func(t *testing.T, to *target) {
		compareWithOneRun(t, to, func(_ *service, dir string) {
			var imports atomic.Int64
			p := proxy(to, func(write int64, r *http.Request) bool {
				if strings.HasSuffix(r.URL.Path, "/messages") && imports.Add(1) == 12 {
					to.Kill()
					if err := to.Start(); err != nil {
						t.Error(err)
					}
					return true
				}
				return write%7 == 0
			})
			defer p.Close()
			if out, err := to.command(p.URL, dir).Run(t.Context()); err != nil || imports.Load() < 12 {
				t.Fatal(err, out)
			}
		})
	})
}

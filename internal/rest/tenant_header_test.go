package rest

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (s *server) keyForAllTenants() string {
	s.t.Helper()
	key, err := auth.CreateAPIKey(s.dir, "all", 0, auth.ScopeRead, auth.ScopeMessages, auth.AllTenants)
	s.check(err)
	return key
}

func TestEachTenantHasItsOwnLimits(t *testing.T) {
	s := start(t, Options{})
	key := s.keyForAllTenants()
	s.api.ordinary.keys.each, s.api.ordinary.keys.burst = time.Hour, time.Hour // one request
	for _, tenant := range []string{"1", "2"} {
		s.ask(key, "GET /admin/users", "", tenantHeader, tenant).into(nil)
		s.ask(key, "GET /admin/users", "", tenantHeader, tenant).refused(parley.Overloaded)
	}
}

func TestManyBusyTenantsLeaveTheReserveToOthers(t *testing.T) {
	var slow atomic.Bool
	settled, release := make(chan struct{}, 100), make(chan struct{})
	s := start(t, Options{RequestsMax: 8, Confirm: func(context.Context) error {
		if slow.Load() {
			settled <- struct{}{}
			<-release
		}
		return nil
	}})
	key := s.keyForAllTenants()
	var running sync.WaitGroup
	defer running.Wait()
	defer close(release)
	slow.Store(true)
	for tenant := range 20 {
		q := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/admin/users", nil)
		q.Header = http.Header{"Authorization": {"Bearer " + key}, tenantHeader: {strconv.Itoa(tenant)}}
		running.Go(func() {
			s.api.ServeHTTP(httptest.NewRecorder(), q)
			settled <- struct{}{}
		})
		<-settled // it is in progress, or was refused
	}
	slow.Store(false)
	s.ask(s.operator, "GET /admin/users", "").into(nil)
}

func TestTenantsOfAKeyShareThePlacesForForwarding(t *testing.T) {
	s := start(t, Options{RequestsMax: 8})
	key, l := s.keyForAllTenants(), s.api.ordinary
	for tenant := range l.limit.Max + 1 {
		q := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/admin/users/ann", nil)
		q.Header = http.Header{"Authorization": {"Bearer " + key}, tenantHeader: {strconv.Itoa(tenant)}}
		c, err := s.api.callerOf(q, true)
		s.check(err)
		if tenant < l.limit.Max {
			l.forwards.Take(c.whole, l.limit)
		} else if err := s.api.forward(httptest.NewRecorder(), q, c, 0); !errors.Is(err, l.errFull) {
			t.Errorf("got %v, want %v", err, l.errFull)
		}
	}
}

func TestRepeatedTenantHeaderIsRefused(t *testing.T) {
	s := start(t, Options{})
	key := s.keyForAllTenants()
	for _, path := range []string{"/v1/admin/users", "/v1/admin/usage", "/v1/admin/conversations/external:a/messages"} {
		q, got := httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil), httptest.NewRecorder()
		q.Header = http.Header{"Authorization": {"Bearer " + key}, tenantHeader: {"1", "2"}}
		s.api.ServeHTTP(got, q)
		reply{t, path, got.Code, got.Header(), got.Body.Bytes()}.refused(parley.BadRequest)
	}
}

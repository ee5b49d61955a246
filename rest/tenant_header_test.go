package rest

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/internal/fair"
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
	places := map[fair.Credential]bool{}
	for _, tenant := range []string{"1", "2", "1"} {
		places[fair.CredentialOf(&http.Request{Header: http.Header{"Authorization": {"Bearer " + key}, tenantHeader: {tenant}}})] = true
	}
	if len(places) != 2 {
		t.Errorf("two tenants wait in %d queues", len(places))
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

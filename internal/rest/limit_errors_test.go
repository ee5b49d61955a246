package rest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

func TestRefusalsNameTheirLimit(t *testing.T) {
	s := start(t, Options{Rate: 1, Burst: 4, KeyRate: 1, RequestsMax: 8})
	refused := func(token, route, want string) {
		t.Helper()
		r := s.ask(token, route, "")
		for i := 0; r.status == http.StatusOK && i < 1000; i++ {
			r = s.ask(token, route, "")
		}
		if body := string(r.body); r.status != http.StatusTooManyRequests || !strings.Contains(body, want) ||
			!strings.Contains(body, `"name":"`+parley.Overloaded.String()) {
			t.Errorf("got %d %s, want %q", r.status, body, want)
		}
	}
	refused(s.as("ann"), "GET /conversations", "limit of 1 requests a second for one user")
	refused(s.operator, "GET /admin/users/ann", "limit of 1 requests a second for one API key or moderator (--key-rate)")

	bob, err := s.service.Enter(t.Context(), parley.DefaultTenant, "bob", [16]byte{})
	s.check(err)
	s.api.users.begin(bob.User)
	refused(s.as("bob"), "GET /conversations", "limit of 1 concurrent requests for one user")

	all := s.api.ordinary
	all.running.TakeN(0, 8, all.limit)
	all.running.TakeN(1, 2, all.limit)
	defer all.running.ReleaseN(0, 8)
	defer all.running.ReleaseN(1, 2)
	refused(s.as("cem"), "GET /conversations", "limit of 8 concurrent requests of all callers")
}

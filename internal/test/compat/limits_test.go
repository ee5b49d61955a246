package compat

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// limits is what a round of record-limits.mjs has left.
type limits struct {
	Room, Newcomer             string
	RevokedUser, RevokedDevice string // the oldest of more than 32 revocations that an account lists
}

// checkLimits requires that the state of rules version 8 which no read shows still has its effect.
func checkLimits(t *testing.T, want *expected, s *api) {
	for _, l := range want.Limits {
		messages, controls := l.Room+"/messages", l.Room+"/controls"
		revocation := fmt.Sprintf("/v1/admin/users/%s/devices/%s", l.RevokedUser, l.RevokedDevice)
		owner, follower, newcomer := s.token(t, "ann"), s.token(t, "bob"), s.token(t, l.Newcomer)
		for _, c := range []struct {
			what, bearer, method, path, body string
			status                           int
		}{
			{"a long text", follower, "POST", messages, fmt.Sprintf(`{"text": %q}`, strings.Repeat("x", 41)), http.StatusRequestEntityTooLarge},
			{"an early follower's text", follower, "POST", messages, `{"text": "after the upgrade"}`, http.StatusOK},
			{"a newcomer's text", newcomer, "POST", messages, `{"text": "after the upgrade"}`, http.StatusForbidden},
			{"returning what the owner withdrew", owner, "PATCH", controls, `{"permissions": {"attach": "member"}}`, http.StatusOK},
			{"returning what the backend set", owner, "PATCH", controls, `{"permissions": {"delete": "member"}}`, http.StatusForbidden},
			{"repeating a listed revocation", want.Key, "DELETE", revocation, "", http.StatusOK},
		} {
			if status, body := request(t, c.bearer, c.method, s.URL()+c.path, c.body); status != c.status {
				t.Errorf("%s: %s %s has status %d, want %d: %s", c.what, c.method, c.path, status, c.status, body)
			}
		}
	}
}

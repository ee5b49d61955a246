package node

import (
	"net/http"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"
)

func TestRemovedPictureStaysRemovedAfterAnUpgrade(t *testing.T) {
	const picture = "https://id.example/a"
	m, dir := newModerated(t), t.TempDir()
	run := func(change func(*Config), steps func()) {
		n := start(t, dir, func(c *Config) {
			m.configure(c)
			c.Audit.Enabled = false
			change(c)
		})
		m.servers = []server{n}
		steps()
		wantSound(t, n)
	}
	wantPicture := func(token string, want bool) {
		t.Helper()
		_ = signIn(t, m.servers[0], token).conn.Close()
		if profile := m.want(token, "GET /profile", "", http.StatusOK, ""); strings.Contains(profile, picture) != want {
			t.Errorf("the profile is %s; want a picture: %t", profile, want)
		}
	}
	named := m.token("ann", jwt.MapClaims{"name": "Ann", "picture": picture})
	nameless := m.token("bob", jwt.MapClaims{"picture": picture})

	run(func(c *Config) { c.Chat.Rules = 5 }, func() {
		wantPicture(named, true)
		m.want(named, "PATCH /profile", `{"picture":""}`, http.StatusOK, "")
	})
	run(func(c *Config) { c.Chat.Rules = 6 }, func() {
		wantPicture(named, false)
		wantPicture(nameless, true)
		for _, change := range []string{`{"picture":""}`, `{"name":"New"}`, `{"name":""}`} {
			for _, token := range []string{named, nameless} {
				m.want(token, "PATCH /profile", change, http.StatusOK, "")
				wantPicture(token, false)
			}
		}
	})
	run(func(*Config) {}, func() { wantPicture(nameless, false) })
}

package node

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/cluster/peer"
)

func TestRemovedPictureStaysRemovedAfterAnUpgrade(t *testing.T) {
	const picture = "https://id.example/a"
	m, dir := newModerated(t), t.TempDir()
	run := func(steps func()) {
		n := start(t, dir, m.configure)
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

	writeOldProfiles(t, dir, 5, "ann", chat.ProfileChange{Name: new("Ann"), Picture: new(picture)}, chat.ProfileChange{Picture: new("")})
	writeOldProfiles(t, dir, 6, "cem", chat.ProfileChange{Picture: new(picture)}, chat.ProfileChange{Picture: new("")})
	run(func() {
		wantPicture(m.token("cem", jwt.MapClaims{"picture": picture}), false)
		wantPicture(named, false)
		wantPicture(nameless, true)
		for _, change := range []string{`{"picture":""}`, `{"name":"New"}`, `{"name":""}`} {
			for _, token := range []string{named, nameless} {
				m.want(token, "PATCH /profile", change, http.StatusOK, "")
				wantPicture(token, false)
			}
		}
	})
	run(func() { wantPicture(nameless, false) })
}

// namedAt returns a token of Bob that was issued in a second of the past.
func (m *moderated) namedAt(second int, name any) string {
	return m.token("bob", jwt.MapClaims{"name": name, "iat": 1_700_000_000 + second})
}

func (m *moderated) wantName(name string) {
	m.t.Helper()
	m.want(m.token("bob", nil), "GET /profile", "", http.StatusOK, `"name":"`+name+`"`)
}

func TestNewestTokenNamesTheUser(t *testing.T) {
	m := newModerated(t)
	for route, enter := range map[string]func(token string){
		"socket":  func(token string) { _ = signIn(t, m.servers[0], token).conn.Close() },
		"console": func(token string) { m.want(token, "POST /admin/sign-in", "", http.StatusOK, "") },
	} {
		dir := t.TempDir()
		writeOldProfiles(t, dir, 6, "bob", chat.ProfileChange{Name: new("From before token times were stored")})
		for _, run := range []struct {
			what   string
			tokens []string
			want   string
		}{
			{"an older token", []string{m.namedAt(2, "New"), m.namedAt(1, "Old")}, "New"},
			{"after a restart", []string{m.namedAt(1, "Old")}, "New"},
			{"a rename that was undone", []string{m.namedAt(4, "New"), m.namedAt(3, "Typo")}, "New"},
			{"a newer token without a name", []string{m.namedAt(9, nil), m.namedAt(5, "Newer")}, "Newer"},
			{"a token without a time", []string{m.token("bob", jwt.MapClaims{"name": "Any"}), m.namedAt(1, "Old")}, "Any"},
		} {
			t.Log(route, run.what)
			n := start(t, dir, func(c *Config) {
				m.configure(c)
				c.Chat.BackendNames = true
			})
			m.servers = []server{n}
			for _, token := range run.tokens {
				enter(token)
			}
			m.wantName(run.want)
			wantSound(t, n)
		}
	}
}

func TestConcurrentLoginWithAnOlderTokenChangesNothing(t *testing.T) {
	s, err := chat.Open(vfs.NewMem(), "data", chat.Options{Engine: engine.Options{Partitions: 2, HeadSize: 1 << 20}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	bob, err := s.Enter(t.Context(), 0, "bob", [16]byte{})
	if err != nil {
		t.Fatal(err)
	}
	for age, name := range []string{"New", "Old"} {
		change := chat.ProfileChange{Name: &name, NameIssued: time.Unix(int64(9-age), 0)}
		if now, err := s.SetProfile(t.Context(), bob, change); err != nil || now.Name != "New" {
			t.Errorf("after the name %s, the profile has %q: %v", name, now.Name, err)
		}
	}
}

func TestNewestTokenNamesTheUserAfterAFailover(t *testing.T) {
	m, credentials := newModerated(t), t.TempDir()
	m.check(peer.Create(credentials))
	w := startShards(t, 3, 1, func(_ int, c *ReplicaConfig) {
		m.configure(&c.Config)
		c.Credentials, c.Chat.BackendNames = credentials, true
	})
	leader := w.leader()
	m.servers = []server{w.nodes[(leader+1)%3]}
	m.want(m.namedAt(2, "New"), "POST /admin/sign-in", "", http.StatusOK, "")
	w.stop(leader)
	m.want(m.namedAt(1, "Old"), "POST /admin/sign-in", "", http.StatusOK, "")
	m.wantName("New")
}

package node

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

const backendSecret = "the backend signs its own tokens with this"

// moderated is a deployment with an identity provider, a key file and moderators.
type moderated struct {
	t       *testing.T
	issuer  string
	keyFile string
	servers []server // take requests in turn
	turn    int
	key     string
}

func newModerated(t *testing.T) *moderated {
	m := &moderated{t: t, keyFile: filepath.Join(t.TempDir(), "keys.json")}
	keySet := rsaKeySet("old")
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch _, secret, _ := r.BasicAuth(); r.URL.Path {
		case "/keys":
			_, _ = io.WriteString(w, keySet)
		case "/token":
			_, _ = fmt.Fprintf(w, `{"authenticated":%t}`, secret == "hidden")
		default:
			_, _ = fmt.Fprintf(w, `{"issuer":"%[1]s","jwks_uri":"%[1]s/keys","token_endpoint":"%[1]s/token"}`, "http://"+r.Host)
		}
	}))
	t.Cleanup(provider.Close)
	m.issuer = provider.URL
	key := fmt.Appendf(nil, `{"kty":"oct","k":%q}`, base64.RawURLEncoding.EncodeToString([]byte(backendSecret)))
	m.check(os.WriteFile(m.keyFile, key, 0o600))
	return m
}

func (m *moderated) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *moderated) configure(c *Config) {
	c.Dev, c.Keys, c.Issuer, c.Audiences = false, m.keyFile, m.issuer, []string{"chat", "app"}
	c.OIDC, c.NameClaim, c.PictureClaim = OIDCConfig{ClientID: "chat", ClientSecret: "hidden"}, "name", "picture"
	c.Moderators.Scopes = map[string][]auth.Scope{"staff": moderatorScopes, "auditors": {auth.ScopeAudit}}
	c.Audit.Enabled = true
}

func startWithModerators(t *testing.T, change func(*Config)) *moderated {
	m, dir := newModerated(t), t.TempDir()
	var err error
	m.key, err = auth.CreateAPIKey(dir, "backend", 0, auth.Scopes...)
	m.check(err)
	n := start(t, dir, func(c *Config) {
		m.configure(c)
		change(c)
	})
	m.servers = []server{n}
	if n.config.Gateways {
		m.servers = []server{startGateway(t, dir, "1", "127.0.0.1:0")}
	}
	return m
}

// claims are those of a moderator, with changes. A nil value removes a claim.
func (m *moderated) claims(user string, changes jwt.MapClaims) jwt.MapClaims {
	claims := jwt.MapClaims{"iss": m.issuer, "aud": "chat", "sub": user, "exp": time.Now().Add(time.Hour).Unix(), "groups": []any{7, "staff"}}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	return claims
}

func (m *moderated) token(user string, changes jwt.MapClaims) string {
	token := jwt.NewWithClaims(jwt.SigningMethodRS256, m.claims(user, changes))
	token.Header["kid"] = "old"
	signed, err := token.SignedString(providerKeys()["old"])
	m.check(err)
	return signed
}

// ask repeats a request until it has a final response.
func (m *moderated) ask(credential, route, body string) (status int, response string) {
	m.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	m.turn++
	testenv.Eventually(m.t, route, func() bool {
		q, err := http.NewRequestWithContext(m.t.Context(), method, m.servers[m.turn%len(m.servers)].URL()+"/v1"+path, strings.NewReader(body))
		m.check(err)
		q.Header = http.Header{"Authorization": {"Bearer " + credential}, "Content-Type": {"application/json"}}
		if strings.HasPrefix(path, "/oidc/") {
			q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
		r, err := http.DefaultClient.Do(q)
		m.check(err)
		defer func() { _ = r.Body.Close() }()
		b, err := io.ReadAll(r.Body)
		m.check(err)
		status, response = r.StatusCode, string(b)
		return status != http.StatusServiceUnavailable && status != http.StatusTooManyRequests
	})
	return status, response
}

func (m *moderated) want(credential, route, body string, status int, part string) string {
	m.t.Helper()
	got, response := m.ask(credential, route, body)
	if got != status || !strings.Contains(response, part) {
		m.t.Fatalf("%s: got %d %s, want %d with %q", route, got, response, status, part)
	}
	return response
}

func (m *moderated) signedIn(user string, changes jwt.MapClaims) string {
	m.t.Helper()
	token := m.token(user, changes)
	m.want(token, "POST /admin/sign-in", "", http.StatusOK, user)
	return token
}

// adminRoutes returns every admin route of the specification, for a conversation that exists and one that does not.
func (m *moderated) adminRoutes() (routes []string) {
	var spec struct{ Paths map[string]map[string]any }
	m.check(json.Unmarshal(rest.Specification(), &spec))
	parameter := regexp.MustCompile(`\{\w+\}`)
	for path, methods := range spec.Paths {
		if !strings.HasPrefix(path, "/v1/admin/") {
			continue
		}
		path = parameter.ReplaceAllString(strings.NewReplacer("/v1", "", "{conversation}", "external:order", "{user}", "ben").Replace(path), "1")
		for method := range methods {
			routes = append(routes, strings.ToUpper(method)+" "+path)
		}
	}
	if len(routes) < 50 {
		m.t.Fatalf("only %d admin routes", len(routes))
	}
	return append(routes, "GET /admin/conversations/external:unknown")
}

func (m *moderated) checkRefusals() {
	defer strict.Check(m.t)
	m.want(m.key, "POST /admin/conversations", `{"as":"ben","kind":"group","external_id":"order"}`, http.StatusOK, "")
	m.signedIn("mod", nil)
	suspended, erased, revoked := m.signedIn("suspended", nil), m.signedIn("erased", nil), m.signedIn("revoked", nil)
	onDevice(m.t, m.servers[0], revoked, phone)
	for _, token := range []string{suspended, erased, revoked} {
		m.want(token, "GET /admin/conversations/external:order", "", http.StatusOK, "ben")
	}
	m.want(m.key, "PUT /admin/users/suspended/suspension", "", http.StatusNoContent, "")
	m.want(m.key, "DELETE /admin/users/erased", "", http.StatusOK, "")
	m.want(m.key, "DELETE /admin/users/revoked/devices", "", http.StatusNoContent, "")
	var minted rest.Token
	m.check(json.Unmarshal([]byte(m.want(m.key, "POST /admin/tokens", `{"user":"mod"}`, http.StatusOK, "")), &minted))
	backends, err := jwt.NewWithClaims(jwt.SigningMethodHS256, m.claims("mod", nil)).SignedString([]byte(backendSecret))
	m.check(err)
	m.want(backends, "GET /profile", "", http.StatusOK, "mod")

	routes := append(m.adminRoutes(), "POST /admin/sign-in")
	for _, c := range []struct{ name, token, code string }{
		{"no claim", m.token("mod", jwt.MapClaims{"groups": nil, "roles": "staff", "scope": "read"}), "not_allowed"},
		{"similar groups", m.token("mod", jwt.MapClaims{"groups": []any{"Staff", "/staff", "staff x", "", []any{"staff"}}}), "not_allowed"},
		{"the app's audience", m.token("mod", jwt.MapClaims{"aud": "app"}), "bad_token"},
		{"several audiences", m.token("mod", jwt.MapClaims{"aud": []string{"app", "chat"}}), "bad_token"},
		{"issued to another client", m.token("mod", jwt.MapClaims{"azp": "app"}), "bad_token"},
		{"an access token", m.token("mod", jwt.MapClaims{"aud": nil, "token_use": "access", "client_id": "chat"}), "bad_token"},
		{"another issuer", m.token("mod", jwt.MapClaims{"iss": m.issuer + "/other"}), "bad_token"},
		{"expired", m.token("mod", jwt.MapClaims{"exp": 1}), "bad_token"},
		{"minted with an API key", minted.Token, "bad_token"},
		{"signed with the key file", backends, "bad_token"},
		{"suspended", suspended, "suspended"},
		{"revoked", revoked, "revoked"},
		{"erased", erased, "revoked"},
	} {
		for _, route := range routes {
			if c.token == erased && route == "POST /admin/sign-in" { // as in the messenger, that makes a new user
				continue
			}
			if status, response := m.ask(c.token, route, ""); !strings.Contains(response, `"name":"`+c.code+`"`) {
				m.t.Fatalf("%s: %s: got %d %s, want %s", c.name, route, status, response, c.code)
			}
		}
	}
	m.want(m.key, "GET /admin/users/erased", "", http.StatusNotFound, "unknown_user")

	auditor := m.signedIn("auditor", jwt.MapClaims{"groups": "auditors"})
	for _, route := range m.adminRoutes() {
		if route != "GET /admin/audit" {
			m.want(auditor, route, "", http.StatusForbidden, "lacks the scope")
		}
	}
	m.want(auditor, "GET /admin/audit", "", http.StatusOK, `"moderator":""`) // the erased one
	m.want(m.signedIn("mod", jwt.MapClaims{"tenant": 7}), "GET /admin/users/ben", "", http.StatusNotFound, "unknown_user")
}

func (m *moderated) checkModeration() {
	ann := m.signedIn("ann", jwt.MapClaims{"name": "Ann Lée"})
	m.want(ann, "GET /admin/search/users?q=lee", "", http.StatusOK, `"user":"ann"`)
	m.want(ann, "GET /admin/profiles?user=ann", "", http.StatusOK, "Ann Lée")
	m.want(ann, "PUT /admin/users/ben/suspension", "", http.StatusNoContent, "")
	m.want(ann, "POST /admin/tokens", `{"user":"ben"}`, http.StatusForbidden, "lacks the scope")
	m.want(ann, "DELETE /admin/users/ann", "", http.StatusForbidden, "themselves")
	var page rest.AuditPage
	m.check(json.Unmarshal([]byte(m.want(ann, "GET /admin/audit?moderator=ann&changes=true", "", http.StatusOK, "")), &page))
	got := map[string]string{}
	for _, r := range page.Records {
		got[r.Operation] = fmt.Sprint(*r.Moderator, r.KeyID, r.Users, r.Status)
	}
	if want := "map[erase-user:ann[ann] 403 sign-in:ann[] 200 suspend-user:ann[ben] 204]"; fmt.Sprint(got) != want {
		m.t.Errorf("the audit log has %v, want %s", got, want)
	}
	m.want("", "POST /oidc/token", "grant_type=refresh_token&refresh_token=x", http.StatusOK, `"authenticated":true`)
}

func TestOnlyModeratorsReachTheAdminAPI(t *testing.T) {
	for name, change := range map[string]func(*Config){"standalone": func(*Config) {}, "gateway": split} {
		t.Run(name, func(t *testing.T) {
			m := startWithModerators(t, change)
			m.checkRefusals()
			m.checkModeration()
		})
	}
}

func TestOnlyModeratorsReachTheAdminAPIOfShards(t *testing.T) {
	testenv.LongOnly(t)
	m, credentials := newModerated(t), t.TempDir()
	m.check(peer.Create(credentials))
	w := startShards(t, 3, 3, func(_ int, c *ReplicaConfig) {
		m.configure(&c.Config)
		c.Credentials = credentials
	})
	keys, err := apikeys.Open(t.Context(), w.configs[0].Data)
	m.check(err)
	m.key, err = keys.Create(t.Context(), "backend", 0, auth.Scopes...)
	m.check(err)
	m.servers = []server{w.nodes[0], w.nodes[1], w.nodes[2]}
	m.checkRefusals()
	m.checkModeration()
}

func TestModeratorsWithTheirOwnClientAndByEmail(t *testing.T) {
	m := startWithModerators(t, func(c *Config) {
		c.Moderators = ModeratorConfig{ClientID: "console", Claim: "email", Scopes: map[string][]auth.Scope{"a@b.example": moderatorScopes}}
	})
	token := func(client string, verified any) string {
		return m.token("ann", jwt.MapClaims{"aud": client, "email": "a@b.example", "email_verified": verified})
	}
	m.want(token("console", true), "POST /admin/sign-in", "", http.StatusOK, "ann")
	m.want(token("console", true), "GET /profile", "", http.StatusUnauthorized, "bad_token")
	m.want(token("chat", true), "GET /admin/users", "", http.StatusUnauthorized, "bad_token")
	m.want(token("console", false), "GET /admin/users", "", http.StatusForbidden, "not a moderator")
	m.want(token("console", nil), "GET /admin/users", "", http.StatusForbidden, "not a moderator")
}

func TestClaimsFillEachFieldButRestoreNoRemovedPicture(t *testing.T) {
	m := startWithModerators(t, func(*Config) {})
	name, picture := jwt.MapClaims{"name": "Ann Lee"}, jwt.MapClaims{"picture": "https://id.example/a"}
	for user, order := range map[string][]jwt.MapClaims{"ann": {name, picture}, "bob": {picture, name}} {
		for _, claims := range order {
			_ = signIn(t, m.servers[0], m.token(user, claims)).conn.Close()
		}
		token := m.token(user, picture)
		m.want(token, "GET /profile", "", http.StatusOK, `"name":"Ann Lee","picture":"https://id.example/a"`)
		m.want(token, "PATCH /profile", `{"picture":""}`, http.StatusOK, "")
		_ = signIn(t, m.servers[0], token).conn.Close()
		if profile := m.want(token, "GET /profile", "", http.StatusOK, ""); strings.Contains(profile, "picture") {
			t.Errorf("the removed picture is back: %s", profile)
		}
	}
}

package node

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/chat"
)

func TestProfileFromClaims(t *testing.T) {
	const picture = "https://id.example/ann.png"
	anyone, backend := profileClaims{"name", "picture", false}, profileClaims{"name", "picture", true}
	ann, renamed := map[string]any{"name": "Ann Lee", "picture": picture}, chat.Profile{Name: "Annie", Picture: "media:1"}
	for name, c := range map[string]struct {
		from          profileClaims
		claims        map[string]any
		now           chat.Profile
		name, picture string // empty if unchanged
	}{
		"a new user":                     {anyone, ann, chat.Profile{}, "Ann Lee", picture},
		"the user's own name stays":      {anyone, ann, renamed, "", ""},
		"the provider is the authority":  {backend, ann, renamed, "Ann Lee", ""},
		"an equal name is not written":   {backend, ann, chat.Profile{Name: "Ann Lee"}, "", picture},
		"only the backend sets names":    {profileClaims{"", "picture", true}, ann, chat.Profile{}, "", picture},
		"a missing claim clears nothing": {backend, nil, renamed, "", ""},
		"other types and schemes":        {anyone, map[string]any{"name": 7, "picture": "media:1"}, chat.Profile{}, "", ""},
		"a name is one line":             {anyone, map[string]any{"name": " Ann\n\x00Lee "}, chat.Profile{}, "Ann Lee", ""},
		"a long name is cut": {
			anyone, map[string]any{"name": strings.Repeat("é", 101)}, chat.Profile{}, strings.Repeat("é", 100), "",
		},
		"a long picture URL is ignored": {anyone, map[string]any{"picture": picture + strings.Repeat("x", 512)}, chat.Profile{}, "", ""},

		"a name after a picture": {anyone, ann, chat.Profile{Picture: picture}, "Ann Lee", ""},
		"an address is no name":  {anyone, map[string]any{"name": "a@b.example", "preferred_username": "+15550100"}, chat.Profile{}, "", ""},
		"unless it is chosen":    {profileClaims{name: "email"}, map[string]any{"email": "a@b.example"}, chat.Profile{}, "a@b.example", ""},
		"the parts of a name":    {anyone, map[string]any{"given_name": "Ann", "preferred_username": "al"}, chat.Profile{}, "Ann", ""},
		"the user name":          {anyone, map[string]any{"name": "\u3164", "preferred_username": "al"}, chat.Profile{}, "al", ""},
		"which replaces no name": {backend, map[string]any{"preferred_username": "al"}, renamed, "", ""},
	} {
		payload, _ := json.Marshal(c.claims)
		change := c.from.Change("h."+base64.RawURLEncoding.EncodeToString(payload)+".s", c.now)
		for got, want := range map[**string]string{&change.Name: c.name, &change.Picture: c.picture} {
			if (*got == nil) != (want == "") || (*got != nil && **got != want) {
				t.Errorf("%s: got %+v, want %q and %q", name, change, c.name, c.picture)
			}
		}
	}
}

func TestMessengerShowsTheOperatorsSettingsAsText(t *testing.T) {
	const name = `</title><script>"$1"&`
	c := Config{
		Data: t.TempDir(), Issuer: "https://id.example", OIDC: OIDCConfig{ClientID: `"><b>`},
		Brand: BrandConfig{Name: name, Color: "#5b3cc4", LogoFile: filepath.Join(t.TempDir(), "logo")},
	}
	if err := os.WriteFile(c.Brand.LogoFile, []byte(`<svg xmlns="http://www.w3.org/2000/svg"/>`), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := c.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	handler := safeHeaders("", c.messenger(func() []string { return []string{"https://id.example"} }))
	get := func(path string) *httptest.ResponseRecorder {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil)
		r.Header.Set("Accept-Encoding", "gzip")
		handler.ServeHTTP(w, r)
		return w
	}

	index := get("/")
	body := index.Body.String()
	if !strings.Contains(body, "<title>&lt;/title&gt;&lt;script&gt;&#34;$1&#34;&amp;</title>") || strings.Contains(body, "<script>") ||
		strings.Contains(body, "<b>") {
		t.Errorf("the page does not escape its settings:\n%s", body)
	}
	if policy := index.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "connect-src https://id.example 'self'") ||
		strings.Count(policy, "id.example") != 1 {
		t.Errorf("the policy is %q", policy)
	}
	var manifest struct {
		Name  string
		Icons []struct{ Src string }
	}
	if err := json.Unmarshal(get("/manifest.webmanifest").Body.Bytes(), &manifest); err != nil || manifest.Name != name ||
		len(manifest.Icons) != 1 {
		t.Fatalf("the manifest is %+v, %v", manifest, err)
	}
	logo := manifest.Icons[0].Src
	if kind := get("/" + logo).Header().Get("Content-Type"); kind != "image/svg+xml" || !strings.Contains(body, `rel="icon" href="./`+logo) {
		t.Errorf("the logo %s has the type %q, or is not the page's icon", logo, kind)
	}
}

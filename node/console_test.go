package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/routing/overview"
	"github.com/parleychat/parley/wire"
)

func TestConsoleIsServedOnlyIfEnabled(t *testing.T) {
	bundle := newPage(fstest.MapFS{
		"index.html": {Data: []byte("messenger")}, "console/index.html": {Data: []byte("console")},
		"console/assets/a.js": {Data: []byte("script")},
	}, "")
	for path, want := range map[string]string{
		"/console": "", "/console/": "console", "/console/index.html": "console", "/%63onsole/assets/a.js": "script",
	} {
		off, on := httptest.NewRecorder(), httptest.NewRecorder()
		withConsole(false, bundle).ServeHTTP(off, httptest.NewRequest(http.MethodGet, path, nil))
		withConsole(true, bundle).ServeHTTP(on, httptest.NewRequest(http.MethodGet, path, nil))
		if off.Code != http.StatusNotFound || on.Body.String() != want {
			t.Errorf("%s: %d when off, and %q when on", path, off.Code, on.Body)
		}
		if h := on.Header(); h.Get("Location") != "console/" && !strings.Contains(h.Get("Content-Security-Policy"), "frame-ancestors 'none'") {
			t.Errorf("%s is neither redirected nor protected: %v", path, h)
		}
	}
}

// callRoutes passes a request to a node's handler, and decodes a successful response.
func callRoutes(t *testing.T, n *Node, method, url string, into any, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, url, nil)
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	if n.routes().ServeHTTP(w, r); w.Code == http.StatusOK && into != nil {
		if err := json.Unmarshal(w.Body.Bytes(), into); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

func TestDevelopmentAPIKey(t *testing.T) {
	t.Parallel()
	const local = "http://localhost:8080"
	dir := t.TempDir()
	n := start(t, dir, func(c *Config) { c.Console, c.Gateway.Origins = true, []string{"*"} })
	var given struct{ Key string }
	for _, c := range []struct {
		url    string
		header []string
		want   int
	}{
		{local, []string{"Origin", local, "Sec-Fetch-Site", "same-origin"}, http.StatusOK},
		{"http://[::1]:8080", []string{"Origin", "http://[::1]:8080"}, http.StatusOK},
		{local, []string{"Origin", "http://localhost:3000", "Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
		{local, []string{"Origin", "https://other.example"}, http.StatusForbidden},
		{local, []string{"Origin", "null"}, http.StatusForbidden},
		{"http://rebound.example:8080", []string{"Origin", "http://rebound.example:8080", "Sec-Fetch-Site", "same-origin"}, http.StatusForbidden},
		{local, []string{"Content-Type", "text/plain"}, http.StatusUnsupportedMediaType},
	} {
		w := callRoutes(t, n, http.MethodPost, c.url+"/v1/dev/key", &given, c.header...)
		if w.Code != c.want || w.Header().Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%+v: %d %v", c, w.Code, w.Header())
		}
	}
	use := func(n *Node, method, path string) int {
		return callRoutes(t, n, method, local+"/v1/admin/"+path, nil, "Authorization", "Bearer "+given.Key).Code
	}
	if read, tokens := use(n, http.MethodGet, "reports"), use(n, http.MethodPost, "tokens"); read != http.StatusOK ||
		tokens != http.StatusForbidden {
		t.Errorf("the key gets %d for reports and %d for tokens", read, tokens)
	}
	for name, change := range map[string]func(*Config){
		"without the console": nil,
		"in production":       func(c *Config) { c.Console, c.Dev, c.Keys = true, false, filepath.Join(dir, auth.DevelopmentKeyFile) },
	} {
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		n = start(t, dir, func(c *Config) {
			c.DevOnProductionData = true
			if change != nil {
				change(c)
			}
		})
		asked := callRoutes(t, n, http.MethodPost, local+"/v1/dev/key", nil).Code
		if used := use(n, http.MethodGet, "reports"); asked != http.StatusNotFound || used != http.StatusUnauthorized {
			t.Errorf("%s: asking for the key gets %d, and using it %d", name, asked, used)
		}
	}
}

type shownStats struct {
	Connections int
	Incomplete  bool
	Shards      []struct{ ID, Writes, Requests int }
}

func TestStatsCountTraffic(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Console = true })
	var before, after shownStats
	read := func(into *shownStats) {
		callRoutes(t, n, http.MethodGet, "/v1/admin/stats", into, "Authorization", "Bearer "+n.config.developmentAPIKey())
	}
	read(&before)
	connect(t, n, "bob", wire.JSON)
	connect(t, n, "ann", wire.JSON).direct("bob")
	read(&after)
	if before.Connections != 0 || after.Connections != 2 || after.Shards[0].Writes <= before.Shards[0].Writes ||
		after.Shards[0].Requests < before.Shards[0].Requests+2 {
		t.Errorf("before %+v, after %+v", before, after)
	}
}

// checkConsoleRoutes asks every node for what the console shows.
func (w *restWorld) checkConsoleRoutes() {
	seq := w.send(0, 0, "reported").Seq
	for range 3 {
		w.must(w.tokens[0], "POST /v1"+w.groups[0]+"/reports", fmt.Sprintf(`{"messages":[%d]}`, seq), nil)
	}
	for i := range 3 {
		var reports rest.Reports
		w.must(w.key, fmt.Sprintf("PUT /v1/admin/reports/%d/closure", i+1), "", nil)
		w.must(w.key, "GET /v1/admin/reports?status=open", "", &reports)
		w.same("the open reports", []int{len(reports.Reports), int(reports.Open)}, []int{2 - i, 2 - i})
	}
	var cluster overview.ClusterStatus
	w.must(w.key, "GET /v1/admin/cluster", "", &cluster)
	var shards [][3]int
	for _, s := range cluster.Shards {
		shards = append(shards, [3]int{s.ID, s.Partitions, len(s.Replicas)})
	}
	w.same("the nodes", len(cluster.Nodes), 3)
	w.same("the shards, with their partitions and replicas", shards, [][3]int{{0, 3, 3}, {3, 3, 3}, {6, 2, 3}})
	var stats shownStats
	for w.must(w.key, "GET /v1/admin/stats", "", &stats); stats.Incomplete; w.must(w.key, "GET /v1/admin/stats", "", &stats) {
		stats = shownStats{} // a shard was slow
	}
	w.same("the shards with counters", len(stats.Shards), 3)
}

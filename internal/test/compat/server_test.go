package compat

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestReleasedServer checks the HTTP endpoints and metrics of a running server,
// as one process and with a gateway process in front.
func TestReleasedServer(t *testing.T) {
	t.Parallel()
	for _, mode := range []struct{ gateways, metrics string }{{"0", "metrics.txt"}, {"1", "metrics-gateways.txt"}} {
		t.Run("gateways="+mode.gateways, func(t *testing.T) {
			s := serve(t, t.TempDir(), "--gateways", mode.gateways)
			admin, err := s.AdminURL()
			must(t, err)
			t.Run("metrics", func(t *testing.T) { checkMetrics(t, mode.metrics, s.Process) })
			t.Run("endpoints", func(t *testing.T) { checkEndpoints(t, s.URL(), admin) })
			t.Run("REST", func(t *testing.T) {
				var current spec
				s.call(t, "", "GET", "/v1/openapi.json", "", &current)
				release, _ := latest()
				for _, problem := range specBreaks(releasedSpec(t, release), &current) {
					t.Errorf("since %s: %s", release, problem)
				}
			})
		})
	}
}

// TestReleasedMetricsPage covers the metrics that only some deployments have, such as those of a
// notifier. Package node checks that the page is generated from what the processes export.
func TestReleasedMetricsPage(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/reference/metrics.md")
	must(t, err)
	var lines []string
	for _, m := range regexp.MustCompile("(?m)^\\| `(parley_\\w+)` \\| (\\w+) ").FindAllStringSubmatch(string(page), -1) {
		lines = append(lines, m[1]+": "+m[2])
	}
	must(t, Check("metrics-page.txt", lines))
}

// checkEndpoints covers the endpoints that the OpenAPI specification omits.
// TestReleasedData downloads attachments.
func checkEndpoints(t *testing.T, public, admin string) {
	for _, e := range []struct {
		method, url, body string
		status            int
		contains          string
	}{
		{"GET", public + "/", "", 200, "<html"},
		{"GET", public + "/healthz", "", 200, ""},
		{"GET", public + "/readyz", "", 200, ""},
		{"GET", public + "/ws", "", 426, ""},
		{"GET", public + "/v1/dev/users", "", 200, `"users"`},
		{"POST", public + "/v1/dev/token", `{"user": "ann", "tenant": 1, "ttl": 60}`, 200, `"token"`},
		{"GET", public + "/v1/media/invalid", "", 403, ""},
		{"PUT", public + "/v1/media/invalid", "x", 403, ""},
		{"GET", admin + "/debug/pprof/", "", 200, "goroutine"},
		{"GET", admin + "/debug/pprof/heap", "", 200, ""},
	} {
		status, body := request(t, "", e.method, e.url, e.body)
		if status != e.status || !strings.Contains(string(body), e.contains) {
			t.Errorf("%s %s: status %d, body %.100q; the release answers %d with %q in the body",
				e.method, e.url, status, body, e.status, e.contains)
		}
	}
}

// checkMetrics waits until the processes together export the released metrics. Some appear late:
// a gateway process reports its own periodically, and a node has a leader's only while it leads.
func checkMetrics(t *testing.T, baseline string, processes ...*server.Process) {
	t.Helper()
	if recording() != "" {
		time.Sleep(10 * time.Second) // there is no baseline yet to say what to wait for
	}
	testenv.Await(t, func() error {
		var lines []string
		for _, p := range processes {
			admin, err := p.AdminURL()
			must(t, err)
			_, page := request(t, "", "GET", admin+"/metrics", "")
			lines = append(lines, metricLines(string(page))...)
		}
		return Check(baseline, lines)
	})
}

var (
	typeLine  = regexp.MustCompile(`(?m)^# TYPE (parley_\w+) (\w+)$`)
	labelled  = regexp.MustCompile(`(?m)^(parley_\w+)\{(.*)\} `)
	labelName = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// metricLines lists the type of each metric and the labels of each series.
func metricLines(exposition string) (lines []string) {
	for _, m := range typeLine.FindAllStringSubmatch(exposition, -1) {
		lines = append(lines, m[1]+": "+m[2])
	}
	for _, m := range labelled.FindAllStringSubmatch(exposition, -1) {
		for _, label := range labelName.FindAllStringSubmatch(m[2], -1) {
			lines = append(lines, m[1]+"{"+label[1]+"}")
		}
	}
	return lines
}

package node

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

var figureName = regexp.MustCompile(`\b(?:parley|go|process)_[a-z0-9_]+`)

// exposed are the names of all that a node exports.
func exposed(t *testing.T) map[string]bool {
	t.Helper()
	families, err := start(t, t.TempDir(), nil).metrics().Gather()
	if err != nil {
		t.Fatal(err)
	}
	names := make(map[string]bool)
	for _, f := range families {
		names[f.GetName()] = true
		if f.GetMetric()[0].Histogram != nil {
			for _, part := range []string{"_bucket", "_sum", "_count"} {
				names[f.GetName()+part] = true
			}
		}
	}
	names[unavailable.name], names[leaderless.name] = true, true
	for _, m := range exportedOfReplicas {
		names[m.name] = true
	}
	for _, m := range exportedOfNodes {
		names[m.name] = true
	}
	for _, m := range exportedOfRevocationUploads {
		names[m.name] = true
	}
	for _, m := range exportedOfRepair {
		names[m.name] = true
	}
	for _, m := range exportedOfMembers {
		names[m.name] = true
	}
	for _, m := range exportedOfRegistryWriters {
		names[m.name] = true
	}
	for _, m := range exportedOfRegistryReaders {
		names[m.name] = true
	}
	return names
}

func checkExpression(t *testing.T, names map[string]bool, where, expr string) {
	t.Helper()
	used := figureName.FindAllString(expr, -1)
	if len(used) == 0 || strings.Count(expr, "(") != strings.Count(expr, ")") {
		t.Errorf("%s: no expression: %q", where, expr)
	}
	for _, name := range used {
		if !names[name] {
			t.Errorf("%s asks for %s, which no node exports", where, name)
		}
	}
}

// What deploy/ asks of Prometheus is there.
func TestDashboardShowsWhatIsExported(t *testing.T) {
	for _, file := range []string{"overview.json", "parley.json"} {
		t.Run(file, func(t *testing.T) { checkDashboard(t, file) })
	}
}

func checkDashboard(t *testing.T, file string) {
	b, err := os.ReadFile("../deploy/grafana/" + file)
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			ID          int
			Type, Title string
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(b, &dashboard); err != nil {
		t.Fatal(err)
	}
	names, ids := exposed(t), make(map[int]bool)
	for _, p := range dashboard.Panels {
		if ids[p.ID] || p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("panel %q has the id of another, or shows nothing", p.Title)
		}
		ids[p.ID] = true
		for _, target := range p.Targets {
			checkExpression(t, names, p.Title, target.Expr)
		}
	}
	if len(ids) == 0 {
		t.Error("no panel")
	}
}

func TestAlertsAskForWhatIsExported(t *testing.T) {
	b, err := os.ReadFile("../deploy/prometheus/parley.rules.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Name  string
			Rules []struct {
				Alert, Expr, For    string
				Labels, Annotations map[string]string
			}
		}
	}
	decoder := yaml.NewDecoder(strings.NewReader(string(b)))
	decoder.KnownFields(true)
	if err := decoder.Decode(&file); err != nil {
		t.Fatal(err)
	}
	names, rules := exposed(t), make(map[string]bool)
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			if rules[r.Alert] {
				t.Errorf("two alerts are called %s", r.Alert)
			}
			rules[r.Alert] = true
			checkExpression(t, names, r.Alert, r.Expr)
			if severity := r.Labels["severity"]; severity != "page" && severity != "ticket" || r.Annotations["summary"] == "" {
				t.Errorf("%s: severity %q, summary %q", r.Alert, severity, r.Annotations["summary"])
			}
		}
	}
	if len(rules) == 0 {
		t.Error("no alert")
	}
}

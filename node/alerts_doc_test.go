package node

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestAlertsPointToTheirActions(t *testing.T) {
	const page = "docs/reference/alerts.md"
	text, err := os.ReadFile("../" + page)
	if err != nil {
		t.Fatal(err)
	}
	sections := make(map[string]string)
	for section := range strings.SplitSeq(string(text), "\n## ") {
		heading, body, _ := strings.Cut(section, "\n")
		sections[page+"#"+strings.ToLower(strings.ReplaceAll(heading, " ", "-"))] = body
	}
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations struct {
					Runbook string
					URL     string `yaml:"runbook_url"`
				}
			}
		}
	}
	rules, err := os.ReadFile("../deploy/prometheus/parley.rules.yml")
	if err == nil {
		err = yaml.Unmarshal(rules, &file)
	}
	if err != nil || len(file.Groups) == 0 {
		t.Fatalf("%d groups of rules: %v", len(file.Groups), err)
	}
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			anchor := strings.ToLower(r.Alert)
			if want := "https://github.com/parleychat/parley/blob/main/" + page + "#" + anchor; r.Annotations.URL != want {
				t.Errorf("%s has the annotation runbook_url: %q, want %s", r.Alert, r.Annotations.URL, want)
			}
			if !strings.Contains(sections[r.Annotations.Runbook], `| <a id="`+anchor+"\"></a>`"+r.Alert+"` |") {
				t.Errorf("%s has the annotation runbook: %q, but that section of %s has no row with its anchor", r.Alert, r.Annotations.Runbook, page)
			}
		}
	}
}

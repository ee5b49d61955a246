package node

import (
	"fmt"
	"strings"
	"testing"
)

func TestMetricsShowTheRulesVersion(t *testing.T) {
	n := start(t, t.TempDir(), func(c *Config) { c.Chat.Rules = 5 })
	_, body := get(t, n.AdminURL()+"/metrics")
	for _, line := range []string{"parley_rules_version 5", fmt.Sprint("parley_rules_version_max ", NewestRules)} {
		if !strings.Contains(body, "\n"+line+"\n") {
			t.Errorf("/metrics lacks %q", line)
		}
	}
}

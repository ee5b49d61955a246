package node

import (
	"regexp"
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestSerialStagesReportTheirTime(t *testing.T) {
	n := start(t, t.TempDir(), nil)
	connect(t, n, "bob", wire.Binary)
	connect(t, n, "ann", wire.Binary).direct("bob")
	_, body := get(t, n.AdminURL()+"/metrics")
	for _, name := range []string{"parley_engine_applier_busy_seconds_total", "parley_gateway_poller_cpu_seconds_total"} {
		if !regexp.MustCompile(`(?m)^` + name + `\S* [0.]*[1-9]`).MatchString(body) {
			t.Errorf("%s is missing or not positive", name)
		}
	}
}

package node

import (
	"regexp"
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestSerialStagesReportTheirTime(t *testing.T) {
	n := start(t, t.TempDir(), func(c *Config) { c.Gateway.Pollers = 4 })
	connect(t, n, "bob", wire.Binary)
	connect(t, n, "ann", wire.Binary).direct("bob")
	_, body := get(t, n.AdminURL()+"/metrics")
	for _, name := range []string{
		"parley_engine_applier_busy_seconds_total", "parley_gateway_poller_cpu_seconds_total",
		`parley_gateway_poller_thread_cpu_seconds_total{poller="0"}`, `parley_gateway_poller_thread_cpu_seconds_total{poller="3"}`,
	} {
		if !regexp.MustCompile(`(?m)^` + name + `\S* [0.]*[1-9]`).MatchString(body) {
			t.Errorf("%s is missing or not positive", name)
		}
	}
}

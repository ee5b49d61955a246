package charttest

import (
	"strings"
	"testing"
)

func TestSettingsWorkInPods(t *testing.T) {
	t.Parallel()
	const label = "topology.kubernetes.io/region"
	for values, counts := range map[string]map[string]int{
		"mode=cluster,gateways.replicas=3,settings.leader-region=eu,regions.label=" + label: {
			"name: PARLEY_REGION": 2, "metadata.labels['" + label + "']": 2, `topologyKey: "` + label: 2, "minDomains: 3": 1,
		},
		"mode=cluster,regions=null,settings.region=eu": {"name: PARLEY_REGION": 1, label: 0}, // the values of an older release
		"settings.domain=chat.test,service.port=443":   {"scheme: HTTPS": 3, "name: https": 1},
	} {
		out, err := helm(t, "template", "parley", chart, "--set", values)
		if err != nil {
			t.Error(err)
			continue
		}
		for text, want := range counts {
			if got := strings.Count(out, text); got != want {
				t.Errorf("%s: %q occurs %d times, want %d", values, text, got, want)
			}
		}
	}
}

package charttest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const (
	conventions  = "--values=testdata/conventions.yaml"
	gatewaysOnly = "--set=mode=gateways,gateways.replicas=2,gateways.peers={a:7400,b:7400},cluster.existingSecret=theirs"
)

// manifest returns a release's objects by KIND/NAME, with all their fields.
func manifest(t *testing.T, args ...string) map[string]any {
	t.Helper()
	out, err := helm(t, append([]string{"template", "parley"}, args...)...)
	check(t, err)
	objects := map[string]any{}
	for text := range strings.SplitSeq(out, "\n---") {
		var o any
		check(t, yaml.Unmarshal([]byte(text), &o))
		if o != nil {
			objects[field(o, "kind")+"/"+field(o, "metadata.name")] = o
		}
	}
	return objects
}

// field returns the values at a dotted path, separated by spaces. The path leads through every item of a list.
func field(value any, path string) string {
	switch v := value.(type) {
	case nil:
		return ""
	case []any:
		all := ""
		for _, item := range v {
			all = strings.TrimSpace(all + " " + field(item, path))
		}
		return all
	case map[string]any:
		if key, rest, _ := strings.Cut(path, "."); key != "" {
			return field(v[key], rest)
		}
	}
	return fmt.Sprint(value)
}

func wantFields(t *testing.T, objects map[string]any, want [][2]string) {
	t.Helper()
	for _, w := range want {
		if got := field(objects, w[0]); got != w[1] {
			t.Errorf("%s is %q, want %q", w[0], got, w[1])
		}
	}
}

func TestConventionalValues(t *testing.T) {
	t.Parallel()
	const node, required = "StatefulSet/talk.spec.template.spec.", ".requiredDuringSchedulingIgnoredDuringExecution."
	const gateway, scaler = "Deployment/talk-gateway.spec.", "HorizontalPodAutoscaler/talk-gateway.spec."
	objects := manifest(t, chart, conventions)
	wantFields(t, objects, [][2]string{
		{node + "affinity.podAntiAffinity" + required + "topologyKey", "rack kubernetes.io/hostname"},
		{node + "affinity.nodeAffinity" + required + "nodeSelectorTerms.matchExpressions.key", "ssd"},
		{node + "topologySpreadConstraints.topologyKey", "room"},
		{node + "initContainers.name", "prepare"},
		{node + "containers.name", "parley sidecar"},
		{node + "containers.volumeMounts.mountPath",
			"/tmp /data /etc/parley/backup /etc/parley/cluster /etc/parley/keys /etc/parley/livekit /words"},
		{node + "volumes.configMap.name", "words"},
		{node + "volumes.secret.secretName", "age talk-cluster talk-keys livekit"},
		{node + "serviceAccountName", "mine"},
		{"ServiceAccount/mine.kind", "ServiceAccount"},
		{"StatefulSet/talk.spec.template.metadata.labels.team", "chat"},
		{"StatefulSet/talk.spec.selector.matchLabels.team", ""},
		{"Service/talk.spec.selector",
			"map[app.kubernetes.io/component:gateway app.kubernetes.io/instance:parley app.kubernetes.io/name:messaging]"},
		{"Service/talk.spec.ports.nodePort", "30080"},
		{"Service/talk.spec.loadBalancerClass", "example.com/lb"},
		{"Service/talk.spec.loadBalancerSourceRanges", "10.0.0.0/8"},
		{"HTTPRoute/talk.spec.parentRefs.name", "public"},
		{"HTTPRoute/talk.spec.rules.backendRefs", "map[name:talk port:8080]"},
		{"HTTPRoute/talk.spec.rules.timeouts.request", "0s"},
		{gateway + "replicas", ""},
		{gateway + "template.spec.containers.volumeMounts.name", "secret-0 scratch"},
		{gateway + "template.spec.dnsConfig.searches", "chat.svc.cluster.local"},
		{scaler + "scaleTargetRef.name", "talk-gateway"},
		{scaler + "metrics.resource.target.averageUtilization", "70 80"},
		{"PodDisruptionBudget/talk-gateway.spec.maxUnavailable", "1"},
		{"ConfigMap/talk-dashboards.metadata.labels.grafana_dashboard", "1"},
	})
	for id := range objects {
		wantFields(t, objects, [][2]string{{id + ".metadata.labels.team", "chat"}})
	}
	if alerts := field(objects, "PrometheusRule/talk.spec.groups.rules.alert"); alerts == "" || strings.Contains(alerts, "ParleyGatewayGone") {
		t.Errorf("scaling down must not page; the alerts are %s", alerts)
	}
	for name, text := range objects["ConfigMap/talk-dashboards"].(map[string]any)["data"].(map[string]any) {
		var dashboard struct{ UID string }
		if err := json.Unmarshal([]byte(text.(string)), &dashboard); err != nil || dashboard.UID+".json" != name {
			t.Errorf("%s holds the dashboard %q: %v", name, dashboard.UID, err)
		}
	}
}

func TestSubchartWithExistingObjects(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	writeFile(t, filepath.Join(parent, "Chart.yaml"),
		"{apiVersion: v2, name: app, version: 1.0.0, dependencies: [{name: parley, version: '>0.0.0-0', condition: parley.enabled}]}")
	writeFile(t, filepath.Join(parent, "values.yaml"),
		"parley: {enabled: true, persistence: {existingClaim: mine}, serviceAccount: {create: false, name: app}}")
	source, err := filepath.Abs(chart)
	check(t, err)
	check(t, os.Mkdir(filepath.Join(parent, "charts"), 0o700))
	check(t, os.Symlink(source, filepath.Join(parent, "charts", "parley")))
	wantFields(t, manifest(t, parent), [][2]string{
		{"StatefulSet/parley.spec.template.spec.volumes.persistentVolumeClaim.claimName", "mine"},
		{"StatefulSet/parley.spec.volumeClaimTemplates", ""},
		{"StatefulSet/parley.spec.template.spec.serviceAccountName", "app"},
		{"ServiceAccount/app", ""},
	})
	if objects := manifest(t, parent, "--set=parley.enabled=false"); len(objects) > 0 {
		t.Errorf("a disabled subchart renders %v", objects)
	}
}

func TestGatewaysOnly(t *testing.T) {
	t.Parallel()
	objects := render(t, "parley", gatewaysOnly)
	const want = "Deployment/parley-gateway NetworkPolicy/parley PodDisruptionBudget/parley-gateway Service/parley ServiceAccount/parley"
	if got := strings.Join(slices.Sorted(maps.Keys(objects)), " "); got != want {
		t.Errorf("the objects are %s, want %s", got, want)
	}
	peers := objects["Deployment/parley-gateway"].Spec.Template.Spec.env(objects)["PARLEY_PEERS"]
	if got := selected(objects, objects["Service/parley"].Spec.Selector); got != "Deployment" || peers != "a:7400,b:7400" {
		t.Errorf("the Service selects %q, and the peers are %q", got, peers)
	}
}

// "helm upgrade --reuse-values" from 0.4.0 has none of the newer defaults, and must find that release's record of the persistence.
func TestValuesOfRelease040(t *testing.T) {
	t.Parallel()
	missing := strings.Fields(`nameOverride fullnameOverride commonLabels convert httpRoute affinity extraVolumeMounts
		gateways.autoscaling gateways.peers gateways.affinity metrics.dashboards serviceAccount.create`)
	values := "--set=" + strings.Join(missing, "=null,") + "=null,mode=cluster,gateways.replicas=1,metrics.enabled=true,metrics.rules=true"
	wantFields(t, manifest(t, chart, values), [][2]string{
		{"StatefulSet/parley.metadata.annotations.parley/persistence", `{"size":"50Gi","storageClass":""}`},
		{"ServiceAccount/parley.kind", "ServiceAccount"},
		{"Deployment/parley-gateway.spec.replicas", "1"},
	})
}

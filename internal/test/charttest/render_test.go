package charttest

import (
	"encoding/base64"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

func TestLint(t *testing.T) {
	t.Parallel()
	for _, values := range []string{"--set=mode=standalone", everything} {
		if out, err := helm(t, "lint", "--strict", chart, values); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	}
}

// The package needs nothing outside itself, although the directory links to the alerts and the list of settings.
func TestPackage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pack := exec.CommandContext(t.Context(), "../../../scripts/chart-pack.sh", dir)
	pack.Env = append(os.Environ(), "VERSION=7.8.9", "SOURCE_DATE_EPOCH=0")
	_, err := server.Output(pack)
	check(t, err)
	out, err := helm(t, "template", filepath.Join(dir, "parley-7.8.9.tgz"), "--set=metrics.enabled=true,metrics.rules=true,settings.heads=2")
	check(t, err)
	for _, want := range []string{"ghcr.io/parleychat/parley:7.8.9", "alert: ParleyGone", "PARLEY_HEADS"} {
		if !strings.Contains(out, want) {
			t.Errorf("the rendered package lacks %q", want)
		}
	}
}

func TestServerAcceptsThePods(t *testing.T) {
	t.Parallel()
	for name, values := range (labels{
		"standalone": "--set=media.store=/data/media,backup.location=/shared/backup,sharedVolume.nfs.server=nfs,settings.gateways=0",
		"provider":   "--set=mode=cluster,settings.issuer=id,settings.jwks-url=https://id.example.com/keys,settings.audience=chat",
		"everything": everything,
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			objects := render(t, "parley", values)
			if _, generated := objects["Secret/parley-keys"]; generated == (name == "provider") {
				t.Errorf("generated keys: %v; a key file turns off the discovery of a provider's keys", generated)
			}
			for id, o := range objects {
				if len(o.Spec.Template.Spec.Containers) > 0 {
					dryRun(t, id, o.Spec.Template.Spec, objects)
				}
			}
		})
	}
}

// dryRun checks that the pod's command exists, and that the server knows and accepts its variables and files.
func dryRun(t *testing.T, id string, pod podSpec, objects map[string]object) {
	root := t.TempDir()
	mount(t, root, pod, objects)
	binary, err := server.Binary()
	check(t, err)
	args, settings := pod.Containers[0].Args, readFile(t, reference)
	env := []string{"HOME=" + root}
	onVolume := regexp.MustCompile(`(^|")(/data|/shared|/etc/parley)/`)
	for name, value := range pod.env(objects) {
		ownFlag := slices.Contains([]string{"gateway PARLEY_NAME", "cluster PARLEY_CURRENT_SIZE"}, args[0]+" "+name)
		if strings.HasPrefix(name, "PARLEY_") && !strings.Contains(settings, "`"+name+"`") && !ownFlag {
			t.Errorf("%s: %s is not a setting", id, name)
		}
		env = append(env, name+"="+onVolume.ReplaceAllString(value, "${1}"+root+"$2/"))
	}
	if args[0] == "cluster" { // before the first installation, the hook has no size and no credentials
		hook := exec.CommandContext(t.Context(), binary, args...)
		hook.Env = []string{"PARLEY_CLUSTER_CREDENTIALS=" + t.TempDir()}
		if out, err := hook.CombinedOutput(); err != nil || !strings.Contains(string(out), "no cluster is installed") {
			t.Errorf("%s: %v\n%s", id, err, out)
		}
		return
	}
	if args[0] != "serve" {
		if _, err := server.Run(t.Context(), append(args, "--help")...); err != nil {
			t.Errorf("%s: %v", id, err)
		}
		return
	}
	if peers := pod.env(objects)["PARLEY_PEERS"]; peers != "" { // in place of the pod's host name
		env = append(env, "PARLEY_CLUSTER_ADVERTISE="+strings.Split(peers, ",")[0])
	}
	cmd := exec.CommandContext(t.Context(), binary, append(args, "--check")...)
	cmd.Env = env
	if out, err := cmd.CombinedOutput(); err != nil || strings.Contains(string(out), "unknown") {
		t.Errorf("%s: %v\n%s", id, err, out)
	}
}

// mount creates the pod's volumes below root. A Secret that the chart does not generate gets every key that values.yaml asks for.
func mount(t *testing.T, root string, pod podSpec, objects map[string]object) {
	paths := labels{}
	for _, m := range pod.Containers[0].Mounts {
		paths[m.Name] = root + m.Path
		check(t, os.MkdirAll(root+m.Path, 0o700))
	}
	for _, v := range pod.Volumes {
		dir := paths[v.Name]
		secret, generated := objects["Secret/"+v.Secret.Name]
		if !generated && v.Secret.Name != "" {
			check(t, peer.Create(dir))
			writeFile(t, filepath.Join(dir, "password"), "password")
			writeFile(t, filepath.Join(dir, "secret"), "whsec_"+base64.StdEncoding.EncodeToString(make([]byte, 32)))
		}
		for key, encoded := range secret.Data {
			if v.Secret.Items != nil && !slices.Contains(v.Secret.Items, struct{ Key string }{key}) {
				continue
			}
			if key == "ca.key" {
				t.Error("a pod mounts the key of the CA")
			}
			content, err := base64.StdEncoding.DecodeString(encoded)
			check(t, err)
			writeFile(t, filepath.Join(dir, key), string(content))
		}
	}
}

func TestEverything(t *testing.T) {
	t.Parallel()
	objects := render(t, "chat", everything)
	t.Run("variables", func(t *testing.T) {
		env := objects["StatefulSet/chat-parley"].Spec.Template.Spec.env(objects)
		for name, want := range (labels{
			"PARLEY_ROWS_MAX":        "30000000",
			"PARLEY_COMPRESS":        "false",
			"PARLEY_ORIGIN":          "https://a.example.com,https://b.example.com",
			"PARLEY_BRAND_NAME":      "Chat for $(HOME) & co",
			"PARLEY_MEDIA_STORE":     "s3://media/parley?endpoint=http://127.0.0.1:1&style=path",
			"PARLEY_BACKUP_LOCATION": "s3://backup/parley?region=eu-west-1&endpoint=http://127.0.0.1:1&style=path",
			"PARLEY_RESTORE_FROM":    "s3://old/parley?endpoint=http://127.0.0.1:2",
			"PARLEY_ZONE":            "reference",
			"AWS_SECRET_ACCESS_KEY":  "reference",
		}) {
			if env[name] != want {
				t.Errorf("%s is %q, want %q", name, env[name], want)
			}
		}
		gateway := objects["Deployment/chat-parley-gateway"].Spec.Template.Spec.env(objects)
		if gateway["PARLEY_REDIS"] != env["PARLEY_REDIS"] || gateway["PARLEY_KEYS"]+gateway["AWS_SECRET_ACCESS_KEY"] != "" {
			t.Errorf("a gateway needs the nodes' Redis, and none of their keys: %v", gateway)
		}
	})
	t.Run("selectors", func(t *testing.T) {
		for id, want := range (labels{
			"Service/chat-parley":                     "Deployment",
			"Service/chat-parley-peers":               "StatefulSet",
			"PodDisruptionBudget/chat-parley":         "StatefulSet",
			"PodDisruptionBudget/chat-parley-gateway": "Deployment",
			"PodMonitor/chat-parley":                  "Deployment Job StatefulSet",
		}) {
			if got := selected(objects, objects[id].Spec.Selector); got != want {
				t.Errorf("%s selects the pods of %q, want %q", id, got, want)
			}
			if slices.Contains(objects[id].Spec.Ports, struct{ Port int }{8081}) {
				t.Errorf("%s exposes the admin port", id)
			}
		}
	})
	t.Run("hook", func(t *testing.T) {
		hook := objects["Job/chat-parley-shrink"].Spec.Template.Spec
		c, env := hook.Containers[0], hook.env(objects)
		if env["PARLEY_CURRENT_SIZE"] != "6" || !c.EnvFrom[0].ConfigMap.Optional || !hook.Volumes[0].Secret.Optional {
			t.Fatalf("the hook must read the size when it runs, and start before the first installation: %+v", hook)
		}
		for address := range strings.SplitSeq(env["PARLEY_PEERS"], ",") {
			if matches, err := path.Match(c.Args[len(c.Args)-1], address); err != nil || !matches {
				t.Errorf("%v would not retire %s: %v", c.Args, address, err)
			}
		}
	})
	t.Run("alerts", func(t *testing.T) { checkAlerts(t, objects["PrometheusRule/chat-parley"].Spec.Groups) })
}

func TestGatewaysStartBeforeTheyServe(t *testing.T) {
	t.Parallel()
	objects := render(t, "parley", "--set=mode=cluster,gateways.replicas=2,gateways.serve=false")
	_, started := objects["Deployment/parley-gateway"]
	if got := selected(objects, objects["Service/parley"].Spec.Selector); !started || got != "StatefulSet" {
		t.Errorf("gateways: %v; the Service selects the pods of %q, want the nodes", started, got)
	}
}

// selected returns the kinds whose pods match a selector.
func selected(objects map[string]object, selector map[string]any) string {
	if inner, ok := selector["matchLabels"].(map[string]any); ok {
		selector = inner
	}
	var kinds []string
	for _, id := range slices.Sorted(maps.Keys(objects)) {
		matches := len(selector) > 0
		for name, value := range selector {
			matches = matches && objects[id].Spec.Template.Metadata.Labels[name] == value
		}
		if matches {
			kinds = append(kinds, objects[id].Kind)
		}
	}
	return strings.Join(kinds, " ")
}

// checkAlerts requires the rules of the rules file, with the release's job on every metric and no other change.
func checkAlerts(t *testing.T, groups []ruleGroup) {
	var file struct{ Groups []ruleGroup }
	check(t, yaml.Unmarshal([]byte(readFile(t, rulesFile)), &file))
	expressions := func(groups []ruleGroup) labels {
		all := labels{}
		for _, group := range groups {
			for _, rule := range group.Rules {
				all[rule.Alert] += rule.Expr
			}
		}
		return all
	}
	want, got := expressions(file.Groups), expressions(groups)
	delete(want, "ParleyDiskFills")
	// What is left of an expression without its scoped metrics, functions, label lists, keywords and numbers.
	notMetrics := regexp.MustCompile(`\w+\{job="chat/chat-parley"[^}]*\}|\b(by|on|without|ignoring|group_left|group_right) ?\([^)]*\)|` +
		`\w+ ?\(|\b(and|or|unless|bool|offset|group_left|group_right|sum|min|max|count|avg)\b|\b\d\w*|"[^"]*"|\W`)
	for alert, expr := range got {
		if rest := notMetrics.ReplaceAllString(expr, ""); rest != "" {
			t.Errorf("%s: %q is not limited to the release in: %s", alert, rest, expr)
		}
		got[alert] = strings.NewReplacer(`{job="chat/chat-parley"}`, "", `job="chat/chat-parley",`, "").Replace(expr)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the rules are\n%v\nwant\n%v", got, want)
	}
}

// The volumes of every release work only at the same path and address.
func TestDataPathAndAddressesStay(t *testing.T) {
	t.Parallel()
	objects := render(t, "parley", "--set=mode=cluster,auth.existingSecret=keys,cluster.existingSecret=tls")
	for id, o := range objects {
		if o.Kind == "Secret" {
			t.Errorf("unexpected %s", id)
		}
	}
	env := objects["StatefulSet/parley"].Spec.Template.Spec.env(objects)
	if env["PARLEY_DATA"] != "/data/parley" ||
		env["PARLEY_PEERS"] != "parley-0.parley-peers:7400,parley-1.parley-peers:7400,parley-2.parley-peers:7400" {
		t.Errorf("the data path or the addresses have changed: %v", env)
	}
}

func TestBadValues(t *testing.T) {
	t.Parallel()
	cases := []struct{ release, values, want string }{
		{"parley", "mode=cluster,replicas=2", "a cluster needs at least 3 nodes"},
		{"parley", "replicas=3", "a standalone server is one pod"},
		{"parley", "replicaCount=3", "replicaCount"},
		{"parley", "mode=cluster,media.store=/data/media", "media.store (/data/media) is a directory that the pods do not share"},
		{"parley", "backup.location=/data/backup", "backup.location (/data/backup) is a directory"},
		{"parley", "settings.media-store=/tmp", "use the value media.store"},
		{"parley", "settings.retension=30d", "settings.retension is not a setting"},
		{"parley", "settings.dev=true", "anyone sign in"},
		{strings.Repeat("a", 46), "mode=cluster", "use a shorter release name"},
		{"parley", "settings.head-size=banana", "settings.head-size (banana) is not a valid size"},
		{"parley", "restore.from=s3://b/p,restore.to=2026-13-45T18:00:00Z", "must be an RFC 3339 time"},
		{"parley", "backup.location=s3://b,media.store=s3://b/m", "put none inside another"},
		// Only in the long form, because each case starts helm.
		{"parley", "regions.label=region", "regions.label needs mode=cluster"},
		{"parley", "mode=cluster,regions.label=region,settings.region=eu", "remove it or regions.label"},
		{"parley", "mode=cluster,regions.label=region,extraEnv[0].name=PARLEY_REGION", "use the value regions.label"},
		{"parley", "mode=cluster,settings.domain=chat.test", "settings.domain needs mode=standalone"},
		{"parley", "settings.domain=chat.test,settings.redirect-listen=80", "has no port in the Service"},
		{"parley", "mode=cluster,replicas=0", "a cluster needs at least 3 nodes"},
		{"parley", "mode=gateways,gateways.replicas=1", "needs gateways.peers"},
		{"parley", "mode=cluster,gateways.peers={a:7400}", "needs mode=gateways"},
		{"parley", "mode=cluster,gateways.autoscaling.enabled=true,gateways.autoscaling.maxReplicas=1", "between 1 and maxReplicas"},
		{"parley", "gateways.autoscaling.enabled=true", "need mode=cluster"},
		{"parley", "mode=cluster,persistence.existingClaim=mine", "adopts claims named data-parley-0"},
		{"parley", "service.nodePort=30080", "service.nodePort needs"},
		{"parley", "service.loadBalancerSourceRanges={10.0.0.0/8}", "need service.type LoadBalancer"},
		{"parley", "httpRoute.enabled=true", "needs httpRoute.parentRefs"},
		{"parley", "convert.enabled=true", "needs mode=cluster"},
		{"parley", "livekit.url=wss://livekit.example.com", "livekit.keySecret"},
		{"parley", "replicas=three", "/replicas"},
		{"parley", "mode=cluster,shardReplicas=5", "shardReplicas (5) must be at most replicas (3)"},
		{"parley", "mode=cluster,replicas=9,shardReplicas=8", "/shardReplicas"},
		{"parley", "mode=cluster,shards=512", "at most the number of partitions (256)"},
		{"parley", "gateways.replicas=2", "need mode=cluster"},
		{"parley", "mode=cluster,settings.gateways=2", "use gateways.replicas"},
		{"parley", "mode=cluster,media.store=/shared/media", "the pods do not share"},
		{"parley", "archive.store=file:///shared/../tmp,sharedVolume.nfs.server=nfs", "the pods do not share"},
		{"parley", "mode=cluster,media.store=/shared/media,sharedVolume.emptyDir.medium=Memory", "emptyDir"},
		{"parley", "media.store=gs://media", "must be s3://BUCKET/PREFIX"},
		{"parley", "media.store=s3://key:secret@media", "must not contain credentials"},
		{"parley", "media.store=s3://a/b/,backup.location=s3://a/b", "give each its own prefix"},
		{"parley", "backup.every=24h", "needs backup.location"},
		{"parley", "backup.location=s3://backup,backup.keepLast=3", "need backup.every"},
		{"parley", "restore.to=2026-12-24T18:00:00Z", "need restore.from"},
		{"parley", "backup.location=s3://b/m/b,media.store=s3://b/m", "put none inside another"},
		{"parley", "settings.retention=30", "is not a valid duration"},
		{"parley", "image.tag=0.6.0", "needs 0.7.0 or later"},
		{"parley", "extraEnv[0].name=PARLEY_PEERS", "extraEnv must not set PARLEY_PEERS"},
		{"parley", "kafka.passwordSecret=kafka", "need kafka.brokers"},
		{"parley", "ingress.enabled=true", "needs ingress.host"},
		{"parley", "metrics.rules=true", "need metrics.enabled"},
		{"parley", "metrics.disabledAlerts={ParleyDisk}", "there is no alert ParleyDisk"},
		{"parley", "resources.limits=null", "limits"},
		{"chat.example", "mode=cluster", "has no dots"},
	}
	for _, c := range cases[:testenv.Size(14, 14, len(cases))] {
		if _, err := helm(t, "template", c.release, chart, "--set", c.values); err == nil || !strings.Contains(message(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.values, err, c.want)
		}
	}
}

// message returns what helm printed as its error, without the command line.
func message(err error) string {
	_, text, _ := strings.Cut(err.Error(), "Error:")
	return text
}

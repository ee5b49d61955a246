package charttest

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

const (
	nodePods    = "pods --selector=app.kubernetes.io/component=node"
	threePods   = "parley-0 parley-1 parley-2"
	fivePods    = threePods + " parley-3 parley-4"
	threeClaims = "data-parley-0 data-parley-1 data-parley-2"
	fiveClaims  = threeClaims + " data-parley-3 data-parley-4"
)

func TestOnAPIServer(t *testing.T) {
	testenv.LongOnly(t)
	kubeconfig := startControlPlane(t)
	for name, test := range map[string]func(*testing.T, namespace){
		"cluster": clusterLifecycle, "standalone": standaloneLifecycle, "everything": installEverything, "manifest": replaceManifest,
		"convert": convertStandalone, "conventions": installConventions,
	} {
		t.Run(name, func(t *testing.T) { test(t, newNamespace(t, kubeconfig)) })
	}
}

func install(values string) []string { return []string{"install", "parley", chart, "--set", values} }
func upgrade(values string) []string { return []string{"upgrade", "parley", chart, "--set", values} }

func shrinkTo(n string) string {
	return "cluster shrink --to " + n + " --if-installed --only parley-*.parley-peers:7400"
}

func clusterLifecycle(t *testing.T, n namespace) {
	const secrets, data = "secret/parley-keys secret/parley-cluster", "{.items[*].data}"
	n.helm(install("mode=cluster")...)
	n.awaitNames(nodePods, threePods)
	generated := n.kubectl(strings.Fields("get --output=jsonpath=" + data + " " + secrets)...)
	n.refuses("gateways.serve=false first", upgrade("mode=cluster,gateways.replicas=2")...)
	n.refuses("installed in the other mode", upgrade("mode=standalone")...)
	n.refuses("persistence cannot be changed", upgrade("mode=cluster,persistence.size=100Gi")...)

	// Revision 2 has the same size, so it waits for no hook. No pod gets ready, so the update stops after the first.
	n.helm(upgrade("mode=cluster,settings.retention=90d")...)
	n.await(nodePods, `{.items[*].spec.containers[0].env[?(@.name=="PARLEY_RETENTION")].value}`, "90d")

	check(t, n.withHook(shrinkTo("5"), "Succeeded", upgrade("mode=cluster,replicas=5")...))
	n.awaitNames(nodePods, fivePods)
	if n.withHook(shrinkTo("3"), "Failed", upgrade("mode=cluster")...) == nil {
		t.Fatal("the upgrade succeeded although the hook failed")
	}
	n.await("statefulset/parley", "{.spec.replicas}", "5")
	n.await("configmap/parley-size", "{.data.PARLEY_CURRENT_SIZE}", "5")
	// The failed hook may have retired a node, which the next one takes back.
	check(t, n.withHook(shrinkTo("5"), "Succeeded", upgrade("mode=cluster,replicas=5")...))
	check(t, n.withHook(shrinkTo("3"), "Succeeded", "rollback", "parley", "2"))
	n.awaitNames(nodePods, threePods)
	n.awaitNames("persistentvolumeclaims", fiveClaims)
	check(t, n.withHook(shrinkTo("5"), "Succeeded", "rollback", "parley", "3"))

	n.helm("uninstall", "parley")
	n.awaitNames("pods", "")
	n.awaitNames("persistentvolumeclaims", fiveClaims)
	n.refuses("retained volumes belong to 5 nodes", install("mode=cluster")...)
	n.refuses("installed in the other mode", install("mode=standalone")...)
	n.helm(install("mode=cluster,replicas=5")...)
	n.awaitNames(nodePods, fivePods)
	n.await(secrets, data, generated)

	// A GitOps tool renders without lookup, and gets other keys each time.
	rendered := n.helm("template", "parley", chart, "--set=mode=cluster,replicas=5", "--show-only=templates/secrets.yaml")
	_, err := n.run("kubectl", "apply", "--filename", writeFile(t, filepath.Join(t.TempDir(), "secrets.yaml"), rendered))
	if err == nil || !strings.Contains(err.Error(), "immutable") {
		t.Errorf("applying new keys: got %v, want a refusal", err)
	}
	n.await(secrets, data, generated)
	n.kubectl("delete", "configmap/parley-size")
	n.refuses("parley-size is missing", upgrade("mode=cluster")...)
	n.kubectl("delete", "secret/parley-cluster")
	n.refuses("the Secret parley-cluster is missing", upgrade("mode=cluster,replicas=5")...)
}

func standaloneLifecycle(_ *testing.T, n namespace) {
	n.helm(install("mode=standalone")...)
	n.awaitNames("pods", "parley-0")
	n.refuses("installed in the other mode", upgrade("mode=cluster")...)
	n.helm(upgrade("image.tag=9.9.9")...)
	n.await("pods", "{.items[*].spec.containers[0].image}", "ghcr.io/parleychat/parley:9.9.9")
	n.helm("rollback", "parley")
	n.helm("uninstall", "parley")
	n.awaitNames("pods", "")
	n.kubectl("delete", "secret/parley-keys")
	n.refuses("would invalidate all tokens", install("mode=standalone")...)

	// Without the volume, it is a new server.
	n.kubectl("delete", "persistentvolumeclaim/data-parley-0")
	n.helm(install("mode=standalone")...)
}

// convertStandalone follows "From standalone to a cluster" in docs/operate/helm.md.
func convertStandalone(_ *testing.T, n namespace) {
	const convert, kept, uids = "mode=cluster,convert.enabled=true", "secret/parley-keys pvc/data-parley-0", "{.items[*].metadata.uid}"
	n.helm(install("mode=standalone")...)
	n.awaitNames("pods", "parley-0")
	before := n.kubectl(strings.Fields("get --output=jsonpath=" + uids + " " + kept)...)
	n.refuses("the name cannot be changed", upgrade("fullnameOverride=chat")...)
	n.refuses("needs a stopped server", upgrade(convert)...)
	n.helm("uninstall", "parley")
	n.awaitNames("pods", "")
	n.helm(install(convert)...)
	n.await("pods", "{.items[*].spec.volumes[*].persistentVolumeClaim.claimName}", "data-parley-0")
	n.refuses("installed in the other mode", upgrade("mode=cluster")...)
	n.kubectl("label", "pvc", "data-parley-0", "app.kubernetes.io/component=node", "--overwrite")
	n.helm(upgrade("mode=cluster")...)
	n.awaitNames("pods", threePods)
	n.await(kept, uids, before)
}

func installConventions(_ *testing.T, n namespace) {
	n.helm("install", "parley", chart, conventions, "--set=httpRoute.enabled=false,metrics.rules=false") // their kinds are not installed
	n.awaitNames(nodePods, "talk-0 talk-1 talk-2")
	n.helm("install", "edge", chart, gatewaysOnly)
	n.await("pods --selector=app.kubernetes.io/instance=edge", "{.items[*].spec.containers[0].args[0]}", "gateway gateway")
	n.helm("install", "own", chart, "--set=persistence.existingClaim=mine")
	n.await("pod/own-parley-0", "{.spec.volumes[*].persistentVolumeClaim.claimName}", "mine")
}

func installEverything(t *testing.T, n namespace) {
	release := strings.Repeat("a", 45) // the longest name
	// The Prometheus Operator's kinds are not installed.
	args := []string{"install", release, chart, everything, "--set=metrics.podMonitor=false,metrics.rules=false"}
	claim := func(mode string) string {
		return writeFile(t, filepath.Join(t.TempDir(), "claim.yaml"), "apiVersion: v1\nkind: PersistentVolumeClaim\n"+
			"metadata: {name: shared}\nspec: {accessModes: ["+mode+"], resources: {requests: {storage: 1Gi}}}\n")
	}
	n.kubectl("create", "--filename", claim("ReadWriteOnce"))
	n.refuses("not ReadWriteMany", args...)
	n.kubectl("replace", "--force", "--filename", claim("ReadWriteMany"))
	n.helm(args...)
	n.await("pods", "{.items[*].spec.containers[0].args[0]}", "serve serve serve serve serve serve gateway gateway")
}

// replaceManifest takes over the pods and volumes of the manifest of release 0.3.0 with the chart.
func replaceManifest(t *testing.T, n namespace) {
	manifest, err := server.Output(exec.Command("git", "show", "b3caf14e:deploy/cluster/kubernetes.yaml"))
	check(t, err)
	n.kubectl("apply", "--filename", writeFile(t, filepath.Join(t.TempDir(), "manifest.yaml"), manifest))
	n.awaitNames("pods", threePods)
	const kept, uids = "persistentvolumeclaims,services", "{.items[*].metadata.uid}"
	before := n.kubectl("get", kept, "--output=jsonpath="+uids)
	first := n.kubectl("get", "pod/parley-0", "--output=jsonpath={.metadata.uid}")

	n.kubectl("label", "pods,pvc", "-l", "app.kubernetes.io/name=parley",
		"app.kubernetes.io/instance=parley", "app.kubernetes.io/component=node")
	n.kubectl("delete", "statefulset", "parley", "--cascade=orphan")
	n.helm(append(install("mode=cluster,auth.existingSecret=parley-keys,cluster.existingSecret=parley-cluster"),
		"--take-ownership", "--force-conflicts")...)

	n.await("pods", "{.items[*].metadata.ownerReferences[0].name}", "parley parley parley")
	n.await("pods", "{.items[*].spec.serviceAccountName}", "default default parley")
	n.await("pod/parley-0", "{.metadata.uid}", first)
	n.await(kept, uids, before)
}

package pods

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/test/server"
)

// Release is the name of the Helm release.
const Release = "parley"

// Options say what to run.
type Options struct {
	Helm, Chart string // paths
	// Binary returns the path of the /parley in the image with a tag.
	Binary func(tag string) string
	// ImageEnv are the variables that the images set, as NAME=VALUE.
	ImageEnv []string
}

// Cluster stands in for a Kubernetes cluster with one release. Its methods may be called from any goroutine.
type Cluster struct {
	t       *testing.T
	opts    Options
	dir     string
	running sync.WaitGroup

	mu        sync.Mutex // guards below
	objects   map[string]*object
	pods      map[string]*pod
	logs      map[string]*server.Log // by the pod's name, of all pods that have had it
	installed bool
	frozen    bool // no pod is created or updated
	restarts  int
	serial    int
	lastIP    netip.Addr
	assigned  map[string]netip.Addr // for the next pod with a name
	zones     []zone
	lag       time.Duration
}

// Start returns an empty cluster that ends with the test. Call Isolate first.
func Start(t *testing.T, o Options) *Cluster {
	k := &Cluster{
		t: t, opts: o, dir: t.TempDir(), lastIP: netip.MustParseAddr(HostIP),
		objects: map[string]*object{}, pods: map[string]*pod{}, logs: map[string]*server.Log{}, assigned: map[string]netip.Addr{},
	}
	if err := openNetwork(k.dir); err != nil {
		t.Fatal(err)
	}
	dns, err := net.ListenPacket("udp", HostIP+":53")
	if err != nil {
		t.Fatal(err)
	}
	k.running.Go(func() { k.serveDNS(dns) })
	k.running.Go(func() {
		for timing.Sleep(t.Context(), 50*time.Millisecond) {
			k.reconcile()
		}
	})
	t.Cleanup(func() {
		_ = dns.Close() // it only ends serveDNS
		k.running.Wait()
		k.saveLogs()
	})
	return k
}

func (k *Cluster) saveLogs() {
	for _, name := range slices.Sorted(maps.Keys(k.logs)) {
		log := k.logs[name].String()
		if err := os.WriteFile(filepath.Join(k.t.ArtifactDir(), name+".log"), []byte(log), 0o600); err != nil {
			k.t.Error(err)
		}
		if k.t.Failed() {
			k.t.Logf("end of the log of %s:\n%s", name, log[max(len(log)-3000, 0):])
		}
	}
}

// CreateSecret adds a Secret that is not part of the release.
func (k *Cluster) CreateSecret(name string, data map[string]string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.objects["Secret/"+name] = &object{Kind: "Secret", Metadata: metadata{Name: name}, Data: data}
}

// Secret returns the data of a Secret, or nil.
func (k *Cluster) Secret(name string) map[string]string { return k.data("Secret/" + name) }

func (k *Cluster) data(key string) map[string]string {
	k.mu.Lock()
	defer k.mu.Unlock()
	o := k.objects[key]
	if o == nil {
		return nil
	} else if o.Data == nil {
		return map[string]string{}
	}
	return o.Data
}

// Apply installs the chart, or runs its pre-upgrade hooks and upgrades it. It does not wait for the pods.
func (k *Cluster) Apply(values map[string]any) error {
	objects, err := k.prepare(values)
	if err != nil {
		return err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, o := range objects {
		// Where lookup works, the chart reuses the Secrets that it has generated.
		if old := k.objects[o.key()]; o.Metadata.Annotations["helm.sh/hook"] == "" && (old == nil || !old.Immutable) {
			k.objects[o.key()] = o
		}
	}
	k.installed = true
	return nil
}

// RunHooks is an upgrade that fails after its pre-upgrade hooks.
func (k *Cluster) RunHooks(values map[string]any) error {
	_, err := k.prepare(values)
	return err
}

// prepare renders the chart, and runs the hooks of an upgrade.
func (k *Cluster) prepare(values map[string]any) ([]*object, error) {
	text, err := yaml.Marshal(values)
	if err != nil {
		return nil, err
	}
	helm := exec.CommandContext(k.t.Context(), k.opts.Helm, "template", Release, k.opts.Chart, "--namespace", "default", "--values", "-")
	helm.Stdin = strings.NewReader(string(text))
	manifest, err := server.Output(helm)
	if err != nil {
		return nil, err
	}
	objects, err := parse(manifest)
	k.mu.Lock()
	upgrade := k.installed
	k.mu.Unlock()
	for _, o := range objects {
		if err == nil && upgrade && o.Kind == "Job" && strings.Contains(o.Metadata.Annotations["helm.sh/hook"], "pre-upgrade") {
			err = k.runJob(o)
		}
	}
	return objects, err
}

// Uninstall deletes the release's workloads, and waits until their pods are gone. Volumes and Secrets stay.
func (k *Cluster) Uninstall() {
	k.replace(func(*pod) bool { return true }, false, func([]*pod) {
		maps.DeleteFunc(k.objects, func(_ string, o *object) bool { return o.revision != "" })
		k.installed = false
	})
}

// RunJob runs an applied Job to its end.
func (k *Cluster) RunJob(name string) error {
	k.mu.Lock()
	job := k.objects["Job/"+name]
	k.mu.Unlock()
	if job == nil {
		return fmt.Errorf("there is no Job %s", name)
	}
	return k.runJob(job)
}

func (k *Cluster) runJob(job *object) error {
	k.mu.Lock()
	p := k.create(job, job.Metadata.Name)
	k.mu.Unlock()
	select {
	case <-p.gone:
	case <-time.After(server.Patience):
		p.stop()
		<-p.gone
	}
	if p.status != 0 {
		return fmt.Errorf("the Job %s ended with status %d:\n%s", p.name, p.status, p.log)
	}
	return nil
}

// Settled reports whether every workload has all its pods, and they are up to date and ready.
func (k *Cluster) Settled() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, o := range k.objects {
		own := k.podsOf(o)
		if len(own) != o.Spec.Replicas || slices.ContainsFunc(own, func(p *pod) bool { return !p.serves() || p.owner.revision != o.revision }) {
			return false
		}
	}
	return true
}

// Restarts returns how often containers have ended by themselves or failed a probe.
func (k *Cluster) Restarts() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.restarts
}

// Log returns the output of all pods that have had a name.
func (k *Cluster) Log(name string) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.logOf(name).String()
}

// Dial connects to a random ready pod of a Service, on the target of its first port.
func (k *Cluster) Dial(ctx context.Context, service string) (net.Conn, error) {
	var targets []string
	k.mu.Lock()
	for _, p := range k.pods {
		if s := k.objects["Service/"+service]; s != nil && s.selects(p.labels) && p.serves() {
			targets = append(targets, p.address(s.Spec.Ports[0].TargetPort))
		}
	}
	k.mu.Unlock()
	if len(targets) == 0 {
		return nil, fmt.Errorf("the Service %s has no ready pod", service)
	}
	return (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, "tcp", targets[rand.IntN(len(targets))])
}

// Exec runs the image's binary in a pod, and returns its standard output.
func (k *Cluster) Exec(name string, args ...string) (string, error) {
	k.mu.Lock()
	p := k.pods[name]
	k.mu.Unlock()
	if p == nil || !p.serves() {
		return "", fmt.Errorf("the pod %s is not ready", name)
	}
	process, err := p.process(append([]string{entrypoint}, args...))
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(k.t.Context(), server.Patience)
	defer cancel()
	return process.Run(ctx)
}

// Scale changes the replicas of the StatefulSet until the next Apply, as "kubectl scale" does.
func (k *Cluster) Scale(replicas int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	scaled := *k.objects["StatefulSet/"+Release]
	scaled.Spec.Replicas = replicas
	k.objects[scaled.key()] = &scaled
}

// Delete deletes pods gracefully, and waits until they are gone. Their workload replaces them.
func (k *Cluster) Delete(names ...string) {
	k.replace(func(p *pod) bool { return slices.Contains(names, p.name) }, false, func([]*pod) {})
}

// Shuffle deletes all pods of the StatefulSet at once. Each new one gets the IP address of the next old one.
func (k *Cluster) Shuffle() {
	k.replace((*pod).stateful, false, func(old []*pod) {
		for i, p := range old {
			k.assigned[p.name] = old[(i+1)%len(old)].ip
		}
	})
}

// LoseVolumes kills all pods of the StatefulSet at once, and deletes all volumes.
func (k *Cluster) LoseVolumes() (err error) {
	k.replace((*pod).stateful, true, func([]*pod) { err = os.RemoveAll(filepath.Join(k.dir, "volumes")) })
	return err
}

// replace stops some pods, and calls between with the lock held before any is created again.
func (k *Cluster) replace(match func(*pod) bool, kill bool, between func(old []*pod)) {
	var old []*pod
	k.mu.Lock()
	k.frozen = true
	for _, name := range slices.Sorted(maps.Keys(k.pods)) {
		if p := k.pods[name]; match(p) {
			old = append(old, p)
			p.killed.Store(kill)
			p.stop()
		}
	}
	k.mu.Unlock()
	for _, p := range old {
		<-p.gone
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	between(old)
	k.frozen = false
}

// fail reports a fault of the runner or of the chart.
func (k *Cluster) fail(name string, err error) {
	if err != nil && k.t.Context().Err() == nil {
		k.t.Errorf("pod %s: %v", name, err)
	}
}

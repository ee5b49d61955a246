package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/test/pods"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/server"
)

const (
	repository   = "../../../"
	currentImage = "current" // the tag for the binary of this checkout
	s3Address    = pods.HostIP + ":9000"
)

// release is the Helm chart's pods. To the load, it is a cluster whose nodes are all its ingress.
type release struct {
	*cluster
	pods    *pods.Cluster
	values  map[string]any
	ingress string
}

// install installs the chart with attachments in S3, and waits until its pods are ready.
func install(t *testing.T, values map[string]any) *release {
	r := &release{cluster: &cluster{t: t, slowdown: 6, gentle: true}, values: map[string]any{}}
	r.Cluster, r.watch = &server.Cluster{Credentials: t.TempDir()}, &watch{t: t} // it knows no pod, so it is not started
	r.pods = pods.Start(t, r.podOptions())
	s3, err := s3test.Start(filepath.Join(t.TempDir(), "s3"), s3test.Versity)
	r.must(err)
	t.Cleanup(func() { _ = s3.Close() })
	r.listen(s3Address, func(conn net.Conn) { forward(conn, s3.Address(), func() {}) })
	r.pods.CreateSecret("s3", map[string]string{"AWS_ACCESS_KEY_ID": s3test.AccessKey, "AWS_SECRET_ACCESS_KEY": s3test.SecretKey})
	r.set(map[string]any{
		"image.tag": currentImage, "media.store": "s3://" + s3test.Bucket + "/media",
		"s3.endpoint": "http://" + s3Address, "s3.pathStyle": true, "s3.region": "us-east-1", "s3.existingSecret": "s3",
		"settings.partitions": partitions, "settings.head-size": "1MiB", "settings.disk-reserve": "16MiB", "settings.media-user-files": 100000,
	})
	r.upgrade(values)
	r.openIngress()
	if credentials := r.pods.Secret(pods.Release + "-cluster"); credentials != nil {
		r.openClient(credentials)
	}
	return r
}

func (r *release) podOptions() pods.Options {
	current, err := server.Binary()
	r.must(err)
	helm, err := exec.LookPath(repository + "bin/helm")
	if err != nil {
		helm, err = exec.LookPath("helm")
	}
	if err != nil {
		r.t.Fatalf("%v; run scripts/tools.sh helm", err)
	}
	dockerfile, err := os.ReadFile(repository + "Dockerfile")
	r.must(err)
	return pods.Options{
		Helm: helm, Chart: repository + "deploy/helm",
		ImageEnv: strings.Fields(regexp.MustCompile(`(?m)^ENV (.*)`).FindStringSubmatch(string(dockerfile))[1]),
		Binary: func(tag string) string {
			if tag == currentImage {
				return current
			}
			return repository + "bin/released/parley-" + tag
		},
	}
}

// set changes values, which are named as for helm's --set.
func (r *release) set(values map[string]any) {
	for name, value := range values {
		section, key, nested := strings.Cut(name, ".")
		if !nested {
			r.values[name] = value
			continue
		}
		if r.values[section] == nil {
			r.values[section] = map[string]any{}
		}
		r.values[section].(map[string]any)[key] = value
	}
}

// upgrade is "helm upgrade --install --wait" with some changed values.
func (r *release) upgrade(values map[string]any) {
	r.t.Helper()
	began := time.Now()
	r.set(values)
	r.must(r.pods.Apply(r.values))
	r.awaitPods()
	r.t.Logf("%v took %v", values, time.Since(began).Round(time.Second))
}

// awaitPods has the patience of Helm's default timeout, because pods restart one at a time.
func (r *release) awaitPods() {
	r.t.Helper()
	for began := time.Now(); !r.pods.Settled(); time.Sleep(100 * time.Millisecond) {
		if r.t.Failed() || time.Since(began) > max(5*time.Minute, patience) {
			r.t.Fatal("the pods are not ready")
		}
	}
}

// openIngress passes requests to the Service. As an app's backend does, it signs tokens with the
// key that the chart has generated.
func (r *release) openIngress() {
	file := filepath.Join(r.t.TempDir(), "keys.json")
	r.must(os.WriteFile(file, []byte(r.pods.Secret(pods.Release + "-keys")["keys.json"]), 0o600))
	keys, err := auth.LoadKeys(file)
	r.must(err)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/dev/token", func(w http.ResponseWriter, q *http.Request) {
		var request struct{ User string }
		if err := json.NewDecoder(q.Body).Decode(&request); err != nil {
			r.t.Error(err)
		}
		token, err := auth.Sign(keys[0], auth.Claims{Tenant: parley.DefaultTenant, Subject: request.User, Expires: time.Now().Add(time.Hour)})
		if err != nil {
			r.t.Error(err)
		}
		_, _ = fmt.Fprintf(w, `{"token":%q}`, token) // the client asks again
	})
	mux.Handle("/", &httputil.ReverseProxy{
		Rewrite:  func(p *httputil.ProxyRequest) { p.Out.URL.Scheme, p.Out.URL.Host = "http", pods.Release },
		ErrorLog: log.New(io.Discard, "", 0),
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		},
		Transport: &http.Transport{
			DisableKeepAlives: true, ResponseHeaderTimeout: 30 * time.Second,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return r.pods.Dial(ctx, pods.Release) },
		},
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	ingress := &http.Server{Handler: mux, ReadHeaderTimeout: patience}
	go func() { _ = ingress.Serve(l) }() // until it is closed
	r.t.Cleanup(func() { _ = ingress.Close() })
	r.ingress = l.Addr().String()
	for _, name := range []string{"first", "second"} {
		n := &node{Process: &server.Process{Name: name, Address: r.ingress}}
		n.healthy.Store(true)
		r.nodes = append(r.nodes, n)
	}
}

func peersOf(nodes int) (addresses []string) {
	for i := range nodes {
		addresses = append(addresses, fmt.Sprintf("%s-%d.%[1]s-peers:7400", pods.Release, i))
	}
	return addresses
}

func (r *release) openClient(secret map[string]string) {
	for name, text := range secret {
		r.must(os.WriteFile(filepath.Join(r.Credentials, name), []byte(text), 0o600))
	}
	credentials, err := peer.Load(r.Credentials)
	r.must(err)
	r.Peers = peersOf(3)
	r.Client = peer.NewClient(r.Peers, credentials)
	r.Client.Logger = slog.New(slog.DiscardHandler)
	r.t.Cleanup(r.Client.Close)
}

// awaitMembers waits until the first pods, and no others, hold the replicas, and all of those work.
func (r *release) awaitMembers(nodes, shards int) (report *placement.Report) {
	r.t.Helper()
	r.await(fmt.Sprintf("%d shards on %d nodes", shards, nodes), func() bool {
		report = r.plan()
		if report == nil || report.Pending || len(report.Shards) != shards {
			return false
		}
		var holders []string
		for _, s := range report.Shards {
			if len(s.Replicas) < 3 || len(s.Down)+len(s.Joining) > 0 {
				return false
			}
			holders = append(holders, s.Replicas...)
		}
		return slices.Equal(slices.Compact(slices.Sorted(slices.Values(holders))), peersOf(nodes))
	})
	r.await("parley cluster status to pass in a pod", func() bool {
		_, err := r.pods.Exec(pods.Release+"-0", "cluster", "status")
		return err == nil
	})
	return report
}

// verify stops the load, and compares what the users saw with what the pods have.
func (r *release) verify(l *load, shards []placement.State) {
	total := r.stopLoad(l)
	for _, s := range shards {
		r.compareDigests(s)
	}
	r.checkStored(l, total)
	for _, u := range l.users {
		r.checkReceipts(u, len(l.rooms))
	}
	for _, room := range l.rooms {
		r.checkHistory(l, room)
	}
	r.report(l)
	if n := r.pods.Restarts(); n > 0 {
		r.t.Errorf("containers have ended by themselves %d times", n)
	}
}

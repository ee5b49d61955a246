package clustertest

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/test/pods"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// TestHelm operates the chart's rendered pods under load, by changing values.
func TestHelm(t *testing.T) {
	testenv.LongOnly(t)
	if _, err := server.Binary(); err != nil { // the namespaces have no network for a build
		t.Fatal(err)
	}
	for _, scenario := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"upgrade", helmUpgrade},
		{"convert", helmConvert},
		{"shuffle", helmShuffle},
		{"resize", func(t *testing.T) { helmResize(t, 1) }},
		{"resize-shards", func(t *testing.T) { helmResize(t, 4) }},
		{"interrupted-shrink", helmInterruptedShrink},
		{"restore", func(t *testing.T) { helmRestore(t, 2, map[string]any{"mode": "cluster", "shards": 2}) }},
		{"standalone", func(t *testing.T) { helmRestore(t, 0, map[string]any{"mode": "standalone"}) }},
	} {
		t.Run(scenario.name, func(t *testing.T) {
			if scenario.name == "upgrade" {
				if _, err := server.Output(exec.Command(repository+"scripts/released-server.sh", previousRelease())); err != nil {
					t.Fatal(err)
				}
			}
			if pods.Isolate(t) {
				scenario.run(t)
			}
		})
	}
}

func (r *release) load(shards int) *load {
	r.awaitMembers(max(3, r.replicas()), shards)
	l := r.startLoad(2, evenShards(shards), r.nodes...)
	r.flowing(l, l.rooms)
	return l
}

func (r *release) replicas() int {
	n, _ := r.values["replicas"].(int)
	return n
}

func helmUpgrade(t *testing.T) {
	r := install(t, map[string]any{"mode": "cluster", "shards": 2, "gateways.replicas": 1, "image.tag": previousRelease()})
	l := r.load(2)
	r.expectRelease(true)
	r.upgrade(map[string]any{"image.tag": currentImage})
	r.expectRelease(false)
	r.flowing(l, l.rooms)
	r.verify(l, r.awaitMembers(3, 2).Shards)
}

func (r *release) expectRelease(old bool) {
	for _, a := range r.Client.Ask(r.t.Context(), r.Peers) {
		r.must(a.Err)
		if own := a.Status.Node(a.Address); strings.Contains(own.Release, previousRelease()) != old {
			r.t.Fatalf("%s runs release %s", a.Address, own.Release)
		}
	}
}

// helmConvert follows "From standalone to a cluster" in docs/operate/helm.md.
func helmConvert(t *testing.T) {
	const location = "s3://" + s3test.Bucket + "/backups"
	r := install(t, map[string]any{"mode": "standalone", "backup.location": location, "backup.every": "20s"})
	r.signIn(r.ingress, "bob")
	ann := r.signIn(r.ingress, "ann")
	room := ann.createIn(evenShards(1)[0], "bob")
	before := ann.say(room, "before")

	r.pods.Uninstall()
	r.upgrade(map[string]any{"mode": "cluster", "convert.enabled": true})
	for range 2 { // as after an interruption
		r.must(r.pods.RunJob(pods.Release + "-convert"))
	}
	r.upgrade(map[string]any{"convert.enabled": false})
	r.openClient(r.pods.Secret(pods.Release + "-cluster"))
	r.compareDigests(r.awaitMembers(3, 1).Shards[0])
	converted := time.Now()

	var history struct{ Messages []struct{ Text string } }
	ann.must("GET /conversations/"+room.String()+"/messages", "", &history)
	if after := ann.say(room, "after"); after.seq != before.seq+1 || !slices.Contains(history.Messages, struct{ Text string }{"before"}) {
		t.Errorf(strict.Marker+"message %d follows %d, and the history is %v", after.seq, before.seq, history)
	}
	r.await("a backup of the cluster in the same location", func() bool { return r.lastBackup(location).After(converted) })
}

// lastBackup returns the zero time if there is none.
func (r *release) lastBackup(location string) time.Time {
	out, err := r.pods.Exec(pods.Release+"-0", "backup", "list", location+"?style=path&endpoint=http://"+s3Address)
	rows := regexp.MustCompile(`(?m)^\S+ +(\d{4}-\S+) `).FindAllStringSubmatch(out, -1)
	if err != nil || len(rows) == 0 {
		return time.Time{}
	}
	last, err := time.Parse(time.RFC3339, rows[len(rows)-1][1])
	r.must(err)
	return last
}

func helmShuffle(t *testing.T) {
	r := install(t, map[string]any{"mode": "cluster", "gateways.replicas": 1})
	l := r.load(1)
	r.pods.SetDNSLag(10 * time.Second)
	for range 2 {
		r.pods.Shuffle()
		began := time.Now()
		r.awaitPods()
		r.flowing(l, l.rooms)
		t.Logf("messages flow %v after the restart", time.Since(began).Round(time.Second))
		r.awaitMembers(3, 1)
	}
	r.verify(l, r.awaitMembers(3, 1).Shards)
}

// helmResize ends with new nodes on the volumes of retired ones.
func helmResize(t *testing.T, shards int) {
	r := install(t, map[string]any{"mode": "cluster", "shards": shards})
	l := r.load(shards)
	r.pods.SetDNSLag(2 * time.Second)
	var report *placement.Report
	for _, n := range []int{5, 3, 5} {
		r.upgrade(map[string]any{"replicas": n})
		report = r.awaitMembers(n, shards)
		r.await("the plan to list no retired node", func() bool {
			plan := r.plan()
			return plan != nil && len(plan.Nodes) <= n
		})
		r.flowing(l, l.rooms)
	}
	r.verify(l, report.Shards)
}

func helmInterruptedShrink(t *testing.T) {
	r := install(t, map[string]any{"mode": "cluster", "replicas": 5})
	l := r.load(1)

	// The upgrade fails after its hook, and a retired pod restarts.
	r.set(map[string]any{"replicas": 3})
	r.must(r.pods.RunHooks(r.values))
	r.pods.Delete(pods.Release + "-4")
	r.await("the pod to learn that it is retired", func() bool { return strings.Contains(r.pods.Log(pods.Release+"-4"), "was retired") })
	r.awaitMembers(3, 1)
	r.flowing(l, l.rooms)
	r.upgrade(map[string]any{"replicas": 5})
	r.awaitMembers(5, 1)

	// Without the hook, the pods that go stay members.
	r.pods.Scale(3)
	r.awaitPods()
	r.flowing(l, l.rooms)
	r.pods.Scale(5)
	r.awaitPods()
	r.flowing(l, l.rooms)
	r.verify(l, r.awaitMembers(5, 1).Shards)
}

// helmRestore has 0 shards for a standalone server.
func helmRestore(t *testing.T, shards int, values map[string]any) {
	const location = "s3://" + s3test.Bucket + "/backups"
	values["backup.location"], values["backup.every"], values["backup.keepLast"] = location, "20s", 2
	r := install(t, values)
	d, names := &disaster{t: t, balancer: r.ingress}, []string{"ann", "bob"}
	for _, name := range names {
		r.signIn(d.balancer, name)
		d.writers = append(d.writers, d.open(name, nil))
	}
	for _, own := range evenShards(2) {
		d.rooms = append(d.rooms, r.signIn(d.balancer, "owner").createIn(own, names...))
	}
	stop := d.load(r.cluster)
	d.progress(r.cluster)
	loaded := time.Now()
	r.await("a scheduled backup under load, and a log after it", func() bool {
		last := r.lastBackup(location)
		return last.After(loaded) && time.Since(last) > 2*lostMax
	})
	d.progress(r.cluster)
	destroyed := time.Now()
	r.must(r.pods.LoseVolumes())
	stop()
	sends := d.sends()

	r.await("an empty server to refuse to start", func() bool { return r.pods.Restarts() > 0 })
	r.upgrade(map[string]any{"restore.from": location})
	if shards > 0 {
		r.awaitMembers(3, shards)
	}
	stored, lost, oldest := d.converge(r.cluster), 0, time.Duration(0)
	for _, s := range sends {
		if s.seq != 0 && stored[s.place] != s.text {
			lost, oldest = lost+1, max(oldest, destroyed.Sub(s.returned))
		}
	}
	t.Logf("%d of %d messages are lost; the oldest was acknowledged %v before the end", lost, len(sends), oldest.Round(time.Millisecond))
	if oldest > lostMax {
		t.Errorf(strict.Marker+"more than the last %v are lost", lostMax)
	}

	// The setting stays on, and a pod that restarts keeps its data.
	kept := r.signIn(d.balancer, "owner").say(d.rooms[0], "kept")
	r.pods.Delete(pods.Release + "-0")
	r.awaitPods()
	if got := d.converge(r.cluster)[kept]; got != "kept" {
		t.Errorf(strict.Marker+"after a restart, %q is in the place of a message that followed the restore", got)
	}
}

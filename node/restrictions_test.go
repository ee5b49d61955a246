package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/walrepair"
	"github.com/parleychat/parley/internal/base/logend"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/backups/restore"
	"github.com/parleychat/parley/internal/cluster/backups/snapshot"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/internal/cluster/recovery/coordinator"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/filedamage"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// scene has the users and the conversation of one restriction.
type scene struct {
	*restoreWorld
	data   string            // the directory in which API keys are managed
	values map[string]string // by placeholder
}

func newScene(w *restoreWorld, data string, number int, room bool) *scene {
	s := &scene{restoreWorld: w, data: data, values: make(map[string]string)}
	for _, name := range []string{"ann", "mod", "bob", "eve", "new"} {
		s.values["{"+name+"}"] = fmt.Sprintf("%s-%d-", name, number)
	}
	s.do(`backend POST /admin/users {"users":[{"user":"{ann}"},{"user":"{mod}"},{"user":"{bob}"},{"user":"{eve}"}]}`)
	kind := "group"
	if room {
		kind = "channel"
	}
	s.values["{c}"] = "/conversations/" + w.must(w.token(s.values["{ann}"]), "POST /conversations", `{"title":"t","kind":"`+kind+`"}`)
	s.do(`ann POST {c}/members {"users":["{mod}","{bob}"]}`, `ann PUT {c}/members/{mod}/role {"role":"admin"}`)
	if room {
		s.do(`backend PATCH /admin{c}/controls {"public":true,"permissions":{"send":"member"}}`)
	}
	return s
}

func (s *scene) expand(text string) string {
	for placeholder, value := range s.values {
		text = strings.ReplaceAll(text, placeholder, value)
	}
	return text
}

// play makes a REST request as a user, as the backend, as counsel, or with the scene's own API key.
// It notes the {code} or {seq} of the answer.
// Besides, a user can CONNECT or LOGOUT a device, and the operator can CREATE or REVOKE that key.
func (s *scene) play(step string) (status int, answer string) {
	s.t.Helper()
	words := append(strings.SplitN(s.expand(step), " ", 4), "")
	actor, method, target, body := words[0], words[1], words[2], words[3]
	var token string
	switch actor {
	case "operator":
		s.manageKey(method)
		return http.StatusOK, ""
	case "backend":
		token = s.key
	case "counsel":
		token = s.keyForHolds()
	case "key":
		token = s.values["{key}"]
	default:
		token = s.token(s.values["{"+actor+"}"])
	}
	if method == "CONNECT" || method == "LOGOUT" {
		d := onDevice(s.t, s.server, token, target)
		if method == "LOGOUT" && d.persist(&wire.Request{WithdrawDevice: &wire.WithdrawDevice{}}).Done == nil {
			s.t.Fatal("the logout is refused")
		}
		return http.StatusOK, ""
	}
	status, answer = s.try(token, method+" "+target, body)
	var made struct {
		Code string
		Seq  int
	}
	if method == http.MethodPost && json.Unmarshal([]byte(answer), &made) == nil {
		s.values["{code}"], s.values["{seq}"] = made.Code, fmt.Sprint(made.Seq)
	}
	return status, answer
}

func (s *scene) manageKey(verb string) {
	keys, err := apikeys.Open(s.t.Context(), s.data)
	s.check(err)
	want := http.StatusOK
	if verb == "CREATE" {
		s.values["{key}"], err = keys.Create(s.t.Context(), "leaked", 0, auth.Scopes...)
	} else {
		want = http.StatusUnauthorized
		err = keys.Revoke(s.t.Context(), strings.Split(s.values["{key}"], "_")[1])
	}
	s.check(err)
	testenv.Eventually(s.t, "the server to read the keys", func() bool {
		status, _ := s.play("key GET /admin{c}")
		return status == want
	})
}

func (s *scene) do(steps ...string) {
	s.t.Helper()
	for _, step := range steps {
		if status, answer := s.play(step); status >= http.StatusMultipleChoices {
			s.t.Fatalf("%s: %d %s", step, status, answer)
		}
	}
}

// holds reports whether a restriction is in force, and returns what its probe has shown.
func (s *scene) holds(r *restriction) (bool, string) {
	s.t.Helper()
	status, answer := s.play(r.probe)
	shown := fmt.Sprintf("%d %s", status, answer)
	text, absent := strings.CutPrefix(s.expand(r.shows), "!")
	if absent {
		return status == http.StatusOK && !strings.Contains(shown, text), shown
	}
	return strings.Contains(shown, text), shown
}

// wayBack starts a server for w, and calls before with its data directory, and then after. It then makes w's server
// one that has lost what after has done, and returns the lines that the operator gets about undone decisions.
type wayBack func(w *restoreWorld, before func(data string), after func()) (undone []string)

func backByRestore(shards int) wayBack {
	return func(w *restoreWorld, before func(string), after func()) []string {
		data, stop := w.serve(shards)
		before(data)
		first := w.backUp(data)
		after()
		w.backUp(data)
		stop()
		return w.restore(first, backup.RestoreOptions{}).NotKept
	}
}

// loseLog returns the directory of w's standalone server as it is after a kill, the loss of its log, and "parley wal accept-loss".
// It loses the named files too.
func (w *restoreWorld) loseLog(before func(string), after func(), lost ...string) string {
	data, stop := w.serve(0)
	before(data)
	w.check(w.server.(*Node).service.Engine().Checkpoint(w.t.Context()))
	after()
	image := filedamage.Read(w.t, data)
	stop()
	maps.DeleteFunc(image, func(name string, _ []byte) bool { return path.Ext(name) == ".wal" })
	image.Write(w.t, data)
	for _, name := range lost {
		w.check(os.RemoveAll(filepath.Join(data, name)))
	}
	_, err := walrepair.Log(vfs.Default, data, true)
	w.check(err)
	return data
}

func backByAcceptedLoss(w *restoreWorld, before func(string), after func()) (undone []string) {
	return w.startAfterLoss(w.loseLog(before, after), "")
}

// backByLossOfTheLists also loses the lists, which were uploaded.
func backByLossOfTheLists(w *restoreWorld, before func(string), after func()) (undone []string) {
	dir, location := openDirectory(w.t)
	var data string
	w.loseLog(func(d string) { data = d; before(d) }, func() {
		after()
		w.uploadLists(data, location)
	}, revocation.File, parley.ErasuresFolder)
	return w.startAfterLoss(data, dir)
}

func (w *restoreWorld) uploadLists(data string, location object.Store) {
	read := func(time.Time) ([]string, error) { return backup.ReadRevocations(vfs.Default, data) }
	w.check(backup.SendRevocations(w.t.Context(), location, read, backup.LogOptions{Once: true}))
}

func (w *restoreWorld) startAfterLoss(data, location string) (undone []string) {
	var log lockedBuffer
	w.server = start(w.t, data, func(c *Config) {
		c.Logger, c.Backup.Location = slog.New(slog.NewTextHandler(&log, nil)), location
		w.check(c.Prepare(w.t.Context()))
	})
	for line := range strings.Lines(log.String()) {
		if strings.Contains(line, `msg="undone`) {
			undone = append(undone, line)
		}
	}
	return undone
}

func backByClusterRestore(w *restoreWorld, before func(string), after func()) (undone []string) {
	cluster := startShards(w.t, 1, 1, func(_ int, c *ReplicaConfig) { c.Backups = w.place })
	data := cluster.configs[0].Data
	keys, err := apikeys.Open(w.t.Context(), data)
	w.check(err)
	w.server = cluster.nodes[0]
	w.key, err = keys.Create(w.t.Context(), "test", 0, auth.Scopes...)
	w.check(err)
	w.backUp(data)
	before(data)
	to := time.Now()
	after()
	cluster.stop(0)
	w.server = startNodes(w.t, 1, func(_ int, c *ReplicaConfig) {
		done, err := restore.Run(w.t.Context(), restore.Config{
			From: w.place, To: to, Data: c.Data, ClusterListen: c.ClusterListen, Addresses: c.Peers, Timeout: time.Minute, Logger: quiet(),
		})
		w.check(err)
		undone = done.NotKept
	}).nodes[0]
	return undone
}

// backByRecovery recovers a cluster from the disk of a node that was stopped.
func backByRecovery(w *restoreWorld, before func(string), after func()) (undone []string) {
	testenv.SkipSlow(w.t)
	dir, location := openDirectory(w.t)
	cluster := startShipping(w.t, 1, location)
	cluster.transfer(0)
	cluster.kill(1) // so that node 2 has whatever is acknowledged
	w.server, w.key = cluster.nodes[0], cluster.key
	before(cluster.configs[0].Data)
	cluster.start(1)
	cluster.awaitReady()
	cluster.stop(2)
	after()
	cluster.stop(0)
	cluster.stop(1)

	w.check(os.RemoveAll(filepath.Join(dir, "shard-log")))
	cluster.start(2)
	for i := range 2 {
		w.check(os.RemoveAll(cluster.configs[i].Data))
		cluster.start(i)
	}
	var mu sync.Mutex
	o := cluster.recoveryOptions("")
	ask := o.Leader
	o.Leader = func(ctx context.Context, id shard.ID, method, route string, in, out any) error {
		err := ask(ctx, id, method, route, in, out)
		if err == nil && route == coordinator.RepeatPath {
			mu.Lock()
			defer mu.Unlock()
			undone = append(undone, *out.(*[]string)...)
		}
		return err
	}
	cluster.recoverAll(o)
	cluster.awaitReady()
	cluster.closeGap()
	w.server = cluster.nodes[2]
	return undone
}

func TestEveryWayBackRepeatsRestrictions(t *testing.T) {
	t.Parallel()
	for name, goBack := range map[string]wayBack{
		"a restore":               backByRestore(0),
		"a restore of two shards": backByRestore(2),
		"a cluster's restore":     backByClusterRestore,
		"an accepted loss":        backByAcceptedLoss,
		"a loss of the lists too": backByLossOfTheLists,
		"a cluster's recovery":    backByRecovery,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkWayBack(newRestoreWorld(t), goBack)
		})
	}
}

func checkWayBack(w *restoreWorld, goBack wayBack) {
	t, scenes := w.t, make([]*scene, len(restrictions))
	var witness *scene // shows that the server has gone back
	before := func(data string) {
		witness = newScene(w, data, len(scenes), false)
		for i, r := range restrictions {
			scenes[i] = newScene(w, data, i, r.room)
			scenes[i].do(r.before...)
			if holds, shown := scenes[i].holds(&r); holds {
				t.Errorf("%s: it holds before it is set: %s", r.name, shown)
			}
		}
	}
	undone := goBack(w, before, func() {
		witness.do(bobWrites)
		for i, r := range restrictions {
			scenes[i].do(r.set...)
			if holds, shown := scenes[i].holds(&r); !holds {
				t.Errorf("%s: it does not hold once it is set: %s", r.name, shown)
			}
		}
	})
	if back, shown := witness.holds(&restriction{probe: readsMessages, shows: "!offensive"}); !back {
		t.Fatalf("the server has not gone back: %s", shown)
	}
	for i, r := range restrictions {
		id := path.Base(scenes[i].values["{c}"])
		reports := func(line string) bool {
			return r.undone != "" && strings.Contains(line, r.undone) && strings.Contains(line, id)
		}
		if holds, shown := scenes[i].holds(&r); !holds && !slices.ContainsFunc(undone, reports) {
			t.Errorf("%s: neither repeated nor reported: %.300s", r.name, shown)
		}
		if kept, shown := scenes[i].holds(&restriction{probe: readsMessages, shows: r.keeps}); !kept {
			t.Errorf("%s: the messages lack %q: %.300s", r.name, r.keeps, shown)
		}
		undone = slices.DeleteFunc(undone, reports)
	}
	if len(undone) > 0 {
		t.Errorf("reported without a reason: %q", undone)
	}
}

func TestLossOfTheListsIsReported(t *testing.T) {
	t.Parallel()
	flip := func(at int) func(text []byte) []byte {
		return func(text []byte) []byte {
			end := bytes.LastIndex(text, []byte("-ban"))
			text[bytes.LastIndexByte(text[:end], '\n')+at] ^= 1
			return text
		}
	}
	for name, c := range map[string]struct {
		lost     []string
		change   func(text []byte) []byte // of the list
		uploaded bool
		reports  []string
	}{
		"both":              {lost: []string{revocation.File, parley.ErasuresFolder}, reports: []string{"revocations is", "erased is"}},
		"erasures":          {lost: []string{parley.ErasuresFolder}, reports: []string{"erased is"}},
		"emptied":           {change: func([]byte) []byte { return nil }, reports: []string{"revocations is"}},
		"a bit of the time": {change: flip(1), reports: []string{"corrupt"}},
		"a bit of an ID":    {change: flip(60), reports: []string{"corrupt"}},
		"a bit, uploaded":   {change: flip(60), uploaded: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newRestoreWorld(t)
			var s *scene
			dir, location := openDirectory(t)
			data := w.loseLog(func(data string) { s = newScene(w, data, 0, false) }, func() {
				s.do("backend PUT /admin{c}/bans/{bob}", "backend DELETE /admin/users/{eve}")
				if c.uploaded {
					w.uploadLists(s.data, location)
				}
			}, c.lost...)
			if c.change != nil {
				text, err := os.ReadFile(filepath.Join(data, revocation.File))
				w.check(errors.Join(err, os.WriteFile(filepath.Join(data, revocation.File), c.change(text), 0o600)))
			}
			undone := w.startAfterLoss(data, dir)
			if len(undone) != len(c.reports) {
				t.Fatalf("reported %q, want %q", undone, c.reports)
			}
			for i, want := range c.reports {
				if !strings.Contains(undone[i], want) {
					t.Errorf("reported %q, want %q", undone[i], want)
				}
			}
			if banned, shown := s.holds(&restriction{probe: "backend GET /admin{c}/bans", shows: "{bob}"}); c.uploaded && !banned {
				t.Errorf("the uploaded ban is undone: %s", shown)
			}
		})
	}
}

func TestToolsWaitForTheRepeatsAfterALoss(t *testing.T) {
	t.Parallel()
	w := newRestoreWorld(t)
	var s *scene
	data := w.loseLog(func(data string) { s = newScene(w, data, 0, false) }, func() { s.do("ann DELETE {c}/members/{bob}") })
	_, err := convert.Run(t.Context(), convert.Config{Data: data, Addresses: freeAddresses(t, 1), Logger: quiet()})
	if !errors.Is(err, logend.ErrLossPending) {
		t.Fatalf("a conversion before the first start: %v", err)
	}
	taken, err := snapshot.Take(t.Context(), data, quiet()) // its restore repeats the removal
	w.check(err)
	w.check(taken.Close())

	file := filepath.Join(data, logend.LossFile)
	loss, err := os.ReadFile(file)
	w.check(err)
	w.check(start(t, data, nil).Close())
	w.check(os.WriteFile(file, loss, 0o600)) // as if that start had been interrupted
	if _, err := snapshot.Take(t.Context(), data, quiet()); !errors.Is(err, logend.ErrLossPending) {
		t.Errorf("a backup after an interrupted start: %v", err)
	}
}

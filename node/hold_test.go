package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/convert"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/test/filedamage"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// fate is what happens to a message when its hold ends.
type fate int

const (
	stays fate = iota
	losesItsAuthor
	goes
)

// destruction is a way to destroy a message of bob, which has an attachment and was edited, while it is on hold.
// Package chat has retention, the archive and merges, and the restrictions have the other ways back in time.
type destruction struct {
	name   string
	kind   string   // of the conversation; a group if empty
	before []string // the steps before the message
	try    []string // the steps during the hold
	answer string   // what the status and the answer of each contain
	fate   fate
}

const (
	refusedAsHeld = `"code":2022,"name":"held"`
	erasesBob     = "backend DELETE /admin/users/{bob}?messages=true"
	setsTimer     = `ann PATCH {c} {"timer":3600}`
	keptOne       = `"deleted":0,"kept":1,"held":true`

	importedMessage = `{"from":"{bob}","at":"2020-01-01T00:00:00Z","text":"x"}`
)

var destructions = []destruction{
	{name: "the author deletes", try: []string{"bob DELETE {m}?everyone=true"}, answer: refusedAsHeld},
	{name: "the author deletes for the peer", kind: "direct", try: []string{"bob DELETE {m}?everyone=true"}, answer: refusedAsHeld},
	{name: "a follower deletes", kind: "room", try: []string{"bob DELETE {m}?everyone=true"}, answer: refusedAsHeld},
	{name: "an admin deletes", try: []string{"mod DELETE {m}?everyone=true"}, answer: refusedAsHeld},
	{name: "the backend deletes", try: []string{"backend DELETE /admin{m}"}, answer: refusedAsHeld},
	{name: "the backend deletes the conversation", try: []string{"backend DELETE /admin{c}"}, answer: refusedAsHeld},
	{name: "the backend deletes a direct conversation", kind: "direct", try: []string{"backend DELETE /admin{c}"}, answer: refusedAsHeld},
	{name: "the backend bans", try: []string{`backend PUT /admin{c}/bans/{bob} {"delete_messages":true}`}, answer: refusedAsHeld},
	{name: "staff ban", kind: "room", try: []string{`mod PUT {c}/bans/{bob} {"delete_messages":true}`}, answer: refusedAsHeld},
	{name: "a plain ban", try: []string{"backend PUT /admin{c}/bans/{bob}"}},
	{name: "a report is closed", try: []string{`mod POST {c}/reports {"messages":[{n}]}`, "backend PUT /admin/reports/1/closure"}},
	{name: "the author hides it", try: []string{`bob PUT {c}/marks {"read":{n}}`, "bob DELETE {m}"}},
	{name: "more edits", try: []string{`bob PATCH {m} {"data":"e30="}`, `backend PATCH /admin{m} {"data":"IiI="}`}},
	{name: "an import", try: []string{`backend POST /admin{c}/messages {"after":0,"messages":[` + importedMessage + `]}`}},
	{name: "everybody leaves", try: []string{"bob DELETE {c}/members/{bob}", "mod DELETE {c}/members/{mod}", "ann DELETE {c}/members/{ann}"}},
	{name: "a block", kind: "direct", try: []string{"bob PUT /blocks/{ann}"}},
	{name: "encryption", try: []string{`ann PATCH {c} {"encrypted":true}`}},
	{name: "a timer that already runs", before: []string{setsTimer}, fate: goes},
	{name: "a timer in a room", kind: "room", before: []string{setsTimer}, fate: goes},
	{name: "a timer from during the hold", before: []string{setsHold, setsTimer}, fate: goes},
	{name: "the author is erased", try: []string{erasesBob, erasesBob}, answer: keptOne, fate: goes},
	{name: "the author is erased in a direct conversation", kind: "direct", try: []string{erasesBob}, answer: keptOne, fate: goes},
	{name: "a follower is erased", kind: "room", try: []string{erasesBob}, answer: keptOne, fate: goes},
	{name: "a former member is erased", try: []string{"bob DELETE {c}/members/{bob}", erasesBob}, fate: goes},
	{name: "the author's name is erased", try: []string{"backend DELETE /admin/users/{bob}"}, answer: `"held":true`, fate: losesItsAuthor},
	{name: "the peer is erased", kind: "direct", try: []string{"backend DELETE /admin/users/{ann}?messages=true"}, answer: `"held":true`},
}

// keyForHolds returns an API key that has only that scope.
func (s *scene) keyForHolds() string {
	if s.holdsKey == "" {
		keys, err := apikeys.Open(s.t.Context(), s.data)
		s.check(err)
		s.holdsKey, err = keys.Create(s.t.Context(), "counsel", 0, auth.ScopeHolds)
		s.check(err)
		testenv.Eventually(s.t, "the server to read the keys", func() bool {
			status, _ := s.try(s.holdsKey, "GET /admin/users", "")
			return status == http.StatusForbidden
		})
	}
	return s.holdsKey
}

// holdWorld has a scene for each destruction. Its clock starts some hours in the past.
type holdWorld struct {
	*restoreWorld
	behind atomic.Int64
	bucket string // has the attachments of a cluster
	scenes []*scene
}

func newHoldWorld(t *testing.T) *holdWorld {
	t.Parallel()
	w := &holdWorld{restoreWorld: newRestoreWorld(t), bucket: t.TempDir()}
	w.behind.Store(int64(5 * time.Hour))
	return w
}

func (w *holdWorld) configure(c *Config) {
	now := func() time.Time { return time.Now().Add(-time.Duration(w.behind.Load())) }
	c.Chat.Engine.Now, c.Media.Now, c.Cluster.ExpireEvery = now, now, 10*time.Millisecond
	c.KeyRate, c.Events.Feed = 1_000_000, true
}

func (w *holdWorld) configureNode(_ int, c *ReplicaConfig) {
	store, err := object.Open(w.bucket)
	w.check(err)
	w.t.Cleanup(func() { _ = store.Close() })
	w.configure(&c.Config)
	c.Media.Store = store
}

// write stores the messages.
func (w *holdWorld) write(data string) {
	w.createKey(data)
	for i, d := range destructions {
		s := newScene(w.restoreWorld, data, i, d.kind == "room")
		w.scenes = append(w.scenes, s)
		s.keyForHolds()
		bob := w.token(s.values["{bob}"])
		if d.kind == "direct" {
			s.values["{c}"] = "/conversations/" + w.must(bob, "POST /conversations", s.expand(`{"kind":"direct","peer":"{ann}"}`))
		} else if d.kind == "room" {
			s.do(`backend PATCH /admin{c}/controls {"permissions":{"attach":"member","edit":"member","delete":"member"}}`)
		}
		s.do(d.before...)
		s.values["{file}"] = w.upload(bob, s.values["{c}"], s.expand("file of {bob}"))
		s.do(`bob POST {c}/messages {"kind":"image","data":"Zmlyc3Qh","media":["{file}"]}`)
		s.values["{n}"], s.values["{m}"] = s.values["{seq}"], s.expand("{c}/messages/{seq}")
		s.do(`bob PATCH {m} {"data":"c2Vjb25k"}`)
	}
}

// attack sets the holds, tries each destruction, and lets the timers run out.
func (w *holdWorld) attack() {
	for i, d := range destructions {
		s := w.scenes[i]
		s.do(setsHold, setsHold)
		_, before := s.play(readsState)
		for _, step := range d.try {
			status, answer := s.play(step)
			_, after := s.play(readsState)
			switch refused := d.answer == refusedAsHeld; {
			case !strings.Contains(answer, d.answer), refused && status != http.StatusConflict, !refused && status >= http.StatusMultipleChoices:
				w.t.Errorf("%s: %s gives %d %s, want %s", d.name, step, status, answer, d.answer)
			case refused && after != before:
				w.t.Errorf("%s: the refusal has changed %s to %s", d.name, before, after)
			}
		}
	}
	w.behind.Store(0)
	w.wantKept("during the hold")
}

// shown returns what the backend can read of a scene's message.
func (s *scene) shown() (author string, content, file bool) {
	var page struct {
		Messages []struct {
			Seq        int
			From, Data string
		}
	}
	_, answer := s.play(readsMessages)
	s.check(json.Unmarshal([]byte(answer), &page))
	for _, m := range page.Messages {
		if fmt.Sprint(m.Seq) == s.values["{n}"] {
			author, content = m.From, m.Data != ""
		}
	}
	var ticket struct{ URL string }
	if status, answer := s.play("backend GET /admin{c}/media/{file}"); status == http.StatusOK {
		s.check(json.Unmarshal([]byte(answer), &ticket))
		testenv.Eventually(s.t, "a download", func() bool { // the jump of the test's clock can make a leader step down
			status, body := get(s.t, s.server.URL()+ticket.URL)
			file = strings.HasSuffix(body, s.expand("file of {bob}"))
			if !file {
				s.t.Logf("a download gives %d %s", status, body)
			}
			return status != http.StatusServiceUnavailable
		})
	}
	return author, content, file
}

func (w *holdWorld) wantKept(when string) {
	w.t.Helper()
	defer strict.Check(w.t)
	for i, d := range destructions {
		s := w.scenes[i]
		if author, content, file := s.shown(); author != s.values["{bob}"] || !content || !file {
			w.t.Errorf("%s, %s: the author is %q, content %v, attachment %v", d.name, when, author, content, file)
		}
		if held, shown := s.holds(&restriction{probe: readsState, shows: `"hold":true`}); !held {
			w.t.Errorf("%s, %s: no hold in %s", d.name, when, shown)
		}
		if kept, shown := s.holds(&restriction{probe: "backend GET /admin{m}/versions", shows: "Zmlyc3Qh"}); !kept ||
			!strings.Contains(shown, "c2Vjb25k") {
			w.t.Errorf("%s, %s: the backend gets the versions %s", d.name, when, shown)
		}
		annIsGone := d.name == "everybody leaves" || d.name == "the peer is erased"
		if kept, shown := s.holds(&restriction{probe: "ann GET {m}/edits", shows: "Zmlyc3Qh"}); !kept && !annIsGone {
			w.t.Errorf("%s, %s: the first version is not in %s", d.name, when, shown)
		}
		if status, _ := s.play("bob GET /profile"); strings.Contains(fmt.Sprint(d.try), "users/{bob}") && status != http.StatusUnauthorized {
			w.t.Errorf("%s, %s: the erased user gets %d", d.name, when, status)
		}
	}
}

func (w *holdWorld) release() {
	for _, s := range w.scenes {
		s.do(releasesHold)
	}
}

// fileIsGone is a way to tell that a scene's message is destroyed, and not only hidden from readers.
func fileIsGone(dir string) func(*scene) bool {
	return func(s *scene) bool { return len(filesContaining(s.t, dir, s.expand("file of {bob}"))) == 0 }
}

// endIsPublished is another. A failover can interrupt the deletion of a file, which is then left to the sweep.
func endIsPublished() func(*scene) bool {
	var events string
	var page struct{ Cursor string }
	return func(s *scene) bool {
		_, answer := s.play("backend GET /admin/events?types=message.expired,message.deleted&cursor=" + url.QueryEscape(page.Cursor))
		s.check(json.Unmarshal([]byte(answer), &page))
		events += answer
		return strings.Contains(events, filepath.Base(s.values["{c}"]))
	}
}

// wantFates waits until all that was due has happened.
func (w *holdWorld) wantFates(destroyed func(*scene) bool) {
	w.t.Helper()
	for i, d := range destructions {
		s := w.scenes[i]
		erased := "{bob}"
		if d.name == "the peer is erased" {
			erased = "{ann}"
		}
		testenv.Eventually(w.t, d.name+": what was due", func() bool {
			_, users := s.play("backend GET /admin/users?limit=1000")
			waits := strings.Contains(fmt.Sprint(d.try), "users/"+erased) && strings.Contains(users, s.values[erased])
			if author, _, _ := s.shown(); d.fate == losesItsAuthor && author != "" { // other shards forget a user after their home
				return false
			}
			return !waits && (d.fate != goes || destroyed(s))
		})
		author, content, file := s.shown()
		if content != (d.fate != goes) || file != content || (content && (author == "") != (d.fate == losesItsAuthor)) {
			w.t.Errorf("%s, after the release: the author is %q, content %v, attachment %v", d.name, author, content, file)
		}
	}
}

func TestHoldOutlastsARestart(t *testing.T) {
	w, dir := newHoldWorld(t), t.TempDir()
	n := start(t, dir, w.configure)
	w.server = n
	w.write(dir)
	w.attack()
	w.check(n.Close())

	n = start(t, dir, w.configure)
	w.server = n
	w.wantKept("after a restart")
	if _, feed := w.try(w.key, "GET /admin/events?types=message.created,message.edited&limit=1000", ""); strings.Contains(feed, "redacted") ||
		strings.Count(feed, "Zmlyc3Qh") != len(destructions) {
		t.Errorf("the event feed lacks messages: %.2000s", feed)
	}
	w.check(n.Close())

	n = start(t, dir, func(c *Config) { w.configure(c); c.Cluster.ExpireEvery = time.Hour })
	w.server = n
	w.release()
	killed := t.TempDir() // before it has done anything that was due
	filedamage.Read(t, dir).Write(t, killed)
	w.server = start(t, killed, w.configure)
	w.wantFates(fileIsGone(filepath.Join(killed, datadir.Media)))
}

func TestHoldOutlastsASplitAndAFailover(t *testing.T) {
	testenv.SkipSlow(t)
	w := newHoldWorld(t)
	cluster := startShards(t, 3, 2, w.configureNode)
	failOver := func() {
		leader := cluster.leader()
		cluster.kill(leader)
		w.server = cluster.nodes[cluster.leader(leader)]
		cluster.start(leader)
		cluster.awaitShards(3)
	}
	w.server = cluster.nodes[0]
	w.write(cluster.configs[0].Data)
	w.attack()
	cluster.split(2)
	cluster.awaitShards(3)
	failOver()
	w.wantKept("after a split and a failover")
	w.release()
	failOver()
	w.wantFates(endIsPublished())
}

// The backup is older than the holds, and the restore repeats the erasures. The timers have run out.
func TestHoldOutlastsARestore(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{0, 2} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			w, dir := newHoldWorld(t), t.TempDir()
			var stop func()
			if shards == 0 {
				n := start(t, dir, w.configure)
				w.server, stop = n, func() { w.check(n.Close()) }
			} else {
				cluster := startShards(t, 1, shards, w.configureNode)
				w.server, dir, stop = cluster.nodes[0], cluster.configs[0].Data, func() { cluster.stop(0) }
			}
			w.write(dir)
			first := w.backUp(dir)
			w.attack()
			w.backUp(dir)
			stop()
			var files string
			for _, skip := range []bool{false, true} {
				files = w.restoreAndServe(first, skip)
				w.wantKept(fmt.Sprint("after a restore that skips revocations: ", skip))
			}
			w.release()
			w.wantFates(fileIsGone(files))
		})
	}
}

// restoreAndServe returns the directory with the attachments.
func (w *holdWorld) restoreAndServe(id string, skipRevocations bool) string {
	dir := w.t.TempDir()
	o := backup.RestoreOptions{Rules: Restored{Logger: quiet()}, SkipRevocations: skipRevocations}
	done, err := backup.Restore(w.t.Context(), w.place, id, vfs.Default, dir, o)
	w.check(err)
	if len(done.NotKept) > 0 {
		w.t.Errorf("not kept: %q", done.NotKept)
	}
	if len(done.Shards) == 0 {
		w.server = start(w.t, dir, w.configure)
		return filepath.Join(dir, datadir.Media)
	}
	w.server = startNodes(w.t, 1, func(_ int, c *ReplicaConfig) {
		c.Data = dir
		w.configureNode(0, c)
		_, err := convert.Run(w.t.Context(), convert.Config{Data: dir, Addresses: c.Peers, Media: c.Media.Store, Logger: quiet()})
		w.check(err)
	}).nodes[0]
	return w.bucket
}

func TestWhoSetsAndSeesAHold(t *testing.T) {
	t.Parallel()
	w, dir := newRestoreWorld(t), t.TempDir()
	w.server = start(t, dir, func(c *Config) { c.Audit.Enabled = true })
	w.createKey(dir)
	s := newScene(w, dir, 0, true)
	s.do(`bob POST {c}/messages {"text":"kept"}`)
	w.want("a key with auth.Scopes", http.StatusForbidden, w.key, s.expand("PUT /admin{c}/hold"), "")
	s.do(setsHold)
	w.want("a key with auth.Scopes", http.StatusForbidden, w.key, s.expand("DELETE /admin{c}/hold"), "")
	if _, state := s.play("ann GET {c}"); strings.Contains(state, "hold") || strings.Contains(state, `"delete`) {
		t.Errorf("a member is shown %s", state)
	}

	c, err := parley.ParseConversationID(filepath.Base(s.values["{c}"]))
	w.check(err)
	mod := onDevice(t, w.server, w.token(s.values["{mod}"]), phone)
	ban := &wire.ChangeMembers{Conversation: c[:], Ban: []string{s.values["{bob}"]}, DeleteMessages: true}
	if m := mod.ask(&wire.Request{ChangeMembers: ban}); m.GetError().GetName() != "held" || parley.Code(m.Error.Code).Retry() {
		t.Errorf("a ban with deletion over the socket gets %v", m)
	}
	if _, bans := s.play("backend GET /admin{c}/bans"); strings.Contains(bans, s.values["{bob}"]) {
		t.Errorf("the refused ban is in %s", bans)
	}

	s.do(releasesHold, "mod DELETE {c}/messages/{seq}?everyone=true")
	w.wantIn(w.key, "GET /admin/audit", `"set-hold"`, `"release-hold"`, `"counsel"`)
}

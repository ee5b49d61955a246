package node

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/cluster/apikeys"
	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

const deletedMarker, keptMarker = "DELETED-MARKER", "KEPT-MARKER"

// eraseSoon also keeps segments uncompressed, so that their texts can be found.
func eraseSoon(c *Config) {
	c.Chat.Engine.EraseWithin, c.Chat.Engine.HeadSize, c.Chat.Engine.MergeRaw = 200*time.Millisecond, 128<<10, true
	c.Cluster.ExpireEvery, c.Chat.FreeTextReactions = 10*time.Millisecond, true
}

func (w *restoreWorld) createKey(dir string) {
	w.t.Helper()
	keys, err := apikeys.Open(w.t.Context(), dir)
	w.check(err)
	w.key, err = keys.Create(w.t.Context(), "test", 0, auth.Scopes...)
	w.check(err)
}

func (w *restoreWorld) upload(token, path, content string) string {
	w.t.Helper()
	content = "GIF89a" + content
	var ticket struct{ Media, URL string }
	_, answer := w.try(token, "POST "+path+"/media",
		fmt.Sprintf(`{"size":%d,"type":"image/gif","sha256":"%x"}`, len(content), sha256.Sum256([]byte(content))))
	w.check(json.Unmarshal([]byte(answer), &ticket))
	if status, _, body := do(w.t, http.MethodPut, w.server.URL()+ticket.URL, []byte(content), ""); status != http.StatusCreated {
		w.t.Fatalf("upload: %d %s", status, body)
	}
	return ticket.Media
}

// markedConversations puts a marker wherever a conversation of each kind can have a text, with
// flushes in between. It returns their paths.
func (w *restoreWorld) markedConversations(marker, peer string, flush func()) (paths []string) {
	w.t.Helper()
	ann, other := w.token("ann"), w.token(peer)
	w.must(other, "GET /profile", "")
	for _, fields := range []string{
		`"kind":"direct","peer":"PEER"`,
		`"kind":"group","title":"MARK","external_id":"MARK 1","members":["PEER"]`,
		`"kind":"channel","title":"MARK"`,
	} {
		fill := strings.NewReplacer("MARK", marker, "PEER", peer).Replace
		path := "/conversations/" + w.must(w.key, "POST /admin/conversations", fill(`{"as":"ann","metadata":{"m":"MARK"},`+fields+`}`))
		paths = append(paths, path)
		if strings.Contains(fields, "title") {
			w.must(ann, "POST "+path+"/members", fill(`{"users":["PEER"]}`))
			w.must(ann, "PATCH "+path, fill(`{"title":"MARK 2","description":"MARK"}`))
		}
		var sent struct{ Seq int }
		_, answer := w.try(ann, "POST "+path+"/messages", fill(`{"text":"MARK","metadata":{"m":"MARK"}}`))
		w.check(json.Unmarshal([]byte(answer), &sent))
		message := fmt.Sprint(path, "/messages/", sent.Seq)
		w.must(other, "POST "+path+"/reports", fmt.Sprintf(`{"messages":[%d]}`, sent.Seq))
		w.must(ann, "PATCH "+message, fill(`{"text":"edited MARK"}`))
		w.must(other, "PUT "+message+"/reaction", fill(`{"emoji":"MARK"}`))
		w.must(ann, "POST "+path+"/messages", fmt.Sprintf(`{"kind":"image","data":"e30=","media":[%q]}`, w.upload(ann, path, marker)))
		w.upload(ann, path, "unsent "+marker)
	}
	flush()
	for _, path := range paths { // a segment with the rows and none of the messages
		w.must(ann, "PATCH "+path+"/preferences", `{"pinned":true}`)
	}
	flush()
	return paths
}

func TestDeletedConversationLeavesTheDisk(t *testing.T) {
	t.Parallel()
	w, dir := newRestoreWorld(t), t.TempDir()
	n := start(t, dir, func(c *Config) { eraseSoon(c); c.Cluster.ExpireEvery = time.Hour })
	w.server = n
	w.createKey(dir)
	flush := func() { w.check(n.service.Engine().Checkpoint(t.Context())) }
	kept := w.markedConversations(keptMarker, "cem", flush)
	for _, path := range w.markedConversations(deletedMarker, "bob", flush) {
		w.must(w.key, "DELETE /admin"+path, "")
	}
	if found := filesContaining(t, filepath.Join(dir, datadir.Media), deletedMarker); len(found) != 6 {
		t.Fatalf("before the purge the attachments are %q", found)
	}
	w.check(n.Close())

	w.server = start(t, dir, eraseSoon) // it finds the purges in the log
	testenv.Eventually(t, "the marker to be erased", func() bool { return len(filesContaining(t, dir, deletedMarker)) == 0 })
	for _, path := range kept {
		if _, page := w.try(w.key, "GET /admin"+path+"/messages", ""); !strings.Contains(page, "edited "+keptMarker) {
			t.Errorf(strict.Marker+"another conversation has lost its messages: %s", page)
		}
	}
	if _, reports := w.try(w.key, "GET /admin/reports", ""); strings.Count(reports, keptMarker) != len(kept) {
		t.Errorf("the reports of other conversations are %s", reports)
	}
	if found := filesContaining(t, filepath.Join(dir, datadir.Media), keptMarker); len(found) != 6 {
		t.Errorf("the attachments of other conversations are %q", found)
	}
}

func TestDeletedConversationLeavesAllDisks(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	bucket := t.TempDir()
	cluster := startShards(t, 3, 2, func(_ int, c *ReplicaConfig) {
		store, err := object.Open(bucket)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		eraseSoon(&c.Config)
		c.Media.Store = store
	})
	w, leader := newRestoreWorld(t), cluster.leader()
	w.server = cluster.nodes[(leader+1)%3]
	w.createKey(cluster.configs[leader].Data)
	paths := w.markedConversations(deletedMarker, "bob", func() {
		for _, id := range []shard.ID{0, 4} {
			_, l := cluster.shardLeader(id)
			w.check(l.service.Engine().Checkpoint(t.Context()))
		}
	})
	places := []string{bucket, cluster.configs[0].Data, cluster.configs[1].Data, cluster.configs[2].Data}
	for _, dir := range places {
		testenv.Eventually(t, "the marker in "+dir, func() bool { return len(filesContaining(t, dir, deletedMarker)) > 0 })
	}
	for _, path := range paths {
		w.must(w.key, "DELETE /admin"+path, "")
	}
	cluster.kill(leader)
	cluster.leader(leader)
	cluster.start(leader)
	for _, dir := range places {
		testenv.Eventually(t, "the marker to leave "+dir, func() bool { return len(filesContaining(t, dir, deletedMarker)) == 0 })
	}
	again := w.must(w.key, "POST /admin/conversations", `{"as":"ann","kind":"group","title":"new","external_id":"`+deletedMarker+` 1"}`)
	if strings.HasSuffix(paths[1], again) {
		t.Error("the external ID leads to the deleted conversation")
	}
}

func TestRestoreKeepsDeletionsAndSuspensions(t *testing.T) {
	t.Parallel()
	for shards, name := range map[int]string{0: "standalone", 2: "two shards"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newRestoreWorld(t)
			dir, stop := w.serve(shards)
			w.must(w.key, "POST /admin/users", `{"users":[{"user":"ann"},{"user":"bob"},{"user":"cem"}]}`)
			create := func(fields, text string) string {
				path := "/conversations/" + w.must(w.token("ann"), "POST /conversations", "{"+fields+"}")
				w.must(w.token("ann"), "POST "+path+"/messages", `{"text":"`+text+`"}`)
				return "/admin" + path
			}
			const pair = `"kind":"direct","peer":"bob"`
			group, direct := create(`"kind":"group","title":"g"`, deletedMarker), create(pair, deletedMarker)
			w.must(w.key, "DELETE "+direct, "")
			create(pair, keptMarker)
			first := w.backUp(dir)
			w.must(w.key, "DELETE "+group, "")
			w.must(w.key, "PUT /admin/users/bob/suspension", "")
			w.must(w.key, "PUT /admin/users/ann/suspension/terms", `{"until":"2999-01-01T00:00:00Z"}`)
			w.must(w.key, "PUT /admin/users/cem/suspension", "")
			w.must(w.key, "DELETE /admin/users/cem/suspension", "")
			w.backUp(dir)
			stop()

			if done := w.restore(first, backup.RestoreOptions{}); len(done.NotKept) > 0 {
				t.Errorf("not kept: %q", done.NotKept)
			}
			w.want("the deleted group", http.StatusNotFound, w.key, "GET "+group, "")
			w.want("the suspended user", http.StatusForbidden, w.token("bob"), "GET /profile", "")
			w.wantIn(w.key, "GET /admin/users/ann", `"suspended":true`, `"until":"2999-01-01T00:00:00Z"`)
			w.want("the reinstated user", http.StatusOK, w.token("cem"), "GET /profile", "")
			if _, page := w.try(w.key, "GET "+direct+"/messages", ""); !strings.Contains(page, keptMarker) || strings.Contains(page, deletedMarker) {
				t.Errorf("the conversation that started again has %s", page)
			}
		})
	}
}

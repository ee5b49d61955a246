package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/cluster/datadir"
	"github.com/parleychat/parley/internal/rest"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

type moderationWorld struct {
	*restoreWorld
	files   string       // the directory with the attachments
	ahead   atomic.Int64 // how far the clock of the attachments is ahead
	reports int
}

func inModerationWorlds(t *testing.T, test func(*testing.T, *moderationWorld)) {
	t.Helper()
	for shards, name := range map[int]string{0: "standalone", 2: "two shards"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, dir := &moderationWorld{restoreWorld: newRestoreWorld(t)}, t.TempDir()
			configure := func(c *Config) {
				c.Cluster.ExpireEvery, c.Media.UserFilesMax = 10*time.Millisecond, 2
				began := time.Now() // the clock stands still, because quotas start again at midnight
				c.Media.Now = func() time.Time { return began.Add(time.Duration(w.ahead.Load())) }
			}
			if shards == 0 {
				w.server, w.files = start(t, dir, configure), filepath.Join(dir, datadir.Media)
			} else {
				store, err := object.Open(dir)
				w.check(err)
				t.Cleanup(func() { _ = store.Close() })
				cluster := startShards(t, 1, shards, func(_ int, c *ReplicaConfig) { configure(&c.Config); c.Media.Store = store })
				w.server, w.files, dir = cluster.nodes[0], dir, cluster.configs[0].Data
			}
			w.createKey(dir)
			test(t, w)
		})
	}
}

func (w *moderationWorld) read(token, route string, into any) {
	w.t.Helper()
	status, answer := w.try(token, route, "")
	if status != http.StatusOK {
		w.t.Fatalf("%s: %d %s", route, status, answer)
	}
	w.check(json.Unmarshal([]byte(answer), into))
}

// reportPhoto has a photo, which is message 2 of a new group, reported. It returns the paths of the group and the file.
func (w *moderationWorld) reportPhoto(author, reporter string) (group, file string) {
	w.t.Helper()
	from, by := w.token(author), w.token(reporter)
	w.must(from, "GET /profile", "")
	group = "/conversations/" + w.must(by, "POST /conversations", fmt.Sprintf(`{"kind":"group","title":"g","members":[%q]}`, author))
	id := w.upload(from, group, "photo of "+author)
	w.must(from, "POST "+group+"/messages", fmt.Sprintf(`{"kind":"image","data":"e30=","media":[%q]}`, id))
	w.must(by, "POST "+group+"/reports", `{"messages":[2,2]}`)
	w.wantIn(w.key, fmt.Sprint("GET /admin/reports?after=", w.reports), id)
	w.reports++
	return group, group + "/media/" + id
}

func TestOpenReportKeepsItsFiles(t *testing.T) {
	t.Parallel()
	inModerationWorlds(t, func(t *testing.T, w *moderationWorld) {
		for i, c := range []struct {
			deleter, end string
			erases       bool // without waiting for a sweep
		}{
			{"AUTHOR", "PUT /admin/reports/REPORT/closure", false},
			{"REPORTER", "DELETE /admin/users/AUTHOR?messages=true", true},
			{"", "DELETE /admin/users/AUTHOR", true},
			{"AUTHOR", "DELETE /adminGROUP", true},
		} {
			author, reporter := fmt.Sprint("author", i), fmt.Sprint("reporter", i)
			w.ahead.Store(int64(-24 * time.Hour)) // a recently sent file would be left to the sweep
			group, file := w.reportPhoto(author, reporter)
			w.ahead.Store(0)
			fill := strings.NewReplacer("AUTHOR", author, "REPORTER", reporter, "REPORT", fmt.Sprint(w.reports), "GROUP", group).Replace
			var members, moderators rest.Ticket
			w.read(w.token(reporter), "GET "+file, &members)
			if c.deleter == "" {
				w.must(w.key, "DELETE /admin"+group+"/messages/2", "")
			} else {
				w.must(w.token(fill(c.deleter)), "DELETE "+group+"/messages/2?everyone=true", "")
			}

			w.read(w.key, "GET /admin"+file, &moderators)
			if _, _, body := do(t, http.MethodGet, w.server.URL()+moderators.URL, nil, ""); string(body) != "GIF89aphoto of "+author {
				t.Errorf("%v: the moderator gets %q", c, body)
			}
			if status, _, _ := do(t, http.MethodGet, w.server.URL()+members.URL, nil, ""); status != http.StatusNotFound {
				t.Errorf("%v: a member's earlier URL returns %d", c, status)
			}
			for _, member := range []string{author, reporter} {
				w.want("a member's download", http.StatusNotFound, w.token(member), "GET "+file, "")
				w.want("sending it again", http.StatusNotFound, w.token(member), "POST "+group+"/messages",
					fmt.Sprintf(`{"kind":"image","data":"e30=","media":[%q]}`, members.Media))
			}

			w.must(w.key, fill(c.end), "")
			testenv.Eventually(t, "the file to go after "+c.end, func() bool {
				status, _ := w.try(w.key, "GET /admin"+file, "")
				return status == http.StatusNotFound && (!c.erases || len(filesContaining(t, w.files, "photo of "+author)) == 0)
			})
		}

		for i, status := range []int{http.StatusOK, http.StatusOK, http.StatusNotFound} {
			group, file := w.reportPhoto(fmt.Sprint("sender", i), "eager")
			w.must(w.key, "DELETE /admin"+group+"/messages/2", "")
			w.want(fmt.Sprint("file ", i, " with a quota of two"), status, w.key, "GET /admin"+file, "")
		}
	})
}

func TestModeratorLooksIntoAUser(t *testing.T) {
	t.Parallel()
	inModerationWorlds(t, func(t *testing.T, w *moderationWorld) {
		users := append(usersOfHalves()[:2:2], "third")
		for _, author := range append(users[:2:2], users[0]) {
			w.reportPhoto(author, users[2])
		}
		w.must(w.key, "PUT /admin/reports/1/closure", "")
		for i, want := range []string{"3:false 1:true ", "2:false ", ""} {
			got := ""
			for cursor, more := "", true; more; {
				var page rest.ReportPage
				w.read(w.key, "GET /admin/users/"+users[i]+"/reports?limit=1"+cursor, &page)
				for _, r := range page.Reports {
					got += fmt.Sprint(r.Seq, ":", r.Closed, " ")
				}
				cursor, more = "&cursor="+page.Cursor, page.Cursor != ""
			}
			if got != want {
				t.Errorf("the reports about user %d are %q, want %q", i, got, want)
			}
		}

		user, token := "/admin/users/"+users[1], w.token(users[1])
		suspend := "PUT " + user + "/suspension/terms"
		for _, until := range []string{"2001-01-01T00:00:00Z", "0001-01-01T00:00:00Z", "9999-12-31T23:00:00-05:00"} {
			w.want(until, http.StatusUnprocessableEntity, w.key, suspend, fmt.Sprintf(`{"until":%q}`, until))
		}
		const terms = `{"until":"2999-01-01T00:00:00Z","reason":"spam"}`
		for _, body := range []string{terms, `{"expires_at":32472144000}`, "until=2999-01-01T00:00:00Z"} {
			if status, answer := w.try(w.key, "PUT "+user+"/suspension", body); status != 400 || !strings.Contains(answer, "/suspension/terms") {
				t.Errorf("a suspension with the body %s: %d %s", body, status, answer)
			}
		}
		w.must(token, "GET /profile", "")
		for _, body := range []string{" { }\n", "null", `{"reason":"spam"}`, `{"reason":"until=never","until":null}`, "reason=spam"} {
			w.must(w.key, "PUT "+user+"/suspension", body)
			w.wantIn(w.key, "GET "+user, `"suspended":true`)
			w.must(w.key, "DELETE "+user+"/suspension", "")
		}
		w.must(w.key, suspend, terms)
		w.wantIn(w.key, "GET "+user, `"suspended":true`, terms)
		if status, export := w.try(w.key, "GET "+user+"/export", ""); status != http.StatusOK || strings.Contains(export, "spam") {
			t.Errorf("the export is %d %s", status, export)
		}
		w.want("while suspended", http.StatusForbidden, token, "GET /profile", "")
		testenv.Eventually(t, "a short suspension to arrive before its end", func() bool {
			status, _ := w.try(w.key, suspend, fmt.Sprintf(`{"until":%q}`, time.Now().Add(time.Second).Format(time.RFC3339Nano)))
			return status == http.StatusNoContent
		})
		testenv.Eventually(t, "the reinstatement", func() bool {
			status, _ := w.try(token, "GET /profile", "")
			return status == http.StatusOK
		})
	})
}

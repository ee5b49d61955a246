package migrate_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate"
)

const isDeleted = `,"deleted":true`

func TestLaterRun(t *testing.T) {
	eachCase(t, map[string]func(*testing.T, *target){
		"deleted root": testDeletedRoot, "deleted between unmatched": testDeletedBetweenUnmatched, "files in a part": testFilesInPart,
		"unchanged room": testUnchangedRoom, "slow changes": testSlowChanges, "deleted thread": testDeletedThread,
	})
}

func testDeletedRoot(t *testing.T, to *target) {
	root, first := line(1, "ann", "root", ""), line(2, "bob", "a", `,"thread":1`)
	for name, rootLater := range map[string]string{"in Parley": root, "in the source": line(1, "ann", "", isDeleted)} {
		t.Run(name, func(t *testing.T) {
			to.migrate(t, group(t, `"ann","bob"`, root, first))
			if rootLater == root {
				check(t, to.api.DeleteAnyMessage(t.Context(), to.group(t).ID, 2))
			}
			to.migrate(t, group(t, `"ann","bob"`, rootLater, first, line(3, "ann", "b", `,"thread":1`), line(4, "bob", "c", `,"thread":1`)))
			got := ""
			for _, m := range to.visible(t, "ann", to.group(t).ID) {
				got += fmt.Sprint(m.Text, m.Thread, " ")
			}
			equal(t, got, "0 a2 b2 c2 ")
		})
	}
}

// testDeletedThread has a deleted root whose replies, if any, are deleted too.
func testDeletedThread(t *testing.T, to *target) {
	root, reply := line(1, "ann", "root", ""), line(2, "bob", "a", `,"thread":1`)
	for name, stored := range map[string][]string{"no reply": {root}, "deleted reply": {root, reply}} {
		t.Run(name, func(t *testing.T) {
			last := line(3, "ann", "b", "")
			to.migrate(t, group(t, `"ann","bob"`, strings.Join(stored, ""), last))
			for i := range stored {
				check(t, to.api.DeleteAnyMessage(t.Context(), to.group(t).ID, int64(2+i)))
			}
			report := to.migrate(t, group(t, `"ann","bob"`, strings.Join(stored, ""), last, line(4, "bob", "c", `,"thread":1`)))
			contains(t, report.String(), "reply becomes a quote")
			to.wantTexts(t, "ann", strings.Repeat(",", len(stored))+"b,c")
		})
	}
}

func testDeletedBetweenUnmatched(t *testing.T, to *target) {
	a, c, e := line(1, "ann", "a", ""), line(3, "bob", "c", ""), line(5, "ann", "e", "")
	to.migrate(t, group(t, `"ann","bob"`, a, line(2, "bob", "b", ""), c, line(4, "bob", "d", ""), e))
	check(t, to.api.DeleteAnyMessage(t.Context(), to.group(t).ID, 4))
	contains(t, to.migrate(t, group(t, `"ann","bob"`, a, line(2, "bob", "", isDeleted), c, e)).String(), "deleted in Parley after")
	to.wantTexts(t, "ann", "a,,,d,e")
}

// testFilesInPart has a message whose text in 0.6.0 was too long for a caption.
func testFilesInPart(t *testing.T, to *target) {
	page := strings.Repeat("p", 20_000)
	to.migrate(t, group(t, `"ann"`, line(1, "ann", "see\n"+page, `,"files":[{"name":"f"}]`)))
	equal(t, len(to.visible(t, "ann", to.group(t).ID)), 2)
	more := `,"files":[{"name":"f"}],"attachments":[{"app_unfurl_url":"http://127.0.0.1/1","text":"` + page + `"}]`
	report := to.succeeds(t, "slack", workspace(t, `{"id":"F1"}`, `"F1"`, "F1,ann", slackLine(1, "F1", "see", more)))
	if strings.Contains(report, "missing from this export") {
		t.Error(report)
	}
}

func room(t *testing.T, members string, messages ...string) tree {
	files := group(t, members, messages...)
	return files.with("conversations.jsonl", strings.Replace(files["conversations.jsonl"], `"Group"`, `"Room","kind":"room"`, 1))
}

func testUnchangedRoom(t *testing.T, to *target) {
	var messages []string
	for i := range 1500 {
		more := ""
		if i%100 == 0 {
			more = `,"reactions":[{"user":"bob","emoji":"up"}]`
		}
		messages = append(messages, line(i+1, "ann", "a", more))
	}
	files, load := room(t, `"ann","bob",{"user":"dan","banned":true}`, messages...), to.counting(t)
	files["users.jsonl"] += `{"id":"dan"}`
	load(files)
	atMost(t, "a run with nothing new", load(files), 9)

	id := to.group(t).ID
	check(t, to.api.AdminRemoveMember(t.Context(), id, "bob"))
	check(t, to.api.AdminAddMembers(t.Context(), id, admin.AdminAddMembersRequest{Users: []string{"cat"}}))
	load(files)
	equal(t, to.list(t, "cat"), "")
	load(files)
	check(t, to.api.Unban(t.Context(), id, "dan"))
	load(files)
	equal(t, fmt.Sprint(admin.Must(to.api.ListBans(t.Context(), id)).Users), "[dan]")
}

// testSlowChanges has a server that does not finish more than 10 changes within its time limit.
func testSlowChanges(t *testing.T, to *target) {
	forward := httputil.NewSingleHostReverseProxy(admin.Must(url.Parse(to.URL())))
	var failures atomic.Int64
	p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := admin.Must(io.ReadAll(r.Body))
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		var request admin.ImportChangesRequest
		switch {
		case json.Unmarshal(body, &request) != nil || len(request.Changes) <= 10:
			forward.ServeHTTP(w, r)
		case failures.Add(1) > 3: // ends the run
			w.WriteHeader(http.StatusUnauthorized)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer p.Close()
	var messages []string
	for i := range 24 {
		messages = append(messages, line(i+1, "ann", "a", `,"reactions":[{"user":"bob","emoji":"up"}]`))
	}
	o := to.options(group(t, `"ann","bob"`, messages...).write(t))
	o.URL = p.URL
	_, err := run(t, o)
	check(t, err)
	equal(t, strings.Count(to.shown(t), "up[bob]"), 24)
}

func TestErasedUser(t *testing.T) {
	t.Parallel()
	to := start(t, 0)
	for _, kind := range []string{"direct", "group"} {
		for i, c := range []struct{ messages, signsIn bool }{{true, false}, {false, false}, {true, true}} {
			t.Run(fmt.Sprint(kind, c), func(t *testing.T) {
				stays, goes := fmt.Sprint("stays", kind, i), fmt.Sprint("goes", kind, i)
				files := tree{
					"e/users.jsonl":         fmt.Sprintf(`{"id":%q} {"id":%q}`, stays, goes),
					"e/conversations.jsonl": fmt.Sprintf(`{"id":%q,"kind":%q,"members":[%q,%q],"messages":"m"}`, t.Name(), kind, stays, goes),
					"e/m":                   line(1, stays, "a", "") + line(2, goes, "secret", ""),
				}
				to.succeeds(t, "parley", files)
				admin.Must(to.api.EraseUser(t.Context(), goes, admin.EraseUserQuery{Messages: c.messages}))
				if c.signsIn {
					check(t, to.api.ImportUsers(t.Context(), admin.ImportUsersRequest{Users: []admin.NewUser{{User: goes}}}))
				}
				before := to.list(t, stays)
				contains(t, to.cli(t, "parley", files), "ERROR", "--erased-users "+goes)
				contains(t, to.succeeds(t, "parley", files, "--erased-users", goes), "erased in Parley")
				equal(t, to.list(t, stays), before)
				_, err := to.api.InspectUser(t.Context(), goes)
				equal(t, err == nil, c.signsIn)

				if kind == "direct" {
					to.succeeds(t, "parley", files, "--ignore-erasures")
					to.succeeds(t, "parley", files)
					equal(t, to.list(t, goes), "direct:a,secret,")
					return
				}
				files["e/m"] += line(3, stays, "b", "")
				to.succeeds(t, "parley", files, "--erased-users", goes)
				equal(t, to.list(t, stays), before+"b,")
			})
		}
	}
	t.Run("without messages", func(t *testing.T) {
		files := group(t, `"ann","cat"`, line(1, "ann", "a", ""))
		to.migrate(t, files)
		admin.Must(to.api.EraseUser(t.Context(), "cat", admin.EraseUserQuery{}))
		contains(t, to.migrate(t, files).String(), "1  created by a later run")
	})
}

func TestLoadingAnExport(t *testing.T) {
	t.Parallel()
	from, to := start(t, 0), start(t, 0)
	var users, members string
	for i := range 60 {
		users, members = users+fmt.Sprintf(`{"id":%d}`, i), members+fmt.Sprint(",", i)
	}
	var messages []string
	for i := range 201 {
		messages = append(messages, line(i+1, "ann", "a", `,"reactions":[{"user":"bob","emoji":"up"}]`))
	}
	files := room(t, `"ann","bob"`+members, messages...)
	files["users.jsonl"] += users
	from.migrate(t, files)
	dir := from.exportTenant(t)
	contains(t, readFile(t, filepath.Join(dir, "left-out.jsonl")), `"what":"reactions in a channel`)

	_, err := run(t, from.options(dir))
	contains(t, fmt.Sprint(err), "nothing was stored", "the tenant that the export came from")

	var writes atomic.Int64
	p := proxy(to, func(int64, *http.Request) bool { return writes.Add(1) < 0 })
	defer p.Close()
	o := to.options(dir)
	o.URL = p.URL
	admin.Must(run(t, o))
	atMost(t, "the load", writes.Load(), 20)

	for _, pattern := range []string{"messages/*/*", "conversations.jsonl", "users.jsonl"} {
		name := admin.Must(filepath.Glob(filepath.Join(dir, pattern)))[0]
		check(t, os.Truncate(name, 0))
		_, err := run(t, migrate.Options{Format: "parley", Paths: []string{dir}, DryRun: true})
		contains(t, fmt.Sprint(err), name+": has 0 records")
	}
}

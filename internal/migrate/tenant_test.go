package migrate_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

var roundTripFlags = []string{"--room-rate", "-1"}

func TestTenantRoundTrip(t *testing.T) {
	t.Parallel()
	first, last := testenv.Seeds(t, testenv.Depth[uint64](3, 3, 40))
	var mu sync.Mutex
	var all strings.Builder
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			defer func() {
				if t.Failed() {
					t.Logf("PARLEY_SEED=%d go test ./internal/migrate -run 'TestTenantRoundTrip$'", seed)
				}
			}()
			records := roundTrip(t, seed, startWithPast(t, roundTripFlags...), start(t, 0).withKey(t, 0))
			mu.Lock()
			defer mu.Unlock()
			all.WriteString(strings.Join(slices.Collect(maps.Values(records)), ""))
		})
	}
	t.Cleanup(func() { // the worlds must not lose a kind of content unnoticed
		for kind := range strings.FieldsSeq(`"edited_at" "thread" "reply_to" "files" "body" "reactions" "pinned" "votes" "totals" "closed"
			"notice" "expires_at" "read_concealed" "muted_until" "silenced_until" "banned_until" "blocked" "suspended_until" "picture_file"
			"hold" "encrypted" "migration:erased" gaps.\[\d hidden.\[\d`) {
			if last-first >= 2 && all.Len() > 0 && !t.Failed() && !regexp.MustCompile(kind).MatchString(all.String()) {
				t.Errorf("no export has %s", kind)
			}
		}
	})
}

func TestTenantRoundTripOnShards(t *testing.T) {
	t.Parallel()
	roundTrip(t, testenv.FirstSeed(t), start(t, 2, roundTripFlags...).withKey(t, 1), start(t, 2).withKey(t, 2))
}

func roundTrip(t *testing.T, seed uint64, from, to *target) map[string]string {
	w := fill(t, from, seed, 250)
	other := newWorld(t, from.withKey(t, 7), seed, "ann", canary)
	other.sendFile(other.create("group", object{"external_id": "order-1"}, "ann", canary), "ann", canary)

	first := from.exportTenant(t)
	checkFiles(t, first)
	records, before := normalised(t, first), from.readable(t, w.users)
	to.loadPartly(t, first, 1+w.random.Int64N(300))
	checkStopped(t, first, before, to.readable(t, w.users))
	for range 2 { // the second load must change nothing
		report, err := run(t, to.options(first))
		check(t, err)
		faults := regexp.MustCompile("failed|refused|ignored|not set|not changed")
		if report.Skipped != (export.Counts{}) || faults.MatchString(report.String()) {
			t.Error(report)
		}
		second := to.exportTenant(t)
		checkFiles(t, second)
		checkAgree(t, records, normalised(t, second))
		checkAccess(t, first, before, to.readable(t, w.users))
	}
	if !slices.Contains(to.Args, "--shards") {
		check(t, to.Stop())
		admin.Must(server.Run(t.Context(), "verify", to.Data))
	}
	return records
}

// loadPartly stops a load after a number of writes.
func (s *target) loadPartly(t *testing.T, dir string, writes int64) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p := proxy(s, func(write int64, _ *http.Request) bool {
		if write >= writes {
			cancel()
		}
		return write >= writes
	})
	defer p.Close()
	o := s.options(dir)
	o.URL, o.Progress = p.URL, func(string, uint64, uint64) {}
	if err := migrate.Run(ctx, o, &export.Report{}); err != nil && ctx.Err() == nil {
		t.Fatal(err)
	}
}

// exportPartly stops an export when it has read all conversations.
func (s *target) exportPartly(t *testing.T) (dir string) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := s.exportOptions(filepath.Join(t.TempDir(), "export"))
	o.Progress = func(phase string, _, _ uint64) {
		if phase == "users" {
			cancel()
		}
	}
	if _, err := migrate.ExportTenant(ctx, o); !errors.Is(err, context.Canceled) {
		t.Fatalf("the export has ended with %v", err)
	}
	return o.Dir
}

func TestExportResumesWithoutWhatWasErased(t *testing.T) {
	t.Parallel()
	s := start(t, 0).withKey(t, 0)
	w := newWorld(t, s, 1, "ann", "bob", "dan", erasedAlone, erasedWhole)
	var places []*place
	for range 5 {
		places = append(places, w.create("group", nil, "ann", "bob"))
	}
	kept, losesMessage, deleted, mentions, mentionsAgain := places[0], places[1], places[2], places[3], places[4]
	w.sendFile(kept, "ann", "kept")
	w.sendFile(losesMessage, "ann", "kept too")
	seq := w.sendFile(losesMessage, "bob", canary)
	w.sendFile(deleted, "ann", canary)
	w.send(mentions, "ann", object{"text": "no member", "mentions": []string{erasedAlone}})
	w.send(mentionsAgain, "ann", object{"text": "the name gets a new user", "mentions": []string{"dan"}})
	w.sendFile(w.create("direct", nil, erasedWhole, "ann"), erasedWhole, canary)
	w.must(erasedWhole, "PATCH /profile", object{"picture": "media:" + w.upload(erasedWhole, "POST /me/picture", canary)})

	dir := s.exportPartly(t)
	_, err := run(t, s.options(dir))
	contains(t, fmt.Sprint(err), "finish its export")
	keptFile := admin.Must(filepath.Glob(filepath.Join(dir, "messages", "*", kept.id+".jsonl")))[0]
	longAgo := time.Unix(1_700_000_000, 0)
	check(t, os.Chtimes(keptFile, longAgo, longAgo))

	w.must("bob", losesMessage.route("DELETE", "messages", fmt.Sprint(seq, "?everyone=true")), nil)
	w.must("", deleted.route("admin DELETE"), nil)
	for _, user := range []string{erasedAlone, erasedWhole, "dan"} {
		admin.Must(s.api.EraseUser(t.Context(), user, admin.EraseUserQuery{Messages: user == erasedWhole}))
	}
	w.must("", "POST /admin/users", object{"users": []object{{"user": "dan"}}})
	command := &server.Process{Args: []string{"admin", "export-tenant", dir, "--url", s.URL()}, Env: []string{"PARLEY_KEY=" + s.key}}
	out, err := command.Run(t.Context())
	check(t, err)
	contains(t, out, "4  conversations\n", "2  files\n", "Never in an export:")
	checkFiles(t, dir)
	checkAgree(t, normalised(t, s.exportTenant(t)), normalised(t, dir))
	if !admin.Must(os.Stat(keptFile)).ModTime().Equal(longAgo) {
		t.Error("an unchanged conversation was written again")
	}
	_, err = command.Run(t.Context())
	contains(t, fmt.Sprint(err), "is not empty")
}

func TestExportPagesAndIsAudited(t *testing.T) {
	t.Parallel()
	s := start(t, 0, "--audit").withKey(t, 0)
	w := newWorld(t, s, 1, "ann", "bob")
	const followers, messages = 1100, 2500
	room := w.create("channel", nil, "ann", "bob")
	for first := 0; first < followers; first += 100 {
		var users []admin.NewUser
		var names []string
		for i := range 100 {
			names, users = append(names, fmt.Sprint("user", first+i)), append(users, admin.NewUser{User: fmt.Sprint("user", first+i)})
		}
		check(t, s.api.ImportUsers(t.Context(), admin.ImportUsersRequest{Users: users}))
		check(t, s.api.AdminAddMembers(t.Context(), room.id, admin.AdminAddMembersRequest{Users: names}))
	}
	for range messages / 500 {
		batch := slices.Repeat([]admin.Imported{{From: "ann", At: time.Unix(1_700_000_000, 0), Text: "again"}}, 500)
		admin.Must(s.api.ImportMessages(t.Context(), room.id, admin.ImportMessagesRequest{Messages: batch}, admin.ImportMessagesQuery{}))
	}
	group := w.create("group", nil, "ann")
	seq := w.sendFile(group, "ann", "file")
	for range 20 {
		w.sendFile(w.create("group", nil, "bob"), "bob", "file")
	}
	for i := range 30 { // more than the other routes name
		w.must("", group.route("admin POST", "members"), object{"users": []string{fmt.Sprint("user", i)}, "share_history": true})
		w.must("", group.route("admin PUT", "messages", seq, "reactions", fmt.Sprint("user", i)), object{"emoji": "👍"})
		w.must("", room.route("admin PUT", "messages", messages, "reactions", fmt.Sprint("user", i)), object{"emoji": "👍"})
	}

	o, began := s.exportOptions(filepath.Join(t.TempDir(), "export")), time.Now()
	o.Key = s.newKey(t, "read")
	_, err := migrate.ExportTenant(t.Context(), o)
	contains(t, fmt.Sprint(err), "scopes read and conversations")
	_, err = admin.New(s.URL(), o.Key).ExportConversation(t.Context(), room.id, admin.ExportConversationQuery{})
	contains(t, fmt.Sprint(err), `lacks the scope "conversations"`)
	o.Key = s.newKey(t, "read,conversations")
	summary, err := migrate.ExportTenant(t.Context(), o)
	check(t, err)
	equal(t, summary.Counts, export.Counts{followers + 2, 22, followers + 2 + 31 + 20, messages + 21, 21, 60, 0})

	records, returned := 0, map[string]bool{}
	for _, r := range admin.Must(s.api.ListAudit(t.Context(), admin.ListAuditQuery{Since: began})).Records {
		if r.Operation == "export-conversation" || r.Operation == "download-any-media" {
			records++
			for _, c := range r.Returned {
				returned[c] = true
			}
		}
	}
	equal(t, len(returned), 22)
	if records > 10 { // the first requests can each begin one, and so does each minute
		t.Errorf("the export has made %d records", records)
	}
}

func TestFormatVersion(t *testing.T) {
	t.Parallel()
	member := func(fields string) string {
		return `{"id":"c","messages":"m.jsonl","members":["ann",{"user":"bob",` + fields + `}]}`
	}
	valid := tree{
		"format.json": `{"version":1}`, "users.jsonl": `{"id":"ann","blocked":["bob"]}` + "\n" + `{"id":"bob"}`,
		"conversations.jsonl": member(`"gaps":[{"from":1,"to":1}]`), "m.jsonl": `{"seq":1,"from":"ann","at":1700000000,"text":"a"}`,
	}
	unversioned := maps.Clone(valid)
	delete(unversioned, "format.json")
	conversation := func(line string) tree { return valid.with("conversations.jsonl", line) }
	for want, files := range map[string]tree{
		"the format's version is 2":        valid.with("format.json", `{"version":2}`),
		"the format's version is 0":        valid.with("format.json", `{}`),
		"needs the file format.json":       unversioned,
		": read_to is a JSON string":       conversation(member(`"read_to":"7"`)),
		`has the unknown field "until"`:    conversation(member(`"gaps":[{"from":1,"until":2}]`)),
		"in order and without overlap":     conversation(member(`"hidden":[{"from":3},{"from":5}]`)),
		`with "seq", use "gaps"`:           conversation(member(`"history_from":1700000000`)),
		"which a room cannot have":         conversation(`{"id":"c","kind":"room","members":[{"user":"bob","gaps":[{"from":1}]}]}`),
		`has the role "all"`:               conversation(`{"id":"c","members":[],"settings":{"permissions":{"send":"all"}}}`),
		`"seq" is missing, and a member`:   valid.with("m.jsonl", `{"from":"ann","at":1700000000,"text":"a"}`),
		`"poll" needs the poll's "card"`:   valid.with("m.jsonl", `{"seq":1,"from":"ann","at":1700000000,"text":"a","poll":{}}`),
		`"cem" is not among the export's`:  valid.with("users.jsonl", `{"id":"ann","blocked":["cem"]}`+"\n"+`{"id":"bob"}`),
		"expected shared, everybody or no": valid.with("users.jsonl", `{"id":"ann","last_seen_to":"friends"}`),
	} {
		_, err := run(t, migrate.Options{Format: "parley", Paths: []string{files.write(t)}, DryRun: true})
		contains(t, fmt.Sprint(err), want)
	}
	contains(t, dryRun(t, "parley", unversioned.with("conversations.jsonl", member(`"muted":true`))),
		`ignored the unknown field "blocked"`, `ignored the field "seq"`)
	contains(t, dryRun(t, "parley", conversation(`{"id":"c","members":[],"settings":{"fee":1,"permissions":{"dance":"admin"}}}`)),
		`unknown field "fee"`, `unknown permission "dance"`)
	const expired = `{"seq":1,"from":"ann","at":1700000000,"text":"a","expires_at":"2024-01-01T00:00:00Z"}`
	contains(t, dryRun(t, "parley", valid.with("m.jsonl", expired)), "has expired since the export")

	converted := filepath.Join(t.TempDir(), "converted")
	_, err := run(t, migrate.Options{Format: "parley", Paths: []string{valid.write(t)}, Convert: converted})
	check(t, err)
	for name, want := range map[string]string{
		"format.json": `{"version":1}`, "users.jsonl": `"blocked":["bob"]`, "conversations.jsonl": `"gaps":[{"from":1,"to":1}]`,
	} {
		contains(t, readFile(t, filepath.Join(converted, name)), want)
	}
}

package migrate_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// group returns an export with one conversation, which is named after the test.
func group(t *testing.T, members string, messages ...string) tree {
	return tree{
		"users.jsonl":         `{"id":"ann"} {"id":"bob"} {"id":"cat"}`,
		"conversations.jsonl": fmt.Sprintf(`{"id":%q,"title":"Group","messages":"m.jsonl","members":[%s]}`, t.Name(), members),
		"m.jsonl":             strings.Join(messages, "\n"),
	}
}

func line(second int, from, text, more string) string {
	return fmt.Sprintf(`{"id":%d,"at":%d,"from":%q,"text":%q%s}`, second, 1700000000+second, from, text, more)
}

func (s *target) group(t *testing.T) admin.Inspected {
	found, err := s.api.InspectConversation(t.Context(), "external:"+t.Name())
	check(t, err)
	return found
}

func (s *target) wantTexts(t *testing.T, user, want string) {
	t.Helper()
	defer strict.Check(t)
	var texts []string
	for _, m := range s.visible(t, user, s.group(t).ID) {
		texts = append(texts, m.Text+m.Caption)
	}
	if got := strings.Join(texts, ","); got != want {
		t.Errorf("%s reads %.300q, want %.300q", user, got, want)
	}
}

func TestLoader(t *testing.T) {
	eachLayout(t, func(t *testing.T, to *target) {
		for name, test := range map[string]func(*testing.T, *target){
			"changes": testChanges, "bans": testBans, "hidden later": testHiddenLater, "collision": testCollision, "large": testLarge,
			"content": testContent, "downloads": testDownloads, "refusals": testRefusals, "readers": testReaders, "import": testImport,
			"deleted last": testDeletedLast, "stop": testStop, "truncated": testTruncated, "public": testPublic,
			"overtaking": testOvertaking, "marked": testMarked, "tombstones": testTombstones, "deleted channel": testDeletedChannel,
			"invalid": testInvalid, "renamed": testRenamed, "failed file": testFailedFile, "exposed": testExposed, "exposed pair": testExposedPair,
			"pair": testPair, "mismatches": testMismatches, "late reply": testLateReply, "converted marks": testConvertedMarks,
			"lost refusal": testLostRefusal,
		} {
			t.Run(name, func(t *testing.T) { test(t, to) })
		}
	})
}

func testChanges(t *testing.T, to *target) {
	a, d := line(2, "ann", "a", ""), line(5, "bob", "d", "")
	to.migrate(t, group(t, `"ann","bob"`, a, line(3, "bob", "b", ""), line(4, "ann", "c", ""), d, line(6, "ann", "e", "")))
	check(t, to.api.DeleteAnyMessage(t.Context(), to.group(t).ID, 5))
	report := to.failing(t, group(t, `"ann","bob"`,
		line(1, "ann", "old", ""), a, line(3, "bob", "B", ""), d, line(6, "ann", "e", ""), line(7, "ann", "f", `,"thread":5`)))
	contains(t, report, "1  failed: older than", "1  edited since", "1  missing from this export", "1  deleted in Parley", "1 new, 3 already")
	to.wantTexts(t, "bob", "a,B,c,,e,f")
}

// failing returns the report of a run in which something fails.
func (s *target) failing(t *testing.T, files tree) string {
	t.Helper()
	report, err := run(t, s.options(files.write(t)))
	if err != nil || report.Failed == 0 {
		t.Fatal(report, err)
	}
	return report.String()
}

func testDeletedLast(t *testing.T, to *target) {
	a := line(1, "ann", "a", "")
	first := group(t, `"ann"`, a, line(2, "ann", "b", ""))
	to.migrate(t, first)
	check(t, to.api.DeleteAnyMessage(t.Context(), to.group(t).ID, 3))
	contains(t, to.failing(t, first), "may be the message that was deleted", "--skip-failed-messages")
	contains(t, to.skipping(t, first), "1  may be the message that was deleted")
	to.migrate(t, group(t, `"ann"`, a, jsonLines(export.Message{From: "ann", At: time.Now().Add(time.Second), Text: "c"})))
	to.wantTexts(t, "ann", "a,,c")
}

func testStop(t *testing.T, to *target) {
	to.migrate(t, group(t, `"ann"`))
	allow := func(role string) {
		permissions := admin.SetControlsRequestPermissions{Attach: role}
		check(t, to.api.SetControls(t.Context(), to.group(t).ID, admin.SetControlsRequest{Permissions: &permissions}))
	}
	files := group(t, `"ann",{"user":"bob","banned":true}`, line(1, "ann", "a", `,"files":[{"path":"m.jsonl"}]`), line(2, "bob", "b", ""))
	allow("nobody")
	contains(t, to.failing(t, files), "has refused a message")
	contains(t, jsonLines(admin.Must(to.api.ListBans(t.Context(), to.group(t).ID))), "bob")
	allow("member")
	to.migrate(t, files)
	to.wantTexts(t, "ann", "a,b")
}

func testTruncated(t *testing.T, to *target) {
	migrate := func(fields, member string, second int) string {
		o := to.options(tree{"e.json": fmt.Sprintf(`{"channel":{"cid":%q%s},"members":[{"user_id":"ann"},{"user_id":%q}],
			"messages":[{"id":"%[4]d","user_id":"ann","text":"%[4]d","created_at":170000000%[4]d}]}`, t.Name(), fields, member, second)}.write(t))
		o.Format = "stream"
		return fmt.Sprint(run(t, o))
	}
	contains(t, migrate("", "bob", 1), "in export")
	contains(t, migrate(`,"member_count":3`, "cat", 1), "lists only some of the members")
	contains(t, migrate(`,"truncated_at":1700000002`, "cat", 3), "now deleted")
	to.wantTexts(t, "bob", "")
	to.wantTexts(t, "cat", ",3")
}

func testPublic(t *testing.T, to *target) {
	files := group(t, `"ann",{"user":"bob","banned":true}`, line(1, "bob", "a", ""))
	files["conversations.jsonl"] = `{"kind":"room","public":true,` + files["conversations.jsonl"][1:]
	p := proxy(to, func(_ int64, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/bans/") && to.group(t).Controls.Public {
			t.Error("the room was public before its ban")
		}
		return false
	})
	defer p.Close()
	if out, err := to.command(p.URL, files.write(t)).Run(t.Context()); err != nil || !to.group(t).Controls.Public {
		t.Error(out, err)
	}
}

func testBans(t *testing.T, to *target) {
	a := line(1, "bob", "a", "")
	to.migrate(t, group(t, `{"user":"ann","role":"owner","archived":true,"muted":true},{"user":"bob","banned":true}`, a))
	to.wantTexts(t, "bob", "")
	contains(t, jsonLines(admin.Must(to.api.ListBans(t.Context(), to.group(t).ID))), "bob")
	contains(t, jsonLines(admin.Must(to.api.InspectList(t.Context(), "ann", admin.InspectListQuery{Archived: true}))), "owner", "9999-")
	contains(t, to.migrate(t, group(t, `"ann",{"user":"bob","role":"owner"}`, a)).String(), "ban lifted")
	to.wantTexts(t, "bob", "a")
}

func testHiddenLater(t *testing.T, to *target) {
	a := line(1, "ann", "a", "")
	to.migrate(t, group(t, `"ann","bob"`, a))
	members := `"ann",{"user":"bob","history_from":1700000003},{"user":"cat","history_from":1700000009}`
	contains(t, to.migrate(t, group(t, members, a, line(2, "bob", "b", ""), line(3, "ann", "c", ""))).String(), "has since hidden")
	to.wantTexts(t, "bob", "a,c")
	to.wantTexts(t, "cat", "")
	if members := to.group(t).Members; len(members) != 3 {
		t.Errorf("the members are %v", members)
	}
}

func testCollision(t *testing.T, to *target) {
	contains(t, to.migrate(t, group(t, "")).String(), "has no members")
	to.migrate(t, group(t, `"ann","bob"`))
	admin.Must(to.api.PostMessage(t.Context(), to.group(t).ID, admin.PostMessageRequest{From: "ann", Text: "private"}))
	out, err := to.command(to.URL(), group(t, `"ann","cat"`, line(1, "ann", "a", "")).write(t)).Run(t.Context())
	contains(t, fmt.Sprint(out, err), "other members and other messages", "exit status 1")
	to.wantTexts(t, "bob", "private")
	to.wantTexts(t, "cat", "")
}

func testLarge(t *testing.T, to *target) {
	testenv.LongOnly(t)
	for size, kind := range map[int]string{500: "group", 501: "channel"} {
		t.Run(kind, func(t *testing.T) {
			members, users := `"ann"`, ""
			for i := range size - 1 {
				members, users = members+fmt.Sprint(",", i), users+fmt.Sprintf(`{"id":%d}`, i)
			}
			files := group(t, members, line(1, "bob", "a", ""), line(2, "7", "b", `,"thread":1`))
			files["users.jsonl"] += users
			to.migrate(t, files)
			if got := to.group(t); got.Kind != kind || len(got.Members)+int(got.Followers) != size {
				t.Errorf("a %s with %d members and %d followers", got.Kind, len(got.Members), got.Followers)
			}
			to.wantTexts(t, "ann", "a,b")
			to.wantTexts(t, "bob", "")
		})
	}
}

func testContent(t *testing.T, to *target) {
	testenv.LongOnly(t)
	long := strings.Repeat("ü", 30<<10)
	messages := []string{
		line(1, "ann", long+"!", ""), line(2, "ann", "files", `,"files":[{"path":"m.jsonl"}`+strings.Repeat(`,{"path":"users.jsonl"}`, 10)+"]"),
		line(3, "ann", "id", `,"metadata":{"n":9007199254740993}`), line(4, "ann", "big", `,"metadata":{"n":"`+long+`"}`),
	}
	for range 1100 {
		messages = append(messages, `{"from":"bob","at":1700000009,"text":"same"}`)
	}
	for range 2 {
		contains(t, to.migrate(t, group(t, `"ann","bob"`, messages...)).String(), "2  split into several", "1  metadata dropped")
		to.wantTexts(t, "bob", long+",!,files,,id,big"+strings.Repeat(",same", 1100))
	}
	page := admin.Must(to.api.InspectMessages(t.Context(), to.group(t).ID, admin.InspectMessagesQuery{After: new(int64(5)), Limit: 1}))
	contains(t, jsonLines(page), "9007199254740993") // unlike visible, the SDK keeps a number's digits
}

func testDownloads(t *testing.T, to *target) {
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("an unlisted host was asked") }))
	defer other.Close()
	routes := http.NewServeMux()
	routes.HandleFunc("/ok", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "content") })
	routes.HandleFunc("/login", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>Sign in") })
	routes.Handle("/moved", http.RedirectHandler("/ok?t=SECRET", http.StatusFound))
	routes.Handle("/away", http.RedirectHandler(other.URL+"?t=SECRET", http.StatusFound))
	host := httptest.NewServer(routes)
	defer host.Close()
	var messages []string
	for i, url := range []string{host.URL + "/moved", host.URL + "/gone", other.URL + "/other", host.URL + "/away", host.URL + "/login"} {
		messages = append(messages, line(i, "cat", "", `,"files":[{"url":"`+url+`?t=SECRET"}]`))
	}
	o := to.options(group(t, `"ann"`, messages...).write(t))
	_, err := run(t, o)
	contains(t, fmt.Sprint(err), "nothing was stored", "--files-from", host.Listener.Addr().String())

	o.FileHosts = []string{host.Listener.Addr().String()}
	contains(t, fmt.Sprint(run(t, o)), "HTTP 404", "failed: download", "redirected to", "--skip-failed-files")
	o.SkipFailedFiles = true
	contains(t, fmt.Sprint(run(t, o)), "got a web page")
	to.wantTexts(t, "ann", ",[Missing file: gone],[Missing file: other],[Missing file: away],[Missing file: login]")
	id := to.group(t).ID
	stored := to.visible(t, "ann", id)
	if to.download(t, id, stored[0].Media[0]) != "content" || strings.Contains(jsonLines(stored...), "SECRET") {
		t.Error(jsonLines(stored...))
	}
}

func testRefusals(t *testing.T, to *target) {
	_, err := run(t, to.options(group(t, `"ann"`, line(1, "ann", "a", ""), line(2, "nobody", "b", "")).write(t)))
	contains(t, fmt.Sprint(err), `m.jsonl: line 2: the user "nobody"`)
	badCard := line(1, "ann", "a", `,"card":{"type":"odd"}`)
	o := to.options(group(t, `"ann"`, badCard, line(2, "ann", "b", ""), line(3, "ann", "c", "")).write(t))
	o.Key = to.newKey(t, "users,conversations,read")
	contains(t, fmt.Sprint(run(t, o)), "has the scopes")
	if _, err := to.api.InspectConversation(t.Context(), "external:"+t.Name()); err == nil {
		t.Fatal("the conversation was created")
	}
	o.Key = to.key
	contains(t, fmt.Sprint(run(t, o)), "failed: ")
	to.migrate(t, group(t, `"ann"`, line(1, "ann", "a", ""), line(2, "ann", "b", ""), line(3, "ann", "c", "")))
	to.wantTexts(t, "ann", "a,b,c")
}

// testReaders checks that the server accepts what the readers make.
func testReaders(t *testing.T, to *target) {
	for format, files := range samples {
		_, converted, err := convert(t, format, files.write(t), userMap)
		check(t, err)
		to.migrate(t, converted)
	}
}

func testImport(t *testing.T, to *target) {
	to.migrate(t, group(t, `"ann"`))
	dir := tree{"m": line(1, "ann", "a", `,"card":{"type":"shop.offer"}`) + line(2, "ann", "b", `,"thread":1,"thread_only":true`) +
		line(3, "ann", "c", `,"thread":2,"markdown":true`)}.write(t)
	id := to.group(t).ID
	_, err := server.Run(t.Context(), "admin", "import", id, dir+"/m", "--url", to.URL(), "--key", to.key)
	check(t, err)
	m := to.visible(t, "ann", id)
	if m[0].Card == nil || m[1].Thread != m[0].Seq || !m[1].ThreadOnly || m[2].Thread != m[0].Seq || !m[2].Markdown {
		t.Error(jsonLines(m...))
	}
}

package migrate_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
)

func dryRun(t *testing.T, format string, files tree) string {
	return fmt.Sprint(run(t, migrate.Options{Format: format, Paths: []string{files.write(t)}, DryRun: true}))
}

func TestSlackAttribution(t *testing.T) {
	files := samples["slack"].with("café/2023-11-16.json", `[
{"ts":"1700100001","bot_id":"B2","username":"CI","text":"a"},
{"ts":"1700100002","bot_id":"B2","username":"Other","text":"b"},
{"ts":"1700100003","user":"U1","attachments":[{"is_share":true,"author_name":"Bob","text":"c"}]},
{"ts":"1700100004","subtype":"file_comment","text":"said","comment":{"user":"U1","comment":"nice"}},
{"ts":"1700100005","subtype":"file_comment","text":"said good","comment":{"user":"U1","comment":"good"}},
{"ts":"1700100006","user":"U1","files":[{"is_external":true,"url_private":"http://127.0.0.1/doc?id=1"}]}]`)
	contains(t, fmt.Sprint(convert(t, "slack", files.write(t), userMap)),
		`"text":"a"`, `"Other:\nb"`, `"> Bob:\n> c"`, `"said\nnice"`, `"said good"`, `"http://127.0.0.1/doc?id=1"`)
	contains(t, dryRun(t, "slack", files), "1  a bot's name", "2  a comment on a file", "1  external file not copied")
}

func TestDryRunNamesUnclearIDs(t *testing.T) {
	files := group(t, `"ann"`, line(1, "ann", "early", `,"thread":2`), line(2, "ann", "root", ""), line(3, "ann", "late", `,"thread":2`),
		`{"id":3,"at":1700000004,"from":"ann","text":"again"}`)
	contains(t, dryRun(t, "parley", files), "1  reply starts a thread of its own", "1  root dated after", "1  duplicate ID", "line 4")
	contains(t, dryRun(t, "parley", files.with("users.jsonl", `{"id":".."}`)), "part of a URL path")
}

// skipping returns the report of a run with --skip-failed-messages.
func (s *target) skipping(t *testing.T, files tree) string {
	t.Helper()
	o := s.options(files.write(t))
	o.SkipFailedMessages = true
	report, err := run(t, o)
	if err != nil || report.Failed > 0 {
		t.Fatal(report, err)
	}
	return report.String()
}

func testInvalid(t *testing.T, to *target) {
	const invalid = `,"card":{"type":"odd"}`
	files := group(t, `"ann"`, line(1, "ann", "a", ""), line(2, "ann", "b", invalid), line(3, "ann", "c", `,"thread":2`),
		`{"from":"ann","at":1700000004,"kind":"image","data":"`+strings.Repeat("A", 1<<20)+`"}`, line(5, "ann", "d", invalid))
	contains(t, dryRun(t, "parley", files), `1  "data" is above`)
	contains(t, to.failing(t, files), "--skip-failed-messages", "m.jsonl: line 2")
	to.wantTexts(t, "ann", "a")
	for _, listed := range []string{"2  refused by the server", "1  older than"} {
		contains(t, to.skipping(t, files), listed)
		to.wantTexts(t, "ann", "a,c")
	}
}

func testRenamed(t *testing.T, to *target) {
	load := func(name, edit string) string {
		o := to.options(tree{
			"users.json":    fmt.Sprintf(`[{"id":"ren","name":%q}]`, name),
			"channels.json": fmt.Sprintf(`[{"id":%q,"name":%q,"members":["ren"]}]`, t.Name(), name),
			name + "/2023-11-14.json": fmt.Sprintf(`[{"ts":"1700000001","user":"ren","text":"<@ren>"},
				{"ts":"1700000002","user":"ren","text":"<#%s>"},{"ts":"1700000003","user":"ren",%s}]`, t.Name(), edit),
		}.write(t))
		o.Format = "slack"
		return fmt.Sprint(run(t, o))
	}
	contains(t, load("old", `"text":"<@ren> a"`), "in export")
	contains(t, load("new", `"text":"<@ren> b","edited":{"ts":"1700000009.000000"}`), "2  names a user or channel", "1  edited since")
}

func testFailedFile(t *testing.T, to *target) {
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer host.Close()
	o := to.options(group(t, `"ann","bob"`, line(1, "ann", "a", ""), line(2, "ann", "b", ""),
		line(3, "ann", "c", `,"files":[{"url":"`+host.URL+`/p.png?t=SECRET"}]`), line(4, "ann", "d", "")).write(t))
	o.FileHosts = []string{host.Listener.Addr().String()}
	report, err := run(t, o)
	check(t, err)
	contains(t, report.String(), `m.jsonl: line 3: file "p.png"`)
	want := export.Counts{export.Users: 3, export.Conversations: 1, export.Members: 2, export.Messages: 2}
	if report.Migrated != want || report.Failed != 1 {
		t.Error(report)
	}
	to.wantTexts(t, "bob", "a,b")
}

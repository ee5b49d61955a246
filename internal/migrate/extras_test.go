package migrate_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/test/server"
)

func TestExtras(t *testing.T) {
	eachCase(t, map[string]func(*testing.T, *target){
		"headers": testHeaders, "uploads": testUploads, "unknown": testUnknown, "template": testTemplate, "pictures": testPictures,
	})
}

func testHeaders(t *testing.T, to *target) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		equal(t, r.Header.Get("Api-Token"), "")
		_, _ = io.WriteString(w, "content")
	}))
	defer other.Close()
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Api-Token") != "SECRET" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		http.Redirect(w, r, other.URL, http.StatusFound)
	}))
	defer host.Close()
	files := sendbirdPair("h", sendbirdLine(1, "h1", "a", `,"require_auth":true,"file":{"url":"`+host.URL+`/f.txt"}`))
	hosts := fmt.Sprint("--files-from=", host.Listener.Addr(), ",", other.Listener.Addr())
	contains(t, to.cli(t, "sendbird", files, hosts), "HTTP 401", "--file-headers-from")
	header := fmt.Sprint(host.Listener.Addr(), " Api-Token: SECRET\r\n")
	for _, c := range [][2]string{{"Api-Token: SECRET", "line 1: expected"}, {"SECRET a: b", "not in --files-from"}, {header, "in export"}} {
		out := to.cli(t, "sendbird", files, hosts, "--file-headers-from", tree{"h": c[0]}.write(t)+"/h")
		contains(t, out, c[1])
		equal(t, strings.Contains(out, "SECRET"), false)
	}
	equal(t, to.list(t, "h2"), "direct:a,")
	fromEnvironment := server.Process{
		Args: []string{"admin", "migrate", "--from=sendbird", files.write(t), hosts, "--convert", t.TempDir()},
		Env:  []string{"PARLEY_FILE_HEADERS=" + header},
	}
	_, err := fromEnvironment.Run(t.Context())
	check(t, err)
}

func testUploads(t *testing.T, to *target) {
	file := func(id string) string {
		return `,"files":[{"id":"` + id + `","name":"plan.txt","url_private":"http://127.0.0.1/f"}]`
	}
	files := soloWorkspace(t, slackLine(1, "W1", "a", file("F1")), slackLine(2, "W1", "b", file("F2")), slackLine(3, "W1", "c", file("F3")),
		slackLine(4, "W1", "d", `,"files":[{"mode":"hidden_by_limit"},{"mode":"tombstone"}]`)).
		with("e/__uploads/F1/users.json", "1").with("e/__uploads/F2/broken.zip", "2").with("e/c/attachments/F3-plan.txt", "3")
	contains(t, to.succeeds(t, "slack", files), "1  hidden by the limit of Slack's free plan", "1  deleted in Slack")
	id, content := to.group(t).ID, ""
	for _, m := range to.visible(t, "wes", id) {
		for _, media := range m.Media {
			content += to.download(t, id, media)
		}
	}
	equal(t, content, "123")
}

func testUnknown(t *testing.T, to *target) {
	slack, day := soloWorkspace(t), "["+slackLine(1, "W1", "a", "")+"]"
	for _, c := range []struct {
		format string
		files  tree
		want   string
	}{
		{"slack", slack.with("e/FC_F0123456789_Notes/2023-11-14.json", day), "comments on a canvas"},
		{"slack", slack.with("e/odd/2023-11-14.json", day), "odd/2023-11-14.json"},
		{"slack", soloWorkspace(t, slackLine(1, "W1", "a", `,"mood":1`)), `unknown field "mood"`},
		{"slack", soloWorkspace(t, slackLine(1, "W1", "a", `,"attachments":[{"title":7}]`)), "unexpected type"},
		{"sendbird", sendbirdPair("u", sendbirdLine(1, "u1", "a", `,"mood":1`)), `unknown field "mood"`},
		{"sendbird", sendbirdPair("u").with("e/job.json", `{"status":"done"}`), "job.json: line 1"},
		{"stream", tree{"e/a.json": `{"id":"u","role":"user"} {"status":"done"}`}, "not read, with the fields status"},
	} {
		out := to.cli(t, c.format, c.files, "--dry-run")
		contains(t, out, c.want, "in export")
	}
	contains(t, to.cli(t, "stream", tree{"e/a.json": `{"id":"u","role":"user"} {"target_user_id":"u"}`}, "--dry-run"), "nothing was stored")
}

func testTemplate(t *testing.T, to *target) {
	users, members, _ := crowd(25)
	files := workspace(t, users+`,{"id":"N","name":"=1+1"}`, members, "M0,m0", slackLine(1, "OUT", "a", ""))
	path := t.TempDir() + "/map.csv"
	contains(t, to.succeeds(t, "slack", files, "--write-users", path), "need a subject: 25")
	contains(t, to.cli(t, "slack", files, "--write-users", path), "pass a new file")
	template, filled := readFile(t, path), ""
	contains(t, template, "M0,m0,", "M24,,", "N,,'=1+1", "OUT,,,,optional: outside user")
	for row := range strings.Lines(template) {
		if id, _, _ := strings.Cut(row, ","); strings.Contains(row, "needs") {
			row = strings.Replace(row, ",", ",of-"+id, 1)
		}
		filled += row
	}
	to.succeeds(t, "slack", files.with("users.csv", filled))
	equal(t, to.visible(t, "of-M24", to.group(t).ID)[0].From, "slack:OUT")
}

func testPictures(t *testing.T, to *target) {
	const image = "GIF89a\x01\x00\x01\x00\x00\x00\x00;"
	var downloads atomic.Int64
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		downloads.Add(1)
		_, _ = io.WriteString(w, image)
	}))
	defer host.Close()
	hosts, address := fmt.Sprint("--files-from=", host.Listener.Addr()), host.URL+"/p?t=SECRET"
	picture := func(user string) string { return admin.Must(to.api.InspectUser(t.Context(), user)).Picture }
	slack := workspace(t, `{"id":"P","profile":{"image_192":"`+address+`"}}`, "", "P,pia")
	contains(t, to.succeeds(t, "slack", slack), "picture not copied", "is not in --files-from")
	contains(t, to.succeeds(t, "slack", slack, hosts, "--key", to.newKey(t, "users,conversations,messages,read")), "the scope tokens")
	equal(t, picture("pia"), "")
	for range 2 {
		to.succeeds(t, "slack", slack, hosts)
	}
	equal(t, downloads.Load(), 1)
	ticket, err := to.api.AdminDownloadPicture(t.Context(), strings.TrimPrefix(picture("pia"), "media:"))
	check(t, err)
	var content strings.Builder
	check(t, server.Request(t.Context(), server.Web, http.MethodGet, to.URL()+ticket.URL, "", "", &content))
	equal(t, content.String(), image)

	dir := t.TempDir()
	to.succeeds(t, "sendbird", tree{"e/e.json": `{"users":[{"user_id":"pio","profile_url":"` + address + `"}]}`}, hosts, "--convert", dir)
	_, err = run(t, to.options(dir))
	check(t, err)
	contains(t, picture("pio"), "media:")
}

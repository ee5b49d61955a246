package migrate_test

import (
	"cmp"
	"fmt"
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
)

// counting returns a function that runs the command through a proxy, and returns the number of its requests.
func (s *target) counting(t *testing.T) func(tree) int64 {
	var requests atomic.Int64
	forward := httputil.NewSingleHostReverseProxy(admin.Must(url.Parse(s.URL())))
	p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(p.Close)
	return func(files tree) int64 {
		requests.Store(0)
		if out, err := s.command(p.URL, files.write(t)).Run(t.Context()); err != nil {
			t.Fatal(out, err)
		}
		return requests.Load()
	}
}

func atMost(t *testing.T, what string, got, limit int64) {
	t.Helper()
	if got > limit {
		t.Errorf("%s has made %d requests, want at most %d", what, got, limit)
	}
}

func TestRequests(t *testing.T) {
	const fixed = 8 // to check the key, create the users and list the conversations
	eachCase(t, map[string]func(*testing.T, *target){
		"direct conversations": func(t *testing.T, to *target) {
			const count = 40
			files, load := tree{"users.jsonl": `{"id":"hub"}`}, to.counting(t)
			for i := range count {
				user := fmt.Sprint("peer", i)
				files["users.jsonl"] += fmt.Sprintf(`{"id":%q}`, user)
				files["conversations.jsonl"] += fmt.Sprintf(`{"id":%q,"kind":"direct","members":["hub",%[1]q],"messages":%[1]q}`, user)
				files[user] = line(i, "hub", "a", "") + line(100+i, user, "bb", "") + line(200+i, "hub", "ccc", "")
			}
			atMost(t, "the first run", load(files), fixed+3*count)
			atMost(t, "a run with nothing new", load(files), fixed)
			atMost(t, "a run with one new message", load(files.with("peer7", files["peer7"]+line(300, "hub", "d", ""))), fixed+4)
			contains(t, to.list(t, "peer7"), "direct:a,bb,ccc,d,")
		},
		"reactions and marks": func(t *testing.T, to *target) {
			var users, members, reactions []string
			for i := range 120 {
				users = append(users, fmt.Sprintf(`{"id":%d}`, i))
				members = append(members, fmt.Sprintf(`{"user":%d,"read_at":1700000001}`, i))
				reactions = append(reactions, fmt.Sprintf(`{"user":%d,"emoji":"up"}`, i))
			}
			liked := `,"reactions":[` + strings.Join(reactions, ",") + "]"
			files := group(t, `"ann",{"user":"bob","read_at":1600000000},`+strings.Join(members, ","),
				line(1, "ann", "a", liked), line(2, "ann", "b", liked))
			files["users.jsonl"] += strings.Join(users, "")
			atMost(t, "the run", to.counting(t)(files), fixed+8)
			stored := to.visible(t, "ann", to.group(t).ID)
			equal(t, stored[0].Reactions[0].Count+stored[1].Reactions[0].Count, 240)
			equal(t, admin.Must(to.api.InspectList(t.Context(), "119", admin.InspectListQuery{})).Conversations[0].Unread, 1)
		},
	})
}

// TestProgressFile changes something after a run, and expects the report of a run without the file.
func TestProgressFile(t *testing.T) {
	t.Parallel()
	to, other := start(t, 0), start(t, 0)
	messages := []string{
		line(1, "ann", "secret", `,"files":[{"name":"lost"}]`), line(2, "bob", "b", `,"reactions":[{"user":"ann","emoji":"up"}]`),
	}
	const whole = "secret\n[Missing file: lost],b up[ann]"
	rewrite := func(t *testing.T, path string, change func(string) string) {
		check(t, os.WriteFile(path, []byte(change(readFile(t, path))), 0o600))
	}
	for name, c := range map[string]struct {
		change       func(t *testing.T, id, path string) error
		on           *target
		fields       string
		want, listed string
	}{
		"nothing":      {want: whole, listed: "an earlier run stored the message without it"},
		"other server": {on: other, want: whole},
		"other export": {fields: `,"truncated_at":1700000001`, want: ",b up[ann]"},
		"deleted conversation": {want: whole, change: func(t *testing.T, id, _ string) error {
			return to.api.DeleteConversation(t.Context(), id)
		}},
		"added member": {want: whole, listed: "removed: not a member", change: func(t *testing.T, id, _ string) error {
			return to.api.AdminAddMembers(t.Context(), id, admin.AdminAddMembersRequest{Users: []string{"cat"}})
		}},
		"removed reaction": {want: whole, change: func(t *testing.T, id, _ string) error { return to.api.UnreactAs(t.Context(), id, 3, "ann") }},
		"deleted message": {want: ",b up[ann]", listed: "deleted in Parley", change: func(t *testing.T, id, _ string) error {
			return to.api.DeleteAnyMessage(t.Context(), id, 2)
		}},
		"truncated file": {want: whole, change: func(t *testing.T, _, path string) error {
			rewrite(t, path, func(text string) string { return text[:len(text)-9] })
			return nil
		}},
		"foreign file": {want: whole, listed: "is not a progress file", change: func(t *testing.T, _, path string) error {
			rewrite(t, path, func(string) string { return "source,subject" })
			t.Cleanup(func() { equal(t, readFile(t, path), "source,subject") })
			return nil
		}},
		"unwritable file": {want: whole, listed: "the next run is slower", change: func(_ *testing.T, _, path string) error {
			admin.Must(0, os.Remove(path))
			return os.Mkdir(path, 0o700)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			path, on := filepath.Join(t.TempDir(), "progress"), cmp.Or(c.on, to)
			load := func(on *target, dir, path string) string {
				o := on.options(dir + "/e")
				o.ProgressFile = path
				return admin.Must(run(t, o)).String()
			}
			load(to, exportOf(t, "parley", "", messages).write(t), path)
			if text := readFile(t, path); !strings.Contains(text, "key") || strings.Contains(text, "secret") || strings.Contains(text, "lost") {
				t.Fatalf("the file has %q", text)
			}
			if c.change != nil {
				check(t, c.change(t, to.group(t).ID, path))
			}
			dir := exportOf(t, "parley", c.fields, messages).write(t)
			contains(t, load(on, dir, path), c.listed)
			equal(t, on.shown(t), c.want)
			with, _, _ := strings.Cut(load(on, dir, path), "Warnings")
			without, _, _ := strings.Cut(load(on, dir, ""), "Warnings")
			equal(t, with, without)
		})
	}
}

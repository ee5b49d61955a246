package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
)

// wantMembers compares the members of a conversation with a sorted list of NAME:ROLE.
func (w *restoreWorld) wantMembers(what, conversation, want string) {
	w.t.Helper()
	defer strict.Check(w.t)
	var answer string
	for _, name := range []string{"bob", "cem", "ann"} { // a follower sees only themselves
		if status, text := w.try(w.token(name), "GET "+conversation+"/members", ""); status == http.StatusOK {
			answer = text
		}
	}
	var list struct{ Members []struct{ User, Role string } }
	w.check(json.Unmarshal([]byte(cmp.Or(answer, "{}")), &list))
	var got []string
	for _, m := range list.Members {
		got = append(got, m.User+":"+m.Role)
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		w.t.Errorf("%s: the members are %q, want %q; %s", what, got, want, answer)
	}
}

func (w *restoreWorld) wantIn(token, route string, parts ...string) {
	w.t.Helper()
	defer strict.Check(w.t)
	_, answer := w.try(token, route, "")
	for _, part := range parts {
		if part, absent := strings.CutPrefix(part, "!"); strings.Contains(answer, part) == absent {
			w.t.Errorf("%s gives %s; %s is expected in it: %t", route, answer, part, !absent)
		}
	}
}

func TestRestoreRepeatsLossesOfAccess(t *testing.T) {
	t.Parallel()
	for name, shards := range map[string]int{"standalone": 0, "two shards": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoreRepeatsLosses(newRestoreWorld(t), shards)
		})
	}
}

func restoreRepeatsLosses(w *restoreWorld, shards int) {
	dir, stop := w.serve(shards)
	w.must(w.key, "POST /admin/users", `{"users":[{"user":"bob"},{"user":"cem"},{"user":"dora"}]}`)
	ann := w.token("ann")
	// A step is "ACTOR VERB USER", where the verb can be a role.
	play := func(conversation, steps string) {
		for step := range strings.SplitSeq(steps, ", ") {
			words := strings.Fields(step)
			if len(words) == 0 {
				continue
			}
			token, path, member := w.key, "/admin"+conversation, "/members/"+words[2]
			if words[0] != "backend" {
				token, path = w.token(words[0]), conversation
			}
			switch words[1] {
			case "removes":
				w.must(token, "DELETE "+path+member, "")
			case "adds":
				w.must(token, "POST "+path+"/members", fmt.Sprintf(`{"users":[%q]}`, words[2]))
			case "invites":
				w.must(w.token(words[2]), "POST /invitations/"+w.must(token, "POST "+path+"/invitations", `{}`)+"/join", "")
			default:
				w.must(token, "PUT "+path+member+"/role", fmt.Sprintf(`{"role":%q}`, words[1]))
			}
		}
	}
	cases := []struct{ name, kind, before, after, want string }{
		{"a leave", "group", "", "bob removes bob", "ann:owner cem:member"},
		{"a demotion", "group", "ann admin bob", "ann member bob", "ann:owner bob:member cem:member"},
		{"a promotion", "group", "", "ann admin bob", "ann:owner bob:member cem:member"},
		{"a demotion that was reversed", "group", "ann admin bob", "ann member bob, ann admin bob", "ann:owner bob:admin cem:member"},
		{"an admin has rejoined", "group", "ann admin bob", "bob removes bob, ann invites bob", "ann:owner bob:member cem:member"},
		{"a removal that was reversed", "group", "", "ann removes bob, ann adds bob", "ann:owner bob:member cem:member"},
		{"a second leave", "group", "", "bob removes bob, ann adds bob, bob removes bob", "ann:owner cem:member"},
		{"a transfer", "group", "ann admin bob", "ann owner cem, ann member ann", "ann:member bob:admin cem:owner"},
		{"an heir", "group", "ann admin bob", "ann member bob, ann admin cem, ann removes ann", "bob:member cem:owner"},
		{"a chain of heirs", "group", "ann admin bob", "ann removes ann, backend removes bob", "cem:owner"},
		{"all have left", "group", "", "ann removes ann, bob removes bob, cem removes cem", ""},
		{"a successor who is newer", "group", "", "ann adds dora, ann owner dora, ann removes ann", "ann:owner bob:member cem:member"},
		{"the same after a removal", "group", "ann admin bob", "ann adds dora, ann owner dora, backend removes ann", "bob:owner cem:member"},
		{"a channel's transfer", "channel", "", "ann owner cem, ann removes ann", "cem:owner"},
		{"followers", "channel", "", "bob removes bob, cem removes cem, ann adds cem", "ann:owner"},
	}
	paths := make([]string, len(cases))
	for i, c := range cases {
		paths[i] = "/conversations/" + w.must(ann, "POST /conversations", fmt.Sprintf(`{"kind":%q,"title":"g"}`, c.kind))
		play(paths[i], "ann adds bob, ann adds cem, "+c.before)
	}
	group, channel := paths[0], paths[len(paths)-1]
	w.must(ann, "PATCH "+group, `{"policy":{"open_history":true,"members_add":true}}`)
	w.must(w.token("cem"), "PATCH /profile", `{"last_seen_to":"nobody"}`)
	first := w.backUp(dir)

	for i, c := range cases {
		play(paths[i], c.after)
	}
	w.must(ann, "PATCH "+group, `{"policy":{"admins_send":true,"members_add":true,"members_edit":true},"timer":86400}`)
	w.must(ann, "PATCH "+group, `{"encrypted":true}`)
	w.must(ann, "PATCH /profile", `{"last_seen_to":"nobody","hide_reads":true}`)
	w.must(w.token("cem"), "PATCH /profile", `{"last_seen_to":"everybody"}`)
	w.backUp(dir)
	stop()

	done := w.restore(first, backup.RestoreOptions{})
	for i, c := range cases {
		w.wantMembers(c.name, paths[i], c.want)
	}
	if lines := strings.Join(done.NotKept, "\n"); len(done.NotKept) != 2 ||
		!strings.Contains(lines, "is still the owner") || !strings.Contains(lines, "has inherited") {
		w.t.Errorf("undone: %q, want the two groups whose successor is newer", done.NotKept)
	}
	ann = w.token("ann")
	w.want("a follower who has left", http.StatusNotFound, w.token("bob"), "GET "+channel+"/members", "")
	w.want("a follower who has returned", http.StatusOK, w.token("cem"), "GET "+channel+"/members", "")
	w.wantIn(ann, "GET "+group, `"admins_send":true`, `"members_add":true`, `!"members_edit":true`, `!"open_history":true`,
		`"timer":86400`, `"encrypted":true`)
	w.wantIn(ann, "GET /profile", `"last_seen_to":"nobody"`, `"hide_reads":true`)
	w.wantIn(w.token("cem"), "GET /profile", `"last_seen_to":"nobody"`)
	if shards == 0 {
		w.restore(first, backup.RestoreOptions{SkipRevocations: true})
		w.wantMembers("a skipped leave", group, "ann:owner bob:member cem:member")
	}
}

func TestClusterRepeatsALeave(t *testing.T) {
	testenv.LongOnly(t)
	t.Parallel()
	for name, restore := range map[string]func(t *testing.T, w *shippingWorld, location string, before time.Time){
		"a restore to a time": func(t *testing.T, w *shippingWorld, _ string, before time.Time) {
			w.restoreOntoNewNodes(t, before)
		},
		"a recovery from a stale disk": func(_ *testing.T, w *shippingWorld, location string, _ time.Time) {
			w.check(os.RemoveAll(filepath.Join(location, "shard-log")))
			w.start(2)
			for i := range 2 {
				w.check(os.RemoveAll(w.configs[i].Data))
				w.start(i)
			}
			w.same("whether the shard was restored from the location", w.recoverAll(w.recoveryOptions("")).Restore, false)
			w.awaitReady()
			w.closeGap()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, location := openDirectory(t)
			w := startShipping(t, 1, location)
			w.transfer(0)
			w.kill(1) // so that node 2 has all that the backup has
			w.sayInAll("before-the-leave")
			w.start(1)
			w.awaitReady()
			w.stop(2)
			before := time.Now()
			w.must(w.token(w.user), "DELETE /v1"+w.groups[0]+"/members/"+w.user, "", nil)
			w.stop(0)
			w.stop(1)
			restore(t, w, dir, before)
			for i, want := range []int{http.StatusNotFound, http.StatusOK} {
				status, _ := w.final(w.token(w.user), "GET /v1"+w.groups[i]+"/members", "")
				w.same(fmt.Sprint("the status for the members of group ", i), status, want)
			}
		})
	}
}

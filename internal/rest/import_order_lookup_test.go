package rest

import (
	"fmt"
	"net/http/httptest"
	"testing"

	"github.com/parleychat/parley"
)

// A user whose home shard is down is not an unknown user: storing the other messages would put theirs out of order.
func TestPartialImportStoresNothingWhileAUserCannotBeLookedUp(t *testing.T) {
	for _, c := range []struct{ name, stored, problems string }{
		{"author", "[1 3]", "[2:not_member]"},
		{"mention", "[1 2 3]", "[]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newTwoShards(t)
			apis := [2]*API{w.lead(0), w.lead(1)}
			var users [2]string // one of each shard
			for i, a := range apis {
				for n := 0; users[i] == ""; n++ {
					if name := fmt.Sprint("user", n); a.directory().HomeOf(parley.DefaultTenant, name) == parley.PartitionID(i) {
						users[i] = name
					}
				}
				_, err := a.service.Enter(t.Context(), parley.DefaultTenant, users[i], [16]byte{})
				w.check(err)
			}
			w.http, w.operator = httptest.NewServer(apis[0]), w.key
			defer w.http.Close()
			near, far := users[0], users[1]
			x := &importScene{&w.server, groupOnShard0(w, apis[0], near)}
			lines := []importLine{{near, ""}, {far, ""}, {near, ""}}
			if c.name == "mention" {
				lines[1] = importLine{near, fmt.Sprintf(`,"mentions":[%q]`, far)}
			}

			resume := w.cluster.Pause(1)
			x.post(lines, 0, "", "Idempotency-Key", "key").refused(parley.Unavailable)
			if stored, _ := x.stored(); len(stored) > 0 {
				t.Errorf("stored %v while the shard is down", stored)
			}
			resume()
			problems := x.problems(lines)
			if stored, _ := x.stored(); fmt.Sprint(stored) != c.stored || problems != c.problems {
				t.Errorf("stored %v with the problems %s, want %s with %s", stored, problems, c.stored, c.problems)
			}
		})
	}
}

func groupOnShard0(w *twoShards, a *API, owner string) string {
	for range 100 {
		var group Inspected
		w.ask(w.key, "POST /admin/conversations", fmt.Sprintf(`{"as":%q,"kind":"group","title":"Team"}`, owner)).into(&group)
		id, err := parley.ParseConversationID(group.ID)
		w.check(err)
		if a.partition(parley.DefaultTenant, id) == 0 {
			return group.ID
		}
	}
	w.t.Fatal("no group is on shard 0")
	return ""
}

package rest

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/memory"
)

func TestLargeBodiesNeedMemory(t *testing.T) {
	const serverMemory = 512 << 20
	s := start(t, Options{Memory: serverMemory})
	ann, send := s.as("ann"), "POST /conversations/"+s.group("ann", "bob")+"/messages"
	short, long := `{"text": "hello"}`, `{"text": "`+strings.Repeat("x", 10_000)+`"}`
	chunked := func(body string) int {
		url := s.http.URL + "/v1" + strings.TrimPrefix(send, "POST ")
		q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, io.MultiReader(strings.NewReader(body)))
		s.check(err)
		q.Header.Set("Authorization", "Bearer "+ann)
		q.Header.Set("Content-Type", "application/json")
		r, err := s.http.Client().Do(q)
		s.check(err)
		s.check(r.Body.Close())
		return r.StatusCode
	}

	other, all := [16]byte{1}, memory.RequestBodies.Of(serverMemory)
	if !s.api.bodies.users.Take(other, all) {
		t.Fatal("the budget is not free")
	}
	s.ask(ann, send, long).refused(parley.Overloaded)
	s.ask(ann, send, short).into(nil)
	s.ask(s.operator, "POST /admin/users", `{"users": [{"user": "cem"}]}`+strings.Repeat(" ", 10_000)).into(nil)
	if small, large := chunked(short), chunked(long); small >= 300 || large != http.StatusTooManyRequests {
		t.Errorf("chunked bodies got %d and %d", small, large)
	}

	s.api.bodies.users.Release(other, all)
	for range 10 { // more than the budget, unless each releases its part
		if status := chunked(long); status >= 300 {
			t.Fatalf("with memory: %d", status)
		}
	}
}

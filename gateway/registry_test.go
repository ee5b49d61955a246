package gateway

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
)

// TestRegistryKnowsWhoseSessionsAre has sessions come, leave and be forgotten at random, of users
// who share their entries in lone: a push must find all of a user's, and nobody else's.
func TestRegistryKnowsWhoseSessionsAre(t *testing.T) {
	strict.Test(t)
	s := &Server{registry: newRegistry(32, 3)}
	r, random := s.registry, rand.New(rand.NewPCG(1, 1))
	users := []parley.UserID{{0: 1}, {0: 2}, {0: 3}, {0: 1, 15: 1}, {0: 2, 15: 1}}
	want := map[parley.UserID][]*session{}
	for step := range 10_000 {
		u := users[random.IntN(len(users))]
		if n := len(want[u]); n < 3 && random.IntN(2) == 0 {
			c := &session{who: parley.Identity{User: u}}
			if err := r.admit(c); err != nil {
				t.Fatal(err)
			}
			want[u] = append(want[u], c)
		} else if n > 0 {
			i := random.IntN(n)
			c := want[u][i]
			want[u] = slices.Delete(want[u], i, i+1)
			r.leave(c)
			r.remove(c)
			r.forget(c)
		}
		s.Expect(users)
		for _, u := range users {
			if got := r.of(u); !slices.Equal(got, want[u]) {
				t.Fatalf("step %d: user %v has %v, want %v", step, u, got, want[u])
			}
		}
	}
}

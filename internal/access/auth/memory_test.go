package auth

import "testing"

// Two tokens whose digests begin alike share an index key, but never their claims.
func TestMemoryPrefixCollision(t *testing.T) {
	first, second := digest{1, 31: 1}, digest{1, 31: 2}
	m := newMemory(2)
	m.add(first, Claims{Subject: "first"})
	if c, ok := m.find(second); ok {
		t.Fatalf("an unknown token has the claims %+v", c)
	}
	m.add(second, Claims{Subject: "second"})
	if c, ok := m.find(first); ok {
		t.Fatalf("a displaced token has the claims %+v", c)
	}
	m.add(digest{2}, Claims{Subject: "third"}) // evicts the first
	if c, ok := m.find(second); !ok || c.Subject != "second" {
		t.Fatalf("find = %+v, %v after the eviction of a colliding token", c, ok)
	}
}

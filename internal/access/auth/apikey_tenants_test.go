package auth

import (
	"errors"
	"strings"
	"testing"

	"github.com/parleychat/parley"
)

func TestKeyForAllTenantsIsNeverOneOfTenantZero(t *testing.T) {
	dir := t.TempDir()
	text, err := CreateAPIKey(dir, "backend", 0, ScopeRead, AllTenants)
	ordinary, err2 := CreateAPIKey(dir, "ordinary", 0, ScopeRead)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	keys := OpenAPIKeys(dir)
	stored, err := keys.CheckAny(text)
	if err != nil || !stored.Allows(AllTenants) || !strings.HasPrefix(text, "parley_all_") {
		t.Fatalf("%s: %+v, %v", text, stored, err)
	}
	if _, err := keys.Check(text); !errors.Is(err, parley.BadToken) || !strings.Contains(err.Error(), "all tenants") {
		t.Errorf("Check returned %v", err)
	}
	secret := text[strings.LastIndex(text, "_")+1:]
	for _, other := range []string{
		apiKeyPrefix + stored.ID + "_" + secret, apiKeyPrefix + stored.ID + "_" + hashOf(secret), text + "x", allTenantsPrefix,
		strings.Replace(ordinary, apiKeyPrefix, allTenantsPrefix, 1),
	} {
		if k, err := keys.CheckAny(other); !errors.Is(err, parley.BadToken) {
			t.Errorf("%s: %+v, %v", other, k, err)
		}
	}
	// A released server compares only the ID and the hash of the rest, in a text of at most 78 bytes.
	if stored.Hash != hashOf(hashOf(secret)) || len(apiKeyPrefix+stored.ID+"_"+hashOf(secret)) <= 78 {
		t.Error("a released server can accept a text for this key")
	}
}

func TestKeyForAllTenantsNamesNoneAndHasAScope(t *testing.T) {
	if _, _, err := NewAPIKey("backend", 7, ScopeRead, AllTenants); err == nil {
		t.Error("a key for all tenants and for tenant 7 was created")
	}
	if _, _, err := NewAPIKey("backend", 0, AllTenants); err == nil {
		t.Error("a key without a scope was created")
	}
}

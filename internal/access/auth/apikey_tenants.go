package auth

import (
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/parleychat/parley"
)

// AllTenants among the scopes of a new key makes a key whose requests each name their tenant. It allows nothing
// by itself, and is not in Scopes. The Tenant of such a key is 0 and has no meaning.
//
// It is stored as a scope, because older releases drop an unknown field when they copy or rewrite keys.
const AllTenants Scope = "all-tenants"

// allTenantsPrefix reads, to an older release, as the start of a key with the ID "all", which cannot exist.
const allTenantsPrefix = apiKeyPrefix + "all_"

var (
	errAllTenants        = refused("the API key is for all tenants, which only the REST API accepts")
	errAllTenantsUnknown = refused("unknown or revoked API key for all tenants")
)

// allTenantsHash hashes twice. An older release hashes at most 60 bytes of a key, so no text that it
// accepts has this hash, and it cannot take the stored key for one of tenant 0.
func allTenantsHash(secret string) string { return hashOf(hashOf(secret)) }

// checkKeyTenant rejects a key for all tenants that also names one, or has no other scope.
func checkKeyTenant(tenant parley.TenantID, scopes []Scope) error {
	switch {
	case !slices.Contains(scopes, AllTenants):
		return nil
	case tenant != parley.DefaultTenant:
		return fmt.Errorf("auth: an API key cannot be both for all tenants and for tenant %d", tenant)
	case !slices.ContainsFunc(scopes, func(s Scope) bool { return s != AllTenants }):
		return errors.New("auth: an API key needs at least one scope")
	}
	return nil
}

// CheckAny is Check that also accepts a key for all tenants.
func (a *APIKeys) CheckAny(text string) (APIKey, error) {
	rest, forAll := strings.CutPrefix(text, allTenantsPrefix)
	if !forAll {
		return a.Check(text)
	}
	id, secret, _ := strings.Cut(rest, "_")
	if len(id) != apiKeyIDSize {
		return APIKey{}, errAllTenantsUnknown
	}
	keys, err := a.current(id)
	if err != nil {
		return APIKey{}, err
	}
	hash := []byte(allTenantsHash(secret))
	for _, k := range keys {
		if k.ID == id && k.Allows(AllTenants) && subtle.ConstantTimeCompare([]byte(k.Hash), hash) == 1 {
			return k, nil
		}
	}
	return APIKey{}, errAllTenantsUnknown
}

package auth

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard/values"
)

const (
	sharedKeyPrefix     = "api-key/"
	sharedRevokedPrefix = "api-key-revoked/"
)

// SharedAPIKeys are the API keys of a cluster, as its leader sees them during one term. Make
// all changes through one value. Errors about a request match parley.BadRequest.
type SharedAPIKeys struct {
	table values.Table
	mu    sync.Mutex // held during a change
}

// NewSharedAPIKeys returns the keys in a table.
func NewSharedAPIKeys(t values.Table) *SharedAPIKeys { return &SharedAPIKeys{table: t} }

// Checker returns an APIKeys that sees each change at once.
func (s *SharedAPIKeys) Checker() *APIKeys { return &APIKeys{candidates: s.find} }

func (s *SharedAPIKeys) find(id string) ([]APIKey, error) {
	text, err := s.table.Get(sharedKeyPrefix + id)
	if err != nil {
		return nil, err
	}
	if text == nil {
		return nil, s.table.Confirm() // a later leader may have created it
	}
	keys := make([]APIKey, 1)
	return keys, json.Unmarshal(text, &keys[0])
}

// Add stores a key that NewAPIKey made. It may be repeated after an error.
func (s *SharedAPIKeys) Add(k APIKey) error {
	if err := cmp.Or(checkAPIKey(k.Name, k.Scopes), checkKeyTenant(k.Tenant, k.Scopes)); err != nil {
		return fmt.Errorf("%w: %w", parley.BadRequest, err)
	}
	if len(k.ID) != apiKeyIDSize || strings.Trim(k.ID, "abcdefghijklmnopqrstuvwxyz234567") != "" || len(k.Hash) != 2*sha256.Size {
		return fmt.Errorf("%w: auth: invalid ID or hash of API key %.20q", parley.BadRequest, k.ID)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	keys, err := s.List()
	if err != nil {
		return err
	}
	revoked, err := s.table.Get(sharedRevokedPrefix + k.ID)
	i := slices.IndexFunc(keys, func(o APIKey) bool { return o.ID == k.ID })
	switch {
	case err != nil || (i >= 0 && keys[i].Hash == k.Hash):
		return err
	case i >= 0 || revoked != nil:
		return fmt.Errorf("%w: auth: API key ID %q is in use or was revoked", parley.BadRequest, k.ID)
	case len(keys) >= apiKeysMax:
		return fmt.Errorf("%w: %w", parley.BadRequest, errAPIKeysMax)
	}
	text, err := json.Marshal(k)
	if err != nil {
		return err
	}
	return s.table.Set(values.Value{Key: sharedKeyPrefix + k.ID, Value: text})
}

// Revoke deletes a key and records its ID. It may be repeated after an error.
func (s *SharedAPIKeys) Revoke(id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys, err := s.find(id)
	if err != nil {
		return err
	}
	if len(keys) > 0 {
		return s.table.Set(values.Value{Key: sharedKeyPrefix + id}, values.Value{Key: sharedRevokedPrefix + id, Value: []byte{}})
	}
	if revoked, err := s.table.Get(sharedRevokedPrefix + id); err != nil || revoked != nil {
		return err
	}
	return fmt.Errorf("%w: auth: no API key with ID %.20q", parley.BadRequest, id)
}

// List returns the keys, oldest first.
func (s *SharedAPIKeys) List() ([]APIKey, error) {
	if err := s.table.Confirm(); err != nil {
		return nil, err
	}
	return listShared(s.table)
}

func listShared(r values.Reader) ([]APIKey, error) {
	keys := []APIKey{}
	err := values.Each(r, sharedKeyPrefix, func(v values.Value) error {
		keys = append(keys, APIKey{})
		return json.Unmarshal(v.Value, &keys[len(keys)-1])
	})
	slices.SortStableFunc(keys, func(a, b APIKey) int { return a.Created.Compare(b.Created) })
	return keys, err
}

// APIKeyFiles returns the names of all files that hold a standalone server's API keys.
func APIKeyFiles() []string { return []string{APIKeyFile, revokedKeysFile, apiKeyLock} }

// ImportAPIKeys passes the API keys and revoked IDs of a data directory to a store that is
// being converted for a cluster.
func ImportAPIKeys(dir string, set values.Setter) error {
	revoked, err := readUnlinked(filepath.Join(dir, revokedKeysFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	for id := range strings.FieldsSeq(string(revoked)) {
		if err := set(sharedRevokedPrefix+id, []byte{}); err != nil {
			return err
		}
	}
	keys, err := ListAPIKeys(dir)
	if err != nil {
		return err
	}
	for _, k := range keys {
		text, err := json.Marshal(k)
		if err != nil {
			return err
		}
		if err := set(sharedKeyPrefix+k.ID, text); err != nil {
			return err
		}
	}
	return nil
}

// ExportAPIKeys writes a cluster's API keys and revoked IDs to an existing directory, as a
// standalone server keeps them.
func ExportAPIKeys(r values.Reader, dir string) error {
	keys, err := listShared(r)
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(keys, "", "  ")
	if err != nil {
		return err
	}
	var revoked []byte
	err = values.Each(r, sharedRevokedPrefix, func(v values.Value) error {
		revoked = append(append(revoked, strings.TrimPrefix(v.Key, sharedRevokedPrefix)...), '\n')
		return nil
	})
	if err != nil {
		return err
	}
	folder, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	return errors.Join(
		replaceFile(folder, revokedKeysFile, revoked),
		replaceFile(folder, APIKeyFile, append(text, '\n')),
		folder.Sync(),
		folder.Close(),
	)
}

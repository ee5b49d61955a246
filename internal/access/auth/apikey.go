package auth

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/parleychat/parley"
)

// APIKeyFile is the name of the file of API keys in a data folder.
const APIKeyFile = "api-keys.json"

// apiKeyLock is the file that is locked while that one changes. It stays, and is empty.
const apiKeyLock = "api-keys.lock"

// revokedKeysFile has the ids of the keys that were revoked, a line for each, as backups take them along: those from
// before have the keys.
const revokedKeysFile = "api-keys.revoked"

// Scope is something that an API key allows.
type Scope string

// The scopes.
const (
	ScopeTokens        Scope = "tokens"        // make tokens, with which one is any user
	ScopeUsers         Scope = "users"         // make, change and erase users
	ScopeConversations Scope = "conversations" // make and inspect conversations
	ScopeMessages      Scope = "messages"      // send and import messages in anybody's name, and delete anybody's
	ScopeRead          Scope = "read"          // read what users see, all messages, and what was reported
	ScopeAudit         Scope = "audit"         // read the audit log

	ScopeHolds Scope = "holds" // put conversations on hold, and release them
)

// Scopes are all there are, except ScopeHolds: a key gets that only by its name.
var Scopes = []Scope{ScopeTokens, ScopeUsers, ScopeConversations, ScopeMessages, ScopeRead, ScopeAudit}

// APIKey is what a server or an operator's tool comes with, of one tenant. The key
// itself is nowhere but with its holder: here is its hash.
type APIKey struct {
	ID      string          `json:"id"`
	Name    string          `json:"name"` // whose it is, for people
	Tenant  parley.TenantID `json:"tenant"`
	Scopes  []Scope         `json:"scopes"`
	Created time.Time       `json:"created"`
	Hash    string          `json:"sha256"` // of the text behind the id, in hexadecimal digits
}

// Allows reports whether the key has a scope.
func (k *APIKey) Allows(s Scope) bool { return slices.Contains(k.Scopes, s) }

// The form of a key: the prefix, by which scanners of source code know it, its id
// and 130 secret bits.
const apiKeyPrefix = "parley_"

const (
	apiKeysMax    = 1000
	apiKeyNameMax = 100
	apiKeyIDSize  = 10
)

// CreateAPIKey adds a key to a data folder, and returns its text, which can not be
// found again. A server that runs knows it at once. A cluster does not read the
// folder; see SharedAPIKeys.
func CreateAPIKey(dir, name string, tenant parley.TenantID, scopes ...Scope) (text string, err error) {
	key, text, err := NewAPIKey(name, tenant, scopes...)
	if err != nil {
		return "", err
	}
	return text, changeAPIKeys(dir, func(keys []APIKey) ([]APIKey, error) {
		if len(keys) >= apiKeysMax {
			return nil, errAPIKeysMax
		}
		return append(keys, key), nil
	})
}

var errAPIKeysMax = fmt.Errorf("auth: the limit of %d API keys is reached; revoke an unused key first", apiKeysMax)

func checkAPIKey(name string, scopes []Scope) error {
	if name == "" || len(name) > apiKeyNameMax || !ValidSubject(name) {
		return fmt.Errorf("auth: an API key name must be 1 to %d bytes of UTF-8 without control characters", apiKeyNameMax)
	}
	if len(scopes) == 0 {
		return errors.New("auth: an API key needs at least one scope")
	}
	for _, s := range scopes {
		if valid := append(slices.Clone(Scopes), ScopeHolds); !slices.Contains(valid, s) && s != AllTenants {
			return fmt.Errorf("auth: unknown scope %q; valid scopes are %v", s, valid)
		}
	}
	return nil
}

// NewAPIKey generates a key and its text, and stores neither.
func NewAPIKey(name string, tenant parley.TenantID, scopes ...Scope) (key APIKey, text string, err error) {
	if err := cmp.Or(checkAPIKey(name, scopes), checkKeyTenant(tenant, scopes)); err != nil {
		return APIKey{}, "", err
	}
	id, secret := strings.ToLower(rand.Text()[:apiKeyIDSize]), strings.ToLower(rand.Text())
	scopes = slices.Sorted(slices.Values(scopes)) // the caller may have passed Scopes
	prefix, hash := apiKeyPrefix, hashOf(secret)
	if slices.Contains(scopes, AllTenants) {
		prefix, hash = allTenantsPrefix, allTenantsHash(secret)
	}
	return APIKey{
		ID: id, Name: name, Tenant: tenant, Scopes: slices.Compact(scopes), Created: time.Now().UTC().Truncate(time.Second), Hash: hash,
	}, prefix + id + "_" + secret, nil
}

func hashOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// RevokeAPIKey takes a key out of a data folder. A server that runs refuses it within
// a second.
func RevokeAPIKey(dir, id string) error {
	return changeAPIKeys(dir, func(keys []APIKey) ([]APIKey, error) {
		left := slices.DeleteFunc(slices.Clone(keys), func(k APIKey) bool { return k.ID == id })
		if len(left) == len(keys) {
			return nil, fmt.Errorf("auth: no API key with ID %.20q", id)
		}
		return left, noteRevoked(dir, id)
	})
}

// noteRevoked puts a key into the list that backups take along. It comes first: a key too many is one that was to be
// revoked.
func noteRevoked(dir, id string) error {
	folder, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	defer func() { _ = folder.Close() }()
	text, err := readUnlinked(filepath.Join(dir, revokedKeysFile))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = replaceFile(folder, revokedKeysFile, append(text, id+"\n"...))
	}
	if err == nil {
		err = folder.Sync()
	}
	if err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	return nil
}

// readUnlinked reads a file that is to be copied for whom the folder belongs to: by a link he would get whatever
// root may read.
func readUnlinked(path string) ([]byte, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(f)
	return text, errors.Join(err, f.Close())
}

// ListAPIKeys are those of a data folder, none where there is no file.
func ListAPIKeys(dir string) ([]APIKey, error) {
	// An older copy of the file must not bring a revoked key back.
	text, err := os.ReadFile(filepath.Join(dir, revokedKeysFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("auth: API keys: %w", err)
	}
	revoked := strings.Fields(string(text))
	keys, err := readAPIKeys(dir)
	return slices.DeleteFunc(keys, func(k APIKey) bool { return slices.Contains(revoked, k.ID) }), err
}

func readAPIKeys(dir string) ([]APIKey, error) {
	text, err := os.ReadFile(filepath.Join(dir, APIKeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("auth: API keys: %w", err)
	}
	var keys []APIKey
	if err := json.Unmarshal(text, &keys); err != nil {
		return nil, fmt.Errorf("auth: %s: %w", APIKeyFile, err)
	}
	return keys, nil
}

// changeAPIKeys writes the file anew. Of several that do so at once each has its turn.
func changeAPIKeys(dir string, change func([]APIKey) ([]APIKey, error)) error {
	folder, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	defer func() { _ = folder.Close() }()
	// Not the folder itself: a server with gateways holds that for as long as it runs.
	lock, err := os.OpenFile(filepath.Join(dir, apiKeyLock), os.O_CREATE|os.O_RDONLY|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	defer func() { _ = lock.Close() }()
	if err := giveToOwner(lock, folder); err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	keys, err := readAPIKeys(dir)
	if err != nil {
		return err
	}
	if keys, err = change(keys); err != nil {
		return err
	}
	text, err := json.MarshalIndent(keys, "", "  ")
	if err != nil {
		return err
	}
	err = replaceFile(folder, APIKeyFile, append(text, '\n'))
	if err == nil {
		err = folder.Sync() // or a power cut could bring back a key that was revoked
	}
	if err != nil {
		return fmt.Errorf("auth: API keys: %w", err)
	}
	return nil
}

// replaceFile has a file hold the text, or what it held before.
func replaceFile(folder *os.File, name string, text []byte) error {
	f, err := os.CreateTemp(folder.Name(), name+".*") // mode 0600
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = f.Write(text)
	if err := errors.Join(err, giveToOwner(f, folder), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), filepath.Join(folder.Name(), name))
}

// giveToOwner has a file belong to whom its folder belongs: root may change the keys of a server
// that runs as somebody else, and has to read them.
func giveToOwner(f, folder *os.File) error {
	if os.Geteuid() != 0 {
		return nil
	}
	i, err := folder.Stat()
	if err != nil {
		return err
	}
	of := i.Sys().(*syscall.Stat_t)
	return f.Chown(int(of.Uid), int(of.Gid))
}

// APIKeys checks the keys of a data folder. Its method may be called from any
// goroutine.
type APIKeys struct {
	dir        string
	candidates func(id string) ([]APIKey, error) // replaces the file in a cluster

	mu     sync.Mutex // guards below
	looked time.Time  // at the file
	file   os.FileInfo
	keys   []APIKey
}

// OpenAPIKeys returns those of a folder, which need hold none yet.
func OpenAPIKeys(dir string) *APIKeys { return &APIKeys{dir: dir} }

// lookEvery is how often the file is asked whether it has changed.
const lookEvery = 500 * time.Millisecond

var errAPIKey = refused("unknown or revoked API key")

// Check says which key a text is. Its error matches parley.BadToken. It refuses a key for
// all tenants, whose Tenant a caller would take for tenant 0.
func (a *APIKeys) Check(text string) (APIKey, error) {
	if strings.HasPrefix(text, allTenantsPrefix) {
		return APIKey{}, errAllTenants
	}
	id, secret, ok := strings.Cut(strings.TrimPrefix(text, apiKeyPrefix), "_")
	if !ok || len(text) > 2*len(apiKeyPrefix)+64 || !strings.HasPrefix(text, apiKeyPrefix) {
		return APIKey{}, errAPIKey
	}
	keys, err := a.current(id)
	if err != nil {
		return APIKey{}, err
	}
	hash := []byte(hashOf(secret))
	for _, k := range keys {
		if k.ID == id && !k.Allows(AllTenants) && subtle.ConstantTimeCompare([]byte(k.Hash), hash) == 1 {
			return k, nil
		}
	}
	return APIKey{}, errAPIKey
}

// current reads the file again where it has changed.
func (a *APIKeys) current(id string) ([]APIKey, error) {
	if a.candidates != nil {
		return a.candidates(id)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	known := slices.ContainsFunc(a.keys, func(k APIKey) bool { return k.ID == id })
	if known && now.Sub(a.looked) < lookEvery { // an unknown key may have been created a moment ago
		return a.keys, nil
	}
	file, err := os.Stat(filepath.Join(a.dir, APIKeyFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("auth: API keys: %w", err)
	}
	if file == nil || a.file == nil || !os.SameFile(file, a.file) || !file.ModTime().Equal(a.file.ModTime()) {
		keys, err := ListAPIKeys(a.dir)
		if err != nil {
			return nil, err
		}
		a.keys, a.file = keys, file
	}
	a.looked = now
	return a.keys, nil
}

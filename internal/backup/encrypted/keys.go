// Package encrypted encrypts the objects of a backup location with age. The location records which key is in use, so
// all its writers agree, and one without that key writes nothing. docs/internals/format/backup-encryption.md has the format.
package encrypted

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"filippo.io/age"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/text/textfile"
)

const (
	keysMax  = 1000
	idLength = 16

	// stanzaType names the first stanza of each header. Other programs ignore it.
	stanzaType = "parley-backup"
)

// ErrKey reports a key that the key file lacks. It never means that an object is corrupt.
var ErrKey = errors.New("missing backup key")

// secretKey finds a key that was given in place of a path, which no error may quote.
var secretKey = regexp.MustCompile(`(?i)AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]{20}`)

// A field for one line puts the keys of a file after its first comment, which "parley backup keygen" or age-keygen wrote.
var (
	firstComment = regexp.MustCompile(`(?i)^\W*(Parley\Wbackup\Wkey|created:)`)
	wholeKey     = regexp.MustCompile(`AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]{58}`)
)

// Keys are those of a key file, oldest first. They are empty without a file.
type Keys []*key

type key struct {
	id        string
	identity  age.Identity
	recipient age.Recipient
	header    int64 // the bytes before the first chunk
}

// Wrap implements age.Recipient.
func (k *key) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	stanzas, err := k.recipient.Wrap(fileKey)
	return append([]*age.Stanza{{Type: stanzaType, Args: []string{k.id}}}, stanzas...), err
}

// Load reads an age identity file. The path "" gives no keys.
func Load(path string) (Keys, error) {
	if path == "" {
		return nil, nil
	}
	if secretKey.MatchString(path) {
		return nil, errors.New("--backup-key-file is a secret key; put the key into a file, and give that file's path")
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("--backup-key-file: %w", err)
	}
	keys, err := parse(string(text))
	if err != nil {
		return nil, fmt.Errorf("--backup-key-file (%s): %w", path, err)
	}
	return keys, nil
}

// parse never quotes a line, which may be a secret.
func parse(text string) (keys Keys, err error) {
	commented := 0 // a line whose comment has a key
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text), "\n") {
		line, comment, _ := strings.Cut(line, "#")
		line = strings.TrimSpace(line)
		switch {
		case line == "":
			if secretKey.MatchString(comment) {
				keys, commented = append(keys, joinedKeys(comment, keysMax-len(keys))...), i+1
			}
			continue
		case strings.Contains(comment, "AGE-SECRET-KEY-"):
			return nil, fmt.Errorf("line %d has several keys; put each on its own line", i+1)
		case len(keys) == keysMax:
			return nil, fmt.Errorf("it has more than %d keys; remove those that no backup needs", keysMax)
		}
		k, err := parseKey(strings.ToUpper(line))
		if err != nil {
			return nil, fmt.Errorf("line %d %w", i+1, err)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 && commented > 0 {
		return nil, fmt.Errorf("line %d has a key inside a comment, as if its line breaks were lost; keep this file, and put each "+
			"complete AGE-SECRET-KEY-... on its own line, without #", commented)
	}
	if len(keys) == 0 {
		return nil, errors.New(`it has no key; create one with "parley backup keygen"`)
	}
	return keys, nil
}

// joinedKeys returns the keys of a file that has lost its line breaks, if all are valid. A key in any other comment is disabled.
func joinedKeys(comment string, limit int) (keys Keys) {
	for _, text := range wholeKey.FindAllString(strings.ToUpper(comment), limit) {
		if k, err := parseKey(text); err == nil {
			keys = append(keys, k)
		}
	}
	if !firstComment.MatchString(comment) || len(keys) != len(secretKey.FindAllString(comment, -1)) {
		return nil
	}
	return keys
}

func parseKey(line string) (*key, error) {
	k := new(key)
	if x, err := age.ParseX25519Identity(line); err == nil {
		k.identity, k.recipient = x, x.Recipient()
	} else if x, err := age.ParseHybridIdentity(line); err == nil {
		k.identity, k.recipient = x, x.Recipient()
	}
	switch {
	case k.identity != nil:
	case strings.HasPrefix(line, "AGE1"):
		return nil, errors.New("is a public key; backups are also read, so use the secret key, which starts with AGE-SECRET-KEY-")
	case strings.HasPrefix(line, "AGE-SECRET-KEY-"):
		return nil, errors.New("has a key that is incomplete, mistyped or followed by other text")
	default:
		return nil, errors.New("does not start with AGE-SECRET-KEY- or #; passphrases, SSH keys and plugins are not supported")
	}
	sum := sha256.Sum256(fmt.Append(nil, k.recipient))
	k.id = hex.EncodeToString(sum[:idLength/2])
	var header bytes.Buffer
	if _, err := age.Encrypt(&header, k); err != nil {
		return nil, fmt.Errorf("has a key that cannot encrypt: %w", err)
	}
	k.header = int64(header.Len())
	return k, nil
}

// Newest returns the ID of the last key, or "".
func (keys Keys) Newest() string {
	if len(keys) == 0 {
		return ""
	}
	return keys[len(keys)-1].id
}

// find returns the key with which something is encrypted, or ErrKey. The ID "" gives nil.
func (keys Keys) find(id, what string) (k *key, err error) {
	switch i := slices.IndexFunc(keys, func(k *key) bool { return k.id == id }); {
	case i >= 0:
		k = keys[i]
	case id == "":
	case len(keys) == 0:
		err = fmt.Errorf("%w: %s is encrypted with key %s; set --backup-key-file", ErrKey, what, id)
	default:
		err = fmt.Errorf("%w: %s is encrypted with key %s, which is not in --backup-key-file; add it, and keep the newest key last",
			ErrKey, what, id)
	}
	return k, err
}

// Generate appends a new key to a key file, which it creates if necessary, and returns all keys.
func Generate(path string) (Keys, error) {
	if secretKey.MatchString(path) {
		return nil, errors.New("the file name is a secret key; give a path")
	}
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	text, err := textfile.Decode(old)
	if err != nil || !utf8.Valid(old) { // the key is appended in UTF-8
		return nil, fmt.Errorf("%s is not a backup key file in UTF-8, and was not changed; save it as UTF-8", path)
	}
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, err
	}
	k, err := parseKey(identity.String())
	if err != nil {
		return nil, err
	}
	entry := fmt.Sprintf("# Parley backup key %s, created %s\n%s\n", k.id, time.Now().UTC().Format(time.RFC3339), identity)
	if len(old) > 0 {
		entry = "\n" + entry
	}
	keys, err := parse(string(text) + entry)
	if err != nil {
		return nil, fmt.Errorf("%s is not a backup key file, and was not changed: %w", path, err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	_, err = f.WriteString(entry)
	return keys, errors.Join(err, f.Sync(), f.Close(), durable.SyncDir(vfs.Default, filepath.Dir(path)))
}

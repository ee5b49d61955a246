package push

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/text/textfile"
)

// VAPIDKeyFile is the name of the generated Web Push key in a data directory.
const VAPIDKeyFile = "vapid.key"

const credentialsMax = 64 << 10

// readCredentials returns the text of a key file.
func readCredentials(path string) (string, error) {
	text, err := textfile.Read(path)
	if err != nil {
		return "", err
	}
	if len(text) > credentialsMax {
		return "", fmt.Errorf("%s is larger than 64 KiB, so it is not a key file", path)
	}
	trimmed := strings.TrimSpace(strings.TrimRight(string(text), "\x1a"))
	if trimmed == "" {
		return "", fmt.Errorf("%s is empty", path)
	}
	return trimmed, nil
}

// parsePrivateKey parses the first private key in PEM text.
func parsePrivateKey(text string) (key any, err error) {
	blocks, err := textfile.DecodePEM([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("the text %w", err)
	}
	i := slices.IndexFunc(blocks, func(b *pem.Block) bool { return strings.HasSuffix(b.Type, "PRIVATE KEY") })
	if i < 0 {
		return nil, errors.New("no PEM block has a PRIVATE KEY")
	}
	switch block := blocks[i]; block.Type {
	case "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	case "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	default:
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	if err != nil {
		return nil, errors.New("the private key is damaged or of an unknown type")
	}
	return key, nil
}

// decodeBase64 accepts both alphabets, with or without padding and white space.
func decodeBase64(text string) ([]byte, error) {
	text = strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(strings.Join(strings.Fields(text), ""))
	return base64.RawURLEncoding.DecodeString(text)
}

func parseP256(text string) (*ecdsa.PrivateKey, error) {
	key, err := parsePrivateKey(text)
	if err != nil {
		return nil, err
	}
	if k, ok := key.(*ecdsa.PrivateKey); ok && k.Curve == elliptic.P256() {
		return k, nil
	}
	return nil, errors.New("the private key is not an ECDSA key on the curve P-256")
}

// parseVAPIDKey accepts PEM, and the forms that Web Push libraries print: the private key in
// base64, alone or as privateKey in a JSON object.
func parseVAPIDKey(text string) (*ecdsa.PrivateKey, error) {
	var pair struct{ PrivateKey string }
	if json.Unmarshal([]byte(text), &pair) == nil {
		text = pair.PrivateKey
	}
	if strings.Contains(text, "-----BEGIN") {
		return parseP256(text)
	}
	raw, err := decodeBase64(strings.Trim(text, `"'`))
	switch {
	case err == nil && len(raw) == 65:
		return nil, errors.New("this is the public key; the private key is needed")
	case err != nil || len(raw) != 32:
		return nil, errors.New("expected a P-256 private key: in PEM, as 32 bytes in base64, or as privateKey in a JSON object")
	}
	return ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
}

// EnsureVAPIDKey returns the path of the Web Push key in a data directory, and creates the
// key durably if there is none. The caller must have the directory to itself.
func EnsureVAPIDKey(dir string) (string, error) {
	path := filepath.Join(dir, VAPIDKeyFile)
	if info, err := os.Stat(path); err == nil && info.Size() == 0 {
		return "", fmt.Errorf("%s is empty; copy it from a restored backup, or remove this file, which voids all Web Push subscriptions", path)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return "", err
	}
	if err := durable.MakeDir(vfs.Default, dir); err != nil {
		return "", err
	}
	return path, durable.ReplacePrivate(path, ".tmp", durable.Bytes(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
}

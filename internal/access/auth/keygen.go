package auth

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// CreateKeyFile creates a key file with one random HS256 key, readable only by
// its owner, and returns the key's ID. It never replaces a file: if file exists,
// the error matches fs.ErrExist.
func CreateKeyFile(file string) (keyID string, err error) {
	keyID = strings.ToLower(rand.Text()[:10])
	if err := createKeyFile(file, keyID); err != nil {
		return "", fmt.Errorf("auth: create key file %s: %w", file, err)
	}
	return keyID, nil
}

// createKeyFile writes a temporary file and links it into place, so that a
// reader never sees a partial file and an existing file is never replaced.
func createKeyFile(file, keyID string) error {
	secret := make([]byte, secretMin)
	_, _ = rand.Read(secret) // never fails
	text, err := json.MarshalIndent(map[string][]map[string]string{"keys": {{
		"kid": keyID, "alg": "HS256", "kty": "oct", "k": base64url.EncodeToString(secret),
	}}}, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*") // mode 0600
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err // the temporary name would only confuse
	} else if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = f.Write(append(text, '\n'))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	err = os.Link(f.Name(), file)
	if errors.Is(err, fs.ErrExist) {
		return fs.ErrExist
	}
	return err
}

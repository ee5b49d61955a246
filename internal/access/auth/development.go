package auth

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// DevelopmentKeyFile is the name of the development key in a data folder.
const DevelopmentKeyFile = "dev.key"

// LoadOrCreateDevelopmentKey returns the key of a data folder for trying
// Parley out, and its file; it makes both, and the folder, where they are
// missing. Of several processes that do so at once, one makes the key for all.
//
// Whoever can read the file can be any user. It is for development alone.
func LoadOrCreateDevelopmentKey(dir string) (*Key, string, error) {
	file := filepath.Join(dir, DevelopmentKeyFile)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		if err := createDevelopmentKey(dir, file); err != nil {
			return nil, "", fmt.Errorf("auth: create development key: %w", err)
		}
	}
	keys, err := LoadKeys(file)
	if errors.As(err, new(*fs.PathError)) {
		return nil, "", err
	} else if err != nil {
		return nil, "", fmt.Errorf("%w; or remove this file to get a new development key", err)
	}
	if keys[0].sign == nil {
		return nil, "", fmt.Errorf("%w: %s: the first key is a public key and cannot sign tokens", ErrBadKeyFile, file)
	}
	return keys[0], file, nil
}

// createDevelopmentKey makes the folder and the key file, unless another process
// has made them first.
func createDevelopmentKey(dir, file string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := createKeyFile(file, "dev"); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

package logs

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/parleychat/parley/tiering/object"
)

// resolve returns an absolute path without symbolic links, so that it keeps its meaning if the working directory
// changes. The path need not exist. An empty one stays empty.
func resolve(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	full, err := filepath.Abs(path)
	if err != nil {
		return "", fmt.Errorf("logs: %s: %w", path, err)
	}
	for at, rest := full, ""; at != filepath.Dir(at); at, rest = filepath.Dir(at), filepath.Join(filepath.Base(at), rest) {
		if target, err := filepath.EvalSymlinks(at); err == nil {
			return filepath.Join(target, rest), nil
		}
	}
	return full, nil
}

// resolveLocation turns a local location into an absolute path, and returns any other unchanged. It refuses one
// within dir, the resolved directory of a store, which deletes files there that it does not know.
func resolveLocation(what, location, dir string) (string, error) {
	if strings.Contains(location, "://") {
		u, _ := url.Parse(location) // openLocation reports a malformed URL
		if u == nil || u.Scheme != "file" || u.Host != "" || u.Path == "" || u.RawQuery != "" {
			return location, nil
		}
		location = u.Path
	}
	path, err := resolve(location)
	if err != nil || path == "" {
		return "", err
	}
	if relative, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(relative) {
		return "", fmt.Errorf("%w: %s %s must be outside the store's directory %s", ErrInvalidOptions, what, location, dir)
	}
	return path, nil
}

func openLocation(location string) (object.Store, error) {
	if location == "" {
		return nil, fmt.Errorf("%w: the location is empty; name a directory or an s3:// URL", ErrInvalidOptions)
	}
	store, err := object.Open(location)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalidOptions, err)
	}
	return store, nil
}

// coldStore names the option and its value in read errors. A URL that opens contains no credentials.
type coldStore struct {
	object.Store
	location string
}

// Get implements object.Store.
func (c coldStore) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	r, err := c.Store.Get(ctx, name, offset, length)
	if err != nil {
		return nil, fmt.Errorf("check ColdLocation (%s): %w", c.location, err)
	}
	return r, nil
}

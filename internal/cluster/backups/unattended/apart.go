package unattended

import (
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

var schemeLike = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9]*:`)

// CheckLocations refuses a mistyped URL, and a backup location that overlaps another place of the server. "" is none.
func CheckLocations(c *Config, data, mediaStore, archive string) error {
	type setting struct{ flag, location string }
	for _, s := range []setting{{"backup-location", c.Location}, {"restore-from", c.RestoreFrom}} {
		if scheme := schemeLike.FindString(s.location); scheme != "" && !strings.HasPrefix(s.location, scheme+"//") {
			return fmt.Errorf(`--%s starts with %q but is not a URL; write s3://BUCKET/PREFIX, or start a directory with "./"`, s.flag, scheme)
		}
	}
	for _, s := range []setting{{"data", data}, {"media-store", mediaStore}, {"archive", archive}} {
		if c.Location == "" || s.location == "" {
			continue
		}
		if a, b := canonical(c.Location), canonical(s.location); strings.HasPrefix(a, b) || strings.HasPrefix(b, a) {
			return fmt.Errorf("--backup-location and --%s are the same, or one is inside the other; give the backups their own location", s.flag)
		}
	}
	return nil
}

// canonical returns a name that ends with a slash, and is a prefix of those of all locations inside this one.
func canonical(location string) string {
	if isDirectory(location) {
		return strings.TrimSuffix(resolve(strings.TrimPrefix(location, "file://")), "/") + "/"
	}
	u, err := url.Parse(location)
	if err != nil {
		return location + "/" // opening it fails
	}
	return u.Scheme + " " + u.Query().Get("endpoint") + " " + path.Join(u.Host, u.Path) + "/"
}

// resolve returns the absolute path of a directory, with the symbolic links followed as far as it exists.
func resolve(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		return target
	}
	if parent := filepath.Dir(dir); parent != dir {
		return filepath.Join(resolve(parent), filepath.Base(dir))
	}
	return dir
}

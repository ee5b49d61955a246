package textfile

import (
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"syscall"
)

const hidden = "[not shown, because it may be a secret; give a path or env:NAME]"

var usualExtension = regexp.MustCompile(`\.(jsonl?|jwks?|pem|keys?|ce?rt|cer|p8|creds|txt|ya?ml|secret|token|password)$`)

// HideSecret removes the name from an error about a missing file, unless it looks like a path. Operators
// mistake settings such as --redis-password-file for those that take the secret itself.
func HideSecret(err error) error {
	e, ok := errors.AsType[*fs.PathError](err)
	missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENAMETOOLONG)
	if !ok || !missing || looksLikePath(e.Path) {
		return err
	}
	return &fs.PathError{Op: e.Op, Path: hidden, Err: e.Err}
}

// looksLikePath reports whether a name has a usual extension, or begins with a directory that exists. A slash
// alone does not count, because base64 has them.
func looksLikePath(name string) bool {
	if name == "" || usualExtension.MatchString(name) {
		return true
	}
	end := strings.IndexByte(name[1:], '/')
	if end < 0 {
		return false
	}
	_, err := os.Stat(name[:end+1])
	return err == nil
}

package config

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
)

var (
	// content matches what belongs into a file and is no path: JSON, PEM, or several lines.
	content = regexp.MustCompile(`^["']?\{\s*\\?"|-----BEGIN |\n.`)

	// secretName is narrower than a shell's rule, so that a secret in a name's place is unlikely to match and be quoted.
	secretName = regexp.MustCompile(`^[A-Z_][A-Z0-9_]*$`)

	// lowerVariable is more likely part of a password than a variable.
	lowerVariable = regexp.MustCompile(`\$\w*[a-z]`)

	errContent = SecretError("expected a path, not the content of a file; put that into an environment variable, and write env:NAME here")
)

// SecretError refuses a value that may be a secret, and must not be printed.
type SecretError string

// Error implements error.
func (e SecretError) Error() string { return string(e) }

// expandFile is expandPath for a file, which can also be env:NAME, the variable that has its content.
// An error about a missing file would quote the path, so it refuses one that looks like a secret.
func expandFile(text string) (string, error) {
	path, err := expandPath(text)
	if _, missing := os.Lstat(path); err == nil && missing == nil {
		return path, nil
	}
	name, variable := strings.CutPrefix(path, "env:")
	switch {
	case content.MatchString(text) || content.MatchString(path):
		return "", errContent
	case errors.Is(err, errUnset) && lowerVariable.MatchString(text):
		return "", SecretError("a variable in the path is not set; for a secret in an environment variable, write env:NAME")
	case err != nil && !errors.Is(err, errUnset):
		return "", SecretError(err.Error())
	case err != nil || !variable:
		return path, err
	case !secretName.MatchString(name):
		return "", SecretError("env: must be followed by the name of an environment variable in upper case, not by its value")
	case os.Getenv(name) == "":
		return "", fmt.Errorf("the environment variable %s %w", name, errUnset)
	}
	return path, nil
}

package config

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// This file does for paths what a shell does on a command line, and what nothing does in a config
// file, a container's environment file or a systemd unit. Apart from listen addresses, other values
// are never expanded, because a $ can be part of a password or a name.

var (
	braced       = regexp.MustCompile(`\$\{[^}]*\}?`)
	inPath       = regexp.MustCompile(braced.String() + `|\$\(\w+\)|\B\$[A-Za-z_]\w*`) // $(NAME) is Kubernetes' form
	variableName = regexp.MustCompile(`^\$(?:\{(\w+)\}|\((\w+)\)|(\w+))$`)
	quoted       = regexp.MustCompile(`^(?:"([^"]*)"|'([^']*)')$`)
	specialStart = regexp.MustCompile(`^[~"'“”„‘’]`)
)

// sharedNames must be the same on all nodes, also during an upgrade. They worked with quotes, so they keep them.
var sharedNames = []string{"redis-prefix", "region", "zone"}

var errUnset = errors.New("is not set")

// isPath reports whether a flag names a file or a directory.
func isPath(f *pflag.Flag) bool {
	name, _ := pflag.UnquoteUsage(f)
	return f.Name == "data" || isFile(f) || name == "directory" || name == "location"
}

// isFile reports whether a flag names a file.
func isFile(f *pflag.Flag) bool {
	name, _ := pflag.UnquoteUsage(f)
	return strings.HasSuffix(f.Name, "-file") || name == "file"
}

// unquote removes the quotes that "docker run --env-file" leaves around a value.
func unquote(text string) string { return quoted.ReplaceAllString(text, "$1$2") }

// expandVariables replaces the variables in a path. An unset one is an error.
func expandVariables(text string) (_ string, err error) {
	text = inPath.ReplaceAllStringFunc(text, func(reference string) string {
		if !variableName.MatchString(reference) {
			err = errors.New("write a variable as ${NAME}; other forms, such as defaults, are not supported")
			return ""
		}
		name := variableName.ReplaceAllString(reference, "$1$2$3")
		value := os.Getenv(name)
		if value == "" {
			err = fmt.Errorf("the environment variable %s %w", name, errUnset)
		}
		return value
	})
	return text, err
}

// expandPath removes quotes, and expands ~ and variables. A path that exists as it is written
// stays: earlier releases created such directories, and the data is in them.
func expandPath(path string) (string, error) {
	if _, err := os.Lstat(strings.TrimPrefix(path, "file://")); err == nil {
		return path, nil
	}
	path, err := expandVariables(unquote(path))
	switch {
	case err != nil:
		return "", err
	case path == "~" || strings.HasPrefix(path, "~/"):
		home, err := os.UserHomeDir()
		return home + path[1:], err
	case specialStart.MatchString(path):
		return "", errors.New("a path cannot start with a quote or ~NAME; write it in full, or start it with ./")
	}
	return path, nil
}

// LiteralPaths returns the flags whose path was not expanded because it exists as it is written.
func LiteralPaths(flags *pflag.FlagSet) (found []*pflag.Flag) {
	flags.Visit(func(f *pflag.Flag) {
		if path := f.Value.String(); isPath(f) && (specialStart.MatchString(path) || inPath.MatchString(path)) {
			found = append(found, f)
		}
	})
	return found
}

// LiteralValues returns the flags other than paths whose value looks as if it were meant for a shell.
func LiteralValues(flags *pflag.FlagSet) (names []string) {
	flags.Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if !isPath(f) && (braced.MatchString(value) || (slices.Contains(sharedNames, f.Name) && quoted.MatchString(value))) {
			names = append(names, f.Name)
		}
	})
	return names
}

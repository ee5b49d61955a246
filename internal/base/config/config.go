// Package config sets command-line flags from environment variables and a YAML
// file. A flag overrides the environment, which overrides the file.
//
// The keys of the file are the flag names. The variable for --head-size is
// PARLEY_HEAD_SIZE. Every value goes through the flag's own parser, so all three
// sources accept the same syntax.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// FileFlag is the flag that names the config file.
const FileFlag = "config"

// CheckFlag is read only from the command line: as a setting, it would keep a server from starting.
const CheckFlag = "check"

const prefix = "PARLEY_"

// Variable returns the name of the environment variable for a flag.
func Variable(flag string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Sources records where the flags that Load set got their values: "file:line" or
// the name of a variable. Flags from the command line have no entry.
type Sources map[string]string

// Load sets the flags that were not given on the command line, first from the
// environment and then from the file named by FileFlag, if any. An empty variable
// counts as unset.
//
// The schema is a scratch flag set that defines the valid keys of the file. It may
// hold more flags than flags does, so that several commands can share one file.
// Every value in the file is checked against it, even one that is overridden.
func Load(flags, schema *pflag.FlagSet) (Sources, error) {
	sources := Sources{}
	var errs []error
	flags.VisitAll(func(f *pflag.Flag) {
		variable := Variable(f.Name)
		value := strings.TrimSpace(os.Getenv(variable))
		if f.Changed || unquote(value) == "" || f.Name == "help" || f.Name == CheckFlag {
			return
		}
		if !isPath(f) && !slices.Contains(sharedNames, f.Name) { // expandPath decides for a path
			value = unquote(value)
		}
		sources[f.Name] = variable
		if err := set(flags, f, value); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", variable, err))
		}
	})
	if path := flags.Lookup(FileFlag).Value.String(); path != "" {
		errs = append(errs, file{path, flags, schema, sources}.load())
	}
	return sources, errors.Join(errs...)
}

var flagName = regexp.MustCompile(`--([a-z][a-z0-9-]*)`)

// Explain appends to err the source of each flag that its message names, so that a
// check that runs after Load also points to the line or variable to fix.
func (s Sources) Explain(err error) error {
	if err == nil {
		return nil
	}
	var notes []string
	for _, match := range flagName.FindAllStringSubmatch(err.Error(), -1) {
		source, ok := s[match[1]]
		if note := match[1] + " is set by " + source; ok && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	if len(notes) == 0 {
		return err
	}
	return fmt.Errorf("%w (%s)", err, strings.Join(notes, "; "))
}

// IsList reports whether a flag takes several values.
func IsList(f *pflag.Flag) bool {
	_, ok := f.Value.(interface{ GetSlice() []string })
	return ok
}

// set parses value into f. The value of a list is comma-separated.
func set(flags *pflag.FlagSet, f *pflag.Flag, value string) (err error) {
	if _, ok := f.Value.(recordList); ok {
		return errors.Unwrap(flags.Set(f.Name, value)) // without the value, which may hold credentials
	}
	if expand := shorthandsOf(f); expand != nil {
		value, err = expand(value)
		if err != nil {
			return fmt.Errorf("invalid value for %s: %w", f.Name, err)
		}
	}
	values := []string{normalize(f, value)}
	if IsList(f) && f.Value.Type() != "string" { // a list that once took one value splits it itself
		values = strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
		for i := range values {
			values[i] = unquote(strings.TrimSpace(values[i]))
		}
	}
	for _, v := range values {
		if err := flags.Set(f.Name, v); err != nil {
			return fmt.Errorf("invalid value %q for %s: %s", v, f.Name, Expected(f, errors.Unwrap(err)))
		}
	}
	return nil
}

// normalize translates the spellings that are usual in config files, but that pflag
// rejects or misreads: yes and no, and decimal numbers with a leading zero.
func normalize(f *pflag.Flag, value string) string {
	switch f.Value.Type() {
	case "bool":
		words := map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}
		return cmp.Or(words[strings.ToLower(value)], value)
	case "int":
		if n, err := strconv.Atoi(value); err == nil {
			return strconv.Itoa(n)
		}
	}
	return value
}

// Expected describes the values that f accepts. For a type that pflag does not
// define, it returns the text of err, the error from the flag's own parser.
func Expected(f *pflag.Flag, err error) string {
	switch f.Value.Type() {
	case "bool":
		return "expected true or false"
	case "int", "int64":
		return "expected a whole number"
	case "uint", "uint32", "uint64":
		return "expected a whole number that is not negative"
	case "float64":
		return "expected a number such as 0.5"
	case "duration":
		return "expected a duration such as 30s, 15m, 12h or 30d"
	}
	return err.Error()
}

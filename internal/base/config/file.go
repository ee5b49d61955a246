package config

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

const (
	fileSizeMax = 1 << 20
	errorsMax   = 10 // reported for one file
)

// file applies one config file to a flag set.
type file struct {
	path          string
	flags, schema *pflag.FlagSet
	sources       Sources
}

func (c file) load() error {
	text, err := read(c.path)
	if err != nil {
		return fmt.Errorf("read config file: %w", err)
	}
	entries, err := c.parse(text)
	if err != nil {
		return err
	}
	return c.applyAll(entries)
}

// applyAll applies alternating keys and values.
func (c file) applyAll(entries []*yaml.Node) error {
	var errs []error
	lines := map[string]int{}
	for i := 0; i < len(entries) && len(errs) < errorsMax; i += 2 {
		key, value := entries[i], entries[i+1]
		if first, ok := lines[key.Value]; ok {
			errs = append(errs, c.errorf(key, "duplicate key %q, first set on line %d", key.Value, first))
			continue
		}
		lines[key.Value] = key.Line
		if err := c.apply(key, value); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, fileSizeMax+1))
	if len(text) > fileSizeMax {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, fileSizeMax>>20)
	}
	return text, err
}

// parse returns the top-level keys and values, alternating.
func (c file) parse(text []byte) ([]*yaml.Node, error) {
	roots, err := decode(text)
	if err != nil {
		line, problem := locate(text, err)
		return nil, fmt.Errorf("%s:%d: invalid YAML: %s (use UTF-8, indent with spaces, and quote values that start with * or [)",
			c.path, line, problem)
	}
	switch {
	case len(roots) == 0:
		return nil, nil
	case roots[0].Kind != yaml.MappingNode:
		return nil, c.errorf(roots[0], `expected "key: value" lines, with a space after the colon`)
	case len(roots) > 1:
		return nil, c.errorf(roots[1], `found a second YAML document; remove the "---" line above`)
	}
	return roots[0].Content, nil
}

// apply checks one entry, and sets its flag unless a flag or variable overrides it.
func (c file) apply(key, value *yaml.Node) error {
	name := key.Value
	f := c.schema.Lookup(name)
	if name == FileFlag {
		return c.errorf(key, "a config file cannot include another config file")
	}
	if name == CheckFlag {
		return c.errorf(key, "--check is only valid on the command line")
	}
	if f == nil {
		return c.errorf(key, "unknown key %q; the nearest valid key is %q", name, Nearest(c.schema, name))
	}
	items := []*yaml.Node{value}
	if list := resolve(value); IsList(f) && (list.Kind == yaml.SequenceNode || isNull(list)) {
		items = list.Content
	}
	targets := []*pflag.FlagSet{c.schema}
	if own := c.flags.Lookup(name); own != nil && !own.Changed {
		targets = append(targets, c.flags)
		c.sources[name] = c.place(key)
	}
	if _, ok := f.Value.(recordList); ok {
		return c.applyRecords(targets, name, value)
	}
	for _, item := range items {
		scalar := resolve(item)
		if isNull(scalar) && scalar.Value == "~" && isPath(f) {
			return c.errorf(item, `%s has no value, because ~ means null in YAML; write "~/" for the home directory`, name)
		}
		if isNull(scalar) {
			return c.errorf(item, "%s has no value; set one or remove the line", name)
		}
		if scalar.Kind != yaml.ScalarNode {
			return c.errorf(item, "invalid value for %s: expected a single value, not a list or nested keys", name)
		}
		for _, flags := range targets {
			// A value that this command does not use may name a variable that only the server has.
			if err := set(flags, flags.Lookup(name), scalar.Value); err != nil && (flags == c.flags || !errors.Is(err, errUnset)) {
				return c.errorf(item, "%w", err)
			}
		}
	}
	return nil
}

func (c file) applyRecords(targets []*pflag.FlagSet, name string, value *yaml.Node) error {
	for _, flags := range targets {
		list := flags.Lookup(name).Value
		if err := list.(recordList).load(c, name, value); flags != c.flags && errors.Is(err, errUnset) {
			continue // as in apply
		} else if err != nil {
			return err
		}
		if err := flags.Set(name, list.String()); err != nil { // only Set marks a flag as given
			return c.errorf(value, "%w", err)
		}
	}
	return nil
}

// place returns "file:line". YAML from a flag or a variable has no path.
func (c file) place(at *yaml.Node) string {
	if c.path == "" {
		return fmt.Sprintf("line %d", at.Line)
	}
	return fmt.Sprintf("%s:%d", c.path, at.Line)
}

func (c file) errorf(at *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("%s: %w", c.place(at), fmt.Errorf(format, args...))
}

package config

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

// Records is the value of a flag that holds a list of records, each with keys of its own. The
// config file has it as a YAML list. The flag and its variable take the same list as YAML or JSON.
type Records[T any] struct {
	// Max limits the number of records.
	Max int
	// Define declares the keys of a record as flags that set its fields.
	Define func(keys *pflag.FlagSet, record *T)
	// Check runs when a record is complete. With an error, it returns the key to fix.
	Check func(record *T, earlier []T) (key string, err error)

	// Items is the list.
	Items []T

	given []map[string]any // the keys of each item, with a string or a list of strings
}

// recordList is a Records of any type.
type recordList interface {
	load(c file, name string, list *yaml.Node) error
}

// Type implements pflag.Value.
func (r *Records[T]) Type() string { return "records" }

// String returns the list as JSON that Set accepts.
func (r *Records[T]) String() string {
	text, err := json.Marshal(r.given)
	if err != nil || len(r.given) == 0 { // strings always marshal
		return ""
	}
	return string(text)
}

// Set replaces the list.
func (r *Records[T]) Set(text string) error {
	roots, err := decode([]byte(text))
	switch {
	case err != nil:
		line, problem := locate([]byte(text), err)
		return fmt.Errorf("line %d: invalid YAML: %s", line, problem)
	case len(roots) == 0:
		r.Items, r.given = nil, nil
		return nil
	case len(roots) > 1:
		return file{}.errorf(roots[1], "found a second YAML document")
	}
	return r.load(file{}, "the list", roots[0])
}

func (r *Records[T]) load(c file, name string, value *yaml.Node) error {
	list := resolve(value)
	if list.Kind != yaml.SequenceNode && !isNull(list) {
		return c.errorf(value, `expected a list; start each entry of %s with "- "`, name)
	}
	r.Items, r.given = nil, nil
	for i, item := range list.Content {
		if i == r.Max {
			return c.errorf(item, "%s has more than %d entries", name, r.Max)
		}
		if resolve(item).Kind != yaml.MappingNode {
			return c.errorf(item, `expected "key: value" lines in each entry of %s`, name)
		}
		if err := r.add(c.path, resolve(item)); err != nil {
			return err
		}
	}
	return nil
}

// add reads one record like a config file of its own.
func (r *Records[T]) add(path string, item *yaml.Node) error {
	var record, scratch T
	c := file{path, pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError), Sources{}}
	r.Define(c.flags, &record)
	r.Define(c.schema, &scratch)
	if err := c.applyAll(item.Content); err != nil {
		return err
	}
	given := map[string]any{}
	for i := 0; i < len(item.Content); i += 2 {
		key := item.Content[i]
		f := c.flags.Lookup(key.Value)
		if !f.Changed { // an empty filter must not silently select everything
			return c.errorf(key, "%s has no value; set one or remove the line", f.Name)
		}
		given[f.Name] = f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			given[f.Name] = list.GetSlice()
		}
	}
	if key, err := r.Check(&record, r.Items); err != nil {
		if source, ok := c.sources[key]; ok {
			return fmt.Errorf("%s: invalid value for %s: %w", source, key, err)
		}
		return c.errorf(item, "this entry has no %s: %w", key, err)
	}
	r.Items, r.given = append(r.Items, record), append(r.given, given)
	return nil
}

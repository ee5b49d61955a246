package compat

import (
	"bytes"
	"encoding/base64"
	"encoding/gob"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

const (
	callsBaseline = "calls.txt"
	unreleased    = "unreleased" // the directory with the golden bytes of calls that no release has
)

// CheckCalls checks the bodies of the calls between shards, given the type of each by a name such
// as "chat.join request". The baseline has the gob encoding of a sample of each body, and a line for
// each value in the sample. Decoding the bytes into the current type must yield all those values.
func CheckCalls(bodies map[string]reflect.Type) error {
	if recording() != "" && filepath.Base(recording()) != unreleased {
		return recordCalls(bodies, os.O_EXCL)
	}
	unpinned := maps.Clone(bodies)
	compare := func(golden []string) (breaks []string) {
		encoded := bySubject(golden)
		var current []string
		for name, t := range bodies {
			if encoded[name] == "" {
				continue
			}
			delete(unpinned, name)
			lines, err := bodyLines(name, t, encoded[name])
			if err != nil {
				breaks = append(breaks, fmt.Sprintf("%s: %v", name, err))
			}
			current = append(current, lines...)
		}
		return append(breaks, missing(golden, current)...)
	}
	failed := compareWithLatest(callsBaseline, compare)
	added, _ := read(unreleased, callsBaseline) // it exists only if there are new calls
	if breaks := compare(added); len(breaks) > 0 {
		failed = errors.Join(failed, fmt.Errorf("differs from %s/%s:\n%s", unreleased, callsBaseline, strings.Join(breaks, "\n")))
	}
	switch {
	case failed != nil || len(unpinned) == 0:
		return failed
	case recording() != "":
		return recordCalls(unpinned, os.O_APPEND)
	}
	return fmt.Errorf("no golden bytes for %q; add them as internal/test/compat/README.md describes", slices.Sorted(maps.Keys(unpinned)))
}

// bodyLines decodes a body, and lists it with its values.
func bodyLines(name string, t reflect.Type, encoded string) ([]string, error) {
	v := reflect.New(t)
	if err := gob.NewDecoder(base64.NewDecoder(base64.StdEncoding, strings.NewReader(encoded))).DecodeValue(v); err != nil {
		return nil, err
	}
	return append(valueLines(name+" body", v.Elem()), name+": "+encoded), nil
}

func recordCalls(bodies map[string]reflect.Type, mode int) error {
	var golden []string
	for _, name := range slices.Sorted(maps.Keys(bodies)) {
		var encoded bytes.Buffer
		v := reflect.New(bodies[name])
		fill(name, v.Elem(), nil)
		if err := gob.NewEncoder(&encoded).EncodeValue(v); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		lines, err := bodyLines(name, bodies[name], base64.StdEncoding.EncodeToString(encoded.Bytes()))
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		golden = append(golden, lines...)
	}
	return record(callsBaseline, golden, mode)
}

package main

import (
	"errors"
	"slices"
	"strings"
)

// audiences is the value of --audience: a list that keeps the type name of the released flag.
type audiences []string

// String implements pflag.Value.
func (a *audiences) String() string { return strings.Join(*a, ",") }

// Type implements pflag.Value.
func (*audiences) Type() string { return "string" }

// GetSlice returns the items, and marks the flag as a list in config files.
func (a *audiences) GetSlice() []string { return *a }

// Append implements pflag.SliceValue.
func (a *audiences) Append(value string) error { return a.Set(value) }

// Replace implements pflag.SliceValue.
func (a *audiences) Replace(values []string) error {
	*a = values
	return nil
}

// Set implements pflag.Value. It appends comma-separated values, and also the whole text, because
// one audience can contain commas.
func (a *audiences) Set(text string) error {
	if strings.HasPrefix(text, "[") {
		return errors.New("expected values separated by commas, without brackets")
	}
	for _, one := range append([]string{text}, strings.Split(text, ",")...) {
		one = strings.TrimSpace(one)
		if one != "" && !slices.Contains(*a, one) {
			*a = append(*a, one)
		}
	}
	return nil
}

package main

import "fmt"

// choice is a flag with two named values that sets a boolean.
type choice struct {
	value   *bool
	off, on string
}

// String implements pflag.Value.
func (c choice) String() string {
	if *c.value {
		return c.on
	}
	return c.off
}

// Set implements pflag.Value.
func (c choice) Set(text string) error {
	if text != c.off && text != c.on {
		return fmt.Errorf("must be %s or %s", c.off, c.on)
	}
	*c.value = text == c.on
	return nil
}

// Type implements pflag.Value.
func (choice) Type() string { return "string" }

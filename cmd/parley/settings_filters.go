package main

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
)

// filterSettings select everything when they are absent. An empty value, such as an unset shell variable or a list whose
// entries are commented out, would do the same by accident, so it is refused while the setting that it restricts is on.
var filterSettings = []struct{ name, restricts string }{
	{"webhook-types", "webhook-url"},
	{"kafka-types", "kafka-brokers"},
}

func checkFilters(flags *pflag.FlagSet, sources config.Sources) error {
	for _, filter := range filterSettings {
		given := flags.Changed(filter.name) || sources[filter.name] != ""
		if given && !hasValue(flags, filter.name) && hasValue(flags, filter.restricts) {
			return usagef("--%s is empty; give it a value, or remove it to select all", filter.name)
		}
	}
	return nil
}

// hasValue reports whether the command has the flag, and its value or list is not empty.
func hasValue(flags *pflag.FlagSet, name string) bool {
	f := flags.Lookup(name)
	if f == nil {
		return false
	}
	value := f.Value.String()
	if list, ok := f.Value.(pflag.SliceValue); ok {
		value = strings.Join(list.GetSlice(), "")
	}
	return strings.TrimSpace(value) != ""
}

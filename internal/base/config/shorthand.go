package config

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// AcceptShorthands makes f accept on the command line what Load accepts from the
// environment and the file: the units d, w and y if it is a duration, a bare port and variables if
// it is named listen or ends in -listen, and ~ and variables if it is a path.
// The flag's type and default do not change.
func AcceptShorthands(f *pflag.Flag) {
	if _, done := f.Value.(expanding); done {
		return
	}
	if expand := shorthandsOf(f); expand != nil {
		f.Value = expanding{f.Value, expand}
	}
}

// ForHelp returns f as it was before AcceptShorthands. pflag omits a zero default from
// help only for its own value types. A number whose usage describes its default gets no second one.
func ForHelp(f *pflag.Flag) *pflag.Flag {
	original := *f
	if v, ok := f.Value.(expanding); ok {
		original.Value = v.Value
	}
	if f.Value.Type() == "int" && strings.Contains(f.Usage, " (default: ") {
		original.DefValue = "0"
	}
	return &original
}

// expanding is a flag value that expands shorthands before it parses them.
type expanding struct {
	pflag.Value
	expand func(string) (string, error)
}

// Set implements pflag.Value.
func (v expanding) Set(text string) error {
	text, err := v.expand(text)
	if err != nil {
		return err
	}
	return v.Value.Set(text)
}

// shorthandsOf returns the function that expands the shorthands of f, or nil.
func shorthandsOf(f *pflag.Flag) func(string) (string, error) {
	switch {
	case f.Value.Type() == "duration":
		return func(text string) (string, error) { return inHours(text), nil }
	case f.Value.Type() == "string" && strings.HasSuffix("-"+f.Name, "-listen"):
		return func(text string) (string, error) {
			text, err := expandVariables(text) // such as a platform's ${PORT}
			return Address(text), err
		}
	case f.Value.Type() == "string" && isFile(f):
		return expandFile
	case f.Value.Type() == "string" && isPath(f):
		return expandPath
	}
	return nil
}

// Address expands a bare port to an address on loopback, so that leaving out the host
// never exposes a server. It returns any other text unchanged.
func Address(text string) string {
	if _, err := strconv.ParseUint(text, 10, 16); err == nil {
		return "127.0.0.1:" + text
	}
	return text
}

var (
	longUnit     = regexp.MustCompile(`[0-9.]+[dwy]`)
	hoursPerUnit = map[byte]float64{'d': 24, 'w': 7 * 24, 'y': 365 * 24}
)

// inHours rewrites days, weeks and years as hours, for time.ParseDuration.
func inHours(text string) string {
	return longUnit.ReplaceAllStringFunc(text, func(part string) string {
		last := len(part) - 1
		n, err := strconv.ParseFloat(part[:last], 64)
		if err != nil {
			return part // the flag's parser rejects it
		}
		return strconv.FormatFloat(n*hoursPerUnit[part[last]], 'f', -1, 64) + "h"
	})
}

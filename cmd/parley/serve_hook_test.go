package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

func TestHookFlags(t *testing.T) {
	parse := func(args string) (node.HookConfig, error) {
		var s hookFlags
		var c node.Config
		f := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		s.add(f)
		if err := f.Parse(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		err := s.apply(f, &c)
		return c.Hook, err
	}
	t.Chdir(t.TempDir())
	secret := "\ufeffwhsec_" + strings.Repeat("c2VjcmV0", 5) + "\r\n"
	if err := os.WriteFile("f", []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	const url, both = "--hook-url https://hook.invalid", "--hook-url https://hook.invalid --hook-secret-file f"
	for args, want := range map[string]node.HookConfig{
		"":   {},
		both: {URL: "https://hook.invalid", Secret: secret, Timeout: 2 * time.Second},
		both + " --hook-timeout 1s --hook-fail-open": {URL: "https://hook.invalid", Secret: secret, Timeout: time.Second, FailOpen: true},
	} {
		if got, err := parse(args); err != nil || got != want {
			t.Errorf("%q: got %+v, %v", args, got, err)
		}
	}
	for args, want := range map[string]string{
		"--blocked-words-action report":        "requires --blocked-words",
		"--blocked-words-action mask":          "reject or report",
		"--blocked-words x --hook-fail-open":   "require --hook-url",
		"--hook-fail-open":                     "require --hook-url",
		url:                                    "requires --hook-secret-file",
		url + " --hook-secret-file whsec_c2U=": "not the secret itself",
		both + " --hook-timeout 0":             "must be between",
		both + " --hook-url hook.invalid":      "--hook-url: expected",
		both + "x":                             "no such file",
		url + " --hook-secret-file /dev/null":  "no secret found",
		url + " --hook-secret-file /dev/zero":  "larger than",
	} {
		if _, err := parse(args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
}

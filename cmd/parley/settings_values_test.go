package main

import (
	"math"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func TestEveryFlagAcceptsOrdinaryValues(t *testing.T) {
	examples := map[string][2]string{"duration": {"30d", "720h0m0s"}, "size": {"1GB", "1GB"}, "listen": {"8080", "127.0.0.1:8080"}}
	seen := map[string]bool{}
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			kind := f.Value.Type()
			if strings.Contains(f.Name, "listen") {
				kind = "listen"
			}
			if example, ok := examples[kind]; ok {
				seen[kind] = true
				if err := f.Value.Set(example[0]); err != nil || f.Value.String() != example[1] {
					t.Errorf("%s --%s %s: got %v, %v", cmd.CommandPath(), f.Name, example[0], f.Value, err)
				}
			}
		})
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand())
	if len(seen) != len(examples) {
		t.Errorf("found only flags of the kinds %v", seen)
	}
	if help, err := execute("serve", "--help-all"); err != nil || strings.Contains(strings.Join(strings.Fields(help), " "), "(default 0s)") {
		t.Errorf("help shows zero durations as defaults (error: %v):\n%s", err, help)
	}
}

func TestSizes(t *testing.T) {
	for text, want := range map[string]size{
		"0": 0, "010": 10, "4096B": 4096, "64MiB": 64 << 20, "1GB": 1e9, "1.5 gb": 15e8, "10kB": 1e4, "2TiB": 2 << 40,
		"512m": 512 << 20, "1Gi": 1 << 30, "0.1KiB": 102, "9223372036854775807": math.MaxInt64,
	} {
		var got, again size
		if err := got.Set(text); err != nil || got != want {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
		// The supervisor passes sizes to its children in this form.
		if err := again.Set(got.String()); err != nil || again != got {
			t.Errorf("%q prints as %v, which reads as %d, %v", text, got, again, err)
		}
	}
	for _, text := range []string{"", "GB", "-1", "1,5GB", "1.5", "0.0001kB", "1e9", "1/2GB", "1GBs", "9223372036854775808", "9000000TiB"} {
		if s := new(size); s.Set(text) == nil {
			t.Errorf("%q was accepted as %v", text, s)
		}
	}
}

package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestServeHelpFitsOneScreen(t *testing.T) {
	flags := withShortHelp(serveCommand(), serveHelp).Flags()
	for _, args := range [][]string{{"serve", "--help"}, {"serve", "-h"}, {"help", "serve"}} {
		help, err := execute(args...)
		if lines := strings.Count(help, "\n"); err != nil || lines > 40 || !strings.Contains(help, "--help-all") {
			t.Fatalf("%v: error %v, %d lines:\n%s", args, err, lines, help)
		}
	}
	row := regexp.MustCompile(`^  --([a-z-]+) .*?(?:\(default ([^)]+)\))?\n$`)
	for line := range strings.Lines(serveHelp) {
		if len(line) > 81 {
			t.Errorf("wider than 80 columns: %s", line)
		}
		m := row.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		if f := flags.Lookup(m[1]); f == nil || (m[2] != "" && !strings.EqualFold(m[2], f.DefValue)) {
			t.Errorf("no such flag, or another default: %s", line)
		}
	}
}

func TestHelpAllListsEveryFlag(t *testing.T) {
	for _, args := range []string{"serve --help-all", "serve --help --help-all", "serve --config missing --help-all"} {
		help, err := execute(strings.Fields(args)...)
		if err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		serveCommand().Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !strings.Contains(help, "--"+f.Name+" ") && !strings.Contains(help, "--"+f.Name+"[=") {
				t.Errorf("%v lacks --%s", args, f.Name)
			}
		})
	}
}

func TestHelpShowsNoFixedSessionLimit(t *testing.T) {
	for _, args := range [][]string{{"serve", "--help-all"}, {"gateway", "--help"}} {
		if help, err := execute(args...); err != nil || !strings.Contains(help, "--sessions") || strings.Contains(help, "16000") {
			t.Errorf("%v shows a fixed default for --sessions, or lacks the flag; error %v", args, err)
		}
	}
}

package main

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
)

// configurable gives a server command the --config and logging flags, and makes it
// read the environment and the config file before it runs.
func configurable(cmd *cobra.Command) *cobra.Command {
	var logs logFlags
	addConfigFlag(cmd.Flags())
	group(cmd.Flags(), groupGeneral)
	logs.add(cmd.Flags())
	group(cmd.Flags(), groupMonitoring)

	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		schema := configSchema(cmd)
		sources, err := config.Load(cmd.Flags(), schema)
		logs.apply() // also after an error, which is then reported in the chosen format
		if err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		if err := checkConfigured(cmd.Flags(), sources); err != nil {
			return sources.Explain(err)
		}
		if err := checkFilters(cmd.Flags(), sources); err != nil {
			return sources.Explain(err)
		}
		warnAboutUnusedDomain(cmd.Flags(), schema)
		return sources.Explain(withCure(run(cmd, args)))
	}
	return cmd
}

func addConfigFlag(f *pflag.FlagSet) {
	f.String(config.FileFlag, "", "YAML `file` of settings, whose keys are the flag names of parley serve")
}

// configSchema returns the keys that are valid in the config file of cmd. Commands
// other than serve accept the keys of all server commands, so they can share a file.
func configSchema(cmd *cobra.Command) *pflag.FlagSet {
	schema := serveCommand().Flags()
	if cmd.Name() != "serve" {
		schema.AddFlagSet(gatewayCommand().Flags())
	}
	return schema
}

// checkConfigured rejects values from the environment or the config file that are out
// of range. The same values on the command line are tolerated, for compatibility.
func checkConfigured(f *pflag.FlagSet, sources config.Sources) error {
	if n, _ := f.GetInt("partitions"); sources["partitions"] != "" && (n < 1 || n > 4096) {
		return usagef("--partitions (%d) must be between 1 and 4096", n)
	}
	if head := f.Lookup("head-size"); head != nil && sources["head-size"] != "" {
		if n, ok := head.Value.(*size); ok && (*n < 64<<10 || *n > 1<<30) {
			return usagef("--head-size (%v) must be between 64KiB and 1GiB", n)
		}
	}
	for name, least := range map[string]time.Duration{"heartbeat": time.Millisecond, "drain-timeout": 0} {
		if d, _ := f.GetDuration(name); sources[name] != "" && d < least {
			return usagef("--%s (%v) must be at least %v", name, d, least)
		}
	}
	return nil
}

// logStart writes the first log line of a server process.
func logStart(cmd *cobra.Command) {
	slog.Info("starting parley", "version", version(), "command", cmd.Name())
	warnAboutSettings(cmd)
}

// warnAboutSettings logs settings that are valid but probably mistakes.
func warnAboutSettings(cmd *cobra.Command) {
	warnAboutMediaEndpoint(cmd.Flags())
	warnAboutIneffective(cmd.Flags())
	warnAboutMemoryFlag(givenMemory(cmd.Flags()), systemMemory(), slog.Default())
	for variable, nearest := range config.Unknown(configSchema(gatewayCommand())) {
		if variable != keyVariable && variable != urlVariable {
			slog.Warn("ignoring unknown environment variable", "variable", variable, "nearest", nearest)
		}
	}
	for _, f := range config.LiteralPaths(cmd.Flags()) {
		slog.Warn("using a path without expanding it, because it exists as written; move it to the intended place",
			"setting", f.Name, "path", f.Value.String())
	}
	for _, name := range config.LiteralValues(cmd.Flags()) { // without the value, which may hold a password
		slog.Warn("using a value with ${...} or quotes as it is written; only paths and listen addresses are expanded", "setting", name)
	}
	for _, name := range singleFlags {
		other := func(arg string) bool { return !strings.HasPrefix(arg+"=", "--"+name+"=") }
		if len(slices.DeleteFunc(slices.Clone(os.Args), other)) > 1 {
			slog.Warn("this flag takes one value; ignoring all but the last", "flag", "--"+name)
		}
	}
}

// singleFlags could be mistaken for lists. Repeating any flag is allowed, so that a script can override one.
var singleFlags = []string{
	"domain", "issuer", "jwks-url", "keys", "tls-cert", "webhook-url", "hook-url", "nats", "apns-topic", "blocked-words",
}

// unsetConfigVariables keeps child processes from reading the environment and the
// config file again. They get every setting from the supervisor, so a child that restarts
// after the file was edited still matches the others.
func unsetConfigVariables() {
	configSchema(gatewayCommand()).VisitAll(func(f *pflag.Flag) {
		_ = os.Unsetenv(config.Variable(f.Name)) // never fails on Unix
	})
}

// privateFlags hold URLs that may contain a password or a token. Every user of a machine can
// read a process's arguments, so child processes get these settings as variables.
var privateFlags = []string{"webhook-url", "webhooks", "hook-url", "jwks-url", "link-proxy", "kafka-oauth-url"}

// exportPrivateFlags sets the variables of the privateFlags that were given.
func exportPrivateFlags(given *pflag.FlagSet) error {
	for _, name := range privateFlags {
		if given.Changed(name) {
			if err := os.Setenv(config.Variable(name), given.Lookup(name).Value.String()); err != nil {
				return fmt.Errorf("--%s: %w", name, err)
			}
		}
	}
	return nil
}

// Command parley is the chat server and its tools in one binary.
//
// Exit codes: 0 done, 1 failed, 2 wrong usage. Data goes to standard output,
// errors to standard error.
package main

import (
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/config"
)

func main() {
	os.Exit(run(os.Args[1:]))
}

// errUsage marks a call that was wrong in itself.
var errUsage = errors.New("usage error")

// rootCommand builds the whole command tree.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "A chat server in one binary",
		Long: `Parley is a chat server with its own durable message store, in one binary.

Exit status is 0 on success, 1 on failure and 2 for a usage error. Results go to
standard output; logs and errors go to standard error.`,
		Example: `  parley demo                        # try it with sample data
  parley serve --dev                 # run an empty development server
  parley serve --config parley.yaml  # run in production`,
		Version:       version(),
		Args:          exactly(0, "a command"),
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	setUpHelp(root)
	serve := withShortHelp(serveCommand(), serveHelp)
	addCommands(root, "Run a server", serve, storeCommand(), gatewayCommand(), notifierCommand(), healthCommand())
	addCommands(root, "Try and measure", demoCommand(), chatCommand(), benchCommand())
	addCommands(root, "Keys and tokens", keygenCommand(), tokenCommand(), keyCommand())
	addCommands(root, "Administer", adminCommand(), clusterCommand(), backupCommand(), tierCommand(), clockCommand())
	addCommands(root, "Diagnose", verifyCommand(), traceCommand(), walCommand(), segmentCommand())
	root.AddCommand(versionCommand())
	acceptShorthands(root)
	return root
}

// acceptShorthands lets the flags of cmd and its subcommands take values such as 30d.
func acceptShorthands(cmd *cobra.Command) {
	cmd.Flags().VisitAll(config.AcceptShorthands)
	cmd.PersistentFlags().VisitAll(config.AcceptShorthands)
	for _, sub := range cmd.Commands() {
		acceptShorthands(sub)
	}
}

func run(args []string) int {
	root := rootCommand()
	root.SetArgs(args)
	switch err := root.Execute(); {
	case err == nil:
		return 0
	case errors.Is(err, errUsage):
		reportError(err)
		return 2
	default:
		reportError(err)
		return 1
	}
}

// exactly wants n arguments, named in what the user reads.
func exactly(n int, what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == n:
			return nil
		case cmd.HasSubCommands() && n == 0:
			return usagef("unknown command %q; see %q", args[0], cmd.CommandPath()+" --help")
		}
		return usagef("expected %s, got %d; see %q", what, len(args), cmd.CommandPath()+" --help")
	}
}

package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/base/text/textfile"
	"github.com/parleychat/parley/internal/migrate"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/source"
)

const fileHeadersVariable = "PARLEY_FILE_HEADERS"

func (o *operator) migrateCommand() *cobra.Command {
	var (
		shared                     importFlags
		options                    migrate.Options
		details, template, headers string
	)
	cmd := &cobra.Command{
		Use: "migrate --from FORMAT PATH...", Short: "Move users, conversations and history from another chat service",
		Long: `Store the export of Slack, Sendbird, Stream (preview) or your own database. A PATH is a ZIP
file, a directory or a JSON file. The API key needs the scopes users, conversations, messages
and read. It needs tokens for pictures, blocks and privacy settings, and holds for holds.

The whole export is checked first. If any of it is invalid, nothing is stored. The command ends
with a list of what was skipped or changed, and notifies nobody.

Run it again after an interruption, or with a later export. Each run removes the members that the
export does not list, applies its edits and deletions, and adds what is missing. See
docs/start/migrate.md.`,
		Example: `  parley admin migrate --from slack export.zip --write-users users.csv
  parley admin migrate --from slack export.zip --users users.csv --dry-run
  parley admin migrate --from slack export.zip --users users.csv --files-from files.slack.com`,
		Args: func(cmd *cobra.Command, args []string) error {
			return exactly(max(len(args), 1), "the path of an export")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			parsing, err := shared.options(cmd)
			if err != nil {
				return err
			}
			options.Paths, options.URL, options.Key, options.Encoding, options.Dates = args, o.url, o.key, parsing.Encoding, parsing.Dates
			if o.tenant.set && o.key != "" {
				options.Tenant = &o.tenant.id
			}
			if source.Formats[options.Format] == nil {
				return usagef("invalid value %q for --from: expected slack, sendbird, stream or parley", options.Format)
			}
			if template != "" {
				return writeUserMap(cmd, options, template, shared.display(cmd))
			}
			if err := checkMigration(&options); err != nil {
				return err
			}
			switch options.ProgressFile {
			case "":
				options.ProgressFile = migrate.DefaultProgressFile(options.URL)
			case "none":
				options.ProgressFile = ""
			}
			options.FileHeaders, err = readFileHeaders(headers, options.FileHosts)
			if err != nil {
				return err
			}
			return runMigration(cmd, options, details, shared.display(cmd))
		},
	}
	shared.addShared(cmd)
	flags := cmd.Flags()
	flags.StringVar(&options.Format, "from", "", "`format` of the export: slack, sendbird, stream (preview) or parley")
	flags.StringVar(&options.UserMap, "users", "", "CSV `file` that maps the export's users to the subjects of their tokens")
	flags.BoolVar(&options.Access.OpenChannels, "open-channels", false,
		"let every user who is no guest read the channels that are public in the source, also small and archived ones")
	flags.StringSliceVar(&options.Access.Rooms, "rooms", nil,
		"IDs or `titles` of channels that become rooms although they have at most 500 members; a group cannot become one later")
	flags.StringSliceVar(&options.FileHosts, "files-from", nil, "`hosts` from which attachments and pictures may be downloaded, or none")
	flags.StringVar(&headers, "file-headers-from", "",
		"`file` with lines HOST NAME: VALUE, the headers for downloads from each host (default: the lines in $"+fileHeadersVariable+")")
	flags.StringVar(&template, "write-users", "", "only write a template for --users to this new CSV `file`; needs no server")
	flags.StringVar(&options.ProgressFile, "progress-file", "",
		"`file` that lets a later run skip unchanged conversations, or none (default: one in the user's cache directory)")
	flags.BoolVar(&options.SkipFailedFiles, "skip-failed-files", false,
		"store a message without an attachment that cannot be copied, instead of stopping its conversation")
	flags.BoolVar(&options.SkipFailedMessages, "skip-failed-messages", false,
		"list a message that cannot be stored as skipped and continue its conversation; a later run cannot insert it")
	flags.StringSliceVar(&options.Access.Erased, "erased-users", nil,
		"`subjects` of users who were erased in Parley: leave them out, with their messages and direct conversations")
	flags.BoolVar(&options.IgnoreErasures, "ignore-erasures", false,
		"store users and their messages although they seem to be erased in Parley")
	flags.BoolVar(&options.DryRun, "dry-run", false, "only list what would be stored, skipped or changed; needs no server")
	flags.StringVar(&options.Convert, "convert", "", "write the export to this `directory` in the format parley, instead of storing it")
	flags.StringVar(&details, "report", "", "write each skipped or changed record to this `file`, as JSON Lines")
	return cmd
}

func checkMigration(o *migrate.Options) error {
	for i, host := range o.FileHosts {
		o.FileHosts[i] = strings.TrimSpace(host)
		if host == "" || strings.ContainsAny(host, "/*") {
			return usagef("invalid value for --files-from: expected host names without a scheme or wildcard, such as files.slack.com")
		}
	}
	switch {
	case o.Format == "slack" && o.UserMap == "":
		return usagef("--from slack needs --users, a CSV file with each person's Slack ID or email address and the subject of their tokens; " +
			"--write-users writes a template")
	case o.DryRun && o.Convert != "":
		return usagef("pass either --dry-run or --convert")
	case o.Key == "" && !o.DryRun && o.Convert == "":
		return errNoAPIKey
	}
	return nil
}

func readFileHeaders(path string, hosts []string) (migrate.Headers, error) {
	text, name := os.Getenv(fileHeadersVariable), fileHeadersVariable
	if path != "" {
		content, err := os.ReadFile(path)
		if err != nil { // without the value, which can be the header itself
			return nil, usagef("--file-headers-from takes the path of a file: %v", errors.Unwrap(err))
		}
		content, err = textfile.Decode(content)
		if err != nil {
			return nil, usagef("%s: %v", path, err)
		}
		text, name = string(content), path
	}
	headers, err := migrate.ParseHeaders(text, hosts)
	if err != nil {
		return nil, usagef("%s: %v", name, err)
	}
	return headers, nil
}

func writeUserMap(cmd *cobra.Command, options migrate.Options, path string, display *importDisplay) error {
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM) // to remove the temporary files
	defer stop()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("%w; pass a new file to --write-users", err)
	}
	options.Progress = display.progress
	open, err := migrate.WriteUserMap(ctx, options, file)
	display.clear()
	if err := errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "Wrote %s. Users who need a subject: %d. Fill them in, and pass it as --users.\n", path, open)
	return err
}

func runMigration(cmd *cobra.Command, options migrate.Options, details string, display *importDisplay) (err error) {
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM) // to remove the temporary files
	defer stop()
	var report export.Report
	if details != "" {
		file, failure := os.Create(details)
		if failure != nil {
			return failure
		}
		out := bufio.NewWriter(file)
		report.Details = out
		defer func() { err = errors.Join(err, out.Flush(), file.Close()) }()
	}
	options.Progress = display.progress
	err = migrate.Run(ctx, options, &report)
	display.clear()
	if err != nil {
		return err
	}
	_, err = fmt.Fprint(cmd.OutOrStdout(), report.String())
	if options.DryRun {
		display.report("\nDry run: nothing was stored.")
	}
	if report.Failed > 0 {
		return fmt.Errorf(`%d of the conversations or messages failed; see the lines marked "failed", then run it again`, report.Failed)
	}
	return err
}

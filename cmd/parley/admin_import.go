package main

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"
	"golang.org/x/text/encoding/htmlindex"

	"github.com/parleychat/parley/internal/migrate/importer"
)

// importFlags are the flags of "parley admin import".
type importFlags struct {
	encoding, timezone, dateOrder string
	base                          uint64
	notify, progress              bool
}

func (o *operator) importCommand() *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use: "import CONVERSATION [FILE]", Short: "Import messages from JSON Lines or a JSON array",
		Long: `Read messages from FILE or standard input, and store them in that order:

  {"from": "ann", "at": "2024-05-01T12:00:00Z", "text": "hello"}

The whole input is checked first. If any line is invalid, nothing is stored. If the server
rejects a line, for example for an unknown author, the line is named, the others are stored
and the exit status is 1.

Messages that the conversation already has are skipped, so you can run the command again
after an interruption or after fixing the file. See docs/backend/import.md.`,
		Example: `  parley admin import "$CONVERSATION" messages.jsonl
  parley admin import "$CONVERSATION" --encoding windows-1252 --timezone Europe/Berlin < old.json`,
		Args: func(cmd *cobra.Command, args []string) error {
			return exactly(min(max(len(args), 1), 2), "a conversation ID and an optional file")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			options, err := f.options(cmd)
			if err != nil {
				return err
			}
			in := cmd.InOrStdin()
			if len(args) == 2 && args[1] != "-" {
				file, err := os.Open(args[1])
				if err != nil {
					return err
				}
				defer func() { _ = file.Close() }()
				in = file
			}
			return o.runImport(cmd.Context(), args[0], in, options, f.display(cmd))
		},
	}
	f.addShared(cmd)
	flags := cmd.Flags()
	flags.Uint64Var(&f.base, "base", 0,
		"read a reply_to of this `sequence` plus n as the file's nth message (default: the conversation's last sequence before the import)")
	flags.BoolVar(&f.notify, "notify", false, "push the imported messages to members and leave them unread")
	return cmd
}

// addShared adds the flags that "parley admin migrate" has too.
func (f *importFlags) addShared(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.encoding, "encoding", "utf-8", "`name` of the input's encoding, such as windows-1252; a byte order mark overrides it")
	flags.StringVar(&f.timezone, "timezone", "", "time `zone` of dates that have no UTC offset, such as UTC, Europe/Berlin or +02:00")
	flags.StringVar(&f.dateOrder, "date-order", "", "`order` of day and month in dates like 01/02/2024: dmy or mdy")
	flags.BoolVar(&f.progress, "progress", false, "show a progress bar on standard error (default: if it is a terminal)")
}

func (f *importFlags) display(cmd *cobra.Command) *importDisplay {
	return &importDisplay{out: cmd.ErrOrStderr(), enabled: f.progress || (!cmd.Flags().Changed("progress") && terminalOnly() != nil)}
}

func (f *importFlags) options(cmd *cobra.Command) (o importer.Options, err error) {
	o.Notify, o.Dates.Order = f.notify, f.dateOrder
	if f.dateOrder != "" && f.dateOrder != "dmy" && f.dateOrder != "mdy" {
		return o, usagef("invalid value %q for --date-order: expected dmy or mdy", f.dateOrder)
	}
	o.Encoding, err = htmlindex.Get(f.encoding)
	if err != nil {
		return o, usagef("invalid value %q for --encoding: expected a name such as windows-1252, iso-8859-2 or shift_jis", f.encoding)
	}
	if f.timezone != "" {
		o.Dates.Zone, err = importer.ParseZone(f.timezone)
		if err != nil {
			return o, usagef("invalid value %q for --timezone: %w", f.timezone, err)
		}
	}
	if cmd.Flags().Changed("base") {
		o.Base = &f.base
	}
	return o, nil
}

// importRequestTimeout is well above the time that the server allows itself for a request.
const importRequestTimeout = 2 * time.Minute

func (o *operator) runImport(
	ctx context.Context, conversation string, in io.Reader, options importer.Options, display *importDisplay,
) error {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to remove the temporary files
	defer stop()
	options.Report, options.Progress = display.report, display.progress
	options.Call = func(ctx context.Context, method, path string, body, response any) error {
		ctx, cancel := context.WithTimeout(ctx, importRequestTimeout)
		defer cancel()
		return o.fetch(ctx, method, "/conversations/"+url.PathEscape(conversation)+path, body, "", response)
	}
	result, err := importer.Run(ctx, in, options)
	display.clear()
	if err != nil {
		return err
	}
	if result.Existing > 0 {
		display.report(fmt.Sprintf("%d stored, %d already in the conversation", result.Stored, result.Existing))
	}
	if _, err := fmt.Fprintf(o.out, "{\"imported\":%d}\n", result.Stored+result.Existing); err != nil || result.Rejected == 0 {
		return err
	}
	return fmt.Errorf("rejected %d of the messages and stored the rest; fix the lines listed above and import the file again", result.Rejected)
}

// importDisplay writes an import's notices and its progress bar. Write errors are ignored: they
// must not stop the import.
type importDisplay struct {
	out     io.Writer
	enabled bool // whether to draw the bar
	phase   string
	bar     *progressbar.ProgressBar
	drawn   time.Time
}

func (d *importDisplay) report(text string) {
	d.clear()
	_, _ = fmt.Fprintln(d.out, text)
}

func (d *importDisplay) clear() {
	if d.bar != nil {
		_ = d.bar.Clear()
	}
}

func (d *importDisplay) progress(phase string, done, total uint64) {
	if !d.enabled || (phase == d.phase && time.Since(d.drawn) < 100*time.Millisecond) {
		return
	}
	if phase != d.phase {
		d.clear()
		size := int64(total)
		if total == 0 {
			size = -1 // a spinner
		}
		d.phase, d.bar = phase, progressbar.NewOptions64(size,
			progressbar.OptionSetWriter(d.out), progressbar.OptionSetDescription(phase), progressbar.OptionSetWidth(30),
			progressbar.OptionShowCount(), progressbar.OptionSetSpinnerChangeInterval(0), progressbar.OptionClearOnFinish())
	}
	d.drawn = time.Now()
	_ = d.bar.Set64(int64(done))
}

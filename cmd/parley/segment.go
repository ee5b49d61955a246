package main

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/parleychat/parley/tiering/segment"
)

func segmentCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "segment",
		Short: "Inspect segment files, which store messages",
		Long: `Inspect the .seg files under segments/, rest/ and pages/ in a data directory. These
commands are read-only and segments are immutable, so the server can be running,
although it deletes segments after merging them. A cluster node keeps the files of
shards other than 0 under shards/ID/.

Each file is checked on its own; "parley verify" checks a whole data directory. The
exit status is 1 if any file is corrupt or unreadable. The other files are still read.`,
		Example: `  parley segment stat /var/lib/parley/segments/*.seg
  parley segment verify /var/lib/parley/segments/*.seg`,
		Args: exactly(0, "stat, dump or verify"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(
		segmentEach("stat", "Print sizes, counts and the compression ratio from each footer", statSegment),
		segmentEach("dump", "List each block with its offset, size and contents", dumpSegment),
		segmentEach("verify", "Read each file in full and report every corrupt block", verifySegment),
	)
	return c
}

// segmentEach makes a command that does the same with each file, and goes on
// behind one that is damaged.
func segmentEach(name, short string, do func(out io.Writer, path string) error) *cobra.Command {
	return &cobra.Command{
		Use:   name + " FILE...",
		Short: short,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("expected one or more segment files")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			var failed []error
			for _, path := range args {
				if err := do(cmd.OutOrStdout(), path); err != nil {
					failed = append(failed, fmt.Errorf("%s: %w", path, err))
				}
			}
			return errors.Join(failed...)
		},
	}
}

func statSegment(out io.Writer, path string) error {
	r, err := segment.Open(vfs.Default, path)
	if err != nil {
		return err
	}
	printSegment(out, path, r.Info())
	return r.Close()
}

func printSegment(out io.Writer, path string, i segment.Info) {
	_, _ = fmt.Fprintf(out, "%s\n  ids        %d to %d\n  bytes      %d\n  rows       %d in %d blocks\n  runs       %d\n  messages   %d in %d blocks\n",
		path, i.First, i.ID, i.Size, i.Rows, i.RowBlocks, i.Runs, i.Messages, i.Blocks)
	if i.Messages == 0 {
		return
	}
	_, _ = fmt.Fprintf(out, "  a message  %.1f bytes, %.1f without compression\n  ratio      %.2f\n",
		float64(i.Packed)/float64(i.Messages), float64(i.Raw)/float64(i.Messages), float64(i.Raw)/float64(i.Packed))
}

func dumpSegment(out io.Writer, path string) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	head := false
	info, err := segment.Verify(vfs.Default, path, func(b segment.Block, err error) {
		if !head {
			head = true
			_, _ = fmt.Fprintf(table, "%s\noffset\tsize\traw\tcodec\tholds\tpieces\tpartition\tconversation\tfirst\n", path)
		}
		printBlock(table, b, err)
	})
	if e := table.Flush(); e != nil {
		return e
	}
	if info.ID > 0 {
		printSegment(out, path, info)
	}
	return err
}

func printBlock(table io.Writer, b segment.Block, err error) {
	codec, holds := "raw", fmt.Sprintf("%d messages", b.Count)
	if b.Packed {
		codec = "zstd"
	}
	if b.Rows {
		holds = fmt.Sprintf("%d rows", b.Count)
	}
	if err != nil {
		codec, holds = "-", "damaged"
	}
	_, _ = fmt.Fprintf(table, "%d\t%d\t%d\t%s\t%s\t%d\t%d\t%v\t%d\n", b.Offset, b.Size, b.Raw, codec, holds, b.Pieces, b.Partition, b.Conversation, b.First)
}

func verifySegment(out io.Writer, path string) error {
	flaws := 0
	info, err := segment.Verify(vfs.Default, path, func(_ segment.Block, err error) {
		if err != nil {
			flaws++
			_, _ = fmt.Fprintf(out, "%s\tflaw: %v\n", path, err)
		}
	})
	if err != nil {
		if flaws > 1 {
			err = fmt.Errorf("%d corrupt blocks; the first: %w", flaws, err)
		}
		return fmt.Errorf("%w; do not modify the file; restore it from a backup", err)
	}
	_, _ = fmt.Fprintf(out, "%s\tsound: %d rows, %d runs, %d messages\n", path, info.Rows, info.Runs, info.Messages)
	return nil
}

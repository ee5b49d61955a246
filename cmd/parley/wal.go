package main

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/wal"
)

func walCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "wal",
		Short: "Inspect the write-ahead log",
		Long: `Inspect the write-ahead log in DIR, which is a data directory or a directory of log
files. Only accept-loss changes it. Stop the server first.

If the log is corrupt, the exit status is 1 and the error names the file and offset.`,
		Example: `  parley wal verify /var/lib/parley
  parley wal dump /var/lib/parley --from 1000 --limit 20 --hex`,
		Args: exactly(0, "dump, verify or accept-loss"),
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	c.AddCommand(walDumpCommand(), walVerifyCommand(), walAcceptLossCommand())
	return c
}

// logFolder is where the log files are: in the folder itself, or in that of a
// store.
func logFolder(dir string) (string, error) {
	for _, folder := range []string{vfs.Default.PathJoin(dir, "wal"), dir} {
		if numbers, err := wal.List(vfs.Default, folder); err == nil && len(numbers) > 0 {
			return folder, nil
		}
	}
	if _, err := vfs.Default.List(dir); err != nil {
		return "", err
	}
	if member.IsNode(dir) {
		return "", fmt.Errorf(`no log files in %s: a cluster node has a raft log for each shard instead, which "parley verify" checks`, dir)
	}
	return "", fmt.Errorf("no log files in %s; pass a server's data directory", dir)
}

// walDump is how much of a log is printed.
type walDump struct {
	from  uint64
	limit int
	hex   bool

	out   io.Writer
	file  uint64
	shown int
}

// errEnough ends a dump at its limit.
var errEnough = errors.New("enough")

func walDumpCommand() *cobra.Command {
	var d walDump
	c := &cobra.Command{
		Use:   "dump DIR",
		Short: "List the records in the log",
		Long: `List the records in order, with their log sequence number (LSN), length in bytes,
partition, kind, version, index, timestamp and command name.`,
		Args: exactly(1, "a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if d.limit < 0 {
				return usagef("--limit (%d) must not be negative", d.limit)
			}
			dir, err := logFolder(args[0])
			if err != nil {
				return err
			}
			d.out = cmd.OutOrStdout()
			_, err = wal.Inspect(vfs.Default, dir, d.group, nil)
			if errors.Is(err, errEnough) {
				return nil
			}
			return err
		},
	}
	c.Flags().Uint64Var(&d.from, "from", 0, "first `LSN` to list (default: the oldest)")
	c.Flags().IntVar(&d.limit, "limit", 0, "maximum number of records to list; 0 lists all")
	c.Flags().BoolVar(&d.hex, "hex", false, "also print a hex dump of each record")
	return c
}

func (d *walDump) group(g wal.Group) error {
	if uint64(g.Last()) < d.from {
		return nil
	}
	for lsn, record := range g.Records() {
		if uint64(lsn) < d.from {
			continue
		}
		if d.limit > 0 && d.shown == d.limit {
			return errEnough
		}
		if d.file != g.File {
			d.file = g.File
			if _, err := fmt.Fprintf(d.out, "file %d\n%12s %7s %9s %4s %7s %12s  %-27s  %s\n", g.File, "lsn", "length", "partition", "kind", "version", "index", "time", "command"); err != nil {
				return err
			}
		}
		d.shown++
		if err := d.record(lsn, record); err != nil {
			return err
		}
	}
	return nil
}

func (d *walDump) record(lsn wal.LSN, record []byte) error {
	_, err := fmt.Fprintf(d.out, "%12d %7d ", lsn, len(record))
	if err != nil {
		return err
	}
	if c, bad := engine.ParseRecord(record); bad != nil {
		_, err = fmt.Fprintln(d.out, "not an engine record")
	} else {
		_, err = fmt.Fprintf(d.out, "%9d %4d %7d %12d  %s%s\n", c.Partition, c.Kind, c.Version, c.Index, time.UnixMicro(c.Time).UTC().Format("2006-01-02T15:04:05.000000Z"), commandColumn(c.Kind, c.Version))
	}
	if d.hex && err == nil {
		_, err = io.WriteString(d.out, hexDump(record))
	}
	return err
}

// hexDump omits the address and keys of a set-push command, because they allow sending
// notifications to the device.
func hexDump(record []byte) string {
	const userAndDevice = 16 + 16
	c, err := engine.ParseRecord(record)
	secret := len(c.Body) - userAndDevice
	if err != nil || c.Kind != rules.KindSetPush || secret <= 0 {
		return hex.Dump(record)
	}
	return fmt.Sprintf("%s(%d bytes with a push address omitted)\n", hex.Dump(record[:len(record)-secret]), secret)
}

// commandColumn is empty for a command that this build does not know.
func commandColumn(kind, version uint8) string {
	if name := rules.CommandName(kind); name != "" && version == rules.CommandVersion {
		return "  " + name
	}
	return ""
}

func walVerifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify DIR",
		Short: "Check the whole log for corruption",
		Long: `Check the checksums, record numbering and record headers of every log file. For each
file, print its epoch, its frame and record counts, its first and last log sequence
number (LSN), and its end offset. The last line is "sound" if the log is intact.

An invalid last frame is reported as torn, not as corruption, because a power failure can
leave one. Use "parley verify" to check the log together with the segments.`,
		Args: exactly(1, "a directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, err := logFolder(args[0])
			if err != nil {
				return err
			}
			return verifyLog(cmd.OutOrStdout(), dir)
		},
	}
}

// verifyLog prints a line for each file that is sound.
func verifyLog(out io.Writer, dir string) error {
	_, _ = fmt.Fprintf(out, "%-16s %-16s %8s %9s %12s %12s %10s\n", "file", "epoch", "frames", "records", "first", "last", "end")
	next, err := wal.Inspect(vfs.Default, dir, checkRecords, func(r wal.FileReport) {
		if r.Epoch == 0 {
			_, _ = fmt.Fprintf(out, "%-16s not started\n", r.Name)
			return
		}
		_, _ = fmt.Fprintf(out, "%-16s %016x %8d %9d %12d %12d %10d%s\n", r.Name, r.Epoch, r.Frames, r.Records, r.First, r.Last, r.End, ending(r))
	})
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "next record %d\nsound\n", next)
	return nil
}

const tornMeaning = "the last write was interrupted or damaged later; if damaged, acknowledged messages may be affected"

func ending(r wal.FileReport) string {
	switch {
	case r.Torn > 0:
		return fmt.Sprintf(" torn at %d: %s", r.Torn, tornMeaning)
	case r.Closed:
		return " closed cleanly or idle"
	}
	return ""
}

// checkRecords looks at the headers that the engine gave its records.
func checkRecords(g wal.Group) error {
	off := g.Offset
	for lsn, record := range g.Records() {
		if _, err := engine.ParseRecord(record); err != nil {
			return fmt.Errorf("record %d in file %d at %d: %w; do not modify the directory; restore it from a backup", lsn, g.File, off, err)
		}
		off += len(record) + 4 // its length stands before it
	}
	return nil
}

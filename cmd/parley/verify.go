package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/member"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
)

func verifyCommand() *cobra.Command {
	archive := ""
	cmd := &cobra.Command{
		Use:   "verify DIR",
		Short: "Check a data directory for corruption",
		Long: `Check a data directory without modifying it. Stop the server first.

The command replays the log with an independent implementation and recomputes what the
server derives: sequence numbers, streams, members, watermarks and unread counts. If a
segment is corrupt, it lists the bad blocks and skips the replay. It needs about 100
bytes of memory per message. On a cluster node it checks each shard that the node has,
with its raft log.

Each problem is printed on a line that starts with "flaw". If there are none, the last
line is "sound" and the exit status is 0; otherwise it is 1.`,
		Example: `  parley verify /var/lib/parley
  parley verify /var/lib/parley --archive s3://archive/parley`,
		Args: exactly(1, "a data directory"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var source func(name string) segment.Source
			if archive != "" {
				store, err := object.Open(archive)
				if err != nil {
					return fmt.Errorf("%w: --archive: %w", errUsage, err)
				}
				defer func() { _ = store.Close() }()
				source = func(name string) segment.Source { return archived{store, name} }
			}
			ids, err := member.Stores(args[0])
			if err != nil || len(ids) == 0 {
				ids = []shard.ID{shard.Meta} // verifyStore says what is wrong
			}
			var failed []error
			for _, id := range ids {
				failed = append(failed, verifyStore(cmd.OutOrStdout(), member.Dir(args[0], id), source))
			}
			if err := errors.Join(append(failed, err)...); err != nil {
				return err
			}
			_, _ = fmt.Fprintln(cmd.OutOrStdout(), "sound")
			return nil
		},
	}
	cmd.Flags().StringVar(&archive, "archive", "", "`location` of the server's --archive; every archived segment is read")
	return cmd
}

// verifyStore checks the store of a standalone server or of one shard.
func verifyStore(out io.Writer, dir string, source func(name string) segment.Source) error {
	r, err := verify.Folder(vfs.Default, dir, source)
	if err != nil {
		return err
	}
	if c := r.Replica; c != nil && int(c.To-c.From) < r.Partitions {
		_, _ = fmt.Fprintf(out, "shard          %d, partitions %v, in %s\n", c.From, shard.Range{From: c.From, To: c.To}, dir)
	}
	_, _ = fmt.Fprintf(out, "partitions     %d\nconversations  %d\nusers          %d\nsegments       %d\nrows           %d in segments\nmessages       %d in segments\ncut            record %d\nlog            to record %d, %d after the cut (checkpoint)\n",
		r.Partitions, len(r.Model.Conversations), len(r.Model.Users), r.Segments, r.Rows, r.Messages, r.Cut, r.Next-1, r.Replayed)
	remedy := "do not modify the directory; restore it from a backup"
	if c := r.Replica; c != nil {
		_, _ = fmt.Fprintf(out, "cluster        %s, member %s\nraft log       to term %d, entry %d; digest %016x at entry %d\n", c.Cluster, cmp.Or(c.Member, "unknown"), c.LastTerm, c.Last, c.Digest, c.Index)
		if c.From > 0 || int(c.To) < r.Partitions {
			_, _ = fmt.Fprintf(out, "foreign        %d rows and messages of other shards, waiting to be removed\n", c.Foreign)
		}
		remedy = "if the other nodes have a majority, move the directory aside and start this node with an empty one"
	}
	if r.EventFiles > 0 {
		_, _ = fmt.Fprintf(out, "events         %d in %d files\n", r.Events, r.EventFiles)
	}
	if r.Erasing > 0 {
		_, _ = fmt.Fprintf(out, "erasing        %d messages, waiting to be removed from disk\n", r.Erasing)
	}
	if r.Torn != "" {
		_, _ = fmt.Fprintf(out, "torn           %s: %s\n", r.Torn, tornMeaning)
	}
	for _, note := range r.Notes {
		_, _ = fmt.Fprintln(out, "note           "+note)
	}
	for _, flaw := range r.Flaws {
		_, _ = fmt.Fprintln(out, "flaw           "+flaw)
	}
	if r.Away > 0 {
		return fmt.Errorf("%s: %d segments are archived; pass the server's --archive", dir, r.Away)
	}
	if n := len(r.Flaws); n > 0 {
		return fmt.Errorf("%s: problems found: %d; %s", dir, n, remedy)
	}
	return nil
}

// archived reads a segment in an object store.
type archived struct {
	store object.Store
	name  string
}

// ReadAt implements segment.Source.
func (a archived) ReadAt(ctx context.Context, b []byte, off int64) error {
	return object.ReadAt(ctx, a.store, a.name, b, off)
}

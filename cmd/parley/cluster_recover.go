package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/recovery/coordinator"
	"github.com/parleychat/parley/internal/shard"
)

// recoverTimeout is the default --timeout. A leader answers only when it has repeated its erasures.
const recoverTimeout = 10 * time.Minute

func clusterRecoverCommand() *cobra.Command {
	var t clusterTool
	var o coordinator.Options
	all, confirm := false, false
	cmd := &cobra.Command{
		Use:   "recover (SHARD... | --all)",
		Short: "Bring back shards that have lost their majority permanently",
		Long: `Bring back shards whose majority is lost permanently, while the other shards keep serving. Each
continues from its most complete surviving replica, or from the backup location if that has
more. A cluster of one shard has the shard 0.

Acknowledged messages may be lost. Without --confirm, the command only says what it would do
and what may be lost. It refuses a shard that has a leader or could elect one. Make sure that
the missing nodes are stopped, and not merely unreachable.

Afterwards all clients reconnect and compare their messages with the server's, and event
consumers get a gap. If the command is interrupted, run it again. See docs/operate/recovery.md.`,
		Example: `  parley cluster recover --all --config /etc/parley/parley.yaml
  parley cluster recover 64 --confirm --config /etc/parley/parley.yaml`,
	}
	f := cmd.Flags()
	f.BoolVar(&all, "all", false, "recover every shard that has no leader")
	f.BoolVar(&confirm, "confirm", false, "carry out the recovery, and accept the loss of data (default: a dry run)")
	f.StringVar(&o.From, "from", "",
		"backup `location`, as the nodes reach it, that is read besides their own: for newer data, and for erasures and revocations")
	f.BoolVar(&o.SkipRevocations, "skip-revocations", false,
		"read no erasures and revocations from a backup location, and go on if the nodes' location cannot be read")
	return t.remote(cmd, recoverTimeout, func(ctx context.Context, args []string) error {
		if all == (len(args) > 0) {
			return usagef("name the shards to recover, or pass --all")
		}
		for _, arg := range args {
			id, err := strconv.ParseUint(arg, 10, 16)
			if err != nil {
				return usagef(`%q is not the ID of a shard; "parley cluster status" lists them`, arg)
			}
			o.Shards = append(o.Shards, shard.ID(id))
		}
		var printing sync.Mutex
		o.Client, o.Peers, o.Progress = t.client, t.peers, func(step string) {
			printing.Lock()
			defer printing.Unlock()
			_, _ = fmt.Fprintln(cmd.ErrOrStderr(), step) // the command goes on without a reader
		}
		o.Leader = func(ctx context.Context, id shard.ID, method, path string, in, out any) error {
			return t.ask(ctx, func(ctx context.Context) error {
				return metaRequest{shard: id, method: method, path: path, in: in, out: out}.send(ctx, t.client)
			})
		}
		return t.recoverShards(ctx, o, confirm)
	})
}

func (t *clusterTool) recoverShards(ctx context.Context, o coordinator.Options, confirm bool) error {
	p, err := coordinator.Prepare(ctx, o)
	switch {
	case err != nil:
		return err
	case p.Empty():
		return t.print(p, "every shard has a leader; nothing to recover\n")
	case !confirm:
		return t.print(p, "%s\nThis was a dry run, and nothing has changed. To go ahead, repeat the command with --confirm.\n",
			describeRecovery(p))
	}
	o.Progress(describeRecovery(p))
	out, err := p.Run(ctx)
	if err != nil {
		return fmt.Errorf("the recovery is not finished; run the command again: %w", err)
	}
	var text strings.Builder
	for _, l := range p.Shards {
		fmt.Fprintf(&text, "shard %d is recovered on %s; changes after %s may be lost\n", l.From, l.Node, l.Newest.Format(time.RFC3339))
	}
	for _, what := range out.NotRepeated {
		fmt.Fprintf(&text, "not repeated: %s\n", what)
	}
	for _, warning := range out.Warnings {
		fmt.Fprintf(&text, "warning: %s\n", warning)
	}
	return t.print(struct {
		*coordinator.Plan
		coordinator.Outcome
	}{p, out}, "%sdone; \"parley cluster status\" shows when all copies are back. Make a backup now.\n", &text)
}

func describeRecovery(p *coordinator.Plan) string {
	var text strings.Builder
	for _, l := range p.Shards {
		fmt.Fprintf(&text, "Shard %d (partitions %v) ", l.From, l.Range)
		switch newest := l.Newest.Format(time.RFC3339); {
		case l.Resumed:
			fmt.Fprintf(&text, "was recovered on %s as of %s, and serves no clients until this is finished.\n", l.Node, newest)
		case l.Restore:
			fmt.Fprintf(&text, "is restored on %s from the backup, which has more than any replica.\n  Changes after %s may be lost.\n",
				l.Node, newest)
		default:
			fmt.Fprintf(&text, "continues from the replica on %s, whose log ends at entry %d.\n  Changes after %s may be lost. "+
				"Missing voters: %s.\n",
				l.Node, l.Entry, newest, orDash(strings.Join(l.Missing, ", ")))
		}
		for _, s := range l.Sources {
			fmt.Fprintf(&text, "  Compared: %s\n", describeSource(s))
		}
	}
	if p.Uneven {
		text.WriteString("The shards differ in their incarnation, because a recovery was interrupted.\n")
	}
	if len(p.Shards) > 0 {
		text.WriteString(`
Lost changes can be acknowledged messages, edits, deletions, memberships, users and attachments.
Replicas on the missing nodes are deleted if those come back.
Repeated afterwards: erasures, blocks and revocations of API keys that other shards know.
`)
		if len(p.Backups) > 0 {
			fmt.Fprintf(&text, "Also repeated where missing: %d erasures and revocations at %s.\nNot repeated, unless they were uploaded there:\n",
				p.Revocations, strings.Join(p.Backups, " and "))
		} else {
			text.WriteString("Not repeated, because no backup location is read (see --from):\n")
		}
		text.WriteString(`  - erasures, suspensions, blocks and revoked devices of the users of these shards
  - bans, leaves, removals, demotions, revoked invitations and deletions in their conversations
  - deletions of messages by a moderator or the backend
  - stricter policies, timers and privacy settings, and encryption that was turned on
  - revoked API keys, if no other shard has a leader
Never repeated: deletions of messages by their authors.
`)
	}
	text.WriteString("All clients of the cluster reconnect and compare their messages. " +
		"Encrypted conversations get new\nkeys, and event consumers get a gap.\n")
	return text.String()
}

func describeSource(s coordinator.Source) string {
	var facts []string
	if s.Entry != 0 {
		facts = append(facts, fmt.Sprintf("entry %d of term %d", s.Entry, s.Term))
	}
	if s.Newest.Unix() > 0 {
		facts = append(facts, "complete until "+s.Newest.Format(time.RFC3339))
	}
	if s.Detail != "" {
		facts = append(facts, s.Detail)
	}
	name := "the replica on " + s.Node
	if s.Location != "" {
		name = "the backup at " + s.Location
	}
	return name + ": " + strings.Join(facts, "; ")
}

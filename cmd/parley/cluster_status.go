package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard"
)

func clusterStatusCommand() *cobra.Command {
	var t clusterTool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the members of a cluster and their state",
		Long: `Show each node's role, whether the leader can reach it, the last log entry that it has
applied, by how many entries it lags, its release, and whether its digest equals that
of the others at their last common checkpoint. With several shards, show a line for each
shard and each node, or with --shard those details for one shard. The last lines say what
self-repair is doing, or why it waits.

The exit status is 0 if every shard takes sends: its leader commits and applies log
entries with a majority of the voters, and its store accepts writes. Otherwise it is 1,
and the error names the cause. A shard that takes sends although a voter is down, stuck
or out of disk space, or that has too few voters, is shown as degraded.`,
		Example: `  parley cluster status --peers 10.0.0.1:7400,10.0.0.2:7400 --cluster-credentials /etc/parley/cluster`,
		Args:    exactly(0, "no arguments"),
	}
	t.addShardFlag(cmd)
	return t.remote(cmd, statusTimeout, func(ctx context.Context, _ []string) error {
		s, err := t.status(ctx, t.timeout)
		if err != nil {
			return errors.Join(err, t.print(unanswered(err), ""))
		}
		r := newClusterReport(s)
		repair := ""
		if t.shard < 0 {
			awaitPlan := t.askPlan(ctx)
			if m := t.shards(ctx, s); m != nil {
				r := t.shardsStatus(ctx, m, awaitPlan)
				if err := t.print(r, "%s", r); err != nil || r.Available {
					return err
				}
				return errors.New(r.Problem)
			}
			if plan := awaitPlan(r.Available); plan != nil {
				r.Repair, repair = plan.Repair, repairSection(plan)
				r.countVoters(shard.Meta, plan)
				r.Degraded, r.Regions = withLayoutProblem(r.Degraded, plan), plan.Regions
			}
		}
		if err := t.print(r, "%s%s", r, repair); err != nil || r.Available {
			return err
		}
		return errors.New(r.Problem)
	})
}

// clusterReport is the output of parley cluster status.
type clusterReport struct {
	Cluster   replica.ID   `json:"cluster,omitempty"`
	Available bool         `json:"available"`
	Problem   string       `json:"problem,omitempty"`  // why it is not available
	Cause     peer.Cause   `json:"cause,omitempty"`    // a code for Problem
	Degraded  string       `json:"degraded,omitempty"` // what is wrong with some voters, while it is available
	Leader    string       `json:"leader,omitempty"`
	Term      uint64       `json:"term"`
	Commit    uint64       `json:"commit"`
	Voters    int          `json:"voters"`
	Reachable int          `json:"reachable_voters"`
	Working   int          `json:"working_voters"` // those that take new log entries
	Nodes     []nodeReport `json:"nodes"`

	Repair  *placement.RepairStatus `json:"repair,omitempty"` // of a cluster with one shard
	Regions placement.Regions       `json:"regions,omitzero"` // likewise
}

type nodeReport struct {
	peer.Node
	Voter   bool   `json:"voter"`
	Invited bool   `json:"invited,omitempty"`
	Lag     uint64 `json:"lag"`
	Digest  string `json:"digest"` // equal, differs or unknown
}

func newClusterReport(s *peer.Status) *clusterReport {
	r := &clusterReport{Cluster: s.Cluster, Leader: s.Leader, Term: s.Term, Commit: s.Commit}
	for _, n := range s.Nodes {
		digest := compareDigests(&n, s.Nodes)
		if n.Stuck && digest == "equal" { // at a checkpoint before it got stuck
			digest = "unknown"
		}
		r.Nodes = append(r.Nodes, nodeReport{n, n.Votes(), slices.Contains(s.Invited, n.Address), s.Lag(&n), digest})
	}
	h := s.WithOutages(s.Health())
	r.Voters, r.Reachable, r.Working = h.Voters, h.Reachable, h.Working
	r.Available, r.Problem, r.Cause, r.Degraded = h.Cause == "", h.Problem, h.Cause, h.Degraded
	if s.Cluster == 0 && s.Hold {
		r.Problem = "no node that answers belongs to a cluster yet; none forms until a restore is done or ruled out, see the nodes' notes"
	}
	return r
}

// countVoters marks an available shard as degraded if it has fewer voters than the controller wants. plan may be nil.
func (r *clusterReport) countVoters(id shard.ID, plan *placement.Report) {
	if plan == nil || !r.Available {
		return
	}
	if i := slices.IndexFunc(plan.Shards, func(s placement.State) bool { return s.From == id }); i >= 0 && r.Voters < plan.Shards[i].Wanted {
		r.Degraded = strings.TrimSuffix(fmt.Sprintf("it has only %d of %d voters; %s", r.Voters, plan.Shards[i].Wanted, r.Degraded), "; ")
	}
}

// unanswered is the report of a shard of which no replica answers.
func unanswered(err error) *clusterReport {
	return &clusterReport{Problem: err.Error(), Cause: peer.CauseNoAnswer, Nodes: []nodeReport{}}
}

// verdict returns the line that sums up a report.
func verdict(cause peer.Cause, degraded string) string {
	switch {
	case cause != "":
		return "unavailable (" + string(cause) + ")"
	case degraded != "":
		return "degraded: " + degraded
	}
	return "ok"
}

// compareDigests compares a node with the others at the newest checkpoint that it shares with any.
func compareDigests(n *peer.Node, nodes []peer.Node) string {
	for _, own := range slices.Backward(n.Digests) {
		same, other := 0, 0
		for i := range nodes {
			for _, d := range nodes[i].Digests {
				if d == own {
					same++ // also n itself
				} else if d.Index == own.Index {
					other++
				}
			}
		}
		if other >= same {
			return "differs"
		} else if same > 1 {
			return "equal"
		}
	}
	return "unknown"
}

// String returns the report as a table.
func (r *clusterReport) String() string {
	var text strings.Builder
	if r.Cluster != 0 {
		_, _ = fmt.Fprintf(&text, "cluster  %v\nleader   %s, term %d\ncommit   %d\nvoters   %d of %d reachable\nhealth   %s\n\n",
			r.Cluster, orDash(r.Leader), r.Term, r.Commit, r.Reachable, r.Voters, verdict(r.Cause, r.Degraded))
	}
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0) // a strings.Builder never fails
	_, _ = fmt.Fprintln(table, "ID\tADDRESS\tROLE\tVOTER\tREACHABLE\tAPPLIED\tLAG\tDIGEST\tRELEASE\tNOTES")
	yes := map[bool]string{true: "yes", false: "no"}
	for i := range r.Nodes {
		n, id, applied, lag := &r.Nodes[i], "-", "-", "-"
		if n.ID != 0 {
			id = n.ID.String()
		}
		if n.Applied != 0 {
			applied, lag = strconv.FormatUint(n.Applied, 10), strconv.FormatUint(n.Lag, 10)
		}
		if n.Stuck {
			lag = "stuck"
		}
		_, _ = fmt.Fprintln(table, strings.Join([]string{
			id, n.Address, n.Role, yes[n.Voter], yes[n.Reachable], applied, lag, n.Digest, orDash(n.Release), orDash(n.notes()),
		}, "\t"))
	}
	_ = table.Flush()
	return text.String()
}

// expiryWarning is how long before its certificate expires a node's status says so.
const expiryWarning = 90 * 24 * time.Hour

func (n *nodeReport) notes() string {
	var notes []string
	note := func(applies bool, text string) {
		if applies {
			notes = append(notes, text)
		}
	}
	note(n.Invited, "invited")
	note(n.Replaces, "does not have the data of the voter at this address")
	if n.State == peer.StateSnapshot && n.Snapshot != nil {
		notes = append(notes, "fetching a snapshot: "+snapshotProgress(n.Snapshot))
	} else {
		note(n.State != "" && n.State != peer.StateRunning, n.State)
	}
	note(n.Stuck, "stuck: it takes no new log entries")
	note(n.Fault != "", peer.Explain(n.Fault))
	note(n.Suspect && n.Reachable, "catching up after possible log damage")
	if n.Reachable {
		notes = append(notes, clockNotes(n.Clock)...)
	}
	note(n.Unfit && n.Reachable && n.Fault == "" && !n.Clock.Far(), "cannot lead: stopping, low on disk space or damaged")
	note(!n.CertificateExpires.IsZero() && time.Until(n.CertificateExpires) < expiryWarning,
		"certificate expires on "+n.CertificateExpires.Format(time.DateOnly))
	note(len(n.Failing) > 0, "cannot use "+strings.Join(n.Failing, ", "))
	note(len(n.Relayed) > 0, "no direct link to "+strings.Join(n.Relayed, ", "))
	note(n.Detail != "", strings.Join(strings.Fields(n.Detail), " "))
	return strings.Join(notes, "; ")
}

func snapshotProgress(p *peer.Progress) string { return inUnits(p.Done) + " of " + inUnits(p.Total) }

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/shard"
)

// shards returns the map of the cluster that s describes, or nil if it has only one shard.
func (t *clusterTool) shards(ctx context.Context, s *peer.Status) shard.Map {
	if s.Cluster == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(time.Second, t.timeout))
	defer cancel()
	if m, err := t.client.AwaitMap(ctx); err == nil && len(m.With(s.Range)) > 1 {
		return m.With(s.Range)
	}
	return nil
}

// shardsReport is the output of parley cluster status for a cluster with several shards.
type shardsReport struct {
	Available bool             `json:"available"`
	Problem   string           `json:"problem,omitempty"`
	Cause     peer.Cause       `json:"cause,omitempty"`    // a code for Problem
	Degraded  string           `json:"degraded,omitempty"` // sums up the shards that are
	Shards    []shardReport    `json:"shards"`
	Nodes     []placement.Node `json:"nodes"` // only the reachable ones while shard 0 has no leader
	Steps     []placement.Step `json:"steps"` // that remain of the plan
	Paused    bool             `json:"paused,omitempty"`

	Regions placement.Regions `json:"regions,omitzero"`

	Repair *placement.RepairStatus `json:"repair,omitempty"`
	repair string                  // as text
}

type shardReport struct {
	shard.Range
	Bytes int64 `json:"bytes,omitempty"` // on its leader's disk
	*clusterReport
}

func (t *clusterTool) shardsStatus(ctx context.Context, m shard.Map, awaitPlan func(bool) *placement.Report) *shardsReport {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	r := &shardsReport{Shards: make([]shardReport, len(m)), Steps: []placement.Step{}}
	survey := t.client.Survey(ctx, peer.ScopeAll)
	for i, own := range m {
		if s, err := survey.Status(own.From); err != nil {
			r.Shards[i] = shardReport{Range: own, clusterReport: unanswered(err)}
		} else {
			r.Shards[i] = newShardReport(s, survey, len(m) <= listsMax)
		}
	}
	plan := awaitPlan(r.Shards[0].Available)
	for _, s := range r.Shards {
		s.countVoters(s.From, plan)
	}
	r.sumUp()
	r.repair = repairSection(plan)
	if plan != nil {
		r.Nodes, r.Steps, r.Paused, r.Repair = plan.Nodes, plan.Steps, plan.Paused, plan.Repair
		r.Degraded, r.Regions = withLayoutProblem(r.Degraded, plan), plan.Regions
	}
	if r.Nodes == nil {
		for _, n := range t.client.Nodes() {
			r.Nodes = append(r.Nodes, placement.Node{Address: n.Address})
		}
	}
	seen := placement.Peers{Client: t.client}.Observation(survey)
	seen.Describe(r.Nodes)
	return r
}

// sumUp takes the verdict of the first shard that is unavailable, and of the first that is degraded.
func (r *shardsReport) sumUp() {
	next, degraded := shard.Meta, 0
	for _, s := range r.Shards {
		switch {
		case r.Problem != "":
		case s.From != next:
			r.Problem, r.Cause = fmt.Sprintf("shard %d has only just been split off", next), peer.CauseNoAnswer
		case !s.Available:
			r.Problem, r.Cause = fmt.Sprintf("shard %d: %s", s.From, s.Problem), s.Cause
		}
		if s.Degraded != "" {
			r.Degraded, degraded = cmp.Or(r.Degraded, fmt.Sprintf("shard %d: %s", s.From, s.Degraded)), degraded+1
		}
		next = s.To
	}
	if degraded > 1 {
		r.Degraded = fmt.Sprintf("%d of %d shards, such as %s", degraded, len(r.Shards), r.Degraded)
	}
	r.Available = r.Problem == ""
}

// listsMax is the number of shards up to which each replica's entry lists all replicas of its
// node. Those lists grow with the square of the shards.
const listsMax = 64

func newShardReport(s *peer.Status, survey *peer.Survey, lists bool) shardReport {
	for i := range s.Nodes {
		n := &s.Nodes[i]
		n.Shards = nil
		if lists && n.State != "" {
			n.Shards = survey.Node(n.Address).Status.Node(n.Address).Shards
		}
	}
	r := shardReport{Range: s.Range, clusterReport: newClusterReport(s)}
	if s.Usage != nil {
		r.Bytes = s.Usage.Bytes
	}
	return r
}

// String returns the report as two tables.
func (r *shardsReport) String() string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0) // a strings.Builder never fails
	row := func(cells ...string) { _, _ = fmt.Fprintln(table, strings.Join(cells, "\t")) }
	holds, leads := map[string][]string{}, map[string][]string{}
	row("SHARD", "PARTITIONS", "LEADER", "VOTERS", "LAG", "NOTES")
	for _, s := range r.Shards {
		id, lag, notes := strconv.Itoa(int(s.From)), uint64(0), []string{s.Problem}
		stuck := slices.ContainsFunc(s.Nodes, func(n nodeReport) bool { return n.Stuck })
		leads[s.Leader] = append(leads[s.Leader], id)
		for i := range s.Nodes {
			n := &s.Nodes[i]
			holds[n.Address] = append(holds[n.Address], id)
			if n.Voter && n.Reachable {
				lag = max(lag, n.Lag)
			}
			if n.Digest == "differs" {
				notes = append(notes, n.Address+": its digest differs")
			} else if n.notes() != "" {
				notes = append(notes, n.Address+": "+n.notes())
			}
		}
		notes = slices.DeleteFunc(notes, func(note string) bool { return note == "" })
		row(id, s.Range.String(), orDash(s.Leader), fmt.Sprintf("%d of %d", s.Working, s.Voters),
			cmp.Or(map[bool]string{true: "stuck"}[stuck], strconv.FormatUint(lag, 10)), orDash(strings.Join(notes, "; ")))
	}
	row()
	row("NODE", "REGION", "ZONE", "SHARDS", "LEADS", "NOTES")
	for _, n := range r.Nodes {
		note := "-"
		if n.Down {
			note = "unreachable"
		} else if n.Drained {
			note = "drained"
		}
		row(n.Address, orDash(n.Region), orDash(n.Zone), listShards(holds[n.Address]), listShards(leads[n.Address]), note)
	}
	_ = table.Flush()
	_, _ = fmt.Fprintf(&text, "\nhealth: %s\n", verdict(r.Cause, r.Degraded))
	if len(r.Steps) > 0 {
		_, _ = fmt.Fprintf(&text, "\n%d steps of the plan remain%s\n", len(r.Steps), map[bool]string{true: "; it is paused"}[r.Paused])
	}
	return text.String() + r.repair
}

// listShards returns the IDs of some shards, or the number of many.
func listShards(ids []string) string {
	if len(ids) > 16 {
		return fmt.Sprint(len(ids), " shards")
	}
	return orDash(strings.Join(ids, ","))
}

package restore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup"
	"github.com/parleychat/parley/internal/backup/shardlog"
	"github.com/parleychat/parley/internal/cluster/placement"
	"github.com/parleychat/parley/internal/cluster/replica"
	"github.com/parleychat/parley/internal/shard/values"
)

// restorePlan is made once, by the first of the peers, and followed by all.
type restorePlan struct {
	Backup      string
	Until       time.Time // every shard has what was acknowledged before
	Cluster     replica.ID
	Incarnation parley.Incarnation
	Shards      []plannedShard
	Secrets     []values.Value
}

// plannedShard is restored by the first of its nodes. The others copy it from there when they start.
type plannedShard struct {
	shardlog.Target
	Nodes []string
}

// arguments returns those that must be the same on all nodes, as flags.
func (c *Config) arguments() string {
	text := "--peers " + strings.Join(slices.Sorted(slices.Values(c.Addresses)), ",")
	add := func(set bool, flag string) {
		if set {
			text += " " + flag
		}
	}
	add(c.Backup != "", "--backup "+c.Backup)
	add(!c.To.IsZero(), "--to "+c.To.UTC().Format(time.RFC3339Nano))
	add(c.Replicas != 0, fmt.Sprint("--replicas ", c.Replicas))
	add(c.AllowIncomplete, "--allow-incomplete")
	add(c.SkipRevocations, "--skip-revocations")
	return text
}

// Check returns the error that a restore would meet in choosing the backup and the log. It only reads.
func Check(ctx context.Context, c *Config) error {
	_, err := c.choose(ctx)
	return err
}

// plan makes a draft, which place completes.
func (c *Config) plan(ctx context.Context) (*restorePlan, error) {
	p, err := c.choose(ctx)
	if _, incomplete := errors.AsType[*shardlog.IncompleteError](err); incomplete {
		return nil, fmt.Errorf("%w; pass that as --to, or pass --allow-incomplete to restore each shard as far as its log goes", err)
	} else if err != nil {
		return nil, err
	}
	var failed [3]error
	p.Cluster, failed[0] = replica.NewID(rand.Reader)
	p.Incarnation, failed[1] = engine.BeginIncarnation(vfs.Default, c.Data)
	p.Secrets, failed[2] = newSecrets(c.Data)
	return p, errors.Join(failed[:]...)
}

// choose finds the backup and the last entry of each shard.
func (c *Config) choose(ctx context.Context) (*restorePlan, error) {
	b, err := backup.Choose(ctx, c.From, c.Backup, c.To)
	if err != nil {
		return nil, err
	}
	if len(b.Shards) == 0 {
		return nil, fmt.Errorf(`backup %s has a single store and no shipped log; `+
			`run "parley backup restore" and then "parley cluster init" on one node`, b.ID)
	}
	log, bases := ShippedLog(c.From, b)
	if c.Backup != "" {
		for i := range bases {
			bases[i].Index = 0
		}
	}
	p := &restorePlan{Backup: b.ID}
	var targets []shardlog.Target
	if c.AllowIncomplete || (c.To.IsZero() && !slices.ContainsFunc(bases, func(b shardlog.Base) bool { return b.Index != 0 })) {
		targets, err = log.Plan(ctx, bases, c.To)
	} else {
		targets, err = log.Cut(ctx, bases, c.To)
	}
	if err != nil {
		return nil, err
	}
	for _, t := range targets {
		p.Shards = append(p.Shards, plannedShard{Target: t})
	}
	p.Until = shardlog.Earliest(targets).Until
	return p, nil
}

// place gives each shard consecutive nodes of a list in which the zones alternate. The running
// cluster's first plan improves on that.
func (p *restorePlan) place(zones map[string]string, replicas int) {
	nodes, rank, count := slices.Sorted(maps.Keys(zones)), map[string]int{}, map[string]int{}
	for _, n := range nodes {
		rank[n] = count[zones[n]]
		count[zones[n]]++
	}
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Or(cmp.Compare(rank[a], rank[b]), cmp.Compare(zones[a], zones[b])) })
	if replicas == 0 && len(p.Shards) == 1 {
		replicas = replica.MembersMax
	}
	for i := range p.Shards {
		first := i * max(len(nodes), len(p.Shards)) / len(p.Shards)
		for k := range min(cmp.Or(replicas, placement.ReplicasDefault), len(nodes)) {
			p.Shards[i].Nodes = append(p.Shards[i].Nodes, nodes[(first+k)%len(nodes)])
		}
	}
}

package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/cluster/peer"
	"github.com/parleychat/parley/internal/shard"
)

// Options say what to recover.
type Options struct {
	Client *peer.Client
	Peers  []string

	Shards []shard.ID // nil for all that have no leader

	// From is a backup location that is read besides those of the nodes, for shards of which it has more
	// than any replica, and for erasures and revocations.
	From            string
	SkipRevocations bool // read none from a backup location, and go on if one of the nodes' cannot be read

	// Leader makes a request to a shard's leader, with JSON bodies, and repeats it through elections.
	Leader func(ctx context.Context, id shard.ID, method, path string, in, out any) error
	// Progress is told each step.
	Progress func(step string)
}

// Loss describes a shard that is to be recovered.
type Loss struct {
	shard.Range
	Node    string    `json:"node"`              // on which it is recovered
	Restore bool      `json:"restore,omitempty"` // from Location
	Resumed bool      `json:"resumed,omitempty"` // it has a leader, and only the last steps remain
	Entry   uint64    `json:"entry,omitempty"`   // the last of the survivor's log
	Newest  time.Time `json:"newest,omitzero"`   // later changes may be lost
	Voters  []string  `json:"voters"`            // before the loss
	Missing []string  `json:"missing"`           // the voters that have no usable replica

	Location string   `json:"location,omitempty"` // of the backup, with Restore
	Sources  []Source `json:"sources,omitempty"`  // that were compared
}

// Plan is what Run would do.
type Plan struct {
	Shards []Loss `json:"shards"`

	// Uneven says that the shards differ in their incarnation, after an interrupted recovery.
	Uneven bool `json:"uneven,omitempty"`

	Backups     []string `json:"backups"`     // the locations whose erasures and revocations are repeated
	Revocations int      `json:"revocations"` // how many those are

	opts  Options
	seen  *survey
	names []string // of the erasures and revocations
}

// Empty reports whether there is nothing to do.
func (p *Plan) Empty() bool { return len(p.Shards) == 0 && !p.Uneven }

// Prepare returns the plan for a recovery, or why there must be none. It changes nothing.
func Prepare(ctx context.Context, o Options) (*Plan, error) {
	seen, err := look(ctx, o.Client, o.Peers)
	if err != nil {
		return nil, err
	}
	p := &Plan{Shards: []Loss{}, Backups: []string{}, opts: o, seen: seen}
	for _, id := range o.Shards {
		if !slices.ContainsFunc(seen.shards, func(g group) bool { return g.From == id }) {
			return nil, fmt.Errorf(`there is no shard %d; "parley cluster status" lists them`, id)
		}
	}
	var refusals, led error
	var incarnation parley.Incarnation
	for _, g := range seen.shards {
		named := slices.Contains(o.Shards, g.From)
		l := g.leader()
		if l == nil {
			refusals = errors.Join(refusals, p.addLost(ctx, &g, named || o.Shards == nil))
			continue
		}
		incarnation = cmp.Or(incarnation, l.Incarnation)
		p.Uneven = p.Uneven || l.Incarnation != incarnation
		if l.Unfinished != nil {
			p.Shards = append(p.Shards, Loss{
				Range: g.Range, Node: l.node, Resumed: true, Newest: l.Unfinished.Since, Voters: l.Unfinished.Former, Missing: []string{},
			})
		} else if named {
			led = errors.Join(led, fmt.Errorf("shard %d has a leader, %s, and needs no recovery", g.From, l.node))
		}
	}
	// A repeated command also names the shards that its first run has finished.
	if resumed := slices.ContainsFunc(p.Shards, func(l Loss) bool { return l.Resumed }); !resumed && !p.Uneven {
		refusals = errors.Join(refusals, led)
	}
	if refusals != nil {
		return nil, refusals
	}
	return p, p.readRevocations(ctx)
}

// addLost adds a shard without a leader. None can be left out: it would come back with the old incarnation.
func (p *Plan) addLost(ctx context.Context, g *group, wanted bool) error {
	if err := g.alive(); err != nil {
		return fmt.Errorf("shard %d is not lost: %w; wait until it has a leader", g.From, err)
	} else if !wanted {
		return fmt.Errorf("shard %d has no leader either; bring its nodes back, or recover it in the same command", g.From)
	}
	l := Loss{Range: g.Range, Missing: []string{}}
	if members := g.members(); members != nil {
		for _, m := range members.Members {
			if m.Learner {
				continue
			}
			l.Voters = append(l.Voters, m.Address)
			owns := func(x held) bool { return x.ID == m.ID || (x.ID == 0 && x.node == m.Address) } // a restored replica has no ID
			if !slices.ContainsFunc(g.copies, func(x held) bool { return owns(x) && x.Members != nil }) {
				l.Missing = append(l.Missing, m.Address)
			}
		}
	}
	best := g.best()
	if best != nil {
		l.Node, l.Entry, l.Newest = best.node, best.Last.Index, best.Newest
		if best.Unfinished != nil {
			l.Newest, l.Voters = best.Unfinished.Since, best.Unfinished.Former
		}
	}
	if err := p.compareSources(ctx, p.opts.Client.Order, g, &l); err != nil {
		return fmt.Errorf("shard %d: %w", g.From, err)
	}
	if l.Node != "" {
		p.Shards = append(p.Shards, l)
		return nil
	}
	advice := "restore it with --from LOCATION"
	if p.opts.From != "" {
		advice = "check that --from has this shard, and that some node has no replica of it"
	}
	err := fmt.Errorf("shard %d has no usable replica; start a node that has one, or %s", g.From, advice)
	for _, x := range g.copies {
		err = fmt.Errorf("%w; on %s: %s", err, x.node, cmp.Or(x.Detail, "it has missed a split"))
	}
	return err
}

// clockSlack is by how much the clocks of two shards may differ.
const clockSlack = time.Hour

// since returns the time from which other shards and backups may know of changes that were lost.
func (p *Plan) since() time.Time {
	return slices.MinFunc(p.Shards, func(a, b Loss) int { return a.Newest.Compare(b.Newest) }).Newest.Add(-clockSlack)
}

func (p *Plan) readRevocations(ctx context.Context) error {
	p.Backups, p.names = []string{}, nil
	if len(p.Shards) == 0 || p.opts.SkipRevocations {
		return nil
	}
	named := peer.Inventory{Location: p.seen.nodes[0].Location, Backup: p.opts.From}
	for _, n := range append(slices.Clone(p.seen.nodes), named) {
		location := n.Backup
		if location == "" || slices.Contains(p.Backups, location) {
			continue
		}
		wanted := &peer.Revocations{Location: location, Store: p.seen.store, Since: p.since()}
		r, err := p.opts.Client.Order(ctx, n.Address, peer.Order{Revocations: wanted})
		if errors.Is(err, peer.ErrEmptyLocation) && p.opts.From != "" {
			continue
		} else if err != nil {
			return fmt.Errorf("cannot read the erasures and revocations at %s; --skip-revocations goes on without them: %w", location, err)
		}
		p.Backups, p.names = append(p.Backups, location), append(p.names, r.Names...)
	}
	slices.Sort(p.names)
	p.names = slices.Compact(p.names)
	p.Revocations = len(p.names)
	return nil
}

func (p *Plan) post(ctx context.Context, id shard.ID, path string, in, out any) error {
	if err := p.opts.Leader(ctx, id, http.MethodPost, path, in, out); err != nil {
		return fmt.Errorf("shard %d: %w", id, err)
	}
	return nil
}

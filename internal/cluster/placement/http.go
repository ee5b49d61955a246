package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"

	"github.com/parleychat/parley"
)

// Path is where the controller answers: GET with a Report, and POST of a Change with the Report
// after it. A refusal has status 400 and a text; 503 means that the request may be repeated.
const Path = "/cluster/map"

const changeMax = 4 << 10

// Report is the state of the shards, and what remains of the plan.
type Report struct {
	Nodes   []Node  `json:"nodes"`
	Shards  []State `json:"shards"`
	Steps   []Step  `json:"steps"`
	Pending bool    `json:"pending"` // the plan has not been completed
	Paused  bool    `json:"paused"`

	Regions Regions `json:"regions,omitzero"`

	Repair *RepairStatus `json:"repair,omitempty"`

	Warning string `json:"warning,omitempty"` // about the change that was requested
}

// ServeHTTP implements http.Handler.
func (c *Controller) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var change *Change
	if r.Method == http.MethodPost {
		in := json.NewDecoder(http.MaxBytesReader(w, r.Body, changeMax))
		in.DisallowUnknownFields()
		if err := in.Decode(&change); err != nil {
			http.Error(w, "invalid change: "+err.Error(), http.StatusBadRequest)
			return
		}
	}
	switch report, err := c.Request(r.Context(), change); {
	case errors.As(err, new(refusal)):
		http.Error(w, err.Error(), http.StatusBadRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(report) // the client may have gone
	}
}

// Request makes a change, unless it is nil, and reports the result.
func (c *Controller) Request(ctx context.Context, change *Change) (*Report, error) {
	select {
	case <-c.loaded:
	default:
		return nil, fmt.Errorf("%w: the cluster has not planned its shards yet; all of --peers must run for that", parley.Unavailable)
	}
	if change != nil {
		c.changing.Lock()
		defer c.changing.Unlock()
	}
	if change != nil && change.Repair != nil {
		if err := c.changeSettings(change); err != nil {
			return nil, err
		}
		change = nil
	}
	c.mu.Lock()
	p, settings, problems := c.plan, c.settings, maps.Clone(c.problems)
	c.mu.Unlock()
	// After the plan, so that a completed one is never reported with older states.
	asked := cmp.Or(change, &Change{})
	seen := c.observe(ctx, &p.Layout, append(asked.former(), asked.Add)...)
	states := seen.Shards
	if asked.refills != nil && len(p.Shards) == 0 && len(states) == 1 {
		change = nil // one shard on all nodes, which has invited its former voters
	}
	warning := ""
	if change != nil {
		var err error
		rates := c.repairer.rates(settings.Delay)
		p, err = changed(p, seen, rates, change)
		if err != nil {
			return nil, err
		}
		if (change.Shards > 0 || change.SplitAt > 0) && len(p.Shards) > len(states) {
			warning = splitWarning(&p.Layout, states, rates)
		} else if change.Move != nil || change.Rebalance {
			warning = p.homesWarning()
		}
		p.Pending = p.Pending && (len(p.steps(states)) > 0 || unknown(states))
		if !change.DryRun {
			if err := c.store(p); err != nil {
				return nil, err
			}
			c.warn(warning)
		}
	}
	c.setWanted(p, states)
	l := p.clone()
	for i := range states {
		states[i].Problem = cmp.Or(states[i].Problem, problems[states[i].From])
		l.include(states[i].Replicas...)
	}
	seen.Describe(l.Nodes)
	report := &Report{Nodes: l.Nodes, Shards: states, Steps: []Step{}, Pending: p.Pending, Paused: p.Pending && p.Paused, Regions: p.regions}
	report.Repair, report.Warning = c.repairer.preview(p, settings, seen), warning
	if p.Pending {
		report.Steps = append(report.Steps, p.steps(states)...)
	}
	return report, nil
}

func (c *Controller) changeSettings(change *Change) error {
	if !reflect.DeepEqual(change, &Change{Repair: change.Repair}) {
		return refuse("a change of self-repair cannot be combined with another")
	}
	_, before := c.current()
	settings, err := change.Repair.apply(before)
	if err != nil || settings == before {
		return err
	}
	c.opts.Logger.Info("changing the settings of self-repair", "settings", fmt.Sprintf("%+v", settings))
	return c.storeSettings(settings)
}

func unknown(states []State) bool {
	for _, s := range states {
		if len(s.Replicas) == 0 {
			return true
		}
	}
	return false
}

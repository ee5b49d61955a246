package placement

import (
	"encoding/json"
	"fmt"

	"github.com/parleychat/parley/internal/shard/values"
)

// regionsKey is the key of the Regions in the table. They are not part of the plan, from which releases up to 0.4.0 would drop them.
const regionsKey = "placement/regions"

// valueOverhead is enough for the lengths that a log entry stores with a value.
const valueOverhead = 16

func (r Regions) value() values.Value {
	encoded, _ := json.Marshal(r) // it has only a string and a bool
	return values.Value{Key: regionsKey, Value: encoded}
}

// loadRegions reads the layout, and finds out the origin that matters if the cluster has no plan of its own.
// It must precede loadSettings: only an earlier release stores settings without a layout.
func (c *Controller) loadRegions(hasPlan bool) (r Regions, from origin, err error) {
	table := c.opts.Table
	stored, err := table.Get(regionsKey)
	if err == nil && stored != nil {
		err = json.Unmarshal(stored, &r)
	}
	switch {
	case err != nil:
		return r, from, fmt.Errorf("read the stored layout: %w", err)
	case hasPlan:
		return r, fromBackup, nil
	case stored != nil:
		return r, fromScratch, nil
	}
	if settings, err := table.Get(settingsKey); err != nil || settings != nil {
		return r, fromRelease, err
	}
	return r, fromScratch, table.Set(r.value())
}

package node

import (
	"fmt"

	"github.com/parleychat/parley/internal/cluster/datadir"
)

// checkDev refuses development mode on production data.
func (c *Config) checkDev() error {
	if !c.Dev || c.DevOnProductionData || !datadir.IsProduction(c.Data) {
		return nil
	}
	return fmt.Errorf("node: %s holds production data, and --dev would let anyone sign in as any of its users; "+
		"remove --dev, choose another --data, or add --dev-on-production-data if this is a copy for testing", c.Data)
}

// markProduction must be called while the directory is locked.
func (c *Config) markProduction() {
	if !c.Dev {
		datadir.MarkProduction(c.Data, c.Logger)
	}
}

package fleet

import "fmt"

// rateTolerance is the factor by which a shard's rate may differ from the one at which the costs were measured.
const rateTolerance = 2

// Warning says why the measured costs do not fit this fleet, or returns "". A message costs
// much less on a busy shard than on a quiet one.
func (p *Plan) Warning() string {
	ratio, costs := p.Figure("shard_rate")/p.Figure("measured_rate"), "low"
	if ratio > rateTolerance {
		costs = "high"
	} else if ratio >= 1.0/rateTolerance {
		return ""
	}
	return fmt.Sprintf("each shard of the cluster has %s, but its costs were measured at %s, so the estimate of its CPU is too %s; "+
		"measure them with: parley bench fleet --tls --layouts 4x1+redis,3x64+redis --rate %.0f",
		p.say("shard_rate"), p.say("measured_rate"), costs, max(1, p.Figure("shard_rate")))
}

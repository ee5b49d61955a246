package fleet

import (
	"fmt"
	"strings"
)

// rateTolerance is the factor by which a shard's rate may differ from those at which the costs were measured.
const rateTolerance = 2

// The limits of a cluster.
const (
	devicesMax  = 17 // of a user, with the one that has no ID
	nodesMax    = 256
	shardsMax   = 4096
	gatewaysMax = 8191 // with each node's own
)

// Warning says which inputs contradict each other, which limits of a cluster this fleet exceeds, and why the
// measured costs do not fit it, or returns "".
func (p *Plan) Warning() string {
	warnings := p.contradictions()
	if exceeded := p.exceeded(); exceeded != "" {
		warnings = append(warnings, "one cluster cannot carry this load, which is "+exceeded)
	}
	if p.Figure("connections") > p.Figure("users") {
		warnings = append(warnings, "the model delivers to one device for each user, so it understates the work for more connections than users")
	}
	if warning := p.rateWarning(); warning != "" {
		warnings = append(warnings, warning)
	}
	return strings.Join(warnings, "; ")
}

// rateWarning is for shards outside the measured rates. A message costs much less on a busy shard than on a quiet one.
func (p *Plan) rateWarning() string {
	ratio, costs := p.Figure("shard_rate")/p.Figure("measured_rate"), "low"
	if ratio > rateTolerance*p.Figure("measured_span") {
		costs = "high"
	} else if ratio >= 1.0/rateTolerance {
		return ""
	}
	measured, rate := p.say("measured_rate"), max(1, p.Figure("shard_rate"))
	if p.fitted() {
		measured += " and " + p.say("measured_span") + " times that"
	}
	return fmt.Sprintf("each shard of the cluster has %s, but its costs were measured at %s, so the estimate of its CPU is too %s; "+
		"measure them with: parley bench fleet --tls --layouts 4x1+redis,3x64+redis --rate %.0f --high-rate %.0f "+
		"--return-rate 50 --high-return-rate 120", p.say("shard_rate"), measured, costs, rate, 4*rate)
}

// exceeded names the limits of a cluster that the plan exceeds, or returns "".
func (p *Plan) exceeded() string {
	var limits []string
	for _, l := range []struct {
		what       string
		count, max float64
	}{
		{"shards", p.Figure("shards"), shardsMax},
		{"nodes", p.Figure("stores"), nodesMax},
		{"gateways", p.Figure("gateways") + p.Figure("stores"), gatewaysMax},
	} {
		if l.count > l.max {
			limits = append(limits, round(l.max)+" "+l.what)
		}
	}
	if limits == nil {
		return ""
	}
	return "above the limit of " + strings.Join(limits, " and of ")
}

// serverVerdict says whether the load fits a standalone server.
func (p *Plan) serverVerdict() string {
	if p.Figure("servers") <= 1 {
		return "This load fits one server."
	}
	var over []string
	for _, l := range p.Limits("servers") {
		if l.Machines > 1 {
			over = append(over, l.Resource+" "+round(l.Machines))
		}
	}
	return "**This load is beyond what the model assumes for one server;** use a cluster with shards. " +
		"As multiples of those assumptions, it needs: " + strings.Join(over, ", ") + "."
}

// fitted reports whether the results have a fixed and a marginal cost, for both messages and returning users.
func (p *Plan) fitted() bool {
	_, messageErr := p.measured.value(oneShard + "gateway_marginal_cpu_us_per_msg")
	_, returnErr := p.measured.value(oneShard + "gateway_marginal_cpu_us_per_return")
	return messageErr == nil && returnErr == nil
}

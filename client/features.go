package client

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/wire"
)

// The features that a server can offer. Using one that it lacks is parley.Unsupported.
const (
	FeatureCards    = "cards"
	FeatureControls = "controls" // and mentioning everyone
)

// Features returns what the server offered at the latest connection. It is not known before the first one since Open.
func (c *Client) Features() (features []string, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.welcome.GetFeatures()), c.welcome != nil
}

// unsupported refuses the use of a feature that the server is known to lack: it would skip the fields and report success.
// c.mu is held.
func (c *Client) unsupported(cards, controls bool) *Refusal {
	var lacking string
	switch {
	case c.welcome == nil:
		return nil
	case cards && !slices.Contains(c.welcome.Features, FeatureCards):
		lacking = FeatureCards
	case controls && !slices.Contains(c.welcome.Features, FeatureControls):
		lacking = FeatureControls
	default:
		return nil
	}
	return &Refusal{Code: parley.Unsupported, Message: fmt.Sprintf("the server lacks the feature %q; upgrade it", lacking)}
}

func (c *Client) unsupportedDraft(x *Extras) *Refusal {
	return c.unsupported(x.Card != "", x.MentionsEveryone)
}

func (c *Client) unsupportedCall(q *wire.Request) *Refusal {
	return c.unsupported(q.Edit != nil && q.Edit.Card != nil, q.Control != nil || q.Silence != nil)
}

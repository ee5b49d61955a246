package client

import (
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client/internal/card"
	"github.com/parleychat/parley/wire"
)

// The features that a server can offer. Using one that it lacks is parley.Unsupported.
const (
	FeatureCards    = "cards"
	FeatureControls = "controls" // and mentioning everyone
	FeaturePins     = "pins"
	FeaturePolls    = "polls"
	FeatureThreads  = "threads"
	FeatureWaiting  = "waiting" // mentions that last until their thread is read, parley.MayThread and parley.MayPoll

	FeatureLinkPreviews = "link_previews" // the fetcher of Client.PreviewLink
)

// Features returns what the server offered at the latest connection. It is not known before the first one since Open.
func (c *Client) Features() (features []string, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.welcome.GetFeatures()), c.welcome != nil
}

// unsupported refuses the use of a feature that the server is known to lack: it would skip the fields and report success.
// c.mu is held.
func (c *Client) unsupported(features ...string) *Refusal {
	for _, feature := range features {
		if c.welcome != nil && !slices.Contains(c.welcome.Features, feature) {
			return &Refusal{Code: parley.Unsupported, Message: fmt.Sprintf("the server lacks the feature %q; upgrade it", feature)}
		}
	}
	return nil
}

func (c *Client) unsupportedDraft(x *Extras) *Refusal {
	var needed []string
	if x.Card != "" {
		needed = append(needed, FeatureCards)
	}
	if x.CardType() == card.Poll {
		needed = append(needed, FeaturePolls)
	}
	if x.Thread > 0 {
		needed = append(needed, FeatureThreads)
	}
	if x.MentionsEveryone {
		needed = append(needed, FeatureControls)
	}
	return c.unsupported(needed...)
}

func (c *Client) unsupportedCall(q *wire.Request) *Refusal {
	switch {
	case q.Edit != nil && q.Edit.Card != nil:
		return c.unsupported(FeatureCards)
	case q.SetPush.GetTopic() != "":
		return c.unsupported("push_topics")
	case q.Control != nil, q.Silence != nil:
		return c.unsupported(FeatureControls)
	case q.PinnedMessages != nil, q.Annotate.GetType() == wire.AnnotationType_ANNOTATION_PIN:
		return c.unsupported(FeaturePins)
	case q.Voters != nil, q.Annotate != nil:
		return c.unsupported(FeaturePolls)
	case q.Thread != nil, q.Threads != nil, q.FollowThread != nil:
		return c.unsupported(FeatureThreads)
	}
	return nil
}

package client

import "slices"

// The features that a server can offer. Of these, only FeatureLinkPreviews depends on its settings.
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

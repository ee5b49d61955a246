package node

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/parleychat/parley/internal/base/cgroup"
	"github.com/parleychat/parley/internal/leader/linkpreview"
	"github.com/parleychat/parley/internal/rest"
)

// LinkPreviewConfig configures the fetcher of link previews. See docs/operate/link-previews.md.
type LinkPreviewConfig struct {
	// Enabled lets users have the server fetch public web pages.
	Enabled bool

	// Deny lists networks, addresses and domains that are refused in addition to private addresses.
	Deny []string

	// Proxy is the URL of a proxy for all fetches. It resolves the names, so it must refuse private addresses itself.
	Proxy string
}

// prepareLinkPreviews makes the fetcher that the leaders of a node share.
func (c *Config) prepareLinkPreviews() error {
	fetcher, err := linkpreview.New(linkpreview.Options{
		Deny: c.LinkPreviews.Deny, Proxy: c.LinkPreviews.Proxy, MemoryLimit: cmp.Or(int64(c.Memory), cgroup.MemoryLimit(os.DirFS("/"))),
	})
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	c.Chat.LinkPreviews = c.LinkPreviews.Enabled
	if c.LinkPreviews.Enabled {
		c.previewLink = func(ctx context.Context, url string) (rest.LinkCard, error) {
			card, err := fetcher.Fetch(ctx, url)
			return rest.LinkCard(card), err
		}
	}
	return nil
}

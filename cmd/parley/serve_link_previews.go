package main

import (
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

func addLinkPreviewFlags(f *pflag.FlagSet, c *node.LinkPreviewConfig) {
	f.BoolVar(&c.Enabled, "link-previews", false, "fetch public web pages for senders who ask for the preview of a link")
	f.StringSliceVar(&c.Deny, "link-deny", nil,
		"`destinations` that --link-previews refuses besides private addresses: networks (CIDR), and domains with their subdomains")
	f.StringVar(&c.Proxy, "link-proxy", "",
		"`URL` of an HTTP or SOCKS5 proxy for --link-previews; the proxy resolves names, so it must refuse private addresses itself")
}

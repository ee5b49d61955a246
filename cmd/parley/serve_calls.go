package main

import (
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

func addCallFlags(f *pflag.FlagSet, c *node.CallsConfig) {
	c.Launch = true // only with --dev
	f.StringVar(&c.URL, "livekit-url", "",
		"`URL` at which clients reach the LiveKit media server; turns on voice and video calls, and requires --livekit-key-file")
	f.StringVar(&c.APIURL, "livekit-api-url", "", "`URL` at which this server reaches LiveKit, if that differs from --livekit-url")
	f.StringVar(&c.KeyFile, "livekit-key-file", "", "`file` with LiveKit's API key and secret, as one line \"KEY: SECRET\"")
}

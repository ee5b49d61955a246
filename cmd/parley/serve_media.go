package main

import (
	"log/slog"
	"net/url"
	"strings"

	"github.com/spf13/pflag"
)

// warnAboutMediaEndpoint only warns, because the server cannot tell whether its clients are browsers.
func warnAboutMediaEndpoint(f *pflag.FlagSet) {
	location, _ := f.GetString("media-store") // not every command has the flags
	relay, _ := f.GetBool("media-relay")
	dev, _ := f.GetBool("dev")
	if u, err := url.Parse(location); err == nil && !relay && !dev && strings.HasPrefix(u.Query().Get("endpoint"), "http://") {
		slog.Warn("pages served over HTTPS cannot load attachments from the http:// endpoint of --media-store; use HTTPS or --media-relay")
	}
}

package main

import (
	"fmt"
	"log/slog"
	"net"
	"os"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/base/config"
)

// A log batch may take a quarter of a head.
const (
	headForMessage size = 256 << 10 // fits the largest message
	headForBatch   size = 8 << 20   // fits the largest batch of messages
)

// usableHeadSize replaces a size with which valid messages could never be sent.
func usableHeadSize(head size) int {
	if head < headForMessage {
		return int(headForBatch)
	}
	return int(head)
}

func warnAboutHeadSize(head size) {
	switch {
	case head < headForMessage:
		slog.Warn(fmt.Sprintf("--head-size (%v) cannot hold the largest message; using %v, except in an existing cluster", head, headForBatch))
	case head < headForBatch:
		slog.Warn(fmt.Sprintf("with --head-size %v, a burst of large messages can get too_large; use at least %v", head, headForBatch))
	}
}

// warnAboutIneffective logs the settings that do not do what they say beside the others.
func warnAboutIneffective(f *pflag.FlagSet) {
	given := func(name string) string {
		if flag := f.Lookup(name); flag != nil && flag.Value.String() != flag.DefValue {
			return flag.Value.String()
		}
		return ""
	}
	cluster := given("peers") != ""
	for _, s := range []struct {
		flag    string
		ignored bool
		when    string
	}{
		{"head-growth", cluster && given("head-growth") != "1", "in a cluster; for larger heads, create the cluster with --head-size 256MiB"},
		{"buffered-log", cluster, "in a cluster, which uses the page cache only where O_DIRECT is unsupported"},
		{"gateway", cluster, "in a cluster, whose nodes name themselves"},
		{"snapshot-rate", !cluster, "without --peers"},
		{"metrics-by-node", !cluster, "without --peers"},
		{"nats-ca", given("nats") == "", "without --nats"},
		{"nats-credentials", given("nats") == "", "without --nats"},
		{"acme-directory", given("domain") == "", "without --domain"},
	} {
		if s.ignored && given(s.flag) != "" {
			slog.Warn("--" + s.flag + " has no effect " + s.when)
		}
	}
	if given("head-size") != "" {
		warnAboutHeadSize(*f.Lookup("head-size").Value.(*size))
	}
	if onLoopback(given("redirect-listen")) && !onLoopback(f.Lookup("listen").Value.String()) {
		slog.Warn("--redirect-listen is on loopback, which other machines cannot reach; use 0.0.0.0:80")
	}
}

func onLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address) // empty after an error
	return net.ParseIP(host).IsLoopback()
}

// warnAboutUnusedDomain is for a gateway that shares the settings of a server. The schema has the values of the config file.
func warnAboutUnusedDomain(f, schema *pflag.FlagSet) {
	wanted := schema.Changed("domain") || os.Getenv(config.Variable("domain")) != ""
	if cert := f.Lookup("tls-cert"); wanted && f.Lookup("domain") == nil && cert != nil && cert.Value.String() == "" {
		slog.Warn(`a separate gateway ignores domain, and serves without TLS; set --tls-cert, or use "parley serve --gateways"`)
	}
}

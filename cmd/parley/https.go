package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/access/autotls"
)

// httpsFlags are the settings of automatic HTTPS.
type httpsFlags struct {
	manager  autotls.Manager
	redirect string
	started  bool
}

func (h *httpsFlags) add(f *pflag.FlagSet) {
	f.StringVar(&h.manager.Domain, "domain", "", "public domain `name` of a standalone server, for which it gets and renews a TLS "+
		"certificate; accepts the authority's terms of service, and changes the default of --listen to 0.0.0.0:443")
	f.StringVar(&h.manager.Directory, "acme-directory", autotls.LetsEncrypt, "ACME directory `URL` of the certificate authority for --domain")
	f.StringVar(&h.redirect, "redirect-listen", "", "`address`, usually 0.0.0.0:80, on which plain HTTP is redirected to HTTPS "+
		"on port 443 of --domain (default: disabled)")
	group(f, groupNetwork)
}

func (h *httpsFlags) enabled() bool { return h.manager.Domain != "" }

// check validates the settings, and sets the default of --listen.
func (h *httpsFlags) check(f *pflag.FlagSet) error {
	if !h.enabled() {
		if h.redirect != "" {
			return usagef("--redirect-listen requires --domain, the name to redirect to")
		}
		return nil
	}
	domain, err := autotls.ParseDomain(h.manager.Domain)
	if err != nil {
		return usagef("--domain (%q): %w", h.manager.Domain, err)
	}
	h.manager.Domain = domain
	if u, err := url.Parse(h.manager.Directory); err != nil || u.Scheme != "https" || u.Host == "" {
		return usagef("--acme-directory (%q) must be an https:// URL", h.manager.Directory)
	}
	for _, conflict := range []struct{ flag, advice string }{
		{"tls-cert", "remove one"},
		{"dev", "anyone on the internet could sign in as any user"},
		{"peers", "give the nodes of a cluster --tls-cert, or terminate TLS at their load balancer"},
	} {
		if other := f.Lookup(conflict.flag); other != nil && other.Value.String() != other.DefValue {
			return usagef("--domain cannot be combined with --%s; %s", conflict.flag, conflict.advice)
		}
	}
	if f.Changed("listen") {
		return nil
	}
	return f.Set("listen", "0.0.0.0:443")
}

// certificateDir is hidden, because a data directory with only hidden entries counts as empty for a restore.
func certificateDir(data string) string { return filepath.Join(data, ".tls") }

// prepare points --tls-cert and --tls-key at the managed file, and sets the default of --hsts-max-age.
// They are flags so that gateway processes get them too.
func (h *httpsFlags) prepare(f *pflag.FlagSet, data string) error {
	if !h.enabled() {
		return autotls.SetFailing(data, false)
	}
	h.manager.Dir, h.manager.Logger = certificateDir(data), slog.Default()
	if err := h.manager.Prepare(); err != nil {
		return fmt.Errorf("--domain: %w", err)
	}
	if !f.Changed("hsts-max-age") {
		if err := f.Set("hsts-max-age", "8760h"); err != nil {
			return err
		}
	}
	return cmp.Or(f.Set("tls-cert", h.manager.File()), f.Set("tls-key", h.manager.File()))
}

// start keeps the certificate valid until ctx ends. The server must be listening.
func (h *httpsFlags) start(ctx context.Context) {
	if h.enabled() && !h.started {
		h.started = true
		go h.manager.Run(ctx)
	}
}

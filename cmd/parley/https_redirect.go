package main

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"sync"

	"github.com/parleychat/parley/gateway"
)

// redirectConnections limits the connections that the redirect serves at once, and those that wait for it.
const redirectConnections = 256

// openRedirect serves --redirect-listen, if it is set, until stop is called.
func (h *httpsFlags) openRedirect(front gateway.ListenerOptions) (stop func(), err error) {
	if h.redirect == "" {
		return func() {}, nil
	}
	tcp, err := net.Listen("tcp", h.redirect)
	if err != nil {
		return nil, fmt.Errorf("--redirect-listen: %w", err)
	}
	listener, err := gateway.NewListener(tcp, gateway.ListenerOptions{
		ProxyFrom: front.ProxyFrom, AddressMax: front.AddressMax, WaitingMax: redirectConnections, QueueMax: redirectConnections,
	})
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	server := &http.Server{Handler: redirectTo(h.manager.Domain), ErrorLog: slog.NewLogLogger(slog.Default().Handler(), slog.LevelDebug)}
	server.SetKeepAlivesEnabled(false)
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := listener.Serve(server); !errors.Is(err, http.ErrServerClosed) {
			slog.Error("--redirect-listen has stopped; restart the server", "err", err)
		}
	})
	slog.Info("redirecting to HTTPS", "from", listener.URL())
	return func() {
		_ = server.Close() // the process is ending
		serving.Wait()
	}, nil
}

// redirectTo refuses API calls: a program that followed the redirect would go on sending its key unencrypted.
func redirectTo(domain string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		reads := r.Method == http.MethodGet || r.Method == http.MethodHead
		if !reads || r.Header.Get("Authorization") != "" {
			http.Error(w, "this port is not encrypted; use https://"+domain, http.StatusBadRequest)
			return
		}
		to := url.URL{Scheme: "https", Host: domain, Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, to.String(), http.StatusMovedPermanently)
	}
}

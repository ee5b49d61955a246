package node

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/parleychat/parley/internal/access/auth"
)

// consolePath is where the admin console is served. Its files have the same prefix in the bundle.
const consolePath = "/console/"

const consoleIndex = "console/index.html"

// consolePolicy lets the console load only pictures from other origins, and makes the browser refuse HTML from strings.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: https:; media-src 'self'; " +
	"connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'"

// withConsole serves the console's part of the bundle if it is enabled, and otherwise hides it.
func withConsole(enabled bool, bundle http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.Path; {
		case !strings.HasPrefix(path+"/", consolePath):
			bundle.ServeHTTP(w, r)
		case !enabled:
			http.NotFound(w, r)
		case path+"/" == consolePath:
			w.Header().Set("Location", consolePath[1:]) // relative, because a proxy may add a prefix
			w.WriteHeader(http.StatusFound)
		default:
			w.Header().Set("Content-Security-Policy", consolePolicy)
			w.Header().Set("X-Frame-Options", "DENY")
			if path == consolePath {
				r = r.Clone(r.Context())
				r.URL.Path += "index.html"
			}
			bundle.ServeHTTP(w, r)
		}
	})
}

// developmentAPIKey returns the console's API key on a development server, and otherwise "". It is
// derived from the development key, so all nodes agree on it, and it is stored nowhere, so it does
// not survive a restart without --dev.
func (c *Config) developmentAPIKey() string {
	if !c.Dev || !c.Console || c.DevOnProductionData {
		return ""
	}
	secret, err := os.ReadFile(filepath.Join(c.Data, auth.DevelopmentKeyFile))
	if err != nil {
		c.Logger.Warn("cannot read the development key; the console will ask for an API key", "err", err)
		return ""
	}
	sum := sha256.Sum256(append([]byte("console "), secret...))
	return "parley_development_" + hex.EncodeToString(sum[:16])
}

// serveDevelopmentAPIKey signs a newcomer in to the console.
func (l *shardLeader) serveDevelopmentAPIKey(w http.ResponseWriter, r *http.Request) {
	key := l.config.developmentAPIKey()
	switch {
	case key == "":
		http.NotFound(w, r)
	case !isLocalName(r.Host):
		http.Error(w, "the development key is given only to pages at localhost or an IP address", http.StatusForbidden)
	case !isSameOrigin(r):
		http.Error(w, "the development key is given only to this server's own pages", http.StatusForbidden)
	case r.Header.Get("Content-Type") != "application/json": // other sites cannot send it without a preflight
		http.Error(w, "Content-Type must be application/json", http.StatusUnsupportedMediaType)
	default:
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(map[string]string{"key": key})
	}
}

// isLocalName reports whether a Host header is one that no DNS server controls. Another site could
// point its own name at this server (DNS rebinding), and would then pass for the same origin.
func isLocalName(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	_, err := netip.ParseAddr(name)
	return err == nil || strings.EqualFold(name, "localhost")
}

// isSameOrigin is false if a browser says that a page of another origin made the request.
func isSameOrigin(r *http.Request) bool {
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site == "same-origin"
	}
	origin := r.Header.Get("Origin")
	return origin == "" || origin == "http://"+r.Host || origin == "https://"+r.Host
}

package compat

import (
	"bytes"
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/parleychat/parley/internal/access/autotls"
	"github.com/parleychat/parley/internal/test/server"
)

func TestReleasedCertificates(t *testing.T) {
	t.Parallel()
	for _, release := range releasesFrom("0.5.0") {
		t.Run(release, func(t *testing.T) {
			dir, want := unpack(t, release, "certificates")
			stored := filepath.Join(dir, "data", ".tls")
			released := filesIn(t, stored)
			pair, err := tls.X509KeyPair(released["certificate.pem"], released["certificate.pem"])
			must(t, err)

			checkOrdersNothing(t, &autotls.Manager{Domain: want.ACME.Domain, Directory: want.ACME.Directory, Dir: stored})
			if chain := chainAfterFailedOrder(t, dir, want.ACME.Domain); !slices.EqualFunc(chain, pair.Certificate, bytes.Equal) {
				t.Error("the server does not present the released certificate chain")
			}
			if !maps.EqualFunc(filesIn(t, stored), released, bytes.Equal) {
				t.Error("the server has replaced the released certificate or account key")
			}
		})
	}
}

// checkOrdersNothing runs the manager by the clock of synctest, at which no released certificate is due.
func checkOrdersNothing(t *testing.T, m *autotls.Manager) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		m.Logger = slog.New(slog.NewTextHandler(&log, nil))
		must(t, m.Prepare())
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // Run then decides once, and sends nothing
		m.Run(ctx)
		if log.Len() > 0 {
			t.Errorf("the released certificate is not accepted for its own settings:\n%s", &log)
		}
	})
}

// chainAfterFailedOrder returns the certificates that a server presents. Another authority makes it load its account key on any date.
func chainAfterFailedOrder(t *testing.T, dir, domain string) (chain [][]byte) {
	authority := httptest.NewUnstartedServer(http.NotFoundHandler())
	authority.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError) // the server does not trust it
	authority.StartTLS()
	defer authority.Close()

	must(t, dependOnSources())
	flags := []string{"--dev=false", "--keys", filepath.Join(dir, "keys.json"), "--domain", domain, "--acme-directory", authority.URL}
	p := server.Serve(filepath.Join(dir, "data"), slices.Concat(storeFlags, flags)...)
	p.Cleanup(t)
	must(t, p.Launch())
	address, err := p.AwaitLog(`listening on https://(\S+)\n`)
	must(t, err)
	_, err = p.AwaitLog("is unreachable or refuses the account")
	must(t, err)

	conn, err := tls.Dial("tcp", address, &tls.Config{ServerName: domain, InsecureSkipVerify: true}) // the chain may have expired
	must(t, err)
	for _, certificate := range conn.ConnectionState().PeerCertificates {
		chain = append(chain, certificate.Raw)
	}
	must(t, conn.Close())
	must(t, p.Stop())
	return chain
}

func filesIn(t *testing.T, dir string) map[string][]byte {
	entries, err := os.ReadDir(dir)
	must(t, err)
	files := make(map[string][]byte)
	for _, entry := range entries {
		files[entry.Name()], err = os.ReadFile(filepath.Join(dir, entry.Name()))
		must(t, err)
	}
	return files
}

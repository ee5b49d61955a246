package link

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/parleychat/parley/internal/base/release"
)

// Both sides name their release in the upgrade, and refuse one that is older than release.Oldest.
const releaseHeader = "Parley-Release"

// A gateway sends runsHeader, and a store tokenHeader. Without them a process of 0.7.0 would fall back to a frame
// for each item, and to sessions without token IDs.
const (
	runsHeader  = "Parley-Runs"
	tokenHeader = "Parley-Token-Ids"
)

// checkRelease checks the header of the other side's request or response.
func checkRelease(process string, h http.Header) error {
	if h.Get(runsHeader) == "" && h.Get(tokenHeader) == "" && h.Get(releaseHeader) == "" {
		return release.TooOld(process)
	}
	return release.Check(process, cmp.Or(h.Get(releaseHeader), release.Unnamed))
}

// The upgrade of release.Unnamed has the same bytes as those of a few releases before it. The rest of this file
// recognises it by what else it has, and is dead code once release.Oldest is later.
const (
	unnamedRoute     = "/v1/admin/usage"
	unnamedStatistic = `"Evicted":`
)

// checkUnnamedStore asks a standalone store for unnamedRoute, without a credential. In a cluster, the handshake
// of the cluster port has named the release.
func (l *Uplink) checkUnnamedStore(ctx context.Context) error {
	conn, err := l.dial(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // nothing depends on it
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := io.WriteString(conn, "GET "+unnamedRoute+" HTTP/1.1\r\nHost: parley\r\n\r\n"); err != nil {
		return err
	}
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil) //nolint:bodyclose // the connection is closed
	switch {
	case err != nil:
		return fmt.Errorf("link: find the store's release: %w", err)
	case answer.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%w: %w", ErrVersion, release.TooOld("the store"))
	}
	return nil
}

// checkUnnamedGateway looks at a gateway's first statistics, which come after a second. A standalone store accepts
// the gateway only then. A leader has accepted it already, and only logs the error: waiting would prolong every
// failover of a rolling upgrade, and only shard 0 gets statistics, so the other shards could not refuse it.
func (p *port) checkUnnamedGateway(stats []byte) error {
	p.unnamed = false
	var err error
	if !bytes.Contains(stats, []byte(unnamedStatistic)) {
		err = release.TooOld(fmt.Sprintf("the gateway %q", p.name))
	}
	switch {
	case !p.hub.leads() && err == nil:
		return p.enter()
	case !p.hub.leads():
		p.refuse(err)
		return err
	case err != nil:
		p.hub.options.Logger.Error("a gateway is too old; replace it", "gateway", p.name, "err", err)
	}
	return nil
}

package valuestore_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/cluster/apikeys"
)

func TestKeyChangesNameUnconfirmedShards(t *testing.T) {
	t.Parallel()
	m, mux := foundSoleMember(t, t.TempDir(), nil), http.NewServeMux()
	apikeys.Serve(mux, m.table, func(context.Context) []parley.PartitionID { return []parley.PartitionID{64, 192} })
	port := httptest.NewServer(mux)
	defer port.Close()
	client := apikeys.NewClient(func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", port.Listener.Addr().String())
	})
	key, err := client.Create(t.Context(), "leaked", 0, auth.ScopeRead)
	m.check(err)
	var warnings []string
	client.Warn = func(message string) { warnings = append(warnings, message) }
	m.check(client.Revoke(t.Context(), strings.Split(key, "_")[1]))
	if len(warnings) != 2 || !strings.HasPrefix(warnings[0], "shard 64 ") || !strings.HasPrefix(warnings[1], "shard 192 ") {
		t.Errorf("the warnings are %q", warnings)
	}
}

package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// Stores that refuse requests are reported before any user needs them.
func TestObjectStoresAreProbedAtStart(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "key")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	refusing := func(status int, code string) object.Store {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}))
		t.Cleanup(server.Close)
		store, err := object.Open("s3://private-name?style=path&endpoint=" + server.URL)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = store.Close() })
		return store
	}
	n := start(t, t.TempDir(), func(c *Config) {
		c.Media.Store, c.Chat.Engine.Archive = refusing(403, "AccessDenied"), refusing(404, "NoSuchBucket")
	})
	status, body := 0, ""
	testenv.Eventually(t, "both stores to fail their check", func() bool {
		status, body = get(t, n.URL()+"/readyz")
		return strings.Count(body, "_failing") >= 2
	})
	if status != http.StatusOK || strings.Contains(body, "private-name") {
		t.Errorf("/readyz: %d %s", status, body)
	}
	_, metrics := get(t, n.AdminURL()+"/metrics")
	for _, want := range []string{
		`"degraded"`, `"media_store_failing"`, "403 AccessDenied", `"archive_failing"`, "404 NoSuchBucket",
		"\nparley_media_store_failing 1\n", "\nparley_archive_failing 1\n",
	} {
		if !strings.Contains(body+metrics, want) {
			t.Errorf("neither /readyz nor /metrics has %q; /readyz is %s", want, body)
		}
	}
}

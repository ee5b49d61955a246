package migrate_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley/clients/server/admin"
)

// testLostRefusal has the server refuse a message of a batch, and loses that response.
func testLostRefusal(t *testing.T, to *target) {
	const members = `{"user":"ann","role":"admin"},"bob"`
	to.migrate(t, group(t, members))
	id := to.group(t).ID
	allow := func(role string) {
		permissions := admin.SetControlsRequestPermissions{Send: role}
		if err := to.api.SetControls(t.Context(), id, admin.SetControlsRequest{Permissions: &permissions}); err != nil {
			t.Error(err)
		}
	}
	var lost atomic.Bool
	forward := httputil.NewSingleHostReverseProxy(admin.Must(url.Parse(to.URL())))
	p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if err != nil || !bytes.Contains(body, []byte(`"text":"c"`)) || lost.Swap(true) {
			forward.ServeHTTP(w, r)
			return
		}
		allow("admin")
		forward.ServeHTTP(httptest.NewRecorder(), r)
		allow("member")
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer p.Close()
	o := to.options(group(t, members, line(1, "ann", "a", ""), line(2, "bob", "b", ""), line(3, "bob", "c", ""),
		line(4, "ann", "d", ""), line(5, "ann", "e", "")).write(t))
	o.URL = p.URL
	report, err := run(t, o)
	check(t, err)
	equal(t, report.Failed, 0)
	to.wantTexts(t, "ann", "a,b,c,d,e")
}

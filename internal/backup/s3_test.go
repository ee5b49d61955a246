package backup

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

// A real server takes, shows, gives back and deletes backups.
func TestS3(t *testing.T) {
	testenv.Require(t, "versitygw")
	server, err := s3test.Start(t.TempDir()+"/data", s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = server.Close() }()
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	// Like Backblaze B2, this front end does not implement conditional puts.
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Address()})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("If-None-Match") != "" {
			w.WriteHeader(http.StatusNotImplemented)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	defer front.Close()
	place, err := object.Open(strings.Replace(server.URL("some/backups"), "http://"+server.Address(), front.URL, 1))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = place.Close() }()

	s := newShop(t)
	for range 3 {
		s.grow()
		s.clock.pass(time.Hour)
		if _, err := s.back(t.Context(), place); err != nil {
			t.Fatal(err)
		}
	}
	p, err := Prune(t.Context(), place, Keep{Last: 2}, PruneOptions{Now: func() time.Time { return time.Now().Add(2 * orphanLife) }})
	if err != nil || len(p.Backups) != 1 || p.Objects == 0 {
		t.Errorf("prune: %v, %+v", err, p)
	}
	r, err := Verify(t.Context(), place, VerifyOptions{Sample: 1})
	if err != nil || r.Backups != 2 || r.Read == 0 || len(r.Flaws) > 0 {
		t.Errorf(strict.Marker+"verify: %v, %+v", err, r)
	}
	s.restored(place, "", s.sent)
}

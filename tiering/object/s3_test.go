package object_test

import (
	"context"
	"errors"
	"flag"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

var s3Server = flag.String("s3", string(s3test.Versity), "the program that serves S3: versitygw or minio")

// startS3 starts a server, with the credentials for it in the environment.
func startS3(t *testing.T) *s3test.Server {
	t.Helper()
	testenv.Require(t, "versitygw")
	server, err := s3test.Start(t.TempDir()+"/data", s3test.Kind(*s3Server))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := server.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	return server
}

func openS3(t *testing.T, url string) object.Store {
	t.Helper()
	s, err := object.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestS3(t *testing.T) {
	s, err := object.Open(startS3(t).URL("some/prefix"))
	if err != nil {
		t.Fatal(err)
	}
	conform(t, s)
}

// TestS3Refused: what needs somebody to look at it is told at once.
func TestS3Refused(t *testing.T) {
	server := startS3(t)
	t.Setenv("HOME", t.TempDir())
	for name, url := range map[string]string{
		"no such bucket":  strings.Replace(server.URL(""), s3test.Bucket, "another", 1),
		"a wrong secret":  server.URL(""),
		"no secret":       server.URL(""),
		"a wrong TLS end": strings.Replace(server.URL(""), "http://", "https://", 1),
	} {
		switch name {
		case "a wrong secret":
			t.Setenv("AWS_SECRET_ACCESS_KEY", name)
		case "no secret":
			t.Setenv("AWS_SECRET_ACCESS_KEY", "")
			t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
		}
		s, began := openS3(t, url), time.Now()
		_, put := s.Put(t.Context(), "a", strings.NewReader("x"), 1, object.PutOptions{})
		_, get := get(t.Context(), s, "a", 0, -1)
		var list error
		for _, err := range s.List(t.Context(), "") {
			list = err
		}
		for call, err := range map[string]error{"put": put, "get": get, "list": list} {
			if err == nil || errors.Is(err, object.ErrNotFound) || errors.Is(err, object.ErrUnavailable) || strings.Contains(err.Error(), "a wrong secret") {
				t.Errorf("%s, %s: %v", name, call, err)
			}
			if name == "no secret" && !strings.Contains(err.Error(), "no S3 credentials found") {
				t.Errorf("%s, %s: %v", name, call, err)
			}
		}
		if took := time.Since(began); took > 20*time.Second {
			t.Errorf("%s took %v", name, took)
		}
		t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	}
}

// TestS3Direct: what was signed can be fetched by anybody, under both names that a bucket has, and
// nothing else can.
func TestS3Direct(t *testing.T) {
	server := startS3(t)
	put(t, openS3(t, server.URL("")), "a/b", "some text")
	transport := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Address())
	}}
	defer transport.CloseIdleConnections()
	fetch := func(url string) (int, string, http.Header) {
		answer, err := (&http.Client{Transport: transport}).Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		b, err := io.ReadAll(answer.Body)
		if err != nil {
			t.Fatal(err)
		}
		return answer.StatusCode, string(b), answer.Header
	}
	o := object.DirectOptions{For: time.Hour, Type: "text/plain", Disposition: "attachment", CacheControl: "private"}
	for _, at := range []string{server.URL(""), "s3://" + s3test.Bucket + "?style=host&endpoint=http://" + s3test.Domain} {
		url, err := object.Direct(t.Context(), openS3(t, at), "a/b", o)
		if err != nil {
			t.Fatal(err)
		}
		if status, text, h := fetch(url); status != http.StatusOK || text != "some text" || h.Get("Content-Type") != o.Type || h.Get("Content-Disposition") != o.Disposition {
			t.Errorf("%s: %d, %.200s, %v", url, status, text, h)
		}
		if status, text, _ := fetch(strings.Replace(url, "a/b", "a/c", 1)); status != http.StatusForbidden {
			t.Errorf("another object: %d, %.200s", status, text)
		}
	}
	if _, err := object.Direct(t.Context(), object.NewMemory(time.Now), "a/b", o); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("of memory: %v", err)
	}
}

// TestS3Killed: a server that dies in the middle of a put has nothing of it, and one that comes
// back gets all.
func TestS3Killed(t *testing.T) {
	server := startS3(t)
	s := openS3(t, server.URL("killed"))
	body, size := newMade(), int64(40<<20)
	reads, killed := atomic.Int32{}, make(chan error, 1)
	kill := func() {
		if reads.Add(1) == 2 { // once for its checksum, then to be sent
			killed <- server.Kill()
		}
	}
	sent := make(chan error, 1)
	go func() {
		_, err := s.Put(t.Context(), "large", &trap{body, size - 1, kill}, size, object.PutOptions{IfAbsent: true})
		sent <- err
	}()
	if err := errors.Join(<-killed, server.Restart()); err != nil {
		t.Fatal(err)
	}
	for done := false; !done; {
		select {
		case err := <-sent:
			if err != nil {
				t.Fatal(err)
			}
			done = true
		default:
		}
		r, err := s.Get(t.Context(), "large", 0, -1)
		if errors.Is(err, object.ErrNotFound) && !done {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(same(r, body, size), r.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

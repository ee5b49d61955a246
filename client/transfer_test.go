package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/memnet"
	"github.com/parleychat/parley/internal/test/testenv"
)

// fileServer is a real media folder on a simulated network, and a client for one file.
type fileServer struct {
	t      *testing.T
	folder *media.Folder
	c      *Client
	file   []byte
	id     parley.MediaID

	dropEvery atomic.Int64 // bytes in either direction, after which the link drops
	moved     atomic.Int64 // bytes in both directions
	ahead     atomic.Int64 // the server's clock, as a time.Duration

	mu      sync.Mutex // guards below
	methods []string
}

// middlebox answers the request with a number, from 1, or passes it on.
type middlebox func(s *fileServer, number int, w http.ResponseWriter, r *http.Request)

func passOn(s *fileServer, _ int, w http.ResponseWriter, r *http.Request) { s.folder.ServeHTTP(w, r) }

func serveFile(t *testing.T, name string, size int, box middlebox, test func(*testing.T, *fileServer)) {
	t.Run(name, func(t *testing.T) {
		testenv.Simulate(t, func(t *testing.T) {
			s, network := &fileServer{t: t, file: make([]byte, size)}, new(memnet.Network)
			_, _ = rand.Read(s.file)
			s.folder = media.New(vfs.NewMem(), "media", media.Options{
				Logger: slog.New(slog.DiscardHandler), Now: func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) },
			})
			listener, err := network.Listen("parley.test:80")
			if err := errors.Join(err, s.folder.Open()); err != nil {
				t.Fatal(err)
			}
			server := http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				s.mu.Lock()
				s.methods = append(s.methods, r.Method)
				number := len(s.methods)
				s.mu.Unlock()
				box(s, number, w, r)
			})}
			go func() { _ = server.Serve(listener) }()
			defer server.Close()
			s.c = &Client{o: Options{URL: "ws://parley.test/ws", dial: func(ctx context.Context, _, address string) (net.Conn, error) {
				conn, err := network.Dial(ctx, address)
				return &droppingConn{conn, s}, err
			}}}
			test(t, s)
		})
	})
}

type droppingConn struct {
	net.Conn
	s *fileServer
}

func (c *droppingConn) Read(b []byte) (int, error) {
	return c.count(c.Conn.Read(b[:min(len(b), 32<<10)]))
}
func (c *droppingConn) Write(b []byte) (int, error) { return c.count(c.Conn.Write(b)) }

func (c *droppingConn) count(n int, err error) (int, error) {
	if all, every := c.s.moved.Add(int64(n)), c.s.dropEvery.Load(); every > 0 && all/every != (all-int64(n))/every {
		_ = c.Close()
		return n, net.ErrClosed
	}
	return n, err
}

func (s *fileServer) uploadTicket(context.Context) (string, error) {
	ticket, err := s.folder.Upload(&media.File{
		Conversation: room(1), Size: int64(len(s.file)), Type: octetStream, SHA256: sha256.Sum256(s.file),
	})
	s.id = ticket.Media
	return ticket.URL, err
}

func (s *fileServer) uploadFrom(file io.ReadSeeker) error {
	to, err := s.uploadTicket(s.t.Context())
	if err == nil {
		err = s.c.putFile(s.t.Context(), to, octetStream, int64(len(s.file)), file, s.uploadTicket)
	}
	if err == nil {
		_, err = s.folder.Find(s.id)
	}
	return err
}

func (s *fileServer) upload() {
	s.t.Helper()
	if err := s.uploadFrom(bytes.NewReader(s.file)); err != nil {
		s.t.Fatalf("after %s: %v", s.requests(), err)
	}
}

func (s *fileServer) download() {
	s.t.Helper()
	ticket := func(context.Context) (string, error) { return s.folder.Download(s.id).URL, nil }
	body, err := s.c.getFile(s.t.Context(), s.folder.Download(s.id).URL, ticket)
	if err != nil {
		s.t.Fatal(err)
	}
	defer body.Close()
	if got, err := io.ReadAll(body); err != nil || !bytes.Equal(got, s.file) {
		s.t.Fatalf("after %s: %d of %d bytes, %v", s.requests(), len(got), len(s.file), err)
	}
}

func (s *fileServer) requests() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.methods, " ")
}

// at has do handle one request.
func at(number int, do middlebox) middlebox {
	return func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
		if n == number {
			do(s, n, w, r)
		} else {
			passOn(s, n, w, r)
		}
	}
}

func answering(status int, contentType, body string) middlebox {
	return func(_ *fileServer, _ int, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

var portal = answering(http.StatusOK, "text/html", "<h1>Sign in to the Wi-Fi</h1>")

// unheard stores what arrives, and loses the answer.
type unheard struct{ http.ResponseWriter }

func (unheard) WriteHeader(int) { panic(http.ErrAbortHandler) }

func TestRequestsOfAnUpload(t *testing.T) {
	const small, large = 1_000_000, 2_500_000
	lost := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) { passOn(s, n, unheard{w}, r) }
	later := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
		s.ahead.Add(int64(2 * time.Hour))
		_, _ = io.Copy(io.Discard, r.Body)
		passOn(s, n, w, r)
	}
	torn := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		r.Body = io.NopCloser(bytes.NewReader(make([]byte, r.ContentLength)))
		lost(s, n, w, r)
	}
	either := func(first func(int, *http.Request) bool, a, b middlebox) middlebox {
		return func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
			map[bool]middlebox{true: a, false: b}[first(n, r)](s, n, w, r)
		}
	}
	patch := func(_ int, r *http.Request) bool { return r.Method == http.MethodPatch }
	for name, c := range map[string]struct {
		size int
		box  middlebox
		want string
	}{
		"small":                    {small, passOn, "PUT"},
		"large":                    {large, passOn, "HEAD PATCH PATCH PATCH"},
		"lost answer to a PUT":     {small, at(1, lost), "PUT HEAD"},
		"lost answer to a piece":   {large, at(2, lost), "HEAD PATCH HEAD PATCH PATCH"},
		"expired ticket":           {large, at(3, later), "HEAD PATCH PATCH HEAD PATCH PATCH"},
		"torn part":                {large, at(2, torn), "HEAD PATCH HEAD PATCH PATCH HEAD PATCH PATCH PATCH"},
		"portal's page":            {small, at(1, portal), "PUT HEAD PATCH"},
		"portal's empty page":      {small, at(1, answering(200, "text/html", "")), "PUT HEAD PATCH"},
		"portal's redirect":        {small, at(1, answering(302, "text/html", "")), "PUT HEAD PATCH"},
		"portal at the last piece": {large, at(4, portal), "HEAD PATCH PATCH PATCH HEAD PATCH"},
		"time-out":                 {small, at(1, answering(408, "application/problem+json", "{}")), "PUT HEAD PATCH"},
		"proxy without PATCH":      {large, either(patch, answering(405, "text/html", "no"), passOn), "HEAD PATCH PUT"},
		"firewall without PATCH":   {large, either(patch, answering(403, "text/html", "no"), passOn), "HEAD PATCH PUT"},
	} {
		serveFile(t, name, c.size, c.box, func(t *testing.T, s *fileServer) {
			s.upload()
			if got := s.requests(); got != c.want {
				t.Errorf("requests are %s, want %s", got, c.want)
			}
		})
	}
}

func TestUploadGivesUp(t *testing.T) {
	for name, c := range map[string]struct {
		box      middlebox
		want     parley.Code
		requests int
	}{
		"portal":        {portal, parley.Unavailable, failuresMax},
		"proxy's limit": {answering(413, "text/html", "too large"), parley.TooLarge, 1},
		"wrong digest":  {answering(422, "application/problem+json", "{}"), parley.BadRequest, 1},
		"full disk":     {answering(507, "application/problem+json", "{}"), parley.Unavailable, 1},
		"no ticket":     {answering(403, "application/problem+json", "{}"), parley.BadRequest, failuresMax},
	} {
		serveFile(t, name, 100, c.box, func(t *testing.T, s *fileServer) {
			if err := s.uploadFrom(bytes.NewReader(s.file)); !errors.Is(err, c.want) || len(strings.Fields(s.requests())) != c.requests {
				t.Errorf("after %s: %v, want %v after %d", s.requests(), err, c.want, c.requests)
			}
		})
	}
	serveFile(t, "unreadable file", 100, passOn, func(t *testing.T, s *fileServer) {
		broken := struct {
			io.Reader
			io.Seeker
		}{iotest.ErrReader(io.ErrNoProgress), bytes.NewReader(nil)}
		if began := time.Now(); !errors.Is(s.uploadFrom(broken), io.ErrNoProgress) || time.Since(began) >= firstPause {
			t.Error("the file's error did not end the upload")
		}
	})
}

func TestTransfersKeepTheirProgress(t *testing.T) {
	for name, every := range map[string]int64{"drops every 3 MB": 3_000_000, "drops more often than a transfer may fail": 400_000} {
		serveFile(t, name, 5_000_000, passOn, func(t *testing.T, s *fileServer) {
			s.dropEvery.Store(every)
			for _, transfer := range []func(){s.upload, s.download} {
				before := s.moved.Load()
				transfer()
				if cost := s.moved.Load() - before; cost > 6_500_000 {
					t.Errorf("5 MB have cost %d bytes: %s", cost, s.requests())
				}
			}
		})
	}
}

func TestPiecesShrinkBehindABufferingProxy(t *testing.T) {
	buffering := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			r.Body = io.NopCloser(bytes.NewReader(body))
			passOn(s, n, w, r)
		}
	}
	serveFile(t, "drops every 200 kB", 1_500_000, buffering, func(_ *testing.T, s *fileServer) {
		s.dropEvery.Store(200_000)
		s.upload()
	})
}

func TestDownloadContinues(t *testing.T) {
	ignoreRange := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Range")
		passOn(s, n, w, r)
	}
	expire := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
		s.ahead.Add(int64(3 * time.Hour))
		passOn(s, n, w, r)
	}
	for name, box := range map[string]middlebox{
		"portal at the start": at(2, portal), "portal midway": at(3, portal), "Range ignored": at(3, ignoreRange), "expiry": at(3, expire),
	} {
		serveFile(t, name, 500_000, box, func(_ *testing.T, s *fileServer) {
			s.upload()
			s.dropEvery.Store(800_000)
			s.download()
		})
	}
}

func TestFilesBehindAPathPrefix(t *testing.T) {
	for name, c := range map[string]struct {
		prefix    string
		elsewhere middlebox
		want      string
	}{
		"stripped by the proxy":     {"/chat", answering(404, "text/plain", "no"), "GET PUT GET"},
		"at the root":               {"", answering(404, "text/plain", "no"), "GET GET PUT GET"},
		"at the root, beside pages": {"", portal, "GET GET PUT GET"},
	} {
		proxy := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
			if strings.HasPrefix(r.URL.Path, c.prefix+"/v1/") {
				http.StripPrefix(c.prefix, s.folder).ServeHTTP(w, r)
			} else {
				c.elsewhere(s, n, w, r)
			}
		}
		serveFile(t, name, 100, proxy, func(t *testing.T, s *fileServer) {
			s.c.o.URL = "ws://parley.test/chat/ws"
			s.upload()
			s.download()
			if got := s.requests(); got != c.want {
				t.Errorf("requests are %s, want %s", got, c.want)
			}
		})
	}
}

func TestUploadWaitsWhileTheServerStores(t *testing.T) {
	for name, answers := range map[string]int{"slow store": 3 * failuresMax, "frozen store": 2 * waitsMax} {
		box := func(s *fileServer, n int, w http.ResponseWriter, r *http.Request) {
			switch {
			case n == 1:
				passOn(s, n, httptest.NewRecorder(), r)
				panic(http.ErrAbortHandler)
			case n <= answers:
				w.Header().Set("Tus-Resumable", "1.0.0")
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				passOn(s, n, w, r)
			}
		}
		serveFile(t, name, 100, box, func(t *testing.T, s *fileServer) {
			if err := s.uploadFrom(bytes.NewReader(s.file)); (err == nil) != (answers < waitsMax) {
				t.Errorf("after %s: %v", s.requests(), err)
			}
		})
	}
}

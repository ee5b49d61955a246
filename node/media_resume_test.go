package node

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// resumeFile has ann upload a file to a chat with a user. A PATCH hangs in the middle, and a new ticket continues on another server.
func resumeFile(t *testing.T, one, two server, user string) {
	t.Helper()
	ann := connect(t, one, "ann", wire.Binary)
	connect(t, two, user, wire.Binary).ask(&wire.Request{Profiles: &wire.GetProfiles{}})
	room, file := ann.direct(user), []byte(strings.Repeat("parley", 1000))
	sum := sha256.Sum256(file)
	ticket := func() *wire.Ticket {
		up := ann.ask(&wire.Request{Upload: &wire.Upload{Conversation: room, Size: uint64(len(file)), Type: "text/plain", Sha256: sum[:]}})
		if up.Ticket == nil {
			t.Fatalf("upload: %v", up)
		}
		return up.Ticket
	}
	patch := func(n server, url string, from, to, sent int) net.Conn {
		conn, err := net.Dial("tcp", strings.TrimPrefix(n.URL(), "http://"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		_, _ = fmt.Fprintf(conn, "PATCH %s HTTP/1.1\r\nHost: parley\r\nContent-Type: application/offset+octet-stream\r\n"+
			"Upload-Offset: %d\r\nContent-Length: %d\r\n\r\n%s", url, from, to-from, file[from:sent])
		return conn
	}
	confirmed := func(conn net.Conn, want int) {
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if answer.StatusCode != http.StatusNoContent || answer.Header.Get("Upload-Offset") != strconv.Itoa(want) {
			t.Fatalf("PATCH up to %d: %s %v", want, answer.Status, answer.Header)
		}
	}
	first, offset := ticket(), 0
	confirmed(patch(one, first.Url, 0, 1000, 1000), 1000)
	testenv.Eventually(t, "the bytes of a request that hangs", func() bool { // a HEAD may overtake them
		hanging := patch(one, first.Url, max(offset, 1000), len(file), 2000)
		defer hanging.Close()
		time.Sleep(retryEvery)
		_, h, _ := do(t, "HEAD", two.URL()+first.Url, nil, "")
		offset, _ = strconv.Atoi(h.Get("Upload-Offset"))
		return offset == 2000
	})
	second := ticket()
	testenv.Eventually(t, "the part's offset for a new ticket", func() bool {
		_, h, _ := do(t, "HEAD", two.URL()+second.Url, nil, "")
		return h.Get("Upload-Offset") == "2000"
	})
	confirmed(patch(two, second.Url, 2000, len(file), len(file)), len(file))
	sent := ann.ask(&wire.Request{Send: &wire.Send{
		Conversation: room, Stream: ann.conn.Welcome().Stream, Number: 1, Kind: wire.Kind_KIND_DOCUMENT, Data: []byte("{}"),
		Media: [][]byte{second.Media},
	}})
	down := ann.ask(&wire.Request{Download: &wire.Download{Conversation: room, Media: second.Media}})
	if sent.Sent == nil || down.Ticket == nil {
		t.Fatalf("send: %v; download: %v", sent, down)
	}
	if status, _, b := do(t, "GET", one.URL()+down.Ticket.Url, nil, ""); status != http.StatusOK || !bytes.Equal(b, file) {
		t.Errorf("fetched: %d with %d bytes", status, len(b))
	}
}

// resumeOnEveryShard uploads until each shard has a file, and then changes a leader.
func resumeOnEveryShard(t *testing.T, w *trio) {
	t.Helper()
	for _, r := range w.client().Map() {
		for i := 0; ; i++ {
			if _, l := w.shardLeader(r.From); l.media.Stats().Files > 0 {
				break
			}
			resumeFile(t, w.nodes[i%3], w.nodes[(i+1)%3], fmt.Sprint("user-", r.From, "-", i))
		}
	}
	// No expiry or erasure would reach the parts of a node that has stopped leading.
	node, _ := w.shardLeader(0)
	part := filepath.Join(w.configs[node].Data, "media", "partial", "parts", "unfinished")
	if err := os.WriteFile(part, []byte("parley"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.transferShard(0, (node+1)%3)
	testenv.Eventually(t, "the deletion of the old leader's parts", func() bool {
		_, err := os.Stat(part)
		return os.IsNotExist(err)
	})
}

func TestUploadsResume(t *testing.T) {
	t.Parallel()
	n, dir := start(t, t.TempDir(), nil), t.TempDir()
	resumeFile(t, n, n, "bob")
	start(t, dir, split)
	resumeFile(t, startGateway(t, dir, "1", "127.0.0.1:0"), startGateway(t, dir, "2", "127.0.0.1:0"), "bob")
}

func TestGatewayNamesAStalledUpload(t *testing.T) {
	w := httptest.NewRecorder()
	blameBrokenBodies(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := io.Copy(io.Discard, r.Body)
		answerProxyError(w, r, err)
	})).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "PATCH", media.Path+"ticket", iotest.ErrReader(os.ErrDeadlineExceeded)))
	if w.Code != http.StatusRequestTimeout || !strings.Contains(w.Body.String(), `"code":"unavailable"`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// deadlineRecorder remembers the last write deadline.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	due time.Time
}

func (w *deadlineRecorder) SetWriteDeadline(at time.Time) error {
	w.due = at
	return nil
}

func TestSlowDownloadsGiveWayInACrowd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := paced(func() {}, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			for range 10 {
				_, _ = w.Write([]byte("x"))
				time.Sleep(answerTimeout / 2)
			}
		}))
		for others, ended := range map[int]bool{crowdedAbove - 1: false, crowdedAbove: true} {
			var crowd sync.WaitGroup
			get := func(w http.ResponseWriter) {
				slow.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/", http.NoBody))
			}
			for range others {
				crowd.Go(func() { get(httptest.NewRecorder()) })
			}
			w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
			get(w)
			crowd.Wait()
			if time.Now().After(w.due) != ended {
				t.Errorf("beside %d transfers, the deadline is in %v", others, time.Until(w.due))
			}
		}
	})
}

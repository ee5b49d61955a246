package crashtest

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

// smallServer is a server with no storage or memory flags on a small volume.
type smallServer struct {
	*server.Process
	t    *testing.T
	disk *disk
	dir  string // the data directory, as the test reaches it
}

func newSmallServer(t *testing.T, size int) *smallServer {
	d := newDisk(t, size)
	p := &server.Process{Name: "server", Under: d.Enter, Args: []string{
		"serve", "--dev", "--data", filepath.Join(d.Inside, "data"), "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0",
	}}
	p.Cleanup(t)
	return &smallServer{p, t, d, filepath.Join(d.Outside, "data")}
}

func (s *smallServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *smallServer) signIn(user string) *line {
	return openLine(s.t, s.Process, s.dir, user, wire.Binary)
}

func (s *smallServer) awaitStatus(text string) {
	s.t.Helper()
	eventually(s.t, patience, "the status "+text, func() bool {
		code, said := health(s.t, s.Process, "/readyz")
		return code == http.StatusOK && strings.Contains(said, text)
	})
}

// awaitSpare waits until the spare file has all its bytes.
func (s *smallServer) awaitSpare() {
	s.t.Helper()
	_, err := s.AwaitLog("created the spare file")
	s.must(err)
}

// upload returns the refusal of a file, or "".
func (s *smallServer) upload(l *line, room parley.ConversationID, size int) string {
	s.t.Helper()
	content := make([]byte, size)
	sum := sha256.Sum256(content)
	m := l.ask(&wire.Request{Upload: &wire.Upload{Conversation: room[:], Size: uint64(size), Type: "application/zip", Sha256: sum[:]}})
	if m.Error != nil {
		return m.Error.Message
	}
	request, err := http.NewRequestWithContext(s.t.Context(), http.MethodPut, s.URL()+m.Ticket.Url, bytes.NewReader(content))
	s.must(err)
	response, err := http.DefaultClient.Do(request)
	s.must(err)
	defer func() { _ = response.Body.Close() }()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusCreated {
		return fmt.Sprintf("%s: %s", response.Status, body)
	}
	return ""
}

// works has two users sign in, chat and upload. The first must not have sent anything yet.
func (s *smallServer) works(user string) parley.ConversationID {
	s.t.Helper()
	bob, l := s.signIn("bob"), s.signIn(user)
	room := l.direct("bob")
	l.send(room, 1, "hello")
	if refusal := s.upload(l, room, 1<<20); refusal != "" {
		s.t.Fatal(refusal)
	}
	if texts := bob.texts(room); len(texts) != 1 {
		s.t.Fatalf("bob reads %q", texts)
	}
	s.awaitStatus(`"status":"ok"`)
	return room
}

func (s *smallServer) holds(k *talker) {
	s.t.Helper()
	defer strict.Check(s.t)
	texts := s.signIn("bob").texts(k.room)
	if len(texts) != int(k.taken.Load()) {
		s.t.Fatalf(strict.Marker+"%d messages were acknowledged and %d are there", k.taken.Load(), len(texts))
	}
	for i, text := range texts {
		if want := fmt.Sprintf("%d ann: %s", i+1, k.text(i+1)); text != want {
			s.t.Fatalf("message %d is %.40q, want %.40q", i+1, text, want)
		}
	}
}

func TestSmallVolumeFillsWithUploads(t *testing.T) {
	t.Parallel()
	s := newSmallServer(t, 1e9)
	s.must(s.Start())
	room := s.works("ann")
	s.awaitSpare()
	s.disk.fill(t, 320<<20)

	ann, refusal, taken := s.signIn("ann"), "", -1
	for ; refusal == ""; taken++ {
		refusal = s.upload(ann, room, 8<<20)
	}
	if taken == 0 || !strings.Contains(refusal, "disk_full") || !strings.Contains(refusal, "--media-reserve") {
		t.Fatalf("after %d uploads: %s", taken, refusal)
	}
	s.awaitStatus(`"media_full"`)
	_, err := s.AwaitLog(`uploads are rejected: .*--media-reserve`)
	s.must(err)
	ann.send(room, 1, "chat goes on")

	s.disk.makeRoom(t)
	s.works("cem")
}

func TestSmallVolumeFillsWithMessages(t *testing.T) {
	t.Parallel()
	s := newSmallServer(t, 500e6)
	s.must(s.Start())
	s.works("cem")
	s.awaitSpare()
	s.disk.fill(t, 55<<20) // the reserve, and one head

	k := &talker{line: s.signIn("ann"), size: 16 << 10}
	k.room = k.line.direct("bob")
	talked := make(chan error, 1)
	go func() { talked <- k.talk() }()
	k.await(t, s.Process, "sends refused", k.refusing.Load)
	k.stop.Store(true)
	s.must(<-talked)
	bob := s.signIn("bob")
	m := bob.ask(draft(k.room, bob.conn.Welcome().Stream, 1, "no room"))
	if !strings.Contains(m.Error.GetMessage(), "--disk-reserve") {
		t.Errorf("a send gets %v", m)
	}
	s.awaitStatus("--disk-reserve")
	s.awaitStatus("--media-reserve")

	s.must(s.Restart())
	s.holds(k)
	s.disk.makeRoom(t)
	s.awaitStatus(`"status":"ok"`)
	s.works("dora")
}

func TestSmallVolumeIsFilledByAnotherProgram(t *testing.T) {
	t.Parallel()
	s := newSmallServer(t, 500e6)
	s.must(s.Start())
	s.works("cem")
	s.awaitSpare()
	k := &talker{line: s.signIn("ann"), size: 16 << 10}
	k.room = k.line.direct("bob")
	talked := make(chan error, 1)
	go func() { talked <- k.talk() }()
	k.await(t, s.Process, "some messages", func() bool { return k.taken.Load() > 100 })
	s.disk.fill(t, 0)
	k.await(t, s.Process, "sends refused", k.refusing.Load)
	k.stop.Store(true)
	s.must(<-talked)
	s.awaitStatus(`"disk_full"`)

	s.Kill()
	s.disk.fill(t, 0)
	check := &server.Process{Under: s.Under, Args: append(s.Args, "--check")}
	out, err := check.Command(t.Context()).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("below --disk-reserve")) || !bytes.Contains(out, []byte("below --media-reserve")) {
		t.Errorf("--check: %v\n%s", err, out)
	}
	s.must(s.Start())
	s.awaitStatus(`"disk_full"`)
	s.holds(k)

	s.disk.makeRoom(t)
	s.awaitStatus(`"status":"ok"`)
	s.works("dora")
	s.awaitSpare()
}

// Releases up to 0.6.0 gave log files 64 MiB on any volume.
func TestSmallVolumeOpensAStoreWithLargeHeads(t *testing.T) {
	t.Parallel()
	s := newSmallServer(t, 500e6)
	plain := s.Args
	s.Args = append(s.Args, "--head-size", "64MiB")
	s.must(s.Start())
	s.signIn("bob")
	k := &talker{line: s.signIn("ann"), size: 16 << 10}
	k.room = k.line.direct("bob")
	talked := make(chan error, 1)
	go func() { talked <- k.talk() }()
	k.await(t, s.Process, "more than a small head", func() bool { return k.taken.Load() > 600 })
	k.stop.Store(true)
	s.must(<-talked)
	s.Kill()

	s.Args = plain
	s.must(s.Start())
	s.holds(k)
	s.works("cem")
}

func TestSmallVolumeOfTheMediaStoreFills(t *testing.T) {
	t.Parallel()
	s := newSmallServer(t, 4<<20)
	s.dir = t.TempDir()
	s.Args = append(s.Args, "--data", s.dir, "--head-size", "8MiB", "--disk-reserve", "1MiB", "--media-reserve", "2MiB",
		"--media-store", s.disk.Inside)
	s.must(s.Start())
	room := s.works("ann")
	ann := s.signIn("ann")
	if refusal := s.upload(ann, room, 8<<20); !strings.HasPrefix(refusal, "507") || !strings.Contains(refusal, "--media-store is full") {
		t.Errorf("got %q", refusal)
	}
	s.awaitStatus("--media-store is full")
	if refusal := s.upload(ann, room, 1<<20); refusal != "" {
		t.Errorf("a file that fits: %s", refusal)
	}
}

package crashtest

import (
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/server"
)

// Nothing but the product frees the space here, and the server is not restarted.
func TestSmallVolumeIsFreedByDeletions(t *testing.T) {
	t.Parallel()
	s := newSmallServer(t, 500e6)
	s.Args = append(s.Args, "--audit", "--events")
	s.must(s.Start())
	withFile := s.works("cem")
	s.awaitSpare()
	key, err := command(t, "key", "create", "tool", "--scope", "users,conversations,messages,read", "--data", s.dir).Output()
	s.must(err)
	admin := func(method, path, body string) error {
		return server.Request(t.Context(), http.DefaultClient, method, s.URL()+"/v1/admin"+path, strings.TrimSpace(string(key)), body, nil)
	}
	k := &talker{line: s.signIn("ann"), size: 16 << 10}
	k.room = k.line.direct("bob")
	talked := make(chan error, 1)
	go func() { talked <- k.talk() }()
	k.await(t, s.Process, "three heads of messages", func() bool { return k.taken.Load() > 1600 })
	k.stop.Store(true)
	s.must(<-talked)
	bob := s.signIn("bob")
	s.disk.fill(t, 42<<20)
	s.awaitStatus(`"disk_full"`)
	sends := func() bool {
		return bob.ask(draft(withFile, bob.conn.Welcome().Stream, 1, "is there space?")).Sent != nil
	}
	if sends() {
		t.Fatal("a send was accepted")
	}
	if err := admin("POST", "/users", `{"users":[{"user":"dora"}]}`); err == nil || !strings.Contains(err.Error(), "--disk-reserve") {
		t.Fatalf("a new user: %v", err)
	}

	s.must(admin("DELETE", "/conversations/"+withFile.String()+"/messages/1", ""))
	s.must(admin("DELETE", "/conversations/"+k.room.String(), ""))
	eventually(t, 3*patience, "sends to be accepted", sends)

	eventually(t, patience, "the disk to be full again", func() bool {
		s.disk.fill(t, 42<<20) // repeatedly, because the deletions go on freeing space
		_, status := health(t, s.Process, "/readyz")
		return strings.Contains(status, `"disk_full"`)
	})
	s.must(admin("DELETE", "/users/cem?messages=true", ""))
}

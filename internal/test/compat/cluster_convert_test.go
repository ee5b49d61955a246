package compat

import (
	"context"
	endian "encoding/binary"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/testenv"
)

// uncopy makes an unpacked data directory look like the original, whose incarnation it returns.
// The server recognises a copy by the inode and birth time that the file INCARNATION records
// of itself, so the released incarnation goes into a file that a server has just made.
func uncopy(t *testing.T, data string) parley.Incarnation {
	t.Helper()
	path, scratch := filepath.Join(data, "INCARNATION"), t.TempDir()
	released, err := os.ReadFile(path)
	must(t, err)
	must(t, serve(t, scratch, "--partitions", "1").Stop())
	must(t, os.Rename(filepath.Join(scratch, "data", "INCARNATION"), path))
	b, err := os.ReadFile(path)
	must(t, err)
	copy(b[16:24], released[16:24])
	table := crc32.MakeTable(crc32.Castagnoli)
	endian.LittleEndian.PutUint32(b[12:], crc32.Update(crc32.Checksum(b[:12], table), table, b[16:]))
	must(t, os.WriteFile(path, b, 0o600))
	return parley.Incarnation(endian.LittleEndian.Uint64(released[16:]))
}

// connect returns a client and a conversation of its own. It is a new user, because the
// receipts of a released one would change the expected reads.
func connect(t *testing.T, s *api) (*client.Client, parley.ConversationID) {
	t.Helper()
	token := s.token(t, "yan")
	c, err := client.Open(client.Options{
		URL: s.SocketURL(), Logger: slog.New(slog.DiscardHandler),
		Token: func(context.Context) (string, error) { return token, nil },
	})
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	group, err := c.CreateGroup(ctx, "notes")
	must(t, err)
	return c, group.ID
}

func incarnationOf(t *testing.T, c *client.Client, id parley.ConversationID) parley.Incarnation {
	t.Helper()
	conversation, err := c.Conversation(id)
	must(t, err)
	return conversation.Incarnation
}

// A directory that 0.1.0 wrote becomes a cluster of three, and is then deleted.
func TestReleasedDataBecomesACluster(t *testing.T) {
	t.Parallel()
	dir, want := unpack(t, "0.1.0", "data")
	original := filepath.Join(dir, nodeDir(0))
	must(t, os.Rename(filepath.Join(dir, "data"), original))
	released := uncopy(t, original)
	run(t, dir, "cluster", "credentials", "credentials")
	c := newCluster(t, dir, 3, nil)

	refused(t, dir, "set --media-store", append(c.initArgs(0), "--media-store=")...)
	refused(t, dir, "inside the data directory", append(c.initArgs(0), "--media-store", nodeDir(0)+"/objects")...)
	refused(t, dir, "no data to convert", c.initArgs(1)...)
	if out := run(t, dir, "verify", nodeDir(0)); strings.Contains(out, "cluster") {
		t.Fatalf("a refused init converted the directory:\n%s", out)
	}
	first := run(t, dir, c.initArgs(0)...)
	if again := run(t, dir, c.initArgs(0)...); strings.Replace(again, "is already", "is now", 1) != first || again == first {
		t.Errorf("init printed\n%sand then\n%s", first, again)
	}
	refused(t, dir, "already belongs to cluster", append(c.initArgs(1), "--data", nodeDir(0))...)
	refused(t, dir, "belongs to a cluster", "serve", "--dev", "--listen", "127.0.0.1:0", "--data", nodeDir(0))

	c.start(t, 0, 1, 2)
	if s := c.awaitVoters(t, 0, 1, 2); !strings.Contains(first, s.Cluster) {
		t.Errorf("the cluster is %s, but init printed\n%s", s.Cluster, first)
	}
	refused(t, dir, "stop the server first", c.initArgs(0)...)
	yan, id := connect(t, c.api(1))

	c.Nodes[0].Kill()
	must(t, os.RemoveAll(original))
	c.awaitVoters(t, 1, 2)
	checkReads(t, c.api(1), want)
	checkReads(t, c.api(2), want)

	conversation := want.Conversations[0].Path
	if last, seq := c.api(2).last(t, conversation), c.api(1).send(t, conversation, "more"); seq != last+1 {
		t.Errorf("a new message has sequence %d, want %d", seq, last+1)
	}
	draft, err := yan.SendText(id, "after the first disk is gone")
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	for sent := false; !sent; {
		event, err := yan.Next(ctx)
		must(t, err)
		switch e := event.(type) {
		case client.Restored:
			t.Errorf("the client saw a restore: %+v", e)
		case client.DraftChanged:
			sent = e.Draft.ID == draft.ID
			if sent && e.Draft.Seq == 0 {
				t.Errorf("the client's message was not sent: %+v", e.Draft)
			}
		}
	}
	fresh, other := connect(t, c.api(2))
	if a, b := incarnationOf(t, yan, id), incarnationOf(t, fresh, other); a != released || b != released {
		t.Errorf("clients see the incarnations %x and %x, want the released %x", a, b, released)
	}

	for _, i := range []int{1, 2} {
		c.Nodes[i].Kill()
		if out := run(t, dir, "verify", nodeDir(i)); !strings.Contains(out, "raft log") {
			t.Errorf("verify did not read the raft log of node %d:\n%s", i, out)
		}
	}
}

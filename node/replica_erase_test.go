package node

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/tiering/segment"
	"github.com/parleychat/parley/wire"
)

// filesContaining lists the files below a directory, which may be in use, that contain a text.
func filesContaining(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && entry.Type().IsRegular() {
			content, err = os.ReadFile(path)
		}
		if bytes.Contains(content, []byte(text)) {
			found = append(found, path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// testClock is ahead of the real one by what has passed.
type testClock struct{ ahead atomic.Int64 }

func (c *testClock) now() time.Time       { return time.Now().Add(time.Duration(c.ahead.Load())) }
func (c *testClock) pass(d time.Duration) { c.ahead.Add(int64(d)) }

// settleUntil has all running nodes do their background work until each meets a condition.
func (w *trio) settleUntil(what string, done func(r *Replica) bool) {
	w.t.Helper()
	testenv.Eventually(w.t, what, func() bool {
		all := true
		for _, r := range w.nodes {
			if r != nil {
				e := r.engine()
				all = e != nil && e.Settle(w.t.Context()) == nil && done(r) && all
			}
		}
		return all
	})
}

func TestDeletedAttachmentRecordLeavesAllDisks(t *testing.T) {
	testenv.SkipSlow(t)
	t.Parallel()
	store := object.NewMemory(time.Now)
	w := startTrio(t, func(_ int, c *ReplicaConfig) {
		c.Media.Store, c.Chat.Engine.EraseWithin, c.Chat.Engine.HeadSize = store, 100*time.Millisecond, 128<<10
	})
	const content = "an attachment"
	l := w.nodes[w.leader()].leader()
	file := &media.File{
		Conversation: parley.ConversationID{1}, By: parley.UserID{2},
		Size: int64(len(content)), Type: "application/x-private", SHA256: sha256.Sum256([]byte(content)),
	}
	ticket, err := l.media.Upload(file)
	w.check(err)
	upload := httptest.NewRecorder()
	l.media.ServeHTTP(upload, httptest.NewRequest(http.MethodPut, ticket.URL, strings.NewReader(content)))
	if status := upload.Code; status != http.StatusCreated {
		t.Fatalf("upload: status %d", status)
	}
	w.check(l.service.Engine().Checkpoint(t.Context()))
	w.settleUntil("the record in every catalogue", func(r *Replica) bool {
		return len(filesContaining(t, filepath.Join(r.config.Data, "catalogue"), file.Type)) > 0
	})
	w.check(l.media.EraseFile(t.Context(), ticket.Media, file.Tenant, file.By))
	w.settleUntil("the record to be purged", func(r *Replica) bool { return len(filesContaining(t, r.config.Data, file.Type)) == 0 })
}

func TestClusterArchiveInS3(t *testing.T) {
	testenv.LongOnly(t)
	const day = 24 * time.Hour
	bucket := filepath.Join(t.TempDir(), "s3")
	server, err := s3test.Start(bucket, s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	var clock testClock
	var uploading atomic.Bool
	w := startTrio(t, func(_ int, c *ReplicaConfig) {
		archive, err := object.Open(server.URL("archive"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = archive.Close() })
		e := &c.Chat.Engine
		e.Now, e.MergeRaw = clock.now, true
		e.Archive = &object.Faulty{Store: archive, Fault: func(call, _ string) object.Fault {
			uploading.CompareAndSwap(false, call == "put")
			return object.None
		}}
		e.SealEvery, e.SealAfter, e.ArchiveAfter, e.EraseWithin, e.ArchiveKeep = day, day, 10*day, day, 10*day
	})
	w.transfer(0)
	connect(t, w.nodes[0], "bob", wire.Binary)
	ann := connect(t, w.nodes[0], "ann", wire.Binary)
	room, sent := ann.direct("bob"), make([]string, 3*segment.PageMessages)
	for i := range sent {
		sent[i] = rand.Text()
		wantCode(t, ann.persist(ann.text(room, uint32(i+1), sent[i])), parley.OK)
	}
	w.check(w.nodes[0].engine().Checkpoint(t.Context()))
	clock.pass(3 * day)
	w.settleUntil("a seal", func(r *Replica) bool { return r.Stats().Engine.Pages == 1 })
	readOn := func(node int) {
		t.Helper()
		w.transfer(node)
		if got := storedTexts(connect(t, w.nodes[node], "bob", wire.Binary), room); !slices.Equal(got, sent) {
			t.Fatalf("node %d reads %q, want %q", node, got, sent)
		}
	}

	// The first leader dies while it retries the upload, and the next one does it.
	w.check(server.Kill())
	clock.pass(10 * day)
	first, settled := w.nodes[0].engine(), make(chan error, 1)
	go func() { settled <- first.Settle(t.Context()) }()
	testenv.Eventually(t, "an attempt to upload", uploading.Load)
	readOn(0)
	for i, r := range w.nodes {
		if s := r.Stats().Engine; s.Pages != 1 || s.Archive.Segments != 0 {
			t.Fatalf("node %d has %d local and %d archived segments, although the archive is down", i, s.Pages, s.Archive.Segments)
		}
	}
	w.kill(0)
	t.Log("Settle returned", <-settled) // nil if the attempt was the background worker's, and the node stopped before the next
	w.check(server.Restart())
	archived := func(r *Replica) bool { s := r.Stats().Engine; return s.Pages == 0 && s.Archive.Segments == 1 }
	w.settleUntil("the upload", archived)

	// A node that was down adopts the object, and a wiped one gets it with its snapshot.
	w.start(0)
	w.awaitReady()
	w.settleUntil("the adoption", archived)
	readOn(0)
	w.stop(1)
	w.configs[1].Data = filepath.Join(filepath.Dir(bucket), "wiped")
	w.start(1)
	w.awaitReady()
	readOn(1)
	if reads := w.nodes[1].Stats().Engine.Archive.Reads; reads == 0 {
		t.Error("the history was not read from the archive")
	}

	// One leader takes a deletion, the next rewrites the object, and a third deletes the old one.
	secret := sent[9]
	sent[9] = ""
	if len(filesContaining(t, bucket, secret)) != 1 {
		t.Fatalf("the bucket has the message in %q, want one object", filesContaining(t, bucket, secret))
	}
	ann = connect(t, w.nodes[2], "ann", wire.Binary)
	wantCode(t, ann.persist(&wire.Request{
		Delete: &wire.Delete{Conversation: room, Ranges: []*wire.SeqRange{{From: 10, To: 10}}, ForEveryone: true},
	}), parley.OK)
	w.kill(1)
	w.transfer(2)
	w.start(1)
	w.awaitReady()
	clock.pass(2 * day)
	w.settleUntil("the erasure", func(r *Replica) bool {
		clock.pass(time.Minute) // nodes look for erasures only when time has passed
		s := r.Stats().Engine
		return s.Erasing == 0 && s.Archive.Leaving == 1 && len(filesContaining(t, r.config.Data, secret)) == 0
	})
	w.kill(2)
	clock.pass(11 * day)
	w.settleUntil("the old object's deletion", func(*Replica) bool { return len(filesContaining(t, bucket, secret)) == 0 })
	w.start(2)
	w.awaitReady()
	for node := range w.nodes {
		readOn(node)
	}
}

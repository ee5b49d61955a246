package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/media"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
	"github.com/parleychat/parley/wire"
)

// fileOver is a file longer than what a request or an answer has in buffers.
func fileOver() []byte { return append([]byte("GIF89a"), bytes.Repeat([]byte("parley"), 400_000)...) }

func do(t *testing.T, method, url string, body []byte, ask string) (int, http.Header, []byte) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if ask != "" {
		r.Header.Set("Range", ask)
	}
	a, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	b, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return a.StatusCode, a.Header, b
}

// A picture goes from one user to another, in one process and through two gateways.
func TestPictures(t *testing.T) {
	t.Run("one process", func(t *testing.T) {
		n := start(t, t.TempDir(), nil)
		sendPicture(t, n, n)
	})
	t.Run("two gateways", func(t *testing.T) {
		dir := t.TempDir()
		start(t, dir, split)
		sendPicture(t, startGateway(t, dir, "1", "127.0.0.1:0"), startGateway(t, dir, "2", "127.0.0.1:0"))
	})
}

// sendPicture has ann send one, and bob fetch it. It is fileOver.
func sendPicture(t *testing.T, one, two server) (room, picture []byte) {
	t.Helper()
	ann, bob := connect(t, one, "ann", wire.Binary), connect(t, two, "bob", wire.JSON)
	bob.ask(&wire.Request{Profiles: &wire.GetProfiles{}}) // after the reply, the store knows of the session
	room = ann.direct("bob")
	file := fileOver()
	sum := sha256.Sum256(file)
	up := ann.ask(&wire.Request{Upload: &wire.Upload{Conversation: room, Size: uint64(len(file)), Type: "image/gif", Sha256: sum[:]}})
	if up.Ticket == nil {
		t.Fatalf("upload: %v", up)
	}
	if status, _, b := do(t, "PUT", one.URL()+up.Ticket.Url, file, ""); status != http.StatusCreated {
		t.Fatalf("put: %d %s", status, b)
	}
	sent := ann.ask(&wire.Request{Send: &wire.Send{
		Conversation: room, Stream: ann.conn.Welcome().Stream, Number: 1, Kind: wire.Kind_KIND_IMAGE, Data: []byte("{}"), Media: [][]byte{up.Ticket.Media},
	}})
	if sent.Sent == nil {
		t.Fatalf("send: %v", sent)
	}
	m := bob.await("the picture", func(m *wire.ServerMessage) bool { return m.Message != nil && len(m.Message.Media) == 1 })
	down := bob.ask(&wire.Request{Download: &wire.Download{Conversation: room, Media: m.Message.Media[0]}})
	if down.Ticket == nil {
		t.Fatalf("download: %v", down)
	}
	status, h, b := do(t, "GET", two.URL()+down.Ticket.Url, nil, "")
	if status != http.StatusOK || !bytes.Equal(b, file) {
		t.Errorf("fetched: %d with %d bytes, want %d", status, len(b), len(file))
	}
	if got := h.Values("Content-Security-Policy"); len(got) != 1 || got[0] != "default-src 'none'; sandbox" {
		t.Errorf("policy %q", got)
	}
	if status, _, b := do(t, "GET", two.URL()+down.Ticket.Url, nil, "bytes=6-11"); status != http.StatusPartialContent || string(b) != "parley" {
		t.Errorf("a range: %d %q", status, b)
	}
	if status, _, _ := do(t, "GET", two.URL()+up.Ticket.Url[:40], nil, ""); status != http.StatusForbidden {
		t.Errorf("with half a ticket: %d", status)
	}
	return room, up.Ticket.Media
}

// TestRefusedWhileSending has a client send on after he was refused. He is to read why, and then
// an end: a connection that is reset would take the answer with it.
func TestRefusedWhileSending(t *testing.T) {
	dir := t.TempDir()
	start(t, dir, split)
	for name, n := range map[string]server{"one process": start(t, t.TempDir(), nil), "a gateway": startGateway(t, dir, "1", "127.0.0.1:0")} {
		t.Run(name, func(t *testing.T) {
			file := fileOver()
			conn, err := net.Dial("tcp", strings.TrimPrefix(n.URL(), "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := fmt.Fprintf(conn, "PUT %sno-ticket HTTP/1.1\r\nHost: parley\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s", media.Path, len(file), file[:len(file)-1]); err != nil {
				t.Fatal(err)
			}
			answer, err := io.ReadAll(conn)
			if err != nil || !bytes.HasPrefix(answer, []byte("HTTP/1.1 403 ")) {
				t.Errorf("answered %q, %v", answer, err)
			}
		})
	}
}

// The SDK puts and finds files by itself.
func TestFilesOfClients(t *testing.T) { showFile(t, start(t, t.TempDir(), nil)) }

// It does so, too, where they are in S3, and through a gateway.
func TestFilesInS3(t *testing.T) {
	testenv.Require(t, "versitygw")
	server, err := s3test.Start(t.TempDir()+"/data", s3test.Versity)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	t.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	store, err := object.Open(server.URL("media"))
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	dir := t.TempDir()
	n := start(t, dir, func(c *Config) { c.Gateways, c.Media.Store = true, store })
	showFile(t, startGateway(t, dir, "1", "127.0.0.1:0"))
	if s := n.Stats().Media; s.Files != 1 || s.Directed != 1 || s.Served != 0 {
		t.Errorf("%+v", s)
	}
	shared, err := object.Open(server.URL("cluster"))
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Close()
	t.Run("two shards", func(t *testing.T) {
		resumeOnEveryShard(t, startShards(t, 3, 2, func(_ int, c *ReplicaConfig) { c.Media.Store = shared }))
	})
}

// showFile has ann send a file, and bob fetch it.
func showFile(t *testing.T, n server) {
	open := func(user string) *client.Client {
		token := tokenOf(t, n, `{"user":"`+user+`"}`)
		c, err := client.Open(client.Options{URL: "ws" + strings.TrimPrefix(n.URL(), "http"), Token: func(context.Context) (string, error) { return token, nil }, Logger: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		if _, err := c.Badge(t.Context()); err != nil { // he is there
			t.Fatal(err)
		}
		return c
	}
	ann, bob, file := open("ann"), open("bob"), fileOver()
	room, err := ann.CreateDirect(t.Context(), "bob")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ann.Upload(t.Context(), room.ID, "image/png", bytes.NewReader(file)); !errors.Is(err, parley.BadRequest) {
		t.Errorf("a GIF as a PNG: %v", err)
	}
	media, err := ann.Upload(t.Context(), room.ID, "image/gif", bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ann.SendWith(room.ID, parley.KindImage, []byte("{}"), client.Extras{Media: []parley.MediaID{media}}); err != nil {
		t.Fatal(err)
	}
	for e := range bob.Events(t.Context()) {
		if r, ok := e.(client.Received); ok && len(r.Messages[0].Media) == 1 {
			break
		}
	}
	at, err := bob.MediaURL(t.Context(), room.ID, media)
	if err != nil {
		t.Fatal(err)
	}
	if status, _, b := do(t, "GET", at, nil, ""); status != http.StatusOK || !bytes.Equal(b, file) {
		t.Errorf("fetched: %d with %d bytes", status, len(b))
	}
	if err := bob.Report(t.Context(), room.ID, "no kitten", 1); err != nil {
		t.Error(err)
	}
}

package uploadtest

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/testenv"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// uploader signs a user in at a URL, and returns them with a new group and a file.
func uploader(t *testing.T, s *server.Process, url string, size int) (*client.Client, parley.ConversationID, []byte) {
	t.Helper()
	token := func(context.Context) (string, error) { return server.Token(s.Data, "ann") }
	ann, err := client.Open(client.Options{URL: url, Token: token, Logger: slog.New(slog.DiscardHandler)})
	mustSucceed(t, err)
	t.Cleanup(func() { _ = ann.Close() })
	group, err := ann.CreateGroup(t.Context(), "files")
	mustSucceed(t, err)
	file := make([]byte, size)
	_, _ = rand.Read(file)
	return ann, group.ID, file
}

func wantStored(t *testing.T, c *client.Client, id parley.ConversationID, media parley.MediaID, file []byte) {
	t.Helper()
	_, err := c.SendWith(id, parley.KindDocument, []byte("{}"), client.Extras{Media: []parley.MediaID{media}})
	mustSucceed(t, err)
	var body io.ReadCloser
	mustSucceed(t, server.Await(func() error { // until the message is stored
		body, err = c.Download(t.Context(), client.Message{Conversation: id}, media)
		return err
	}))
	got, err := io.ReadAll(body)
	if err := errors.Join(err, body.Close()); err != nil || !bytes.Equal(got, file) {
		t.Errorf("downloaded %d of %d bytes: %v", len(got), len(file), err)
	}
}

func TestTusClientResumesAfterAKill(t *testing.T) {
	testenv.Require(t, "node", "internal/test/wsconform/clients/upload.mjs", "internal/test/wsconform/clients/node_modules/tus-js-client")
	s := server.Start(t, server.Serve(t.TempDir(), "--listen", server.FreeAddress(), "--media-reserve", "64MiB"))
	ann, group, file := uploader(t, s, s.SocketURL(), 2_500_000)
	path := filepath.Join(t.TempDir(), "file")
	mustSucceed(t, os.WriteFile(path, file, 0o600))
	token, err := server.Token(s.Data, "ann")
	mustSucceed(t, err)
	var ticket struct{ Media, URL string }
	mustSucceed(t, server.Request(t.Context(), server.Web, http.MethodPost, fmt.Sprintf("%s/v1/conversations/%v/media", s.URL(), group),
		token, fmt.Sprintf(`{"size":%d,"type":"application/zip","sha256":"%x"}`, len(file), sha256.Sum256(file)), &ticket))

	tus := exec.CommandContext(t.Context(), "node", "../wsconform/clients/upload.mjs", s.URL()+ticket.URL, path)
	tus.Stderr = t.Output()
	in, inErr := tus.StdinPipe()
	out, outErr := tus.StdoutPipe()
	mustSucceed(t, errors.Join(inErr, outErr, tus.Start()))
	lines := bufio.NewScanner(out)
	if !lines.Scan() || lines.Text() != "paused" {
		t.Fatalf("the client printed %q: %v", lines.Text(), tus.Wait())
	}
	s.Kill()
	mustSucceed(t, s.Start())
	_, err = io.WriteString(in, "go on\n")
	lines.Scan()
	mustSucceed(t, errors.Join(err, tus.Wait()))
	if got, want := lines.Text(), "0 1000000 2000000 starts: 1"; got != want {
		t.Errorf("the client sent at %q, want %q", got, want)
	}
	media, err := parley.ParseMediaID(ticket.Media)
	mustSucceed(t, err)
	wantStored(t, ann, group, media, file)
}

// nginxConfig has the default limit for bodies, and Parley under a path prefix.
const nginxConfig = `
daemon off;
master_process off;
pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path body;
	proxy_temp_path proxy;
	fastcgi_temp_path fastcgi;
	uwsgi_temp_path uwsgi;
	scgi_temp_path scgi;
	server {
		listen %s;
		location /chat/ {
			proxy_pass %s/;
			proxy_http_version 1.1;
			proxy_set_header Upgrade $http_upgrade;
			proxy_set_header Connection "upgrade";
			proxy_set_header Host $http_host;
		}
	}
}
`

func TestLargeFilePassesNginx(t *testing.T) {
	testenv.Require(t, "nginx")
	s := server.Start(t, server.Serve(t.TempDir(), "--media-reserve", "64MiB"))
	dir, address := t.TempDir(), server.FreeAddress()
	config := filepath.Join(dir, "nginx.conf")
	mustSucceed(t, os.WriteFile(config, fmt.Appendf(nil, nginxConfig, address, s.URL()), 0o600))
	nginx := &server.Process{Name: "nginx", Args: []string{"-e", "stderr", "-p", dir, "-c", config}}
	for _, name := range []string{"../../../bin/nginx", "/usr/sbin/nginx", "nginx"} {
		if found, err := exec.LookPath(name); err == nil {
			nginx.Binary = found
		}
	}
	nginx.Cleanup(t)
	mustSucceed(t, nginx.Launch())
	base := "http://" + address + "/chat"
	mustSucceed(t, server.Await(func() error { return server.Request(t.Context(), server.Web, "GET", base+"/readyz", "", "", nil) }))

	ann, group, file := uploader(t, s, "ws"+strings.TrimPrefix(base, "http")+"/ws", 20_000_000)
	media, err := ann.Upload(t.Context(), group, "application/zip", bytes.NewReader(file))
	mustSucceed(t, err)
	wantStored(t, ann, group, media, file)
}

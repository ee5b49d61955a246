package e2eetest

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/parleychat/parley/internal/test/pushtest"
	"github.com/parleychat/parley/internal/test/s3test"
	"github.com/parleychat/parley/internal/test/server"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

// marker is a random text that a device has sent.
type marker struct {
	text, field string
	by          platform
	encrypted   bool
}

// TestServerSeesNoPlaintext sends the same things to an encrypted and an unencrypted conversation,
// and searches everything that the server has or emits for both, also after resends, backups and links.
func TestServerSeesNoPlaintext(t *testing.T) {
	t.Parallel()
	testenv.Require(t, "versitygw", "age")
	strict.Test(t)
	bucket, backup, secret := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "secret")
	s3, err := s3test.Start(bucket, s3test.Versity)
	must(t, err)
	t.Cleanup(func() { must(t, s3.Close()) })
	must(t, os.WriteFile(secret, []byte("whsec_"+base64.StdEncoding.EncodeToString([]byte(rand.Text()+rand.Text()))), 0o600))
	var mu sync.Mutex
	var hooked haystack
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a part counts too
		mu.Lock()
		defer mu.Unlock()
		hooked.add(body)
	}))
	t.Cleanup(webhook.Close)
	web := pushtest.NewWeb(t)
	d := deploy(t, 1, "--log-level", "debug", "--media-store", s3.URL("media"), "--events",
		"--webhook-url", webhook.URL, "--webhook-secret-file", secret,
		"--push-allow", "127.0.0.1/32", "--notify-after", "50ms", "--notify-interval", "50ms")
	node := d.nodes[0]

	// cat never confirms a delivery, and so is notified of every message.
	cat, address := d.observe("cat"), web.Subscribe()
	cat.call(&wire.Request{SetPush: &wire.SetPush{
		Provider: wire.PushProvider(address.Provider), Address: address.Address, P256Dh: address.P256DH, Auth: address.Auth,
	}})
	cat.disconnect()
	devices := d.signIn("ann go", "bob node")
	var markers []marker
	var memory, pushed haystack
	for _, encrypted := range []bool{true, false} {
		c := devices[0].create(encrypted, "bob", "cat")
		for i, sender := range devices {
			markers = append(markers, sendMarkers(sender, devices[1-i], c, encrypted, func(seq uint64) {
				for m := web.Next(address.Address); uint64(m.Content.Seq) != seq; {
					m = web.Next(address.Address)
				}
			})...)
		}
		memory.addMemory(t, node.PID())
	}
	markers = append(markers, d.resendMarkers(devices)...)
	markers = slices.Concat(markers, d.leaveArchives(devices[0], markers), d.leaveArchives(devices[1], markers))
	memory.addMemory(t, node.PID())
	for _, m := range web.Messages(address.Address) {
		pushed.add(fmt.Appendf(nil, "%+v %v", m.Content, m.Header))
	}

	var feed haystack
	key := d.run("key", "create", "test", "--scope", "read", "--data", node.Data)
	for page := (struct {
		Cursor string
		More   bool
	}{"oldest", true}); page.More; {
		var text bytes.Buffer
		url := node.URL() + "/v1/admin/events?limit=1000&cursor=" + page.Cursor
		err := server.Request(t.Context(), server.Web, http.MethodGet, url, key, "", &text)
		must(t, errors.Join(err, json.Unmarshal(text.Bytes(), &page)))
		feed.add(text.Bytes())
	}
	await(t, func() error {
		mu.Lock()
		defer mu.Unlock()
		got, want := strings.Count(string(hooked), `"message.`), strings.Count(string(feed), `"message.`)
		return unless(got >= want, "the webhook has %d of %d message events", got, want)
	})

	var data, objects, backups, logs haystack
	data.addFiles(t, node.Data)
	d.run("backup", "create", backup, "--data", node.Data)
	d.run("backup", "log", backup, "--data", node.Data, "--once")
	for _, v := range devices {
		v.stop()
	}
	must(t, node.Stop())
	data.addFiles(t, node.Data)
	objects.addFiles(t, bucket)
	backups.addFiles(t, backup)
	logs.add([]byte(node.Log.String()))
	must(t, unless(objects.contains(ageHeader), "the search does not find the archives in the object store"))
	if !logs.contains(node.Address) { // no plaintext is ever logged, so this is the log's control
		t.Errorf("the search does not find the server's address in its log")
	}

	mu.Lock()
	defer mu.Unlock()
	const inMessages = "text metadata edit reaction name"
	for _, place := range []struct {
		name      string
		content   haystack
		plaintext string // the fields that it has of an unencrypted conversation
	}{
		{"data directory", data, inMessages},
		{"object store", objects, "attachment"},
		{"backup", backups, inMessages},
		{"event feed", feed, inMessages},
		{"webhook", hooked, inMessages},
		{"push notifications", pushed, "text"},
		{"log", logs, ""},
		{"memory", memory, inMessages},
	} {
		for _, m := range markers {
			if m.encrypted && place.content.contains(m.text) {
				t.Errorf("%s: found the encrypted %s from %s", place.name, m.field, m.by)
			} else if !m.encrypted && slices.Contains(strings.Fields(place.plaintext), m.field) && !place.content.contains(m.text) {
				t.Errorf("%s: the search misses the unencrypted %s from %s", place.name, m.field, m.by)
			}
		}
	}
}

// sendMarkers puts a marker into every field, and checks that the reader gets each.
func sendMarkers(sender, reader *device, c id, encrypted bool, awaitPush func(seq uint64)) (markers []marker) {
	mark := func(field string) string {
		markers = append(markers, marker{rand.Text(), field, sender.platform, encrypted})
		return markers[len(markers)-1].text
	}
	filler := strings.Repeat(" text that compresses", 30)
	text := post{Conversation: c, Text: mark("text") + filler, Metadata: fmt.Sprintf(`{"m":%q}`, mark("metadata"))}
	sender.send(text)
	got := reader.awaitText(c, text.Text)
	must(sender.t, unless(got.Metadata == text.Metadata, "%s has the metadata %q", reader.name, got.Metadata))
	awaitPush(got.Seq)

	seq, edit, reaction := sender.say(c, "to be edited by "+sender.name), mark("edit")+filler, mark("reaction")
	sender.do(nil, "edit", c, seq, edit)
	sender.do(nil, "react", c, seq, reaction)
	await(sender.t, func() error {
		got := reader.awaitText(c, edit)
		return unless(got.Reactions[sender.user] == reaction, "%s has the reactions %v", reader.name, got.Reactions)
	})

	file := post{Conversation: c, Text: mark("name") + ".pdf", File: mark("attachment") + filler}
	sender.send(file)
	got = reader.awaitText(c, file.Text)
	must(sender.t, unless(got.File == file.File, "%s has the file %q", reader.name, got.File))
	awaitPush(got.Seq)
	return markers
}

package e2ee

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

// countedBody fails when the bytes of all bodies pass a multiple of 3 MB.
type countedBody struct {
	io.ReadCloser
	sent    *atomic.Int64
	dropped func()
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if all := b.sent.Add(int64(n)); all/3_000_000 != (all-int64(n))/3_000_000 {
		b.dropped()
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

func TestEncryptedUploadKeepsItsProgress(t *testing.T) {
	for name, restart := range map[string]bool{"in one call": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			first, interrupt := context.WithCancel(w.ctx)
			defer interrupt()
			var sent atomic.Int64
			proxy := httptest.NewServer(&httputil.ReverseProxy{
				Transport:    &http.Transport{DisableKeepAlives: true},
				ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
				Rewrite: func(r *httputil.ProxyRequest) {
					r.SetURL(&url.URL{Scheme: "http", Host: strings.TrimPrefix(w.node.URL(), "http://")})
					if r.Out.Body != nil {
						r.Out.Body = countedBody{r.Out.Body, &sent, map[bool]func(){true: interrupt, false: func() {}}[restart]}
					}
				},
			})
			t.Cleanup(proxy.Close)
			viaProxy := func(o *client.Options) { o.URL = "ws://" + proxy.Listener.Addr().String() + "/ws" }
			ann, bob := w.offline("ann").online(viaProxy), w.device("bob")
			v, err := bob.CreateDirect(w.ctx, "ann")
			check(t, err)
			check(t, bob.Describe(w.ctx, v.ID, client.GroupChange{Encrypt: true}))
			eventually(t, func() string {
				seen, _ := ann.Conversation(v.ID)
				return unless(seen.EncryptedSince > 0, "ann does not see the encryption")
			})
			file := make([]byte, 5_000_000)
			_, _ = rand.Read(file)
			media, err := ann.Upload(first, v.ID, "", bytes.NewReader(file))
			if restart {
				if !errors.Is(err, context.Canceled) {
					t.Fatalf("the interrupted upload returned %v", err)
				}
				ann.stop()
				ann.start(viaProxy)
				media, err = ann.Upload(w.ctx, v.ID, "", bytes.NewReader(file))
			}
			check(t, err)
			if sent.Load() > 6_500_000 {
				t.Errorf("5 MB have cost %d bytes", sent.Load())
			}
			draft, err := ann.SendWith(v.ID, parley.KindDocument, []byte("file"), client.Extras{Media: []parley.MediaID{media}})
			check(t, err)
			seq := ann.sent(draft)
			eventually(t, func() string {
				body, err := bob.Download(w.ctx, client.Message{Conversation: v.ID, Seq: seq}, media)
				if err != nil {
					return err.Error()
				}
				got, err := io.ReadAll(body)
				return unless(errors.Join(err, body.Close()) == nil && bytes.Equal(got, file), "the file differs: %v", err)
			})
		})
	}
}

func TestFileKeyEncryptsOnePlaintext(t *testing.T) {
	ann, id := newWorld(t).device("ann"), parley.ConversationID{1}
	ciphertext := func(plaintext []byte, result error) (sealed []byte) {
		_, err := ann.enc.Layer().Upload(id, "", bytes.NewReader(plaintext), func(b []byte) (parley.MediaID, error) {
			sealed = b
			return parley.MediaID{1}, result
		})
		if !errors.Is(err, result) {
			t.Fatal(err)
		}
		return sealed
	}
	file := make([]byte, 2_000_000)
	failed := ciphertext(file, parley.Unavailable)
	if changed := ciphertext(append(bytes.Clone(file[1:]), 1), parley.Unavailable); bytes.Equal(changed[:32], failed[:32]) {
		t.Error("a changed file has the key of the unfinished upload")
	}
	if !bytes.Equal(ciphertext(file, nil), failed) {
		t.Error("the second attempt has another ciphertext")
	}
	if bytes.Equal(ciphertext(file, nil), failed) {
		t.Error("the key of a finished upload is used again")
	}
}

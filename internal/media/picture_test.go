package media

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func profilePicture(b []byte, kind string) *File {
	f := fileOf(b, kind)
	f.Tenant, f.Conversation = 7, parley.ConversationID{}
	return f
}

// putFile uploads b as the file f.
func (h *house) putFile(f *File, b []byte) parley.MediaID {
	h.t.Helper()
	ticket, err := h.Upload(f)
	if err != nil {
		h.t.Fatal(err)
	}
	if a, text := h.do("PUT", ticket.URL, bytes.NewReader(b)); a.StatusCode != http.StatusCreated {
		h.t.Fatalf("PUT: %s %s", a.Status, text)
	}
	return ticket.Media
}

func TestProfilePictureLifecycle(t *testing.T) {
	h, b := start(t, Options{}), picture(10)
	file, claim := profilePicture(b, "image/png"), Claim{Tenant: 7, By: ann}
	id := h.putFile(file, b)
	for _, other := range []Claim{{Tenant: 8, By: ann}, {Tenant: 7, By: bob}, {Tenant: 7, By: ann, Conversation: room}} {
		if err := h.Claim(id, other); !errors.Is(err, parley.NoMedia) {
			t.Errorf("claim %+v: %v", other, err)
		}
	}
	for range ClaimsMax + 1 {
		if err := h.Claim(id, claim); err != nil {
			t.Fatal(err)
		}
	}
	h = open(t, h.fs, h.time, Options{})
	if r, err := h.Find(id); err != nil || r.File != *file || len(r.Claims) != 1 || r.Claims[0] != claim {
		t.Fatalf("after a restart: %+v, %v", r, err)
	}
	h.time.sleep(72 * time.Hour)
	if err := h.Sweep(t.Context(), func(context.Context, *Record) (bool, error) { return true, nil }); err != nil || !h.there(id) {
		t.Fatalf("the current picture was swept: %v", err)
	}
	if err := h.Release(t.Context(), id, noneShown); err != nil || h.there(id) {
		t.Errorf("the replaced picture was not deleted: %v", err)
	}
}

func TestProfilePictureLimits(t *testing.T) {
	h := start(t, Options{})
	for _, c := range []struct {
		kind string
		size int64
		want error
		says string
	}{
		{"image/jpg", 2 << 20, nil, ""},
		{"image/png", 2<<20 + 1, parley.TooLarge, "profile picture is 2097153 bytes, the limit is 2097152"},
		{"image/svg+xml", 10, parley.BadRequest, "image/svg+xml"},
		{"video/mp4", 10, parley.BadRequest, "image/jpeg"},
		{"application/octet-stream", 10, parley.BadRequest, "profile picture"},
	} {
		f := profilePicture(nil, c.kind)
		f.Size = c.size
		if _, err := h.Upload(f); !errors.Is(err, c.want) || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%d bytes of %s: %v, want %v with %q", c.size, c.kind, err, c.want, c.says)
		}
	}
}

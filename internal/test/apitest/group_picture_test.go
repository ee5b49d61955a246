package apitest

import (
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func TestGroupPicture(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	for _, c := range []conversation{ann.group(bob), ann.channel(bob)} {
		reference := func(id string) string { return "media:" + string(c) + "/" + id }
		first := ann.upload(c.path("media"), "first")
		bob.call("GET "+c.path("media", first), nil).fails("no_media")
		ann.must("PATCH "+c.path(), object{"picture": reference(first)})
		equal(t, "content", string(fetch(t, "GET", bob.downloadURL(c.path("media", first)), nil).body), png+"first")
		cem.call("GET "+c.path("media", first), nil).fails("not_member")
		cem.call("GET /pictures/"+first, nil).fails("no_media")

		ann.must("DELETE "+c.path("members/bob"), nil)
		second := ann.upload(c.path("media"), "second")
		ann.connect(wire.Binary).must(&wire.Request{Describe: &wire.Describe{Conversation: c.bytes(), Picture: new(reference(second))}})
		ann.call("GET "+c.path("media", first), nil).fails("no_media")
		if r := bob.call("GET "+c.path("media", second), nil); r.status < 400 {
			t.Errorf("a former member got the new picture: %v", r)
		}
		ann.must("POST "+c.path("members"), object{"users": names(cem)})
		cem.downloadURL(c.path("media", second))

		large := ann.upload(c.path("media"), strings.Repeat("x", 2<<20))
		ann.call("PATCH "+c.path(), object{"picture": reference(large)}).fails("too_large")
	}
}

func TestGroupPictureRevealsNoAttachment(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	ann, bob, _ := newBackend(t, sharedServer(t)).trio()
	c := ann.group()
	earlier := ann.attach(c, secret)
	ann.must("POST "+c.path("members"), object{"users": names(bob)})
	ann.must("PUT "+c.path("members/bob/role"), object{"role": "admin"})
	bob.must("PATCH "+c.path(), object{"picture": "media:" + string(c) + "/" + earlier})
	bob.call("GET "+c.path("media", earlier), nil).fails("no_media")
}

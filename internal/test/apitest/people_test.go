package apitest

import (
	"net/url"
	"testing"

	"github.com/parleychat/parley/wire"
)

func TestUserSearchIsOffByDefault(t *testing.T) {
	t.Parallel()
	ann := newBackend(t, sharedServer(t)).user("ann")
	ann.call("GET /users?q=ann", nil).fails("unsupported")
	ann.connect(wire.Binary).fails(&wire.Request{SearchUsers: &wire.SearchUsers{Query: "ann"}}, "unsupported")
}

func TestUserSearch(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t, devFlags...))
	newBackend(t, b.server).must("POST /admin/users", object{"users": list{object{"user": "stranger", "name": "Cem"}}})
	b.must("POST /admin/users", object{"users": list{
		object{"user": "u55", "name": "Cem"}, object{"user": "u56", "name": "Ayşe Cemal"},
		object{"user": "u57", "name": "Necem"}, object{"user": "u58", "name": "สมชาย"},
		object{"user": "u59", "name": "Łukasz Søren O’Brien"},
	}})
	ann := b.user("ann")
	s := ann.connect(wire.JSON)
	expect := func(query string, want ...string) {
		t.Helper()
		equal(t, "REST search for "+query, ann.get("/users?q="+url.QueryEscape(query)).get("profiles.user"), want)
		var got []string
		for _, p := range s.must(&wire.Request{SearchUsers: &wire.SearchUsers{Query: query}}).Profiles.Profiles {
			got = append(got, p.User)
		}
		equal(t, "socket search for "+query, got, want)
	}
	expect("CEM", "u55", "u56", "u57")
	expect("ayse", "u56")
	expect("ชาย", "u58")
	for _, query := range []string{"lukasz", "soren", "o'brien", "obrien", "ŁUKASZ"} {
		expect(query, "u59")
	}
	expect(".*")
	expect("'")
	b.user("u56").must("PATCH /profile", object{"name": "Ayşe"})
	expect("cem", "u55", "u57")
	b.user("u57").must("PUT /blocks/ann", nil)
	expect("cem", "u55")
	b.erase(b.user("u55"), false)
	expect("cem")
}

func TestProfilePicture(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, _ := b.trio()
	set := func(content string) string {
		id := ann.upload("/me/picture", content)
		bob.call("GET /pictures/"+id, nil).fails("no_media")
		ann.must("PATCH /profile", object{"picture": "media:" + id})
		return id
	}
	first := set("first")
	equal(t, "reference", bob.get("/profiles?user=ann").get("profiles.0.picture"), "media:"+first)
	ticket := bob.connect(wire.Binary).must(&wire.Request{Download: &wire.Download{Media: idBytes(first)}}).Ticket
	equal(t, "content", string(fetch(t, "GET", b.server.URL()+ticket.Url, nil).ok().body), png+"first")
	newBackend(t, b.server).user("ann").call("GET /pictures/"+first, nil).fails("no_media")

	second := set("second")
	bob.call("GET /pictures/"+first, nil).fails("no_media")
	latest := bob.downloadURL("/pictures/" + second)

	// Naming an attachment as a picture must not publish it.
	attachment := ann.attach(ann.group(), secret)
	bob.call("PATCH /profile", object{"picture": "media:" + attachment})
	bob.call("GET /pictures/"+attachment, nil).fails("no_media")

	file := describeFile("<svg/>")
	file["type"] = "image/svg+xml"
	ann.call("POST /me/picture", file).fails("bad_request", "picture")
	file["type"], file["size"] = "image/png", 2<<20+1
	ann.call("POST /me/picture", file).fails("too_large")

	b.erase(ann, false)
	expectGone(t, b.server.URL()+ticket.Url, latest)
}

package apitest

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func putUserFile(name, content string) *wire.Request {
	sum := sha256.Sum256([]byte(content))
	return &wire.Request{PutUserFile: &wire.PutUserFile{Name: name, Size: uint64(len(content)), Sha256: sum[:]}}
}

func getUserFile(name string) *wire.Request {
	return &wire.Request{GetUserFile: &wire.GetUserFile{Name: name}}
}

// storeFile uploads a user file, and returns the ID of its attachment record.
func (u user) storeFile(s *socket, name, content string) []byte {
	u.t.Helper()
	ticket := s.must(putUserFile(name, content)).Ticket
	fetch(u.t, "PUT", u.server.URL()+ticket.Url, []byte(content), "Content-Type", "application/octet-stream").ok()
	return ticket.Media
}

// files returns all files of a session's user as name=content, and then the bytes in use and the quota.
func (u user) files(s *socket) (files []string) {
	u.t.Helper()
	page := s.must(&wire.Request{ListUserFiles: &wire.ListUserFiles{}}).UserFiles
	for _, f := range page.Files {
		body := fetch(u.t, "GET", u.server.URL()+s.must(getUserFile(f.Name)).Ticket.Url, nil).ok().body
		equal(u.t, "size and digest", list{f.Size, f.Sha256}, list{len(body), putUserFile("", string(body)).PutUserFile.Sha256})
		files = append(files, fmt.Sprintf("%s=%s", f.Name, body))
	}
	return append(files, fmt.Sprint(page.Used, " of ", page.Quota))
}

func TestUserFilesAreDurablePrivateAndErased(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	b := newBackend(t, ownServer(t, "--media-user-storage", "1KiB"))
	ann, bob, _ := b.trio()
	s := ann.connect(wire.Binary)
	ann.storeFile(s, "backup/index", "old")
	id := ann.storeFile(s, "backup/index", secret)
	ann.storeFile(s, "link/a/index", "brief")
	s.must(&wire.Request{DeleteUserFiles: &wire.DeleteUserFiles{Name: "link/"}})
	s.fails(putUserFile("large", string(make([]byte, 1020))), "over_quota", "1024")
	s.fails(putUserFile("../key", "x"), "bad_request", "../key")
	b.server.crash(t)

	s, other := ann.connect(wire.JSON), bob.connect(wire.Binary)
	equal(t, "ann's files", ann.files(s), list{"backup/index=" + secret, "6 of 1024"})
	equal(t, "bob's files", bob.files(other), list{"0 of 1024"})
	other.fails(getUserFile("backup/index"), "no_media")
	other.must(&wire.Request{DeleteUserFiles: &wire.DeleteUserFiles{Name: "backup/"}})
	c := ann.direct(bob)
	ann.must("PATCH /profile", object{"picture": "media:" + parley.MediaID(id).String()})
	for _, conversation := range [][]byte{nil, c.bytes()} {
		other.fails(&wire.Request{Download: &wire.Download{Conversation: conversation, Media: id}}, "no_media")
	}
	ann.must("PATCH /profile", object{"picture": ""})

	url := b.server.URL() + s.must(getUserFile("backup/index")).Ticket.Url
	fetch(t, "GET", url, nil).ok()
	b.erase(ann, false)
	expectGone(t, url)
}

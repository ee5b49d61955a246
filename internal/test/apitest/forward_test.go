package apitest

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/wire"
)

func (u user) forward(to, from conversation, media string) *response {
	u.t.Helper()
	return u.call("POST "+to.path("media/forward"), object{"source": from, "media": media})
}

// showsCopy sends a forwarded file, and returns the message's sequence and a ticket with the content.
func (u user) showsCopy(c conversation, media, content string) (uint64, string) {
	u.t.Helper()
	message := object{"kind": "image", "data": []byte("{}"), "media": list{media}, "forwarded": true}
	seq := u.must("POST "+c.path("messages"), message).number("seq")
	ticket := u.downloadURL(c.path("media", media))
	equal(u.t, "the copy", string(fetch(u.t, "GET", ticket, nil).body), png+content)
	return seq, ticket
}

func TestForwardedFilesAreIndependent(t *testing.T) {
	t.Parallel()
	b := newBackend(t, sharedServer(t))
	ann, bob, cem := b.trio()
	from, first, second := ann.group(bob), bob.group(cem), bob.group(cem)
	file := ann.attach(from, "lake")
	original := bob.downloadURL(from.path("media", file))

	seq, deleted := bob.showsCopy(first, bob.forward(first, from, file).ok().text("media"), "lake")
	ticket := bob.connect(wire.Binary).must(&wire.Request{ForwardFile: &wire.ForwardFile{
		Conversation: second.bytes(), Source: from.bytes(), Media: idBytes(file),
	}}).Ticket
	equal(t, "the ticket's URL", ticket.Url, "")
	copied := parley.MediaID(ticket.Media).String()
	_, erased := bob.showsCopy(second, copied, "lake")

	bob.must("DELETE "+first.path("messages", seq)+"?everyone=true", nil)
	cem.call("GET "+first.path("media", copied), nil).fails("no_media")
	fetch(t, "GET", original, nil).ok()
	b.erase(ann, true)
	expectGone(t, original)
	cem.downloadURL(second.path("media", copied))
	b.erase(bob, true)
	expectGone(t, deleted, erased)
}

func TestOnlyReadableFilesAreForwarded(t *testing.T) {
	t.Parallel()
	strict.Test(t)
	ann, bob, cem := newBackend(t, sharedServer(t)).trio()
	from, own, channel := ann.group(bob), cem.group(), ann.channel(bob)
	file := ann.attach(from, "lake")
	cem.forward(own, from, file).fails("not_member")
	cem.forward(own, own, file).fails("no_media")
	ann.must("POST "+from.path("members"), object{"users": names(cem)})
	cem.forward(own, from, file).fails("no_media") // from before they joined
	bob.forward(own, from, file).fails("not_member")
	bob.forward(channel, from, file).fails("not_allowed")
	ann.forward(channel, from, ann.upload(from.path("media"), "not sent")).fails("no_media")
	ann.connect(wire.Binary).fails(&wire.Request{ForwardFile: &wire.ForwardFile{
		Conversation: channel.bytes(), Source: make([]byte, 16), Media: idBytes(file),
	}}, "not_member")
}

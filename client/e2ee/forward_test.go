package e2ee

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
)

func TestForward(t *testing.T) {
	const metadata = `{"files":[{"kind":"image","type":"image/png"}]}`
	w := newWorld(t)
	ann, bob, cem := w.device("ann"), w.device("bob"), w.device("cem")
	for _, c := range []struct{ source, target bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
		from, to := ann.newGroup(c.source, "bob"), bob.newGroup(c.target, "cem")
		photo := fmt.Sprintf("\x89PNG\r\n\x1a\nthe lake %v", c)
		media, err := ann.Upload(w.ctx, from, "image/png", strings.NewReader(photo))
		check(t, err)
		extras := client.Extras{Media: []parley.MediaID{media}, ReplyTo: ann.say(from, "first"), Mentions: []string{"bob"}, Metadata: `{"a":1}`}
		draft, err := ann.SendWith(from, parley.KindImage, []byte(metadata), extras)
		check(t, err)
		seq := ann.sent(draft)

		bob.awaitMessage(from, seq)
		draft, err = bob.Forward(w.ctx, from, seq, to)
		check(t, err)
		m := cem.awaitMessage(to, bob.sent(draft))
		if !m.Forwarded || m.Kind != parley.KindImage || m.Text() != metadata || m.ReplyTo != 0 || len(m.Mentions) > 0 || m.Metadata != "" {
			t.Errorf("%+v: the copy is %+v", c, m)
		}
		if sent := bob.line.carried(photo); sent != (c.source && !c.target) {
			t.Errorf("%+v: the plaintext of the file was uploaded: %v", c, sent)
		}
		check(t, ann.Delete(w.ctx, from, seq))
		file, err := cem.Download(w.ctx, m, m.Media[0])
		check(t, err)
		content, err := io.ReadAll(file)
		if check(t, errors.Join(err, file.Close())); string(content) != photo {
			t.Errorf("%+v: the copy has %q", c, content)
		}

		for seq, want := range map[parley.Seq]error{0: client.ErrUnknown, 1: parley.BadRequest, seq + 1: client.ErrUnknown} {
			if _, err := bob.Forward(w.ctx, from, seq, to); !errors.Is(err, want) {
				t.Errorf("%+v: forwarding message %d: %v, want %v", c, seq, err, want)
			}
		}
	}
}

func TestOpenReplyIsNeitherFoundNorForwarded(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.plainDevice("ann"), w.plainDevice("bob")
	id := ann.newGroup(false, "bob")
	reply, err := ann.StreamReply(w.ctx, id, client.Extras{})
	check(t, err)
	_, err = io.WriteString(reply, "half")
	check(t, err)
	bob.awaitMessage(id, reply.Seq())
	_, err = bob.Watch(w.ctx, id)
	check(t, err)
	eventually(t, func() string {
		return unless(bob.awaitMessage(id, reply.Seq()).Text() == "half", "the reply does not grow")
	})
	bob.finds("half", client.SearchOptions{DeviceOnly: true})
	if _, err := bob.Forward(w.ctx, id, reply.Seq(), id); !errors.Is(err, parley.BadRequest) {
		t.Errorf("Forward: %v", err)
	}
	check(t, reply.Finish(w.ctx))
	bob.finds("half", client.SearchOptions{DeviceOnly: true}, "half")
	_, err = bob.Forward(w.ctx, id, reply.Seq(), id)
	check(t, err)
}

func (d *device) awaitMessage(id parley.ConversationID, seq parley.Seq) client.Message {
	d.t.Helper()
	defer strict.Check(d.t)
	var messages []client.Message
	eventually(d.t, func() string {
		var err error
		messages, err = d.History(d.w.ctx, id, parley.SeqRange{From: seq, To: seq})
		return unless(len(messages) == 1, "%s lacks message %d: %v", d.user, seq, err)
	})
	return messages[0]
}

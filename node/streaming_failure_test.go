package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func TestReplyOfADeadWriterFailsUntilItIsEdited(t *testing.T) {
	t.Parallel()
	n := start(t, t.TempDir(), func(c *Config) { c.Cluster.StreamTimeout = 200 * time.Millisecond })
	bot, ann := connect(t, n, "bot", wire.JSON), connect(t, n, "ann", wire.JSON)
	room, number := bot.groupOf("ann"), uint32(0)
	var r streamed
	testenv.Eventually(t, "an append before the timeout", func() bool {
		number++
		r = bot.startReply(room, number)
		return bot.ask(r.add(0, "half")).Error == nil
	})
	ann.wantEnded(r, "half")
	missed := ann.gets(&wire.Request{Amendments: &wire.GetAmendments{Conversation: room, From: r.seq, To: r.seq}}, parley.OK)
	if m := ann.stored(r); !m.Failed || !missed.Amendments.Amendments[0].Body.Failed {
		t.Errorf("the reply is %v with %v, want both failed", m, missed)
	}
	bot.gets(r.edit("half"), parley.OK)
	if m := ann.stored(r); m.Failed {
		t.Errorf("after an edit the reply is %v", m)
	}
	wantSound(t, n)
}

func TestGoSDKFailsRetriesAndForwardsAMarkdownReply(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*late)
	defer cancel()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n := start(t, t.TempDir(), nil)
	ann, bot := openApp(t, n, "ann"), openApp(t, n, "bot")
	room, err := ann.CreateDirect(ctx, "bot")
	check(nil, err)
	await := func(c *client.Client, seq parley.Seq, is func(client.Message) bool) {
		t.Helper()
		testenv.Eventually(t, strict.Marker+"the message", func() bool {
			held, _, _ := c.Messages(room.ID, parley.SeqRange{From: seq, To: seq})
			return len(held) == 1 && is(held[0])
		})
	}
	question := func(m client.Message) bool { return m.Text() == "Why?" && m.Metadata == `{"page":1}` }
	check(ann.SendWith(room.ID, parley.KindText, []byte("Why?"), client.Extras{Metadata: `{"page":1}`}))
	await(bot, 1, question)
	w, err := bot.StreamReply(ctx, room.ID, client.Extras{Markdown: true})
	check(nil, err)
	await(ann, 2, func(m client.Message) bool { return m.Streaming && m.Markdown })
	check(w.Write([]byte("# Half")))
	check(nil, w.Fail(ctx))
	check(nil, w.Finish(ctx))
	for _, c := range []*client.Client{ann, bot} {
		await(c, 2, func(m client.Message) bool { return m.Failed && m.Markdown && m.Text() == "# Half" })
	}
	if _, err := bot.RetryReply(ctx, room.ID, 2); !errors.Is(err, parley.NotAllowed) {
		t.Errorf("a retry by another user gives %v", err)
	}
	check(ann.RetryReply(ctx, room.ID, 2))
	await(bot, 3, question)
	check(ann.Forward(ctx, room.ID, 2, room.ID))
	await(bot, 4, func(m client.Message) bool { return m.Forwarded && m.Markdown })
}

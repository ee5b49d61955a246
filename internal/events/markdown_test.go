package events

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestEventOfAFailedMarkdownReply(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	bot := s.user(0, "bot")
	g := must(s.CreateGroup(t.Context(), bot, "G", nil))
	d := parley.Draft{Conversation: g, Stream: 1, Number: 1, Kind: parley.KindText, Extras: parley.Extras{Streaming: true, Markdown: true}}
	seq := must(s.Send(t.Context(), bot, d)).Seq
	s.check(chat.Streamed{Service: s.Service}.End(t.Context(), bot, g, seq, chat.Ending{Text: []byte("# Half"), Failed: true}))
	got, _ := s.feed(Query{Filter: FilterOf(chat.MessageCreated)})
	if len(got) != 1 || got[0].Data["text"] != "# Half" || got[0].Data["markdown"] != true || got[0].Data["failed"] != true {
		t.Errorf("got %v, want one failed Markdown message", got)
	}
}

func TestEditEventRepeatsMarkdownAndThread(t *testing.T) {
	s := openStore(t, vfs.NewMem(), "data", true, Options{})
	ann, bot := s.user(0, "ann"), s.user(0, "bot")
	g := must(s.CreateGroup(t.Context(), ann, "G", []parley.UserID{bot.User}))
	d := parley.Draft{Conversation: g, Stream: 1, Number: 1, Kind: parley.KindText, Body: []byte("first")}
	d.Markdown, d.Thread, d.ThreadOnly = true, s.send(ann, g, "root"), true
	_, cursor := s.feed(Query{})
	s.check(s.Edit(t.Context(), bot, g, must(s.Send(t.Context(), bot, d)).Seq, []byte("second")))
	got, _ := s.feed(Query{Cursor: cursor})
	wantShown(t, got,
		"message.created {actor:@bot,kind:text,markdown:true,seq:3,text:first,thread:2,thread_only:true}",
		"message.edited {actor:@bot,kind:text,markdown:true,seq:3,text:second,thread:2,thread_only:true}")
}

package notify

import (
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestFailedReplyNotifiesNobody(t *testing.T) {
	w := open(t, Options{})
	bot, ann := w.login("bot"), w.user("ann")
	c := w.direct(bot, ann)
	reply := func(text string) {
		seq := w.send(bot, c, parley.KindText, "", parley.Extras{Streaming: true})
		w.check(chat.Streamed{Service: w.Service}.Finish(t.Context(), bot.Identity, c, seq, []byte(text)))
	}
	reply("")
	w.quiet()
	w.want("ann <- badge 1")

	reply("an answer")
	reply("")
	w.settle()
	w.want("ann <- bot | an answer")
}

func TestFailedReplyWithTextNotifiesNobody(t *testing.T) {
	w := open(t, Options{})
	bot, ann := w.login("bot"), w.user("ann")
	c := w.direct(bot, ann)
	seq := w.send(bot, c, parley.KindText, "", parley.Extras{Streaming: true})
	w.check(chat.Streamed{Service: w.Service}.End(t.Context(), bot.Identity, c, seq, chat.Ending{Text: []byte("half an"), Failed: true}))
	w.quiet()
	w.want("ann <- badge 1")
}

package chat

import (
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley"
)

func TestReactionIsAnEmojiOrAShortCode(t *testing.T) {
	w := open(t, Options{})
	u := w.users(2)
	c := w.direct(u[0], u[1])
	seq := w.say(u[0], c, "hello").Seq
	react := func(emoji string) error { return w.React(t.Context(), u[1].Identity, c, seq, emoji) }
	for _, emoji := range []string{"👍🏽", "❤", "ℹ\ufe0f", "#\ufe0f\u20e3", "🇹🇭", "👩🏻‍❤️‍💋‍👨🏼", "\U0001FAFF", "好", "+1", ":party_parrot:", ""} {
		w.check(react(emoji))
	}
	texts := []string{
		"free chips at casino.example", "casino.example", "👍 casino", "🇨🇦🇸🇮🇳🇴", "ⓒⓐⓢⓘⓝⓞ", "к\u200dа\u200dз", "a\n", "\u202e", " ",
		strings.Repeat("a", 41), "🔒" + strings.Repeat("0", 32),
	}
	for _, text := range texts {
		want(t, react(text), parley.BadRequest)
	}
	w.opts.FreeTextReactions = true
	w.restart()
	w.check(react(texts[0]))
	w.opts.FreeTextReactions = false
	w.restart()
	w.check(react(texts[0])) // a repeat
	want(t, w.React(t.Context(), u[0].Identity, c, seq, texts[0]), parley.BadRequest)
}

func TestReportsHaveARateLimit(t *testing.T) {
	for rate, stored := range map[int]int{0: DefaultReportRate, 2: 2, -1: 40} {
		w := open(t, Options{ReportRate: rate})
		u := w.users(2)
		c := w.direct(u[0], u[1])
		seqs := []parley.Seq{w.say(u[0], c, "hello").Seq}
		want(t, w.Report(t.Context(), u[1].Identity, c, []parley.Seq{9}, "uses none of the limit"), parley.BadRequest)
		for i := range 40 {
			if err := w.Report(t.Context(), u[1].Identity, c, seqs, "spam"); i < stored {
				w.check(err)
			} else {
				want(t, err, parley.Overloaded)
			}
		}
		if list, err := w.Reports(t.Context(), 0, 1, 100); err != nil || len(list) != stored {
			t.Errorf("rate %d: %d reports are stored, want %d (%v)", rate, len(list), stored, err)
		}
		w.check(w.Report(t.Context(), u[0].Identity, c, seqs, "another user"))
		w.clock.pass(time.Hour)
		w.check(w.Report(t.Context(), u[1].Identity, c, seqs, "later"))
	}
}

package notify

import (
	"bytes"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
)

func TestNotificationsHaveNoMarkers(t *testing.T) {
	w := open(t, Options{})
	bot, ann := w.login("bot"), w.user("ann")
	c := w.direct(bot, ann)
	w.send(bot, c, parley.KindText, "\u202e*Lunch* at _noon_", parley.Extras{})
	w.settle()
	w.want("ann <- bot | Lunch at noon")

	w.send(bot, c, parley.KindText, "## Menu\n**Soup** at [Luigi](https://example.com)", parley.Extras{Markdown: true})
	w.settle()
	w.want("ann <- bot | Menu Soup at Luigi")
}

func TestPreviewIsParsedOnlyWhenShown(t *testing.T) {
	body := bytes.Repeat([]byte("**a** "), 1000)
	if allocs := testing.AllocsPerRun(5, func() { lazyPreview(parley.KindText, body, true) }); allocs > 50 {
		t.Errorf("%v allocations for a preview that is not shown", allocs)
	}
}

func TestBlankNameIsNoName(t *testing.T) {
	w := open(t, Options{})
	bob, ann := w.login("bob"), w.user("ann")
	c := w.direct(bob, ann)
	for _, name := range []string{" ", "\u200b", "\u3164", "\u2800"} {
		profile, err := w.Service.SetProfile(t.Context(), bob.Identity, chat.ProfileChange{Name: &name})
		if err != nil || profile.Name != "" {
			t.Errorf("the name %+q becomes %+q, %v", name, profile.Name, err)
		}
		if title, _ := titleAndBody(c, name, "bob", "hello"); title != "bob" {
			t.Errorf("the title %+q becomes %+q", name, title)
		}
		w.send(bob, c, parley.KindText, "hello", parley.Extras{})
		w.settle()
		w.want("ann <- bob | hello")
	}
}

package apitest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/wire"
)

func settingFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	check(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func TestBlockedWords(t *testing.T) {
	t.Parallel()
	words := settingFile(t, "\ufeffcasino\r\n\r\n")
	b := newBackend(t, ownServer(t, "--blocked-words", words, "--hook-all-text"))
	ann, bob, _ := b.trio()
	c := ann.group(bob)
	send, edit := "POST "+c.path("messages"), "PATCH "+c.path("messages", ann.say(c, "casinos"))
	card := object{"type": "shop.offer", "lines": list{object{"title": "A CASINO"}}}
	s := ann.connect(wire.Binary)
	s.fails(s.draft(c, "Casino!"), "rejected", "not allowed")
	s.must(s.draft(c, "hello"))
	ann.call(send, object{"text": "offer", "card": card}).fails("rejected")
	ann.call(send, object{"kind": "image", "data": []byte(`{"caption":"casino"}`)}).fails("rejected")
	ann.call(edit, object{"text": "casino"}).fails("rejected")
	ann.call(edit, object{"card": card}).fails("rejected")
	ann.call("PATCH /profile", object{"name": "casino"}).fails("rejected")
	ann.must(send, object{"text": "offer", "card": object{"type": "shop.offer", "casino": false}})
	b.must("POST "+c.admin("send"), object{"from": "ann", "text": "casino"})

	check(t, os.WriteFile(words, []byte("poker"), 0o600))
	testenv.Eventually(t, "the new list", func() bool { return bob.call(send, object{"text": "casino"}).code() == "" })
	ann.call(send, object{"text": "poker"}).fails("rejected")

	b.server.restart(t, "--blocked-words", words, "--blocked-words-action", "report")
	s = ann.connect(wire.Binary)
	first := s.draft(c, "poker 1")
	for range 2 { // a repeat is not reported again
		s.must(first)
		ann.must(send, object{"text": "poker 2"}, "Idempotency-Key", "key")
		ann.must(edit, object{"text": "poker 3"})
		ann.say(c, "hello")
	}
	reports := b.get("/admin/reports")
	equal(t, "reported texts", reports.get("reports.copies.text"), "[[poker 1] [poker 2] [poker 3]]")
	equal(t, "reporter and reason", list{reports.get("reports.0.by"), reports.get("reports.0.reason")}, list{"", "Contains a blocked word"})
	b.erase(ann, true)
	equal(t, "copies after an erasure", b.get("/admin/reports").get("reports.copies"), list{})
}

func TestMessageGoesWithoutItsBlockedPreview(t *testing.T) {
	t.Parallel()
	b := newBackend(t, ownServer(t, "--blocked-words", settingFile(t, "casino")))
	ann, bob, _ := b.trio()
	c, s := ann.group(bob), ann.connect(wire.Binary)
	const link = "https://news.example/"
	preview := func(title string) object { return object{"type": "link", "url": link, "title": title} }
	send, draft := "POST "+c.path("messages"), s.draft(c, link)
	draft.Send.Card = `{"type":"link","url":"` + link + `","title":"News","description":"A casino closes"}`
	sendBoth := func() {
		s.must(draft)
		ann.must(send, object{"text": link, "card": preview("Casino")}, "Idempotency-Key", "key")
	}
	sendBoth()
	sendBoth()
	ann.must(send, object{"text": link, "card": preview("Clean")})
	ann.must("PATCH "+c.path("messages", ann.say(c, "see")), object{"text": link, "card": preview("Casino")})
	ann.call(send, object{"text": "casino " + link, "card": preview("Casino")}).fails("rejected")

	b.server.restart(t, "--blocked-words", "")
	s = ann.connect(wire.Binary)
	sendBoth()
	history := bob.get(c.path("messages"))
	equal(t, "texts", history.get("messages.text"), list{link, link, link, link})
	equal(t, "previews", history.get("messages.card.title"), list{"Clean"})
}

func TestHookAndSearchSeeRevisions(t *testing.T) {
	t.Parallel()
	type hookCall struct {
		ID   string
		Data object
	}
	calls := make(chan hookCall, 16)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call hookCall
		err := json.NewDecoder(r.Body).Decode(&call)
		calls <- call
		_ = json.NewEncoder(w).Encode(object{"allow": err == nil})
	}))
	defer endpoint.Close()
	b := newBackend(t, ownServer(t, "--hook-url", endpoint.URL, "--hook-timeout", "10s", "--blocked-words", settingFile(t, "casino"),
		"--hook-secret-file", settingFile(t, "whsec_"+strings.Repeat("c2VjcmV0", 5))))
	ann := b.user("ann")
	c := b.must("POST /admin/conversations", object{"kind": "group", "external_id": "order", "members": names(ann)}).conversation()
	ids := map[string]bool{}
	saw := func(text string, card any) {
		t.Helper()
		if len(calls) != 1 {
			t.Fatalf("the hook has %d calls for %q", len(calls), text)
		}
		call := <-calls
		equal(t, "the hook's request", list{call.Data["text"], call.Data["card"], call.Data["external_id"]}, list{text, card, "order"})
		equal(t, "its ID was used before", ids[call.ID], false)
		ids[call.ID] = true
	}
	ann.call("POST "+c.path("messages"), object{"text": "casino"}).fails("rejected")
	place := object{"type": "location", "latitude": 1, "longitude": 2, "name": "Depot", "address": "Main Street"}
	seq := ann.must("POST "+c.path("messages"), object{"text": "before", "card": place}).text("seq")
	saw("before\nMain Street\nDepot", place)
	edit := "PATCH " + c.path("messages", seq)
	ann.must(edit, object{"text": "after"})
	saw("after\nMain Street\nDepot", place)
	for _, state := range []string{"open", "sold"} {
		card := object{"type": "shop.offer", "name": state}
		ann.must(edit, object{"card": card})
		saw("after", card)
	}
	for query, want := range map[string]list{"before": {}, "sold": {}, "after": {c}} {
		equal(t, "search for "+query, ann.get("/search/messages?q="+query).get("messages.conversation"), want)
	}
	ann.must(edit, object{"card": object{}})
	saw("after", nil)
}

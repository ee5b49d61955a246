package e2ee

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/client"
)

func (d *device) newGroup(encrypted bool, members ...string) parley.ConversationID {
	d.t.Helper()
	v, err := d.Create(d.w.ctx, client.NewConversation{Title: "cafe", Members: members, Encrypted: encrypted})
	check(d.t, err)
	return v.ID
}

func (d *device) search(query string, o client.SearchOptions) client.SearchResult {
	d.t.Helper()
	r, err := d.Search(d.w.ctx, query, o)
	check(d.t, err)
	return r
}

// finds waits until all pages of a search have these texts.
func (d *device) finds(query string, o client.SearchOptions, want ...string) {
	d.t.Helper()
	eventually(d.t, func() string {
		var got []string
		for page, more := o, true; more; more = page.Cursor != nil {
			r := d.search(query, page)
			for _, hit := range r.Hits {
				got = append(got, hit.Text)
			}
			page.Cursor = r.Cursor
			if o.Limit > 0 && len(r.Hits) > o.Limit {
				d.t.Errorf("%d hits with a limit of %d", len(r.Hits), o.Limit)
			}
		}
		return unless(slices.Equal(got, want), "%s finds %q for %q, want %q", d.user, got, query, want)
	})
}

// fill sends so many messages that one page does not reach those before them.
func (d *device) fill(id parley.ConversationID, n int) {
	d.t.Helper()
	for i := range n - 1 {
		d.queue(id, fmt.Sprint("filler ", i))
	}
	d.say(id, "filler")
}

// forgetStore restarts the device with its keys and an empty store, which it fills with one page.
func (d *device) forgetStore(id parley.ConversationID) {
	d.t.Helper()
	d.stop()
	d.store = client.NewMemoryStore()
	d.online(func(o *client.Options) { o.CatchUpMax = 1 })
	eventually(d.t, func() string {
		_, err := d.Conversation(id)
		return unless(err == nil, "%v", err)
	})
}

func TestSearchFollowsFiltersAndChanges(t *testing.T) {
	w := newWorld(t)
	for _, where := range []string{"server", "device", "encrypted"} {
		ann, bob := w.device("ann-"+where), w.device("bob-"+where)
		id := ann.newGroup(where == "encrypted", bob.user)
		var seqs []parley.Seq
		for _, text := range []string{"😀 Café one", "cafe edited", "cafe deleted", "cafe hidden", "tea"} {
			seqs = append(seqs, ann.say(id, text))
		}
		bob.reads(id, "😀 Café one", "cafe edited", "cafe deleted", "cafe hidden", "tea")
		draft, err := bob.Send(id, parley.KindDocument, []byte(`{"caption":"menu","files":[{"name":"CAFE.pdf","thumbnail":"tea"}]}`))
		check(t, err)
		sentAt := bob.outcome(draft).At
		check(t, errors.Join(ann.EditText(w.ctx, id, seqs[1], "now juice"), ann.Delete(w.ctx, id, seqs[2]), bob.MarkRead(id, 0)))
		check(t, bob.Hide(w.ctx, id, parley.SeqRange{From: seqs[3], To: seqs[3]}))

		all := client.SearchOptions{Conversation: id, DeviceOnly: where == "device"}
		bob.finds("cAfE", all, "menu\nCAFE.pdf", "😀 Café one")
		bob.finds("jUiCe", all, "now juice")
		bob.finds("tEa", all, "tea")
		r := bob.search("one cAfE", all)
		if want := []client.TextRange{{Start: 5, End: 10}, {Start: 11, End: 14}}; len(r.Hits) != 1 || !slices.Equal(r.Hits[0].Ranges, want) ||
			r.Hits[0].Message.From != ann.user || r.Cursor != nil || !reflect.DeepEqual(r.Skipped, client.SearchSkipped{}) {
			t.Errorf("%s: %+v", where, r)
		}
		sender, kind, since, until := all, all, all, all
		sender.Sender, kind.Kind, since.Since, until.Until = ann.user, parley.KindDocument, sentAt, sentAt
		bob.finds("cAfE", sender, "😀 Café one")
		bob.finds("cAfE", kind, "menu\nCAFE.pdf")
		bob.finds("cAfE", since, "menu\nCAFE.pdf")
		bob.finds("cAfE", until, "😀 Café one")
		if sent := bob.line.carried("cAfE"); sent != (where == "server") {
			t.Errorf("%s: the query was sent: %v", where, sent)
		}
	}
}

func TestSearchMergesPagesAndWorksOffline(t *testing.T) {
	w := newWorld(t)
	ann := w.device("ann")
	plain, secret := ann.newGroup(false), ann.newGroup(true)
	var want []string
	for i, id := range []parley.ConversationID{secret, secret, plain, secret, secret, plain, secret} {
		want = slices.Insert(want, 0, fmt.Sprint("word ", i))
		ann.say(id, want[0])
	}
	ann.finds("word", client.SearchOptions{Limit: 2}, want...)
	ann.finds("word", client.SearchOptions{Limit: 2, DeviceOnly: true}, want...)
	rest := client.SearchOptions{Limit: 2, Cursor: ann.search("word", client.SearchOptions{Limit: 1}).Cursor}
	ann.finds("word", rest, want[1:]...)

	check(t, ann.line.listener.Close())
	ann.line.cut()
	eventually(t, func() string {
		return unless(ann.search("word", client.SearchOptions{}).Skipped.Offline, "the search is not offline")
	})
	ann.finds("word", client.SearchOptions{Limit: 2}, want...)
	ann.finds("word", rest, want[1:]...)
}

func TestSearchReadsTheKeyStore(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.direct("bob")
	ann.say(id, "rare one")
	edited, deleted := ann.say(id, "rare two"), ann.say(id, "rare three")
	ann.fill(id, 205)
	in := client.SearchOptions{Conversation: id}
	eventually(t, func() string { return unless(bob.stores("rare three"), "bob has not decrypted it") })
	bob.stop()
	check(t, errors.Join(ann.EditText(w.ctx, id, edited, "rare 2"), ann.Delete(w.ctx, id, deleted)))
	bob.forgetStore(id)
	bob.finds("rArE", in, "rare 2", "rare one")
	if v, _ := bob.Conversation(id); len(v.Held) > 0 && v.Held[0].From <= deleted {
		t.Errorf("the client's store holds %v, so the key store was not needed", v.Held)
	}
	if r := bob.search("rArE one", in); r.Hits[0].Message.From != "ann" || bob.line.carried("rArE") {
		t.Errorf("%+v; the query was sent: %v", r, bob.line.carried("rArE"))
	}

	ann.stop() // or they would resend
	bob.stop()
	for _, d := range []*device{w.device("bob"), w.plainDevice("bob")} {
		eventually(t, func() string {
			r := d.search("rare", client.SearchOptions{})
			return unless(len(r.Hits) == 0 && len(r.Skipped.Encrypted[id]) > 0 && r.Skipped.Encrypted[id][0].From == 2, "a new device gets %+v", r)
		})
	}
}

func TestSearchBeforeEncryption(t *testing.T) {
	w := newWorld(t)
	ann, bob := w.device("ann"), w.device("bob")
	id := ann.newGroup(false)
	ann.say(id, "word before")
	ann.fill(id, 450)
	check(t, errors.Join(ann.Describe(w.ctx, id, client.GroupChange{Encrypt: true}), ann.AddMembers(w.ctx, id, "bob")))
	ann.say(id, "word after")
	bob.forgetStore(id)
	bob.finds("wOrD", client.SearchOptions{Conversation: id}, "word after")
	ann.forgetStore(id)
	ann.finds("wOrD", client.SearchOptions{Conversation: id}, "word after", "word before")
	if first, later := ann.line.carried("wOrD"), bob.line.carried("wOrD"); !first || later {
		t.Errorf("the query was sent by the first member: %v, and by the later one: %v", first, later)
	}
}

func TestSearchRefusesBadInput(t *testing.T) {
	w := newWorld(t)
	ann := w.plainDevice("ann")
	for query, kind := range map[string]parley.Kind{"": 0, strings.Repeat("a", 1025): 0, "a": parley.KindSystem} {
		if _, err := ann.Search(w.ctx, query, client.SearchOptions{Kind: kind}); !errors.Is(err, parley.BadRequest) {
			t.Errorf("the query %.9q of kind %v: %v", query, kind, err)
		}
	}
	if _, err := ann.Search(w.ctx, "a", client.SearchOptions{Conversation: parley.ConversationID{1}}); !errors.Is(err, client.ErrUnknown) {
		t.Errorf("an unknown conversation: %v", err)
	}
}

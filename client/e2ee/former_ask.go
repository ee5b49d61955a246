package e2ee

import (
	"bytes"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// An author who has left a group reads none of its status notes, so this device asks them with a direct note.

// formerAuthor is a former member for whom the server may hold a request of this device.
type formerAuthor struct {
	User []byte
	Seq  uint64 // of one of their messages, which gives their name
}

// formerRequests is what a worker knows about those requests in one session. Each session sends them again, because the
// server may have dropped them.
type formerRequests struct {
	checked bool
	notedAt int64                   // state.NotedAt at that check; a status note follows every change of what is wanted
	members map[mls.UserHash]string // nil until they are fetched
	sent    map[mls.UserHash]digest
}

// membersChanged has the authors compared with the members again.
func (f *formerRequests) membersChanged() { f.checked, f.members = false, nil }

// formerDue reports whether askFormerAuthors has work.
func (w *worker) formerDue() bool {
	st := &w.state
	return w.s.notes.Load() && !w.id.IsDirect() && (st.Asking != nil || len(st.Former) > 0) &&
		(!w.former.checked || w.former.notedAt != st.NotedAt)
}

// askFormerAuthors sends each former member a request for their wanted messages, and withdraws those that are obsolete.
func (w *worker) askFormerAuthors() error {
	if !w.formerDue() {
		return nil
	}
	wants, err := w.wantedFromFormer()
	for _, author := range w.state.Former {
		if err == nil && wants[mls.UserHash(author.User)] == nil {
			err = w.withdrawRequest(author)
		}
	}
	for user, want := range wants {
		if err != nil || w.state.Asking == nil { // the next status note makes a recipient
			break
		}
		if failed := w.sendRequest(user, want); !permanent(failed) { // a refusal may concern this author alone
			err = failed
		}
	}
	if err != nil && !permanent(err) { // otherwise the user has left, or the server has no direct notes
		return err
	}
	w.former.checked, w.former.notedAt = true, w.state.NotedAt
	return nil
}

// wantedFromFormer returns the wanted messages of each author who is no member. It has none while this device is unlinked.
func (w *worker) wantedFromFormer() (wants map[mls.UserHash]spans, err error) {
	err = w.s.e.vault.update(w.id, func(t *txn) error {
		wants = make(map[mls.UserHash]spans)
		if account, err := t.mls.Account(); err != nil || !account.Listed {
			return err
		}
		for seq, x := range t.allWanted(everything) {
			want := wants[mls.UserHash(x.Sender)]
			want.push(seq, false)
			wants[mls.UserHash(x.Sender)] = want
		}
		return nil
	})
	delete(wants, w.s.hash)
	if err == nil && len(wants) > 0 && w.former.members == nil {
		w.former.members, _, err = w.fetchMembers()
	}
	for user := range w.former.members {
		delete(wants, user)
	}
	return wants, err
}

func (w *worker) sendRequest(user mls.UserHash, want spans) error {
	author := formerAuthor{User: user[:], Seq: want[len(want)-1].To}
	var data []byte
	err := w.update(func(c *change) error {
		c.state.Former = append(withoutAuthor(c.state.Former, author), author)
		handovers, err := c.mls.Handovers(w.s.now())
		if err != nil {
			return err
		}
		data, err = c.signNote(user, &wire.Note{Want: want.limit(noteSpansMax).wire(), Recipient: c.state.Asking.Recipient, Handovers: handovers})
		return err
	})
	if err != nil || w.former.sent[user] == digestOf(data) {
		return err
	}
	if err := w.sendToAuthor(author, data); err != nil {
		return err
	}
	if w.former.sent == nil {
		w.former.sent = make(map[mls.UserHash]digest)
	}
	w.former.sent[user] = digestOf(data)
	return nil
}

func (w *worker) withdrawRequest(author formerAuthor) error {
	if err := w.sendToAuthor(author, nil); err != nil && !permanent(err) {
		return err
	}
	delete(w.former.sent, mls.UserHash(author.User))
	return w.set(func(st *state) { st.Former = withoutAuthor(st.Former, author) })
}

func withoutAuthor(all []formerAuthor, author formerAuthor) []formerAuthor {
	return slices.DeleteFunc(slices.Clone(all), func(a formerAuthor) bool { return bytes.Equal(a.User, author.User) })
}

// sendToAuthor replaces this device's request. It does nothing if the message no longer names its author.
func (w *worker) sendToAuthor(author formerAuthor, data []byte) error {
	page, err := w.fetchPage(author.Seq, author.Seq, false)
	if err != nil || len(page.Items) == 0 {
		return err
	}
	name := page.Items[0].GetMessage().GetFrom()
	if mlswire.UserHash(name) != mls.UserHash(author.User) {
		return nil
	}
	err = w.s.sendDirectNote(&wire.SendDirectNote{Conversation: w.id[:], User: name, Seq: author.Seq, Data: data})
	if errors.Is(err, parley.OverQuota) { // the next session tries again, and other authors need not wait
		return nil
	}
	return err
}

// readDirectAnswer applies a former member's answer, if this device has asked them and their account key has signed the sender.
func (w *worker) readDirectAnswer(n *wire.DirectNote) error {
	user := mlswire.UserHash(n.From)
	if !slices.ContainsFunc(w.state.Former, func(a formerAuthor) bool { return bytes.Equal(a.User, user[:]) }) {
		return nil
	}
	return w.update(func(c *change) error {
		from, note, err := c.openDirectNote(n)
		if err != nil || note.GetResend() == nil {
			return err
		}
		return c.readResend(from, note.Resend)
	})
}

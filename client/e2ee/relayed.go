package e2ee

import (
	"maps"
	"math"
	"slices"

	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

// membership is who was a member at the cursor. It gives an audience to the messages of the user's
// other devices. The member list cannot, because it is of the present and they may be read much later.
type membership struct {
	from, to uint64   // the sequences for which users is known, as long as every event is followed
	users    []string // sorted
}

func (ms *membership) covers(seq uint64) bool { return seq >= ms.from && seq <= ms.to }

// at returns the members at a sequence, or nil if they are unknown.
func (ms *membership) at(seq uint64) []string {
	if !ms.covers(seq) {
		return nil
	}
	return ms.users
}

// unknownMembers is a name that no user can have. In an audience, it says that some members may be missing.
const unknownMembers = "\x00"

var unknownMembersHash = mls.UserHash(mlswire.UserHash(unknownMembers))

// addressees returns the members at a sequence, with unknownMembers unless those are certainly all.
func (ms *membership) addressees(seq uint64) []string {
	if ms.covers(seq) && ms.to == math.MaxUint64 {
		return ms.users
	}
	return append(slices.Clone(ms.at(seq)), unknownMembers)
}

// incomplete reports whether members may be missing from an audience.
func (t *txn) incomplete(audience []byte) bool {
	if audience == nil {
		return false
	}
	users, _, err := t.mls.Addressees(t.id, mls.Audience(audience))
	t.fail(err)
	return slices.Contains(users, unknownMembersHash)
}

// follow applies an event about the members.
func (ms *membership) follow(m *wire.Message) {
	if m.Seq == ms.from || !ms.covers(m.Seq) {
		return
	}
	named := eventUsers(m)
	ms.from, ms.users = m.Seq, slices.DeleteFunc(ms.users, func(user string) bool { return slices.Contains(named, user) })
	if admits(m.Event) {
		ms.users = append(ms.users, named...)
		ms.tidy()
	}
}

func (ms *membership) tidy() {
	slices.Sort(ms.users)
	ms.users = slices.DeleteFunc(slices.Compact(ms.users), func(user string) bool { return user == "" })
}

// hidesEvents reports whether an item may stand for system messages, which never expire.
func hidesEvents(item *wire.Item) bool {
	return item.Withheld != nil && item.Withheld.Reason != wire.Withheld_EXPIRED
}

// relayed reports whether a message is from another device of the user, and still to be decrypted.
func (t *txn) relayed(m *wire.Message, user string) bool {
	if m.From != user || m.Kind != wire.Kind_KIND_CIPHERTEXT || m.Deleted {
		return false
	}
	d := digestOf(m.Data)
	return t.getBytes(t.key(tableOutgoing, d[:])) == nil && t.getBytes(t.key(tableMessage, seqField(m.Seq))) == nil
}

// prepareAudiences finds the members at a page's first message from another device of the user.
// It ends the page before a later such message whose members are unknown, because hidden messages precede it.
func (w *worker) prepareAudiences(page *wire.Page) error {
	if len(page.Items) == 0 || slices.ContainsFunc(page.Items, hidesEvents) {
		w.membership = membership{}
	}
	var relayed []int // indexes of items
	err := w.s.e.vault.view(w.id, func(t *txn) error {
		for i, item := range page.Items {
			if m := item.Message; m != nil && t.relayed(m, w.s.login.Welcome.User) && w.inEpoch(m.Data) {
				relayed = append(relayed, i)
			}
		}
		return nil
	})
	if err != nil || len(relayed) == 0 || !w.s.notes.Load() {
		return err
	}
	if first := page.Items[relayed[0]].Message.Seq; !w.membership.covers(first) {
		w.membership, err = w.fetchMembership(first)
		if permanent(err) {
			return nil // the user has left, so only the group's leaves are known
		} else if err != nil {
			return err
		}
	}
	for _, i := range relayed[1:] {
		if seq := page.Items[i].Message.Seq; seq > w.membership.to {
			page.Items, page.To = page.Items[:i], seq-1
			break
		}
	}
	return nil
}

// fetchMembership returns the members at a sequence: the present ones, with the later events undone.
// If events may be hidden, it has only the users who were certainly members.
func (w *worker) fetchMembership(seq uint64) (membership, error) {
	names, _, err := w.fetchMembers()
	if err != nil {
		return membership{}, err
	}
	ms := membership{from: seq, to: math.MaxUint64, users: slices.Sorted(maps.Values(names))}
	if w.id.IsDirect() {
		return ms, nil
	}
	st, err := w.fetchState() // after the list, so that it covers every change in it
	if err != nil {
		return membership{}, err
	}
	was := make(map[string]bool) // by the first later event that names the user
	for from := seq + 1; from <= min(st.Last, ms.to); {
		page, err := w.fetchPage(from, st.Last, false)
		if err != nil {
			return membership{}, err
		}
		if page.To < from {
			return membership{}, later(0, "the history does not advance")
		}
		if i := slices.IndexFunc(page.Items, hidesEvents); i >= 0 {
			ms.to, ms.users, page.Items = max(page.Items[i].Withheld.From, from)-1, nil, page.Items[:i]
		}
		for m := range messagesOf(&wire.ServerMessage{Page: page}) {
			for _, user := range eventUsers(m) {
				if _, known := was[user]; !known {
					was[user] = !admits(m.Event)
				}
			}
		}
		from = min(page.To, st.Last) + 1
	}
	ms.users = slices.DeleteFunc(slices.AppendSeq(ms.users, maps.Keys(was)), func(user string) bool {
		member, named := was[user]
		return named && !member
	})
	ms.tidy()
	return ms, nil
}

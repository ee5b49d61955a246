package rest

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/shard"
)

// recognise replaces the refusal of a message by its first receipt, if it is a repeat.
func (a *API) recognise(ctx context.Context, l *letter) {
	if code, refused := errors.AsType[parley.Code](l.err); !refused || code.Retry() {
		return
	}
	one := []letter{*l}
	if !l.known && l.key != (keyID{}) {
		if err := a.outboxes.keys.find(one, a.outboxes.now()); err != nil {
			l.err = err
			return
		}
	}
	if one[0].known {
		l.receipt, l.err = chat.NewScreen(a.service).FirstReceipt(ctx, l.from, &one[0].draft, l.err)
	}
}

// recogniseUploads is recognise for a repeat whose sender has uploaded the same files again, so that they have other IDs.
func (a *API) recogniseUploads(ctx context.Context, l *letter) {
	if len(l.draft.Media) == 0 || !errors.Is(l.err, parley.NumberReused) {
		return
	}
	one := []letter{*l}
	if err := a.outboxes.keys.find(one, a.outboxes.now()); err != nil || !one[0].known {
		l.err = cmp.Or(err, l.err)
		return
	}
	d := &one[0].draft
	first, err := a.service.Sent(ctx, l.from, d.Conversation, d.Stream, d.Number)
	if err != nil {
		l.err = err
		return
	}
	if slices.EqualFunc(d.Media, first.Media, a.sessions.SameFile) {
		d.Media = first.Media
	}
	l.receipt, l.err = a.service.Repeated(ctx, l.from, d, true, first.Seq-1)
}

// firstOutcomes answers a mailing with a key that names an unknown user. If it is a repeat, and that
// user was erased since, the stored messages get their first outcomes, and the others the refusal.
// It stores nothing.
func (a *API) firstOutcomes(ctx context.Context, from parley.Identity, in *sendAsInput, refusal error) (*content[Outcomes], error) {
	d, err := a.draft(from.Tenant, parley.ConversationID{}, &in.Body.Draft)
	if err != nil && !errors.Is(err, parley.UnknownUser) {
		return nil, err
	}
	d.Silent = in.Body.Silent
	users, err := a.directory().Find(ctx, from.Tenant, in.Body.Users...)
	if err != nil {
		return nil, err
	}
	to, err := a.firstConversations(ctx, from.Tenant, in, make([]parley.ConversationID, len(users)))
	if err != nil {
		return nil, err
	}
	for i, u := range users { // it stays zero for an unknown user to whom the key has not led
		if to[i].IsZero() && !u.IsZero() {
			to[i] = parley.DirectConversation(from.Tenant, from.User, u)
		}
	}
	if c, err := conversationOf(string(in.Body.Conversation)); err == nil {
		to = append(to, c)
	}
	var distinct []parley.ConversationID
	for _, c := range to {
		if !c.IsZero() && !slices.Contains(distinct, c) {
			distinct = append(distinct, c)
		}
	}
	if len(distinct) == 0 {
		return nil, refusal
	}
	found, repeat := make(map[parley.ConversationID]Outcome), false
	err = shard.Scatter(ctx, a.peers, callSent.of(a), distinct,
		func(c parley.ConversationID) parley.PartitionID { return a.partition(from.Tenant, c) },
		func(some []parley.ConversationID) mailing {
			return mailing{From: from, Draft: d, To: some, Key: in.Key}
		},
		func(asked []int, out []Outcome) {
			for i, at := range asked {
				if o := out[i]; o.Problem == nil || o.Problem.Name != parley.UnknownUser.String() {
					found[distinct[at]], repeat = o, true
				}
			}
		})
	if err != nil {
		return nil, err
	} else if !repeat {
		return nil, refusal
	}
	each := make([]Outcome, len(to))
	for i, c := range to {
		var ok bool
		each[i], ok = found[c]
		if !ok {
			each[i] = Outcome{Conversation: c.String(), Problem: a.problemOf(refusal)}
		}
	}
	return answer(Outcomes{each}, nil)
}

// firstImport is firstOutcomes for an import.
func (a *API) firstImport(ctx context.Context, key string, all []letter, refusal error) (*content[Outcomes], error) {
	for i := range all {
		all[i].err = refusal
	}
	out, err := a.sendAll(ctx, key, "import", all)
	if err == nil && !slices.ContainsFunc(all, func(l letter) bool { return !errors.Is(l.err, refusal) }) {
		return nil, refusal
	}
	return out, err
}

func (a *API) sentHere(ctx context.Context, m mailing) ([]Outcome, error) {
	if len(m.Addressees) > 0 {
		return a.addressHere(m.Addressees)
	}
	return a.mail(ctx, m, parley.UnknownUser)
}

package chat

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/text/attached"
	"github.com/parleychat/parley/internal/chat/rules"
)

// A report keeps a copy of each reported message, so that its author cannot hide it from the
// operator by editing or deleting it. The copies of one author's messages are the messages
// of an internal group with a timer, so expiry, retention and erasure apply to them as to
// any message. The group's only member is a pseudo-user with the group's own ID.

// ReportKeeps is how long a report keeps its copies of the reported messages.
const ReportKeeps = 30 * 24 * time.Hour

// copyMax is how many bytes of a message's body are copied.
const copyMax = 8 << 10

// titleMark is the metadata of the copy of a title.
const titleMark = `{"title":true}`

// storeCopies copies messages, but not deleted ones, system messages or those of authors who are being
// erased.
func storeCopies(ctx context.Context, s *Service, tenant parley.TenantID, messages []parley.Message) ([]rules.CopyRef, error) {
	byAuthor := make(map[parley.UserID][]*parley.Message)
	var authors []parley.UserID
	for i := range messages {
		m := &messages[i]
		if m.Deleted || m.Kind == parley.KindSystem || indexOfVersion(messages, m) < i {
			continue
		}
		if byAuthor[m.From] == nil {
			authors = append(authors, m.From)
		}
		byAuthor[m.From] = append(byAuthor[m.From], m)
	}
	copied := make(map[*parley.Message]rules.CopyRef)
	for _, author := range authors {
		seqs, err := copyMessages(ctx, s, tenant, byAuthor[author])
		if err != nil {
			return nil, err
		}
		for i, seq := range seqs {
			copied[byAuthor[author][i]] = rules.CopyRef{Seq: seq, Author: author}
		}
	}
	refs := make([]rules.CopyRef, len(messages))
	for i := range messages {
		refs[i] = copied[&messages[indexOfVersion(messages, &messages[i])]]
	}
	return refs, nil
}

// copyMessages copies one author's messages on the shard that keeps their copies, and returns
// the copies' sequences. It returns none if the author is being erased.
func copyMessages(ctx context.Context, s *Service, tenant parley.TenantID, messages []*parley.Message) (seqs []parley.Seq, err error) {
	author := messages[0].From
	if p, foreign := s.elsewhere(tenant, rules.CopiesOf(author)); foreign {
		return callCopy.Call(ctx, s.peers, p, copyRequest{tenant, messages})
	}
	if err := DirectoryOf(s).LoadCurrent(ctx, author); err != nil || s.isRetired(author) {
		return nil, err
	}
	err = s.pass([]parley.UserID{author}, func() error {
		results, err := appendCopies(ctx, s, tenant, messages)
		for _, r := range results {
			if r.Code != parley.OK || r.Seq == 0 || r.Repeat { // the log is busy, or a request that timed out has taken the number
				return parley.Unavailable
			}
			seqs = append(seqs, r.Seq)
		}
		return err
	})
	if errors.Is(err, errErased) {
		return nil, nil
	}
	return seqs, err
}

// appendCopies appends copies of one author's messages in one batch, and returns their results.
func appendCopies(ctx context.Context, s *Service, tenant parley.TenantID, messages []*parley.Message) ([]engine.Result, error) {
	c := rules.CopiesOf(messages[0].From)
	keeper := parley.UserID(c)
	defer s.copying.lock(ctx, c)()
	var cmds []engine.Command
	add := func(kind uint8, body []byte) {
		cmds = append(cmds, engine.Command{
			Partition: s.engine.Partition(tenant, c),
			Kind:      kind,
			Version:   rules.CommandVersion,
			Tenant:    tenant,
			Body:      body,
		})
	}
	d, timed := parley.Draft{Conversation: c, Stream: 1}, false
	err := s.lookRow(ctx, tenant, c, func(row rules.Conversation, _ parley.Seq) {
		d.Number, timed = parley.Number(row.Member(keeper).Own()), row.Timer() != 0
	})
	if errors.Is(err, parley.NotMember) {
		add(rules.KindCreate, rules.AppendCreate(nil, c, keeper, parley.Group, "", nil))
	} else if err != nil {
		return nil, err
	}
	if !timed {
		add(rules.KindTimer, rules.AppendU32(rules.AppendActor(nil, c, keeper), uint32(ReportKeeps/time.Second)))
	}
	for _, m := range messages {
		d.Number, d.Kind, d.Body = d.Number+1, m.Kind, attached.Shorten(m.Kind, m.Body, min(copyMax, s.bodyMax))
		d.Forwarded = m.Forwarded // it marks a quote
		if m.Kind == parley.KindText {
			d.Body = bytes.ToValidUTF8(d.Body, nil)
		}
		d.Card, d.Media, d.Metadata = "", m.Media, ""
		if m.Event != nil {
			d.Metadata = titleMark
		}
		if len(d.Body)+len(m.Card) <= s.bodyMax {
			d.Card = m.Card
		}
		add(rules.KindSend, rules.AppendSend(nil, keeper, &d))
	}
	results, err := s.engine.AppendWait(ctx, cmds...)
	if err != nil {
		return nil, err
	}
	return results[len(results)-len(messages):], nil
}

func readCopy(ctx context.Context, s *Service, tenant parley.TenantID, c parley.ConversationID, seq parley.Seq) (Page, error) {
	if p, foreign := s.elsewhere(tenant, c); foreign {
		return callReadCopy.Call(ctx, s.peers, p, rangeRequest{Tenant: tenant, Conversation: c, From: seq})
	}
	return s.InspectMessages(ctx, tenant, c, parley.SeqRange{From: seq, To: seq}, 1, false)
}

// readCopies fills in the copies that a report still has, and returns their size.
func readCopies(ctx context.Context, s *Service, tenant parley.TenantID, r *Report) (size int, err error) {
	for i, ref := range r.refs {
		if ref.Seq == 0 {
			continue
		}
		page, err := readCopy(ctx, s, tenant, rules.CopiesOf(ref.Author), ref.Seq)
		if err != nil {
			return 0, err
		}
		for _, item := range page.Items {
			if m := &item.Message; item.Withheld == 0 && !m.Deleted {
				kept := parley.Message{
					Conversation: r.Conversation,
					Seq:          r.entries[i],
					From:         ref.Author,
					Kind:         m.Kind,
					Body:         m.Body,
					Extras:       parley.Extras{Forwarded: m.Forwarded, Card: m.Card, Media: m.Media},
				}
				if m.Metadata == titleMark {
					kept.Event = &parley.Event{Title: string(m.Body)}
				}
				if i < len(r.Messages) {
					r.Copies = append(r.Copies, kept)
				} else {
					r.Earlier = append(r.Earlier, kept)
				}
				size += len(m.Body) + len(m.Card)
			}
		}
	}
	r.refs, r.entries = nil, nil
	return size, nil
}

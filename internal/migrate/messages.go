package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

// pending is a message to store.
type pending struct {
	*export.Message
	QuoteSeq, RootSeq int64

	draft   admin.Imported
	quiet   bool // every member has read it
	seq     int64
	refusal string
}

// storeMessages stores all messages but the last.
func (c *conversation) storeMessages(ctx context.Context, past *history) error {
	c.sortReaders()
	for m := range c.export.Messages(c.Plan) {
		if err := c.reach(ctx, m); err != nil {
			return err
		}
		var err error
		c.firstForm = c.firstForm && m.Continued
		if past.covers(m) || c.firstForm {
			err = c.revisit(ctx, m, past)
		} else {
			err = c.enqueue(ctx, m, past)
		}
		if err := cmp.Or(err, c.matcher.Err(), context.Cause(ctx)); err != nil {
			return err
		}
	}
	if err := c.flush(ctx); err != nil {
		return err
	}
	if err := c.sendChanges(ctx); err != nil {
		return err
	}
	return c.storePins(ctx)
}

// storeDeferred stores the whole history of a new conversation, whose messages refer to no others.
func (c *conversation) storeDeferred(ctx context.Context) error {
	if !c.Deferred {
		return nil
	}
	c.sortReaders()
	for m := range c.export.Messages(c.Plan) {
		if err := c.reach(ctx, m); err != nil {
			return err
		}
		if err := c.add(ctx, pending{Message: m}); err != nil {
			return err
		}
	}
	if err := context.Cause(ctx); err != nil { // the messages may have ended early
		return err
	}
	return c.flush(ctx)
}

func (c *conversation) sortReaders() {
	c.Readers = slices.SortedStableFunc(slices.Values(c.Plan.Members), func(a, b export.Member) int {
		all := new(int64(math.MaxInt64))
		bySeq := cmp.Compare(*cmp.Or(a.ReadTo, all), *cmp.Or(b.ReadTo, all))
		return cmp.Or(bySeq, cmp.Or(a.ReadAt, forever).Compare(cmp.Or(b.ReadAt, forever)))
	})
}

func (c *conversation) enqueue(ctx context.Context, m *export.Message, past *history) error {
	// A message's sequence is known only once it is stored, because others may write meanwhile.
	if len(c.batch) > 0 && max(m.Quote, m.Root) >= c.batch[0].Position {
		if err := c.flush(ctx); err != nil {
			return err
		}
	}
	p := pending{Message: m, QuoteSeq: int64(c.matcher.Seq(m.Quote)), RootSeq: int64(c.matcher.Seq(m.Root))}
	if p.RootSeq != 0 {
		root, err := c.threadFor(ctx, m, p.RootSeq, past)
		if err != nil {
			return err
		}
		if root == 0 {
			p.QuoteSeq = cmp.Or(p.QuoteSeq, p.RootSeq)
		}
		p.RootSeq = root
	} else if m.Root != 0 || (m.Quote != 0 && p.QuoteSeq == 0) {
		c.change(export.Messages, m.Where, "reply to a message that is not stored: becomes an ordinary message")
	}
	if m.Position == c.Plan.Length {
		c.Final = &p
		return nil
	}
	return c.add(ctx, p)
}

// threadFor returns the root of the thread for a reply to a stored message, or 0. The plan does not know what earlier runs have stored.
func (c *conversation) threadFor(ctx context.Context, reply *export.Message, seq int64, past *history) (int64, error) {
	switch {
	case c.Kind == export.Room:
		return 0, nil
	case seq > c.Earlier:
		return seq, nil
	}
	stored, err := c.storedMessage(ctx, seq)
	root := cmp.Or(stored.Thread, seq) // the replacement of a deleted root is stored as a reply
	user := reply.From
	limited := slices.ContainsFunc(c.Plan.Members, func(m export.Member) bool { return m.User == user && !m.HistoryFrom.IsZero() })
	if joined := past.joined[user]; limited && c.Roles[user] != "" && (joined == 0 || joined > root) {
		c.change(export.Messages, reply.Where, "reply becomes a quote: an earlier run has stored its root, which its author cannot read")
		return 0, err
	}
	if err == nil && stored.Deleted && root != seq {
		stored, err = c.storedMessage(ctx, root)
	}
	if stored.Deleted && (stored.Replies == nil || stored.Replies.Count == 0) { // the server starts no thread there
		c.change(export.Messages, reply.Where, "reply becomes a quote: its root was deleted in Parley, and has no replies")
		return 0, err
	}
	return root, err
}

func (c *conversation) storeFinal(ctx context.Context) error {
	if c.Final == nil {
		return nil
	}
	if err := c.add(ctx, *c.Final); err != nil {
		return err
	}
	return c.flush(ctx)
}

// add appends a message to the batch. reach has ended the batch where its messages stop being quiet.
func (c *conversation) add(ctx context.Context, p pending) error {
	if err := c.crossGaps(ctx, p.Seq); err != nil {
		return err
	}
	if err := c.useTimer(ctx, p.Message); err != nil {
		return err
	}
	// A room's history is always open, so a former member joins only here, where it has nothing newer than their message.
	if c.Kind == export.Room && c.Roles[p.From] == "" && !c.Authors[p.From] && !p.Notice {
		if err := c.addAndRemove(ctx, p.From); err != nil {
			return err
		}
	}
	p.quiet = len(c.Readers) == len(c.Plan.Members)
	p.draft = admin.Imported{
		From: p.From, At: p.At, Text: p.Text, Kind: p.Kind, Data: p.Data, Markdown: p.Markdown, Forwarded: p.Forwarded, Mentions: p.Mentions,
		Metadata: objectOf(p.Metadata), Card: objectOf(p.Card),
		ReplyTo: p.QuoteSeq, Thread: p.RootSeq, ThreadOnly: p.ThreadOnly && p.RootSeq != 0, Notice: c.isNotice(p.Message),
	}
	ownWrite := p.RootSeq != 0 || p.draft.Notice
	if err := c.attach(ctx, &p); affectsOne(err) {
		return cmp.Or(c.flush(ctx), err)
	} else if err != nil {
		return err
	}
	text, err := export.Marshal(&p.draft)
	if err == nil && !c.size.Add(text, ownWrite) {
		err = c.flush(ctx)
		c.size.Add(text, ownWrite)
	}
	c.batch = append(c.batch, p)
	return err
}

// flush stores the batch.
func (c *conversation) flush(ctx context.Context) error {
	batch := c.batch
	c.batch, c.size = nil, importer.BatchSize{}
	if len(batch) == 0 {
		return nil
	}
	// A quiet import advances the members who have nothing unread, but not a room's followers.
	advances := batch[0].quiet && c.Kind != export.Room
	err := cmp.Or(c.setAdminsSend(ctx, false), c.liftSettings(ctx))
	if err == nil && advances {
		err = c.markRead(ctx, c.Readers)
	}
	if err == nil {
		err = retry(ctx, attemptsMax, func() error { return c.send(ctx, batch) })
	}
	var stop error // later messages would take the place of one that the next run could store
	for i := 0; i < len(batch) && err == nil; i++ {
		p := &batch[i]
		if p.seq == 0 {
			if stop == nil {
				stop = c.refuse(p, len(p.draft.Media), p.refusal)
			}
			continue
		}
		if c.matcher != nil {
			c.matcher.SetSeq(p.Position, uint64(p.seq))
		}
		err = c.complete(ctx, p.Message, len(p.draft.Media), &admin.Message{Seq: p.seq})
	}
	if advances {
		c.ReadByAll = c.Newest
	}
	return cmp.Or(err, stop)
}

// refuse lists a message that the server does not take, and returns the error that stops its conversation, if any.
func (c *conversation) refuse(p *pending, files int, why string) error {
	n := p.Counts()
	n[export.Files] = files
	c.failMessage(n, p.Where, "refused by the server: "+why)
	if c.skipFailed {
		return nil
	}
	c.stoppedAt = p.Where
	return conversationError("the conversation stops where the server has refused a message")
}

// send makes one attempt to store the messages that have no outcome yet.
func (c *conversation) send(ctx context.Context, batch []pending) error {
	var open []*pending
	request := admin.ImportMessagesRequest{After: new(c.After), Partial: true, Quiet: batch[0].quiet, Silent: true}
	request.Stop = !c.skipFailed
	for i := range batch {
		if p := &batch[i]; p.refusal != "" && request.Stop {
			break
		} else if p.seq == 0 && p.refusal == "" {
			open, request.Messages = append(open, p), append(request.Messages, p.draft)
		}
	}
	if len(open) == 0 {
		return nil
	}
	response, err := c.api.ImportMessages(ctx, c.ID, request, admin.ImportMessagesQuery{})
	switch e := failure(err); {
	case e.Outcomes != nil:
		response.Messages, err = e.Outcomes, nil
	case e.Code == "already_exists":
		if err := c.findStored(ctx, open); err != nil {
			return err
		}
		return c.send(ctx, batch)
	case err != nil:
		return err
	}
	if len(response.Messages) != len(open) {
		return fmt.Errorf("the server returned %d outcomes for %d messages", len(response.Messages), len(open))
	}
	for i, outcome := range response.Messages {
		switch p := outcome.Problem; {
		case p == nil:
			open[i].seq, c.After = outcome.Seq, max(c.After, outcome.Seq)
		case p.Code < 2000: // the codes that ask for a retry
			err = &admin.Error{Code: p.Name, Detail: p.Detail, Status: http.StatusServiceUnavailable}
		default:
			open[i].refusal = cmp.Or(p.Detail, p.Name)
		}
	}
	return err
}

var errOtherImport = errors.New("another import is writing to the conversation")

// findStored learns the outcomes of an attempt whose response was lost. It finds at least one, or fails.
func (c *conversation) findStored(ctx context.Context, open []*pending) error {
	c.Noted = true // author and time do not show that the content is this run's
	result := errOtherImport
	for page, err := range c.api.ListImportsPages(ctx, c.ID, admin.ListImportsQuery{After: c.After}) {
		if err != nil {
			return err
		}
		for _, r := range page.Messages {
			i := slices.IndexFunc(open, func(p *pending) bool { return p.From == r.From && p.At.Equal(r.At) })
			if i < 0 {
				return errOtherImport
			}
			for _, skipped := range open[:i] { // sending it again could store it out of order
				skipped.refusal = "the response with the reason was lost"
			}
			open[i].seq, c.After, result = r.Seq, r.Seq, nil
			open = open[i+1:]
		}
	}
	return result
}

// complete accounts for a stored message, and gives it the reactions, the pin and the mark of an edit that it has in the export.
func (c *conversation) complete(ctx context.Context, m *export.Message, files int, stored *admin.Message) error {
	c.Newest = max(c.Newest, stored.Seq)
	c.done(export.Counts{export.Messages: m.Counts()[export.Messages], export.Files: files})
	c.comparePin(m, stored)
	c.noteHidden(m, stored.Seq)
	if m.Poll != nil {
		if err := c.storePoll(ctx, m, stored); err != nil {
			return err
		}
	}
	if !m.EditedAt.IsZero() && stored.Edited.IsZero() {
		if err := c.queue(ctx, m.Where, admin.ImportedChange{Type: "edit", Seq: stored.Seq, At: m.EditedAt}); err != nil {
			return err
		}
	}
	return c.compareReactions(ctx, m, stored)
}

// account reports the result of a request for records that the conversation can do without.
func (c *conversation) account(n export.Counts, where string, err error) error {
	switch {
	case err == nil:
		c.done(n)
	case refused(err):
		c.skip(n, where, "refused by the server: "+err.Error())
	default:
		return err
	}
	return nil
}

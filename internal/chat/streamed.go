package chat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Streamed is the stored side of streamed replies. A reply is open from the send of a draft with
// Extras.Streaming until it is finished, deleted or expired. The text in between is not stored.
//
// Where a method takes an identity, one without a user is the tenant's backend, which acts for the author.
type Streamed struct{ Service *Service }

// OpenReply is a streamed reply that is not finished.
type OpenReply = rules.OpenReply

var (
	errNotOpen       = fmt.Errorf("%w: the message is not an open streamed reply: it was finished, deleted or has expired", parley.TooLate)
	errStillOpen     = fmt.Errorf("%w: a streamed reply cannot be edited before it is finished", parley.NotAllowed)
	errEncryptedLate = fmt.Errorf("%w: encryption was turned on after the reply began; send the text as a new message", parley.Encrypted)
)

func (s *Service) checkPlaceholder(d *parley.Draft) error {
	if !rules.IsPlaceholder(d.Kind, &d.Extras, d.Body) {
		return fmt.Errorf("%w: a streamed reply starts as a text message without text", parley.BadRequest)
	}
	return nil
}

// Open returns the open replies of this shard. It does not wait.
func (x Streamed) Open() (list []OpenReply) {
	own := x.Service.own()
	for p := own.From; p < own.To; p++ {
		x.Service.engine.View(p, func(v *engine.View) { list = append(list, rules.OpenRepliesIn(v)...) })
	}
	return list
}

// Writable returns an open reply, or the refusal for adding text to it. The reply is also set if
// its author has lost the right to finish it.
func (x Streamed) Writable(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (r OpenReply, err error) {
	s, now := x.Service, x.Service.safeNow()
	var refusal error
	err = s.engine.Look(ctx, s.engine.Partition(by.Tenant, c), c, func(v *engine.View, at *engine.Conversation) {
		row, exists := rules.RowOf(at, by.Tenant)
		found, open := rules.FindOpenReply(v, by.Tenant, c, seq)
		switch own := open && (by.User.IsZero() || by.User == found.Author); {
		case !exists || (!own && !by.User.IsZero() && row.Member(by.User).None()):
			refusal = parley.NotMember
		case !open || s.expired(row, &found, now):
			refusal = errNotOpen
		case !own:
			refusal = fmt.Errorf("%w: only its author can write a streamed reply", parley.NotAllowed)
		default:
			r = found
			if code := row.Member(r.Author).MayStream(&r, rules.SettingsIn(v), s.now().UnixMicro()); code != parley.OK {
				refusal = code
			} else if row.Encrypted() {
				refusal = errEncryptedLate
			}
		}
	})
	if err != nil {
		return r, err
	}
	return r, refusal
}

func (s *Service) expired(row rules.Conversation, r *OpenReply, now int64) bool {
	t := row.Timers()
	return t.Over(r.Seq, r.At, now, s.retention)
}

// Readable returns an open reply whose placeholder a current member or follower can read.
func (x Streamed) Readable(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq) (r OpenReply, err error) {
	s, now := x.Service, x.Service.safeNow()
	s.engine.View(s.engine.Partition(by.Tenant, c), func(v *engine.View) { r, _ = rules.FindOpenReply(v, by.Tenant, c, seq) })
	open := false
	err = s.ask(ctx, by, c, func(m rules.Member) {
		open = r.Seq != 0 && m.BelongsAt(seq) && !m.Flag(rules.FlagBlocks) && !s.expired(m.Row, &r, now)
	})
	switch {
	case err != nil:
		return OpenReply{}, err
	case !open:
		return OpenReply{}, errNotOpen
	}
	return r, nil
}

// Screen returns the refusal that Finish would get. Otherwise it returns the message as it would
// be, and whether it has that text already.
func (x Streamed) Screen(
	ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, text []byte,
) (m parley.Message, repeat bool, err error) {
	if err := x.Service.checkBody(parley.KindText, text); err != nil {
		return m, false, err
	}
	_, refusal := x.Writable(ctx, by, c, seq)
	f, err := x.Service.targetFor(ctx, by, c, seq)
	switch {
	case err == nil && f.streamed && (by.User.IsZero() || by.User == f.From) && bytes.Equal(f.Body, text):
		return f.Message, true, nil
	case refusal != nil:
		return m, false, refusal
	}
	f.Body = text
	return f.Message, false, err
}

// Finish stores the text of an open reply. Repeating it succeeds.
func (x Streamed) Finish(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, text []byte) error {
	return x.End(ctx, by, c, seq, Ending{Text: text})
}

// Ending is how a streamed reply ends.
type Ending struct {
	Text   []byte
	Failed bool // the text is incomplete
}

// End is Finish for a reply that may have failed.
func (x Streamed) End(ctx context.Context, by parley.Identity, c parley.ConversationID, seq parley.Seq, end Ending) error {
	if err := x.Service.checkBody(parley.KindText, end.Text); err != nil {
		return err
	}
	r, err := x.Writable(ctx, by, c, seq)
	if err == nil {
		err = x.finish(ctx, &r, r.Author, end)
	}
	if code, ok := errors.AsType[parley.Code](err); !ok || code.Retry() {
		return err
	}
	_, repeat, again := x.Screen(ctx, by, c, seq, end.Text)
	if repeat || again != nil {
		return again
	}
	return err
}

// Abandon ends a reply as failed in place of its author, with the text so far. It leaves the text out if
// that can no longer be stored.
func (x Streamed) Abandon(ctx context.Context, r OpenReply, text []byte) error {
	sees, err := x.Service.sightOfAll(ctx, r.Tenant, r.Conversation)
	if err != nil && !errors.Is(err, parley.NotMember) {
		return err
	}
	if err != nil || sees.encryptedSince != 0 {
		text = nil // so that it does not reach the log
	}
	err = x.finish(ctx, &r, parley.UserID{}, Ending{Text: text, Failed: true})
	if errors.Is(err, parley.Encrypted) || errors.Is(err, parley.TooLarge) {
		err = x.finish(ctx, &r, parley.UserID{}, Ending{})
	}
	if errors.Is(err, parley.TooLate) {
		return nil
	}
	return err
}

func (x Streamed) finish(ctx context.Context, r *OpenReply, actor parley.UserID, end Ending) error {
	kind := rules.KindFinish
	if end.Failed && len(end.Text) > 0 { // an empty reply has failed in any case
		kind = rules.KindFail
	}
	t := r.Target(actor)
	body := append(rules.AppendTarget(nil, &t), end.Text...)
	return x.Service.appendTo(ctx, parley.Identity{Tenant: r.Tenant, User: actor}, r.Conversation, kind, body)
}

func (s *Service) checkBody(kind parley.Kind, body []byte) error {
	switch {
	case len(body) > s.bodyMax:
		return fmt.Errorf("%w: message body is %d bytes, the limit is %d", parley.TooLarge, len(body), s.bodyMax)
	case kind == parley.KindText && !utf8.Valid(body):
		return fmt.Errorf("%w: text is not valid UTF-8", parley.BadRequest)
	}
	return nil
}

// streamed resolves the creation of a streamed reply: the placeholder's extras with the final text.
func (r *Resolver) streamed(ctx context.Context, i int32) error {
	out := &r.contents[i]
	if err := r.messages(ctx, []int32{i}, &r.bodies[0]); err != nil || out.Redacted != 0 {
		return err
	}
	edit := r.changes[i]
	edit.Type, out.Streaming = MessageEdited, false
	err := r.amendment(ctx, &edit, out)
	if out.Redacted != 0 {
		*out = Content{Redacted: out.Redacted}
	}
	return err
}

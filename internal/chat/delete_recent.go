package chat

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// recentFor is the age up to which DeleteRecent deletes messages.
const recentFor = 24 * time.Hour

const listCleanupWithin = 10 * time.Second

// DeleteRecent deletes what a user has sent to a conversation in the last 24 hours, notices aside, for the backend or
// a member with parley.MayDeleteAny. Ban the user first, so that nothing follows. It is idempotent, and must run on
// the conversation's shard. It leaves each message with attachments to deleteWithFiles, which must also release those.
// In a channel it also removes the user's reactions, which can be short texts.
func (s *Service) DeleteRecent(
	ctx context.Context, by parley.Identity, c parley.ConversationID, u parley.UserID, deleteWithFiles func(parley.Seq) error,
) error {
	if err := s.checkDeletes(by); err != nil {
		return err
	}
	now := s.now().UnixMicro()
	x := recentDeletion{s: s, by: by, c: c, author: u, since: now - recentFor.Microseconds(), until: math.MaxInt64, withFiles: deleteWithFiles}
	err := x.run(ctx)
	e := revocation.Entry{Tenant: by.Tenant, Kind: revocation.Cleanup, Of: c, Target: u, Value: x.since}
	if !x.changed && (err != nil || s.revocations.order.latest(e).stored) { // refusals and repeats must not grow the list
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), listCleanupWithin) // an unfinished one is listed too
	defer cancel()
	p, at := s.engine.Partition(by.Tenant, c), s.now().UnixMicro()
	s.engine.View(p, func(v *engine.View) { at = max(at, v.Time()) }) // not before its last deletion
	return cmp.Or(err, s.listRevocations(ctx, p, revocationTurn{time: at, at: at}, []revocation.Entry{e}))
}

// deleteRecentAgain repeats a DeleteRecent after a restore. The files of the messages can no longer be downloaded.
func (s *Service) deleteRecentAgain(ctx context.Context, e *revocation.Entry) error {
	x := recentDeletion{s: s, by: parley.Identity{Tenant: e.Tenant}, c: e.Of, author: e.Target, since: e.Value, until: e.At}
	x.withFiles = func(seq parley.Seq) error { return s.DeleteAny(ctx, e.Tenant, e.Of, seq) }
	return x.run(ctx)
}

func (x *recentDeletion) run(ctx context.Context) error {
	s, by, c, u := x.s, x.by, x.c, x.author
	var reactions []engine.Command
	var to parley.Seq
	var refusal error = parley.NotMember
	err := s.lookUser(ctx, parley.Identity{Tenant: by.Tenant, User: u}, c, func(rows userRows) {
		switch actor := rows.row.Member(by.User); {
		case by.User.IsZero(), !actor.None() && actor.May(parley.MayDeleteAny):
			refusal = nil
		case !actor.None():
			refusal = parley.NotAllowed
		}
		if m := rows.author(); !m.None() {
			to, x.left = m.LastOwn(), int64(m.Own())
		}
		if rows.follower != nil {
			reactions = x.unreactions(rows.follower)
		}
		if rows.row.HasThreads() { // the count omits thread-only replies
			x.left = int64(to)
		}
	})
	if err == nil {
		err = refusal
	}
	for err == nil && to > 0 && x.left > 0 {
		from := to - min(to, eraseTogether) + 1
		err = x.step(ctx, parley.SeqRange{From: from, To: to})
		to = from - 1
	}
	if err != nil {
		return err
	}
	x.changed = x.changed || len(reactions) > 0
	return s.appendSome(ctx, reactions)
}

func (x *recentDeletion) unreactions(f *rules.Follower) (all []engine.Command) {
	for _, r := range f.Reacted {
		all = append(all, x.command(rules.KindUnreact, rules.AppendTarget(nil, &rules.Target{Conversation: x.c, Actor: x.author, Seq: r.Seq})))
	}
	return all
}

func (x *recentDeletion) command(kind uint8, body []byte) engine.Command {
	p := x.s.engine.Partition(x.by.Tenant, x.c)
	return engine.Command{Partition: p, Kind: kind, Version: rules.CommandVersion, Tenant: x.by.Tenant, Body: body}
}

// recentDeletion is a DeleteRecent in progress. It goes backwards, so that what readers see goes first.
type recentDeletion struct {
	s         *Service
	by        parley.Identity
	c         parley.ConversationID
	author    parley.UserID
	since     int64
	until     int64
	withFiles func(parley.Seq) error

	changed bool
	left    int64 // at most this many of the author's recent messages remain
}

func (x *recentDeletion) step(ctx context.Context, r parley.SeqRange) error {
	s, p := x.s, x.s.engine.Partition(x.by.Tenant, x.c)
	var deletions []engine.Command
	var withFiles []parley.Seq
	for m, err := range s.engine.Read(ctx, p, x.c, r) {
		if err != nil {
			return err
		}
		if m.Time < x.since {
			x.left = 0
			continue
		}
		if m.Kind != rules.KindSend || parley.UserID(m.Body[16:]) != x.author || rules.IsNotice(m.Body) {
			continue
		}
		x.left--
		switch v, _ := rules.MessageOf(x.c, &m); {
		case m.Erased, m.Time > x.until:
		case len(v.Media) > 0:
			withFiles = append(withFiles, m.Seq)
		default:
			deletions = append(deletions, x.command(rules.KindDelete, s.deletionOf(x.by, &found{Message: v})))
		}
	}
	var refused error
	err := s.appendEach(ctx, deletions, func(r *engine.Result) {
		x.changed = x.changed || r.Code == parley.OK
		if r.Code != parley.OK && r.Code != parley.TooLate { // the latter has expired
			refused = r.Code
		}
	})
	for i := 0; err == nil && i < len(withFiles); i++ {
		err = x.withFiles(withFiles[i])
		x.changed = x.changed || err == nil
		if errors.Is(err, parley.TooLate) {
			err = nil
		}
	}
	return errors.Join(err, refused)
}

package chat

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Eraser erases a user in bounded steps: Begin, then Step until it is done, then
// Service.Erase. Every step is idempotent, so an interrupted erasure is resumed by a new
// Eraser with the same position, or from the start.
//
// In each conversation the user is removed first and their messages are deleted afterwards.
// A concurrent send is therefore either rejected or found.
//
// With several shards it runs at the user's home, and fails while a shard is unreachable.
// The home then finishes the erasure by itself.
type Eraser struct {
	Service  *Service
	User     parley.Identity
	Messages bool // also delete the user's messages, reactions, annotations, notes and reports

	// Release is given the attachments of deleted messages. It may be nil. Other shards
	// use Directory.OnErase.
	Release func(ctx context.Context, c parley.ConversationID, seq parley.Seq, files []parley.MediaID) error

	// The position: the current conversation and its next message, or 0 before it is left.
	Conversation parley.ConversationID
	Seq          parley.Seq
	// Search is the position before the first conversation, in the search for notices from before rules version 7.
	Search []byte

	// Deleted counts the messages that this Eraser has deleted. Kept counts those that it
	// could not delete because their conversation is on hold, or has reached its limit of changes.
	Deleted, Kept int

	search  *noticeSearch // nil once it is over
	todo    []parley.ConversationID
	notices []parley.ConversationID // those that may have notices of the user, in erasureOrder
}

// eraseTogether is how many sequences one step covers.
const eraseTogether = 1024

// FindUser is Service.User, but also finds a user whose erasure has begun.
func FindUser(s *Service, tenant parley.TenantID, subject string) (parley.Identity, error) {
	if found, err := DirectoryOf(s).find(s.life, tenant, []string{subject}, true); err != nil {
		return parley.Identity{}, err
	} else if !found[0].IsZero() {
		return parley.Identity{Tenant: tenant, User: found[0]}, nil
	}
	return parley.Identity{}, fmt.Errorf("%w: %.128q", parley.UnknownUser, subject)
}

// Begin locks the user out: they cannot sign in, and nobody can add them to a conversation.
// The caller then closes their sockets.
func (e *Eraser) Begin(ctx context.Context) error {
	s := e.Service
	if err := e.beginSearch(); err != nil {
		return err
	}
	if s.shards != nil {
		if err := s.shards.saveErasure(e.User, jobMessages*byte(one(e.Messages))); err != nil {
			return err
		}
	}
	if err := s.appendAccount(ctx, e.User, rules.KindRetire, e.User.User[:]); err != nil {
		return err
	}
	var err error
	e.todo, err = s.barEverywhere(ctx, e.User.User)
	if err == nil && e.Messages {
		e.notices, err = s.barEverywhere(ctx, rules.NoticeListOf(e.User.User)) // only for its list
	}
	if err != nil {
		return err
	}
	slices.SortFunc(e.notices, erasureOrder)
	e.todo = append(e.todo, e.notices...)
	e.todo = append(e.todo, rules.CopiesOf(e.User.User))
	e.todo = slices.DeleteFunc(e.todo, func(c parley.ConversationID) bool { return erasureOrder(c, e.Conversation) < 0 })
	slices.SortFunc(e.todo, erasureOrder)
	e.todo = slices.Compact(e.todo)
	return nil
}

// barEverywhere is bar on all shards.
func (s *Service) barEverywhere(ctx context.Context, u parley.UserID) (all []parley.ConversationID, err error) {
	if s.shards == nil {
		return s.bar(ctx, u)
	}
	err = eraseEverywhere(ctx, s, callBar, u, func(ids []parley.ConversationID) { all = append(all, ids...) })
	return all, err
}

// bar closes this shard's fence for a user, and returns their conversations here.
func (s *Service) bar(ctx context.Context, u parley.UserID) (all []parley.ConversationID, err error) {
	s.fence.bar(u, s.now())
	for _, list := range []parley.UserID{u, rules.DormantListOf(u)} {
		ids, err := s.Conversations(ctx, parley.Identity{User: list})
		if err != nil {
			return nil, err
		}
		all = append(all, ids...)
	}
	return all, nil
}

// run is Begin and all steps.
func (e *Eraser) run(ctx context.Context) error {
	err := e.Begin(ctx)
	for done := false; !done && err == nil; {
		done, err = e.Step(ctx)
	}
	return err
}

// erasureOrder puts direct conversations last. Closing one tells the peer's devices to forget
// the user's name, which the pushes about groups still carry.
func erasureOrder(a, b parley.ConversationID) int {
	return cmp.Or(cmp.Compare(one(a.IsDirect()), one(b.IsDirect())), bytes.Compare(a[:], b[:]))
}

// Step does the next piece of work, and reports whether it was the last.
func (e *Eraser) Step(ctx context.Context) (done bool, err error) {
	if e.search != nil {
		if err := e.continueSearch(ctx); err != nil || e.search != nil {
			return false, err
		}
	}
	if len(e.todo) == 0 {
		return true, e.retractReports(ctx)
	}
	if e.Conversation != e.todo[0] {
		e.Conversation, e.Seq = e.todo[0], 0
	}
	_, notices := slices.BinarySearchFunc(e.notices, e.Conversation, erasureOrder)
	more, err := e.step(ctx, notices)
	if err == nil && !more {
		e.todo = e.todo[1:]
	}
	return false, err
}

// step works on the current conversation, and reports whether there is more to do in it.
func (e *Eraser) step(ctx context.Context, notices bool) (more bool, err error) {
	s := e.Service
	if p, foreign := s.elsewhere(e.User.Tenant, e.Conversation); foreign {
		done, err := callEraseStep.Call(ctx, s.peers, p, erasureStep{
			User:         e.User,
			Messages:     e.Messages,
			Notices:      notices,
			Conversation: e.Conversation,
			Seq:          e.Seq,
		})
		if err == nil {
			e.Seq, e.Deleted, e.Kept = done.Seq, e.Deleted+done.Deleted, e.Kept+done.Kept
		}
		return done.More, err
	}
	if e.Seq == 0 {
		if err := e.leave(ctx); err != nil {
			return false, err
		}
		e.Seq = 1
	}
	if e.Messages {
		more, err = e.deleteNext(ctx, notices)
		if err != nil && !errors.Is(err, parley.NotMember) {
			return false, err
		}
	}
	return more, nil
}

// remove has the user leave the current conversation. If its permissions forbid that, the backend removes them.
func (e *Eraser) remove(ctx context.Context) error {
	err := e.Service.Leave(ctx, e.User, e.Conversation)
	if errors.Is(err, parley.NotAllowed) {
		return e.Service.Remove(ctx, parley.Identity{Tenant: e.User.Tenant}, e.Conversation, e.User.User)
	}
	return err
}

// leave ends the user's membership of the current conversation permanently.
func (e *Eraser) leave(ctx context.Context) error {
	s, c := e.Service, e.Conversation
	if rules.HoldsCopies(c) {
		return nil
	}
	var err error
	if !c.IsDirect() {
		err = e.remove(ctx)
	}
	for tries := 0; c.IsChannel() && errors.Is(err, parley.NotAllowed) && tries < 3; tries++ {
		err = e.handOver(ctx)
		if err == nil {
			err = e.remove(ctx)
		}
	}
	if err != nil && !errors.Is(err, parley.NotMember) {
		return fmt.Errorf("leave conversation %v: %w", c, err)
	}
	if err := s.appendTo(ctx, e.User, c, rules.KindEvict, rules.AppendActor(nil, c, e.User.User)); !errors.Is(err, parley.NotMember) {
		return err
	}
	return nil
}

// handOver makes a follower the owner of a channel whose only owner is being erased. If that
// follower has just left, the next attempt to leave fails again. A room gets no new owner.
func (e *Eraser) handOver(ctx context.Context) error {
	if open, err := e.Service.abandonRoom(ctx, e.User, e.Conversation); open || err != nil {
		return err
	}
	followers, err := e.Service.engine.Conversations(ctx, parley.UserID(e.Conversation))
	var heirs []parley.UserID
	for _, l := range followers {
		if !l.Left {
			heirs = append(heirs, parley.UserID(l.Conversation))
		}
	}
	if err != nil || len(heirs) == 0 {
		return err
	}
	backend := parley.Identity{Tenant: e.User.Tenant}
	heir := heirs[max(e.Service.firstActive(ctx, heirs), 0)]
	if err := e.Service.SetRole(ctx, backend, e.Conversation, heir, parley.RoleOwner); !errors.Is(err, parley.NotMember) {
		return err
	}
	return nil
}

// deleteNext deletes the user's messages and reactions in the next range of the current conversation,
// and their notes in the same range of its group log.
func (e *Eraser) deleteNext(ctx context.Context, notices bool) (more bool, err error) {
	s, c, author := e.Service, e.Conversation, e.User.User
	if rules.HoldsCopies(c) {
		author = parley.UserID(c)
	}
	var lastOwn, lastReacted, lastEntry parley.Seq
	err = s.lookUser(ctx, parley.Identity{Tenant: e.User.Tenant, User: author}, c, func(rows userRows) {
		row, last := rows.row, rows.last
		if m := rows.author(); !m.None() {
			lastOwn = m.LastOwn()
		}
		if lastNotice, _ := row.Notices(); notices {
			lastOwn = max(lastOwn, lastNotice)
		}
		if row.Amends() {
			lastReacted = last
		}
		if row.Encrypted() {
			lastEntry = parley.Seq(row.Group().End().Entries)
		}
	})
	if err != nil {
		return false, err
	}
	to := e.Seq + eraseTogether - 1
	if err := e.deleteMessages(ctx, author, parley.SeqRange{From: e.Seq, To: min(to, lastOwn)}); err != nil {
		return false, err
	}
	if err := e.deleteReactions(ctx, parley.SeqRange{From: e.Seq, To: min(to, lastReacted)}); err != nil {
		return false, err
	}
	if err := (Groups{s}).eraseNotes(ctx, e.User, c, parley.SeqRange{From: e.Seq, To: min(to, lastEntry)}); err != nil {
		return false, err
	}
	e.Seq = to + 1
	return to < max(lastOwn, lastReacted, lastEntry), nil
}

func (e *Eraser) command(c parley.ConversationID, kind uint8, body []byte) engine.Command {
	return engine.Command{
		Partition: e.Service.engine.Partition(e.User.Tenant, c),
		Kind:      kind,
		Version:   rules.CommandVersion,
		Tenant:    e.User.Tenant,
		Body:      body,
	}
}

func (e *Eraser) deleteMessages(ctx context.Context, author parley.UserID, r parley.SeqRange) error {
	s, c := e.Service, e.Conversation
	if r.Empty() {
		return nil
	}
	var deletions []engine.Command
	var withFiles []parley.Message
	for m, err := range s.engine.Read(ctx, s.engine.Partition(e.User.Tenant, c), c, r) {
		if err != nil {
			return err
		}
		if m.Kind != rules.KindSend || m.Erased {
			continue
		}
		if v, _ := rules.MessageOf(c, &m); v.From == author {
			// Without an actor, no delete window, block or membership applies.
			target := rules.Target{Conversation: c, Seq: m.Seq, Author: author, At: m.Time, Kind: v.Kind}
			deletions = append(deletions, e.command(c, rules.KindDelete, rules.AppendDelete(nil, &target, v.Thread)))
			if len(v.Media) > 0 && e.Release != nil && !rules.HoldsCopies(c) { // a copy only names the original's files
				withFiles = append(withFiles, parley.Message{Seq: m.Seq, Extras: parley.Extras{Media: v.Media}})
			}
		}
	}
	err := s.appendEach(ctx, deletions, func(r *engine.Result) {
		switch {
		case rules.HoldsCopies(c) || r.Repeat:
		case r.Code == parley.OK:
			e.Deleted++
		case r.Code == parley.NotAllowed || r.Code == parley.Held:
			e.Kept++
		}
	})
	for i := 0; i < len(withFiles) && err == nil; i++ {
		err = e.Release(ctx, c, withFiles[i].Seq, withFiles[i].Media)
	}
	return err
}

func (e *Eraser) deleteReactions(ctx context.Context, r parley.SeqRange) error {
	s, c, u := e.Service, e.Conversation, e.User.User
	if r.Empty() {
		return nil
	}
	o, err := s.overlay(ctx, e.User, c, &sight{amended: true}, r)
	if err != nil {
		return err
	}
	var cmds []engine.Command
	remove := func(kind uint8, seq parley.Seq) {
		if r.Contains(seq) {
			cmds = append(cmds, e.command(c, kind, rules.AppendTarget(nil, &rules.Target{Conversation: c, Actor: u, Seq: seq})))
		}
	}
	if o.own != nil {
		for _, own := range o.own.Reacted {
			remove(rules.KindUnreact, own.Seq)
		}
		for _, own := range o.own.Annotated {
			remove(rules.KindUnannotate, own.Seq)
		}
	}
	for i, block := range o.blocks {
		for k := range block {
			seq := (o.first+parley.Seq(i))*rules.AmendedTogether + parley.Seq(block[k].Place)
			if slices.ContainsFunc(block[k].Reactions, func(r rules.Reaction) bool { return r.User == u }) {
				remove(rules.KindUnreact, seq)
			}
			if block[k].AnnotatedBy(u) {
				remove(rules.KindUnannotate, seq)
			}
		}
	}
	return s.appendSome(ctx, cmds)
}

// retractReports erases the reasons of the reports that the user has made.
func (e *Eraser) retractReports(ctx context.Context) error {
	s, id := e.Service, rules.ReportsOf(e.User.Tenant)
	p, foreign := s.elsewhere(e.User.Tenant, id)
	if !e.Messages {
		return nil
	} else if foreign {
		return forward(ctx, s, callRetract, p, e.User)
	}
	var cmds []engine.Command
	for m, err := range s.engine.Read(ctx, s.engine.Partition(e.User.Tenant, id), id, parley.SeqRange{From: 1, To: rules.CountMax}) {
		if err != nil {
			return err
		}
		if !m.Erased && parley.UserID(m.Body[16:]) == e.User.User {
			cmds = append(cmds, e.command(id, rules.KindRetract, rules.AppendU64(id[:], uint64(m.Seq))))
		}
	}
	return s.appendSome(ctx, cmds)
}

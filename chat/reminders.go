package chat

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/rules"
)

const (
	// reminderOverdueMax is how late a reminder can be, as after downtime.
	reminderOverdueMax = 24 * time.Hour
	// remindersAtOnce commands fit the smallest raft entry.
	remindersAtOnce = 64
)

// Remind adds a ConversationUnread to the Outbox for each member who has left one of some messages unread. The
// caller passes this shard's changes in order, once they are as old as after. Remind is idempotent, and does
// nothing below rules version 6.
func (s *Service) Remind(ctx context.Context, changes []*Change, after time.Duration) (err error) {
	oldest := s.now().Add(-after - reminderOverdueMax)
	for len(changes) > 0 && err == nil && s.has(rules.Version6) {
		changes, err = s.remindRound(ctx, changes, oldest)
	}
	return err
}

// remindRound appends the reminders of one message in each conversation, and returns the messages after it.
// Whether those need one depends on what apply has accepted.
func (s *Service) remindRound(ctx context.Context, changes []*Change, oldest time.Time) (later []*Change, _ error) {
	var all []engine.Command
	begun := make(map[parley.ConversationID]bool)
	for _, c := range changes {
		if c.Type != MessageCreated || c.Quiet || rules.IsSilent(c) || c.Conversation.IsChannel() || c.Time < oldest.UnixMicro() {
			continue
		}
		if begun[c.Conversation] {
			later = append(later, c)
			continue
		}
		cmds, err := s.remindersOf(ctx, c, oldest)
		if err != nil && !errors.Is(err, parley.NotMember) && !isDamage(err) { // those would block all later reminders
			return nil, err
		}
		if len(cmds) > 0 {
			all, begun[c.Conversation] = append(all, cmds...), true
		}
	}
	for some := range slices.Chunk(all, remindersAtOnce) {
		results, err := s.engine.AppendWait(ctx, some...)
		if err != nil {
			return nil, err
		}
		for _, r := range results {
			if r.Code.Retry() || r.Code == parley.DiskFull { // any other refusal says that the message or the member is gone
				return nil, r.Code
			}
		}
	}
	return later, nil
}

// remindersOf returns a command for each member who is due a reminder of a message.
func (s *Service) remindersOf(ctx context.Context, c *Change, oldest time.Time) (cmds []engine.Command, _ error) {
	users, err := s.dueReminder(ctx, c)
	if err != nil || len(users) == 0 {
		return nil, err
	}
	page, err := s.InspectMessages(ctx, c.Tenant, c.Conversation, parley.SeqRange{From: c.Seq, To: c.Seq}, 1, false)
	if err != nil || len(page.Items) == 0 || page.Items[0].Withheld != 0 {
		return nil, err
	}
	m := &page.Items[0].Message
	failedReply := m.Failed || (rules.IsStreamed(c) && len(m.Body) == 0 && len(m.Media) == 0)
	oldImport := !m.Imported.IsZero() && m.Imported.Before(oldest)
	if m.Deleted || m.ThreadOnly || failedReply || oldImport {
		return nil, nil
	}
	for _, u := range users {
		t := rules.Target{Conversation: c.Conversation, Actor: u, Seq: c.Seq, Author: c.Actor, At: m.At.UnixMicro(), Kind: m.Kind}
		cmds = append(cmds, engine.Command{
			Partition: c.Partition, Kind: rules.KindRemind, Version: rules.CommandVersion, Tenant: c.Tenant, Body: rules.AppendTarget(nil, &t),
		})
	}
	return cmds, nil
}

// dueReminder returns the members to remind if a message still exists. Apply checks the conversation's row
// again. It cannot check the users' accounts, which are in other partitions.
func (s *Service) dueReminder(ctx context.Context, c *Change) (due []parley.UserID, _ error) {
	var users []parley.UserID
	now := s.now().UnixMicro()
	err := s.lookRow(ctx, c.Tenant, c.Conversation, func(row rules.Conversation, _ parley.Seq) {
		for i := 0; row.Present() < rules.RemindedBelow && i < row.Members(); i++ {
			if m := row.Place(i); m.User() != c.Actor && m.NeedsReminder(c.Seq, now) {
				users = append(users, m.User())
			}
		}
	})
	if err != nil || len(users) == 0 {
		return nil, err
	}
	records, err := s.exactRecords(ctx, append(users, c.Actor))
	if err != nil {
		return nil, err
	}
	erased := func(r *userRecord) bool { return !r.Exists() || r.Value.Retired }
	author := records[len(users)]
	for _, r := range records[:len(users)] {
		if !erased(author) && !erased(r) && !r.Value.Suspended && !r.Value.Profile.Service && !slices.Contains(r.Value.Blocked, c.Actor) {
			due = append(due, r.ID)
		}
	}
	return due, nil
}

// exactRecords is shards.exact for any number of shards.
func (s *Service) exactRecords(ctx context.Context, users []parley.UserID) (list []*userRecord, _ error) {
	if s.shards != nil {
		return s.shards.exact(ctx, users...)
	}
	for _, u := range users {
		list = append(list, new(s.readRecord(u)))
	}
	return list, nil
}

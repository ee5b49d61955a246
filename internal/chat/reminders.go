package chat

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

const (
	// reminderOverdueMax is how late a reminder can be, as after downtime.
	reminderOverdueMax = 24 * time.Hour
	// remindersAtOnce commands fit the smallest raft entry.
	remindersAtOnce = 64
)

// Remind adds a ConversationUnread to the Outbox for each member who has left one of some messages unread. The
// caller passes this shard's changes in order, once they are as old as after. Remind is idempotent.
func (s *Service) Remind(ctx context.Context, changes []*Change, after time.Duration) (err error) {
	oldest := s.now().Add(-after - reminderOverdueMax)
	for len(changes) > 0 && err == nil {
		changes, err = s.remindRound(ctx, changes, oldest, after)
	}
	return err
}

// remindRound appends the reminders of one message in each conversation, and returns the messages after it.
// Whether those need one depends on what apply has accepted.
func (s *Service) remindRound(ctx context.Context, changes []*Change, oldest time.Time, after time.Duration) (later []*Change, _ error) {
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
		cmds, err := s.remindersOf(ctx, c, oldest, after)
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
func (s *Service) remindersOf(ctx context.Context, c *Change, oldest time.Time, after time.Duration) (cmds []engine.Command, _ error) {
	due, err := s.dueReminder(ctx, c)
	due = slices.DeleteFunc(due, func(d reminderDue) bool { return s.countedBy(ctx, c, d.reminded, after) })
	if err != nil || len(due) == 0 {
		return nil, err
	}
	want := parley.SeqRange{From: c.Seq, To: c.Seq}
	for _, d := range due {
		want.To = max(want.To, d.lastOwn)
	}
	page, err := s.InspectMessages(ctx, c.Tenant, c.Conversation, want, PageMax, false)
	if err != nil || len(page.Items) == 0 || page.Items[0].Withheld != 0 || !rules.Alerts(&page.Items[0].Message, oldest) {
		return nil, err
	}
	m := &page.Items[0].Message
	if rules.CallStateOf(&m.Amended).Follows != 0 { // it only continues a call
		return nil, nil
	}
	var users []parley.UserID
	for _, d := range due {
		answer := func(it Item) bool { return it.Message.From == d.user && answers(&it.Message, m) }
		if d.thread == rules.WaitsIn(&m.Extras) && !slices.ContainsFunc(page.Items[1:], answer) {
			users = append(users, d.user)
		}
	}
	users, err = s.acceptingReminders(ctx, users, c.Actor)
	for _, u := range users {
		blocked, err := s.blockedCounts(ctx, parley.Identity{Tenant: c.Tenant, User: u}, c.Conversation)
		if err != nil && !errors.Is(err, parley.NotMember) {
			return nil, err
		}
		t := rules.Target{Conversation: c.Conversation, Actor: u, Seq: c.Seq, Author: c.Actor, At: m.At.UnixMicro(), Kind: m.Kind}
		cmds = append(cmds, engine.Command{
			Partition: c.Partition, Kind: rules.KindRemind, Version: rules.CommandVersion, Tenant: c.Tenant,
			Body: rules.AppendRemind(nil, &t, blocked, rules.WaitsIn(&m.Extras)),
		})
	}
	return cmds, err
}

// countedBy reports whether a message was already there when the reminder of an earlier one was due, and so was in its counts.
func (s *Service) countedBy(ctx context.Context, c *Change, earlier parley.Seq, after time.Duration) (counted bool) {
	if earlier == 0 {
		return false
	}
	for m, err := range s.engine.Read(ctx, c.Partition, c.Conversation, parley.SeqRange{From: earlier, To: earlier}) {
		counted = err == nil && c.Time < m.Time+after.Microseconds()
	}
	return counted
}

// answers reports whether a later message was written where an earlier one is shown. A notice is the backend's, whoever its author is.
func answers(later, m *parley.Message) bool {
	inTimeline := later.Thread == 0 && !m.ThreadOnly
	return later.Kind.Counts() && !later.Notice && !later.Failed && (inTimeline || later.Thread == cmp.Or(m.Thread, m.Seq))
}

// reminderDue is a member who needs a reminder of a message if it waits in a thread, or for 0 in the timeline.
type reminderDue struct {
	user            parley.UserID
	thread, lastOwn parley.Seq
	reminded        parley.Seq // see rules.Member.RemindedOf
}

// dueReminder reads only the conversation's row, so that most messages need not be read. Apply checks the row again.
func (s *Service) dueReminder(ctx context.Context, c *Change) (due []reminderDue, _ error) {
	now := s.now().UnixMicro()
	err := s.lookRow(ctx, c.Tenant, c.Conversation, func(row rules.Conversation, _ parley.Seq) {
		for i := 0; row.Present() < rules.RemindedBelow && i < row.Members(); i++ {
			m := row.Place(i)
			check := func(thread parley.Seq) {
				if m.User() != c.Actor && m.NeedsReminder(thread, c.Seq, now, true) {
					due = append(due, reminderDue{m.User(), thread, m.LastOwn(), m.RemindedOf()})
				}
			}
			check(0)
			for _, t := range m.UnreadThreads() {
				if t.First <= c.Seq && c.Seq <= t.Newest {
					check(t.Root)
				}
			}
		}
	})
	return due, err
}

// acceptingReminders filters users by their accounts and the author's. Apply cannot, because those are in other partitions.
func (s *Service) acceptingReminders(ctx context.Context, users []parley.UserID, from parley.UserID) (due []parley.UserID, _ error) {
	if len(users) == 0 {
		return nil, nil
	}
	records, err := s.exactRecords(ctx, append(users, from))
	if err != nil {
		return nil, err
	}
	erased := func(r *userRecord) bool { return !r.Exists() || r.Value.Retired }
	author := records[len(users)]
	for _, r := range records[:len(users)] {
		if !erased(author) && !erased(r) && !r.Value.Suspended && !r.Value.Profile.Service && !slices.Contains(r.Value.Blocked, from) {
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

package chat

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
	"github.com/parleychat/parley/internal/chat/rules"
)

var errBackendDeletes = fmt.Errorf("%w: only the application's backend can delete messages for everyone or set a timer", parley.NotAllowed)

// CheckDeletes returns an error if Options.BackendDeletes keeps an actor from destroying messages. A request
// with several parts calls it before the first, so that a refusal changes nothing.
func (s *Service) CheckDeletes(by parley.Identity) error {
	return s.checkDeletes(by)
}

func (s *Service) checkDeletes(by parley.Identity) error {
	if s.opts.BackendDeletes && !by.User.IsZero() {
		return errBackendDeletes
	}
	return nil
}

// spareCard matches the bytes of the card that the SDKs write. Any other member could hold words.
var spareCard = regexp.MustCompile(`^\{"type":"call","video":(?:true|false)(?:,"follows":([1-9][0-9]{0,12}))?\}$`)

// isSpareCall reports whether a message is a call's card that has not become a call, and holds nothing that
// a user chose. Deleting it also redacts its reactions, so it must never have had any. An encrypted message
// never qualifies, because it could be anything.
func (f *found) isSpareCall() bool {
	card := spareCard.FindStringSubmatch(f.Card)
	if card == nil || f.changes != nil || f.Streaming || f.Metadata != "" || len(f.Mentions)+len(f.Media) > 0 {
		return false
	}
	follows, _ := strconv.ParseUint(card[1], 10, 64) // 0 if it is absent
	return parley.Seq(follows) < f.Seq && (string(f.Body) == "Voice call" || string(f.Body) == "Video call")
}

// EndUserTimers turns off the timers that users set before Options.BackendDeletes was, and returns their number.
// It reads the rows of all conversations, and of those with a timer the messages since it was set. It continues
// after an error, and returns the first.
func (s *Service) EndUserTimers(ctx context.Context) (ended int, first error) {
	if !s.opts.BackendDeletes {
		return 0, nil
	}
	if err := s.engine.Checkpoint(ctx); err != nil { // Rows reads only segments
		return 0, err
	}
	checked := map[parley.ConversationID]bool{} // Rows yields a row once for each segment that has it
	for stored, err := range s.engine.Rows(ctx) {
		row := rules.Conversation(stored.Row)
		if err == nil && row[0] == rules.ConversationVersion && row.Timer() != 0 && !checked[stored.Conversation] {
			if len(checked) == timersCheckedMax {
				clear(checked)
			}
			checked[stored.Conversation] = true
			var done bool
			done, err = s.endUserTimer(ctx, row.Tenant(), stored.Conversation)
			if done {
				ended++
			}
		}
		if first == nil && err != nil && !errors.Is(err, parley.NotMember) { // it was deleted since
			first = fmt.Errorf("conversation %v: %w", stored.Conversation, err)
		}
	}
	if first == nil {
		s.logger().Info("turned off the disappearing-message timers that users had set", "conversations", ended)
	}
	return ended, first
}

// timersCheckedMax limits the conversations that one pass remembers.
const timersCheckedMax = 100_000

// endUserTimer turns off a conversation's timer if a user has set it, and reports whether it did.
func (s *Service) endUserTimer(ctx context.Context, tenant parley.TenantID, c parley.ConversationID) (bool, error) {
	timer, last, err := s.currentTimer(ctx, tenant, c)
	if err != nil || timer == 0 {
		return false, err
	}
	if byUser, err := s.timerSetByUser(ctx, tenant, c, last); err != nil || !byUser {
		return false, err
	}
	// The search can take minutes. A timer that differs now is the backend's.
	if current, _, err := s.currentTimer(ctx, tenant, c); err != nil || current != timer {
		return false, err
	}
	err = s.SetTimer(ctx, parley.Identity{Tenant: tenant}, c, 0)
	return err == nil, err
}

// currentTimer returns a conversation's timer in seconds, and its last sequence.
func (s *Service) currentTimer(
	ctx context.Context, tenant parley.TenantID, c parley.ConversationID,
) (timer int64, last parley.Seq, err error) {
	err = s.lookRow(ctx, tenant, c, func(row rules.Conversation, seq parley.Seq) {
		if row.Member(parley.UserID(c)).None() { // else it holds the copies of reported messages
			timer = int64(row.Timer())
			last = seq
		}
	})
	return timer, last, err
}

// timerSetByUser reports whether a user has set the last timer up to a sequence. Only the timer's system message says
// who that was. The search rests as long as it reads.
func (s *Service) timerSetByUser(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, to parley.Seq) (bool, error) {
	var err error
	for err == nil && to > 0 {
		began, from, found, byUser := time.Now(), to-min(to, PageMax)+1, false, false
		for m, err := range s.engine.Read(ctx, s.engine.Partition(tenant, c), c, parley.SeqRange{From: from, To: to}) {
			if err != nil {
				return false, err
			}
			if m.Kind == rules.KindTimer {
				found, byUser = true, !parley.UserID(m.Body[len(c):]).IsZero()
			}
		}
		if found {
			return byUser, nil
		}
		timing.Sleep(ctx, min(time.Since(began), time.Second))
		to, err = from-1, ctx.Err()
	}
	return false, err
}

package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/chat/rules"
)

// What is done at once of what is due.
const (
	dueTogether    = 256  // conversations that are looked at before the log hears of them
	dueMessagesMax = 1024 // messages of one; if there are more, it is looked at again

	dueAgain = time.Hour // when a conversation is looked at again that could not be read
	lostMax  = 10_000    // conversations of which the row can not be read, either, that are left out for so long
)

// Expire takes messages away whose time is over, in up to so many conversations where
// something is due, and returns how many it has looked at. It is to be called every few
// seconds; what was due while nobody did is found by the next call. A conversation that
// cannot be read is put off, so that others are not behind it, and one such error returned. When
// the archive does not answer, all others that are there are put off unread. It is for one
// goroutine.
//
// Readers see nothing of a message from the moment on at which its time is over. What
// Expire brings are counts, and what is stored and told. Before that, files is called with
// those that the messages showed; nobody is shown them any more.
func (s *Service) Expire(ctx context.Context, most int, files func([]parley.MediaID)) (looked int, err error) {
	now := s.safeNow()
	maps.DeleteFunc(s.lost, func(_ engine.Due, until int64) bool { return until <= now })
	list, err := s.engine.Agenda(ctx, uint32(now/rules.MinuteMicros), most+len(s.lost))
	if err != nil {
		return 0, err
	}
	if s.late = 0; len(list) > 0 {
		s.late = time.Duration(now-int64(list[0].Minute)*rules.MinuteMicros) * time.Microsecond
	}
	if err := s.proposeWanted(); err != nil {
		return 0, err
	}
	list = slices.DeleteFunc(list, func(d engine.Due) bool { return s.lost[d] != 0 })
	list = list[:min(len(list), most)]
	var unread error
	var unanswered atomic.Bool
	for some := range slices.Chunk(list, dueTogether) {
		visits := make([]visit, len(some))
		for i, d := range some {
			visits[i] = visit{service: s, Due: d, now: now, unanswered: &unanswered}
		}
		err := lookAtDue(ctx, visits)
		if ctx.Err() != nil {
			return looked, ctx.Err()
		}
		unread = cmp.Or(unread, err)
		for i := range visits {
			v := &visits[i]
			if len(v.files) > 0 {
				files(v.files)
			}
			if v.lost && len(s.lost) < lostMax {
				s.lost[v.Due] = now + dueAgain.Microseconds()
			}
		}
		if err := s.carryOut(ctx, visits); err != nil {
			return looked, err
		}
		looked += len(some)
	}
	return looked, unread
}

// ExpireLate is for how long something had been due when Expire was called last. It is for who calls
// that.
func (s *Service) ExpireLate() time.Duration { return s.late }

// lookAtDue looks at conversations side by side, for what is in the archive takes long. Those that
// can not be read are put off, and one such error returned.
func lookAtDue(ctx context.Context, visits []visit) error {
	var next atomic.Int64
	errs := make([]error, completing)
	var work sync.WaitGroup
	for w := range min(completing, len(visits)) {
		work.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(visits)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				v := &visits[i]
				err := v.look(ctx)
				if err == nil {
					continue
				}
				errs[w] = cmp.Or(errs[w], fmt.Errorf("conversation %v: %w", v.Conversation, err))
				if !v.lost {
					v.putOff()
				}
			}
		})
	}
	work.Wait()
	return cmp.Or(errs...)
}

// carryOut has the log take what was found: of each conversation one command after the other,
// for each begins where the one before it ends.
func (s *Service) carryOut(ctx context.Context, visits []visit) error {
	for round := 0; ; round++ {
		var cmds []engine.Command
		var of []*visit
		for i := range visits {
			if v := &visits[i]; round < len(v.found) {
				cmds, of = append(cmds, v.command(round)), append(of, v)
			}
		}
		if len(cmds) == 0 {
			return nil
		}
		results, err := s.engine.AppendWait(ctx, cmds...)
		if err != nil {
			return err
		}
		for i, r := range results {
			if r.Code != parley.OK {
				of[i].refused(round, r.Code)
			}
		}
	}
}

// visit looks at a conversation that is due.
type visit struct {
	engine.Due
	service *Service
	now     int64

	unanswered *atomic.Bool // the archive has not answered for another one
	lost       bool         // its row can not be read, so no command can put it off

	tenant parley.TenantID
	born   int64 // the conversation: nothing in it is older
	seen   parley.Seq
	timers rules.Timers
	keeps  uint32 // the server, for so many seconds; 0 for ever
	rewind rules.Rewind
	found  []rules.Expiry
	files  []parley.MediaID
	read   int   // messages
	next   int64 // when something else is due, 0 for never
}

// look finds what is due, and leaves nothing in found if the conversation was planned anew
// meanwhile.
func (v *visit) look(ctx context.Context) error {
	e := v.service.engine
	err := e.Look(ctx, v.Partition, v.Conversation, func(p *engine.View, at *engine.Conversation) {
		if at != nil && at.Row()[0] == rules.ConversationVersion {
			row := rules.Conversation(at.Row())
			v.tenant, v.born, v.seen, v.timers, v.keeps = row.Tenant(), row.Created(), at.Last(), row.Timers(), rules.SettingsIn(p).Retention
			if !mutant.On(mutant.ClockRewindSkipsExpiry) {
				v.rewind = rules.RewindIn(p)
			}
		}
	})
	if v.lost = err != nil; v.lost || v.timers.Due != v.Minute {
		return err
	}
	if v.timers.Held { // having seen no message, the command plans another visit if the release overtakes it
		v.seen, v.found = 0, []rules.Expiry{{}}
		return nil
	}
	for i := range v.timers.Terms {
		if err := v.readTerm(ctx, &v.timers.Terms[i]); err != nil {
			return err
		}
	}
	if len(v.found) == 0 {
		v.found = []rules.Expiry{{}}
	}
	return nil
}

// readTerm finds those messages of a term whose time is over: they are the first ones. It reads
// none where the conversation is too young for that, as most are that a survey has planned.
func (v *visit) readTerm(ctx context.Context, t *rules.Term) error {
	want := t.SeqRange
	if want.To == 0 {
		want.To = v.seen
	}
	life := rules.ShorterLife(t.Seconds, v.keeps)
	if life == 0 || want.Empty() {
		return nil
	}
	if end := rules.ExpiresAt(v.rewind.SentBy(0, v.born), life); end > v.now {
		v.plan(end)
		return nil
	}
	away, err := v.service.engine.Away(ctx, v.Partition, v.Conversation, want.From)
	switch {
	case err != nil:
		return err
	case away && v.unanswered.Load():
		return parley.Unavailable
	}
	for m, err := range v.service.engine.Read(ctx, v.Partition, v.Conversation, want) {
		if err != nil {
			if away && errors.Is(err, parley.Unavailable) {
				v.unanswered.Store(true)
			}
			return err
		}
		if end := rules.ExpiresAt(v.rewind.SentBy(m.Index, m.Time), life); end > v.now || v.read == dueMessagesMax {
			v.plan(end)
			return nil
		}
		if v.read++; m.Seq == t.From || m.Seq%rules.AmendedTogether == 0 {
			v.found = append(v.found, rules.Expiry{Messages: parley.SeqRange{From: m.Seq}})
		}
		v.take(&m)
	}
	return nil
}

// plan has the conversation looked at again at a time, or before.
func (v *visit) plan(at int64) {
	if v.next == 0 || at < v.next {
		v.next = at
	}
}

// take adds a message to what was found last.
func (v *visit) take(m *engine.Message) {
	if !v.found[len(v.found)-1].Add(m) { // a command covers the replies of only one thread
		next := rules.Expiry{Messages: parley.SeqRange{From: m.Seq}}
		next.Add(m)
		v.found = append(v.found, next)
	}
	if m.Kind == rules.KindSend {
		shown, _ := rules.MessageOf(v.Conversation, m)
		v.files = append(v.files, shown.Media...)
	}
}

// putOff has the conversation looked at later for what was not found.
func (v *visit) putOff() {
	v.found, v.next = append(v.found, rules.Expiry{}), v.now+dueAgain.Microseconds()
}

// refused ends a visit whose n-th command was: the last one would plan as if all were done. Where
// a row can not be read, that may last.
func (v *visit) refused(n int, why parley.Code) {
	took := v.found[n].Messages.From != 0
	if v.found = v.found[:n+1]; took && why == parley.Unavailable {
		v.putOff()
	}
}

// command is the n-th of those that take away what was found. The last one plans the next
// visit.
func (v *visit) command(n int) engine.Command {
	x := &v.found[n]
	x.Conversation, x.Seen, x.Next = v.Conversation, v.seen, v.Minute
	if n == len(v.found)-1 {
		x.Next = rules.MinuteAfter(v.next)
	}
	return engine.Command{Partition: v.Partition, Kind: rules.KindExpire, Version: rules.CommandVersion, Tenant: v.tenant, Body: x.AppendTo(nil)}
}

// ErrUnsettled reports that the log has not taken the settings yet, for the reason that it wraps.
var ErrUnsettled = errors.New("chat: settings have not been written to the log yet")

// Survey plans a look at every conversation after Options.Retention was set, or has become
// shorter: where nothing is sent any more, nothing else would. Where that was done it returns
// at once. It rests as long as it works, and begins anew if it was broken off. With
// ErrUnsettled it has done nothing.
func (s *Service) Survey(ctx context.Context) error {
	if err := s.proposeWanted(); err != nil {
		return fmt.Errorf("%w: %w", ErrUnsettled, err)
	}
	obeyed := s.obeyed()
	if obeyed.IsSurveyed() {
		return nil
	}
	err := s.commandConversations(ctx, rules.KindExpire, func(id parley.ConversationID, _ rules.Conversation) []byte {
		look := rules.Expiry{Conversation: id} // of which it has seen no message yet
		return look.AppendTo(nil)
	})
	if err != nil {
		return err
	}
	obeyed.Surveyed = obeyed.Retention
	return s.propose(s.life, obeyed)
}

// commandConversations appends a command for each conversation for which body returns one. It rests as long as it works.
func (s *Service) commandConversations(ctx context.Context, kind uint8, body func(parley.ConversationID, rules.Conversation) []byte) error {
	if err := s.engine.Checkpoint(ctx); err != nil {
		return err
	}
	var cmds []engine.Command
	var broken error // what is damaged keeps nothing else
	for row, err := range s.engine.Rows(ctx) {
		if err != nil {
			broken = cmp.Or(broken, err)
			continue
		}
		if row.Row[0] != rules.ConversationVersion {
			continue
		}
		if b := body(row.Conversation, row.Row); b != nil {
			cmds = append(cmds, engine.Command{
				Partition: row.Partition, Kind: kind, Version: rules.CommandVersion, Tenant: rules.Conversation(row.Row).Tenant(), Body: b,
			})
		}
		if len(cmds) < dueTogether {
			continue
		}
		began := time.Now()
		if err := s.appendSome(ctx, cmds); errors.Is(err, parley.Unavailable) {
			broken = cmp.Or(broken, err)
		} else if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(min(time.Since(began), time.Second)):
		}
		cmds = cmds[:0]
	}
	return cmp.Or(s.appendSome(ctx, cmds), broken)
}

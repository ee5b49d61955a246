package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/wal"
)

// Outbox is the durable, ordered record of what has changed in a store. While it is on,
// every accepted message, edit, deletion, reaction, read, report and change of a user, a
// conversation or its members adds a Change. Whoever turns it on must also trim it.
type Outbox struct{ Service *Service }

// SetEnabled turns the outbox on or off. It is idempotent, and a store remembers the
// setting. Calls must not be concurrent. After parley.DiskFull, a standalone store switches the
// outbox before the first command that it accepts.
func (o Outbox) SetEnabled(ctx context.Context, on bool) error {
	s := o.Service
	err := engine.OutboxOf(s.engine).AwaitPostponed(ctx)
	if err == nil {
		err = o.setEnabled(ctx, on)
	}
	if errors.Is(err, parley.DiskFull) {
		o.postpone(on)
	}
	return err
}

func (o Outbox) setEnabled(ctx context.Context, on bool) error {
	s, switches := o.Service, o.switches(on)
	if on && (len(switches) > 0 || o.restored()) {
		if err := o.append(ctx, rules.KindEpoch, o.epoch(len(switches) > 0)); err != nil {
			return err
		}
	}
	if len(switches) == 0 {
		return nil
	}
	return s.appendAll(ctx, switches)
}

// switches returns a command for each partition whose outbox is not as wanted.
func (o Outbox) switches(on bool) (cmds []engine.Command) {
	s := o.Service
	for p, end := s.own().From, s.own().To; p < end; p++ {
		s.engine.View(p, func(v *engine.View) {
			if rules.IsEmitting(v.Find(rules.EmittingKey)) != on {
				cmds = append(cmds, engine.Command{Partition: p, Kind: rules.KindOutbox, Version: rules.CommandVersion, Body: []byte{byte(one(on))}})
			}
		})
	}
	return cmds
}

// restored reports whether the newest Epoch is not that of the store's incarnation.
func (o Outbox) restored() bool {
	state := o.State()
	return state.IncarnationAt(^Position(0)) != o.Service.engine.Incarnation()
}

// epoch returns the body of the command that begins an Epoch.
func (o Outbox) epoch(resumed bool) []byte {
	return append(rules.AppendU64(nil, uint64(o.Service.engine.Incarnation())), byte(one(resumed)))
}

// postpone has the engine log what a full disk has kept renew and setEnabled from logging, before
// any other command. A replica does not need that: it stops leading when its disk is full.
func (o Outbox) postpone(on bool) {
	s := o.Service
	if s.relay != nil || s.shards != nil {
		return
	}
	cmds := o.switches(on)
	if resumed := on && len(cmds) > 0; resumed || (o.Enabled() && o.restored()) {
		cmds = slices.Insert(cmds, 0, engine.Command{
			Partition: s.place(rules.OutboxKey.A), Kind: rules.KindEpoch, Version: rules.CommandVersion, Body: o.epoch(resumed),
		})
	}
	engine.OutboxOf(s.engine).Postpone(cmds)
}

// renew starts a new Epoch if the outbox is on and the store was restored. It must be the first
// command after Open: a position before it would pass for one of the former incarnation.
func (o Outbox) renew(ctx context.Context) error {
	if !o.Enabled() || !o.restored() {
		return nil
	}
	return o.append(ctx, rules.KindEpoch, o.epoch(false))
}

func (o Outbox) append(ctx context.Context, kind uint8, body []byte) error {
	if c := o.Service.carries(rules.OutboxKey); c != nil {
		if kind == rules.KindEpoch && o.Service.shards.life.Err() != nil { // settings change between two Services, and Lead renews
			return nil
		}
		return c.changeOutbox(o.Service.shards.values, kind, body, Position(engine.OutboxOf(o.Service.engine).Last())+1)
	}
	return o.Service.append(ctx, o.Service.place(rules.OutboxKey.A), parley.DefaultTenant, kind, body)
}

// State returns a copy of the outbox's state.
func (o Outbox) State() (state OutboxState) {
	if c := o.Service.carries(rules.OutboxKey); c != nil {
		_, state = c.copies()
		return state
	}
	o.Service.engine.View(o.Service.place(rules.OutboxKey.A), func(v *engine.View) {
		if slot := v.Find(rules.OutboxKey); slot != nil {
			s := slot.Row().(*OutboxState)
			state = OutboxState{Trimmed: s.Trimmed, Epochs: slices.Clone(s.Epochs), Consumers: slices.Clone(s.Consumers)}
		}
	})
	return state
}

// SavePosition durably stores a consumer's position.
func (o Outbox) SavePosition(ctx context.Context, consumer string, p Position) error {
	return o.append(ctx, rules.KindPosition, rules.AppendU64(rules.AppendText(nil, consumer), uint64(p)))
}

// Trim drops the changes up to a position, and deletes the files that hold no later ones. It
// deletes them also if the disk is too full to log that.
func (o Outbox) Trim(ctx context.Context, through Position) error {
	if through > o.State().Trimmed {
		if err := o.append(ctx, rules.KindTrim, rules.AppendU64(nil, uint64(through))); err != nil && !errors.Is(err, parley.DiskFull) {
			return err
		}
	}
	return engine.OutboxOf(o.Service.engine).Trim(wal.LSN(through))
}

// Read calls f for the changes after a position, in order, until f has returned false or the
// newest was shown. It stops only between commands. A change is valid until f returns. If the
// next changes are gone, the error is an *engine.MissingEventsError.
func (o Outbox) Read(after Position, f func(*Change) bool) error {
	if trimmed := o.State().Trimmed; after < trimmed {
		return &engine.MissingEventsError{Through: wal.LSN(trimmed)}
	}
	var c, first Change
	var damaged error
	err := engine.OutboxOf(o.Service.engine).Read(wal.LSN(after), func(e *engine.Event) bool {
		c = Change{Position: Position(e.LSN), Partition: e.Partition, Time: e.Time}
		opens, ok := rules.DecodeChange(&c, e.Body)
		if !ok {
			damaged = &engine.MissingEventsError{Through: e.LSN, Damage: fmt.Errorf("%w: cannot decode the change", engine.ErrCorrupt)}
			return false
		}
		switch heir := rules.HeirOf(&c); {
		case opens:
			first, c.User = c, parley.UserID{}
			first.Type, first.Seq, first.Size, first.Quiet, first.Blocked = ConversationCreated, 0, 0, false, false
		case !heir.IsZero():
			first = c
			c.Type, c.Actor, c.User, c.Role, c.Size = MemberRoleChanged, parley.UserID{}, heir, parley.RoleOwner, 0
		default:
			return f(&c)
		}
		first.Number = 1
		more := f(&first)
		return f(&c) && more
	})
	if damaged != nil {
		return damaged
	}
	return err
}

package sim

import (
	"bytes"
	"fmt"
	"slices"
	"sort"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// check compares what was read in a life with the log that the life has left. A change that
// was read and then undone by a power cut is therefore one that the oracle does not expect.
func (f *feed) check(report *verify.Report) error {
	defer func() { f.readings, f.switched = nil, false }()
	if report.Next > 1 {
		if err := f.history.capture(f.s.disk); err != nil {
			return err
		}
	}
	f.history = f.history[:max(report.Next, 1)-1]
	o, err := newOracle(f.history)
	if err != nil {
		return err
	}
	if err := f.checkState(o, report.Model); err != nil {
		return err
	}
	for i := range f.readings {
		r := &f.readings[i]
		if err := f.checkReading(o, r); err != nil {
			return fmt.Errorf("outbox, read after position %d: %w", r.after, err)
		}
	}
	for what, n := range map[string]int{
		"refused commands":   o.refused,
		"repeated commands":  o.unchanged,
		"commands while off": o.unreported,
		"changes":            len(o.changes),
	} {
		f.count(what, n-f.s.figures.Outbox[what]) // the oracle counts from the first life on
	}
	return f.checkSnapshot(o)
}

// checkState compares the log, the rows and what was acknowledged.
func (f *feed) checkState(o *oracle, stored *verify.Model) error {
	state := &o.model.Outbox
	log := fmt.Sprint(state.Trimmed, state.Epochs, state.Consumers)
	rows := fmt.Sprint(stored.Outbox.Trimmed, stored.Outbox.Epochs, stored.Outbox.Consumers)
	if log != rows {
		return fmt.Errorf("outbox: the whole log gives %s, but the rows and the rest of the log give %s", log, rows)
	}
	if trimmed := chat.Position(state.Trimmed); trimmed < f.trimLogged || trimmed > f.trimAsked {
		return fmt.Errorf("outbox: trimmed to position %d, expected %d to %d", trimmed, f.trimLogged, f.trimAsked)
	}
	for p := range parley.PartitionID(partitions) {
		// After a fault, an earlier switch with an unknown outcome can be applied late.
		if (f.switched && !f.s.excuses() && state.On[p] != f.wanted) || state.On[p] != stored.Outbox.On[p] {
			return fmt.Errorf("outbox: partition %d has on=%v in the log and %v in the rows; %v was asked for",
				p, state.On[p], stored.Outbox.On[p], f.wanted)
		}
	}
	for _, r := range f.s.rooms {
		if err := f.s.compareReceipts(o.model, r); err != nil {
			return fmt.Errorf("in the captured log: %w", err)
		}
	}
	return nil
}

// checkReading requires exactly the expected changes after the reading's position, in order.
func (f *feed) checkReading(o *oracle, r *reading) error {
	want := o.changes[sort.Search(len(o.changes), func(i int) bool { return o.changes[i].Position > r.after }):]
	versions := make(map[parley.ConversationID]parley.Version)
	for i := range r.deliveries {
		d := &r.deliveries[i]
		if i == len(want) {
			return fmt.Errorf("no command in the log explains %+v", d.Change)
		}
		if err := f.checkDelivery(o, d, &want[i]); err != nil {
			return err
		}
		if d.Type < chat.ReportCreated {
			if d.Version < versions[d.Conversation] {
				return fmt.Errorf("%+v follows version %d", d.Change, versions[d.Conversation])
			}
			versions[d.Conversation] = d.Version
		}
		if r.contents != nil {
			if err := f.checkContent(o, r, &want[i], &r.contents[i]); err != nil {
				return fmt.Errorf("content of %+v: %w", d.Change, err)
			}
		}
	}
	if r.gap != 0 {
		if f.count("gaps", 1); r.gap <= r.after || r.gap > max(chat.Position(o.model.Outbox.Trimmed), f.trimUnlogged) {
			return fmt.Errorf("a gap ends at position %d, but the log is trimmed to %d", r.gap, o.model.Outbox.Trimmed)
		}
	}
	rest := want[len(r.deliveries):]
	if i := slices.IndexFunc(rest, func(x expected) bool {
		return r.ended && (x.Position <= r.applied || (x.Type == chat.MessageCreated && x.Seq <= r.acknowledged[x.Conversation]))
	}); i >= 0 {
		return fmt.Errorf("%+v is missing, without a gap", rest[i].Change)
	}
	return nil
}

// checkDelivery compares a change with the expected one, and with its earlier deliveries.
func (f *feed) checkDelivery(o *oracle, d *delivery, want *expected) error {
	got := chat.Change{
		Position: d.Position, Partition: d.Partition, Number: d.Number, Time: d.Time, Type: d.Type, Tenant: d.Tenant,
		Conversation: d.Conversation, Actor: d.Actor, User: d.User, Seq: d.Seq, Role: d.Role, Emoji: d.Emoji, Quiet: d.Quiet,
		Blocked: d.Blocked,
	}
	var expired uint64
	if d.Type == chat.MessagesExpired {
		for _, r := range d.Expired() {
			expired |= (1<<r.Len() - 1) << (r.From % 64)
		}
	}
	if got != want.Change || expired != want.expired || d.Size < len(want.text) {
		return fmt.Errorf("found %+v (expired: %b), expected %+v (%b)", d.Change, expired, want.Change, want.expired)
	}
	var incarnation parley.Incarnation
	for _, e := range o.model.Outbox.Epochs {
		if chat.Position(e.From) <= d.Position {
			incarnation = e.Incarnation
		}
	}
	first, duplicate := f.delivered[slot{d.Position, d.Number}]
	switch {
	case d.incarnation != incarnation:
		return fmt.Errorf("%+v has incarnation %v, expected %v", d.Change, d.incarnation, incarnation)
	case duplicate && first != *d:
		return fmt.Errorf("%+v was delivered before as %+v", *d, first)
	case duplicate:
		f.count("duplicates", 1)
	default:
		f.delivered[slot{d.Position, d.Number}] = *d
		f.count("delivered", 1)
		f.count(fmt.Sprintf("type %02d", d.Type), 1)
		f.count("woken by a message", int(d.Number))
	}
	return nil
}

// checkContent requires the text of a message that exists, and none of one that is gone.
func (f *feed) checkContent(o *oracle, r *reading, want *expected, got *chat.Content) error {
	if want.Type != chat.MessageCreated && want.Type != chat.MessageEdited {
		if got.Redacted == chat.RedactedDamaged {
			return fmt.Errorf("it is reported as damaged (sequence %d)", want.Seq)
		}
		return nil
	}
	m := o.messages[messageID{want.Conversation, want.Seq}]
	over := func(now int64) bool { return m.expires != 0 && m.expires <= now }
	switch {
	case got.Redacted == 0 && ((m.gone != 0 && m.gone <= r.applied) || over(r.from)):
		return fmt.Errorf("%q is published at position %d and time %d, but the message has %+v", got.Body, r.applied, r.from, *m)
	case got.Redacted == 0 && !bytes.Equal(got.Body, want.text):
		return fmt.Errorf("found %q, expected %q", got.Body, want.text)
	case got.Redacted == 0:
		f.count("texts", 1)
	case got.Redacted == chat.RedactedDamaged || len(got.Body) > 0 || got.Metadata != "" || (m.gone == 0 && !over(r.to)):
		return fmt.Errorf("found %+v at time %d, but the message has %+v", *got, r.to, *m)
	case got.Redacted == chat.RedactedExpired:
		f.count("texts withheld as expired", 1)
	default:
		f.count("texts withheld as deleted", 1)
	}
	return nil
}

package calls

import (
	"context"
	"errors"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
)

// call is a message with the state of its call. The phase is 0 if that has not started.
type call struct {
	rules.CallState
	id      callID
	message parley.Message
}

// load reads a call as a user or the backend sees it. One whose message is gone has moved,
// so that its author cannot end it for the others.
func (x *Switchboard) load(ctx context.Context, by parley.Identity, id callID) (*call, error) {
	m, err := x.opts.Service.CallMessage(ctx, by, id.conversation, id.seq)
	c := &call{CallState: rules.CallStateOf(&m.Amended), id: id, message: m}
	if errors.Is(err, parley.TooLate) {
		c.Call, err = rules.Call{Phase: rules.PhaseEnded, Moved: true}, nil
	}
	return c, err
}

// row returns a copy of a conversation's row, or parley.NotMember.
func (x *Switchboard) row(ctx context.Context, id callID) (row rules.Conversation, err error) {
	e := x.opts.Service.Engine()
	err = e.Look(ctx, e.Partition(id.tenant, id.conversation), id.conversation, func(_ *engine.View, at *engine.Conversation) {
		if stored, ok := rules.RowOf(at, id.tenant); ok {
			row = slices.Clone(stored)
		}
	})
	if err == nil && row == nil {
		err = parley.NotMember
	}
	return row, err
}

// store changes the value of a call.
func (x *Switchboard) store(ctx context.Context, by parley.Identity, c *call, value rules.Call) error {
	err := x.opts.Service.AnnotateCall(ctx, by, c.id.conversation, c.id.seq, parley.AnnotationCall, value.AppendTo(nil))
	if err == nil {
		c.Call = value
	}
	return err
}

// answer stores that a user has joined or declined.
func (x *Switchboard) answer(ctx context.Context, who parley.Identity, id callID, option int) error {
	return x.opts.Service.AnnotateCall(ctx, who, id.conversation, id.seq, parley.AnnotationCallAnswer, []byte{1 << option, 0})
}

// finished returns the value that ends a call now.
func (x *Switchboard) finished(c *call) rules.Call { return c.Finished(x.opts.Now().UnixMicro()) }

// end stores a final value, and deletes the room.
func (x *Switchboard) end(ctx context.Context, c *call, final rules.Call) error {
	r := x.watch(c.id)
	if err := x.store(ctx, c.id.backend(), c, final); err != nil && !errors.Is(err, parley.TooLate) { // the backend or a deletion was first
		return err
	}
	c.Call = final
	x.closeRoom(ctx, r)
	return nil
}

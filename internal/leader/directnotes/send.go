package directnotes

import (
	"context"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/wire"
)

// delivery is a note for the home of its recipient.
type delivery struct {
	To   parley.UserID
	Note userfile.Note
	Data []byte
}

// HandleSendDirectNote is the work.Handler of a direct note. One that is not permitted is dropped without an error.
func (r *Relay) HandleSendDirectNote(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.SendDirectNote
	device, err := r.admit(j, rateSend+len(q.Data)/rateUnit)
	if err != nil {
		return nil, err
	}
	n, err := noteOf(q)
	if err != nil {
		return nil, err
	}
	n.Conversation, n.From, n.Device = j.Conversation, j.Who.User, device
	found, err := r.directory.Find(ctx, j.Who.Tenant, q.User)
	if err != nil || found[0].IsZero() {
		return work.Done(err)
	}
	return work.Done(r.send(ctx, delivery{found[0], n, q.Data}, parley.Seq(q.Seq)))
}

// noteOf checks the shape of a request, and returns what it says about its note.
func noteOf(q *wire.SendDirectNote) (n userfile.Note, err error) {
	copy(n.Answers[:], q.Device)
	switch {
	case len(q.Data) > userfile.NoteSizeMax:
		return n, fmt.Errorf("%w: direct note is %d bytes, the limit is %d", parley.TooLarge, len(q.Data), userfile.NoteSizeMax)
	case n.IsRequest() && len(q.Data) > 0 && q.Seq == 0:
		return n, fmt.Errorf("%w: set seq for a request, or device for an answer", parley.BadRequest)
	case !n.IsRequest() && (len(q.Data) == 0 || q.Seq != 0):
		return n, fmt.Errorf("%w: an answer needs data, and has no seq", parley.BadRequest)
	}
	return n, nil
}

func (r *Relay) send(ctx context.Context, d delivery, seq parley.Seq) error {
	if !d.Note.IsRequest() {
		asked, err := callAt(ctx, r.service, r.directory.Home(d.Note.From), askedCall, r.wasAsked, delivery{To: d.To, Note: d.Note})
		if err != nil || !asked {
			return err
		}
	}
	if len(d.Data) > 0 { // a request can always be withdrawn
		c := channelOf(d.To, d.Note)
		c.Seq = seq
		if ok, err := r.permitted(ctx, c); err != nil || !ok {
			return err
		}
	}
	_, err := callAt(ctx, r.service, r.directory.Home(d.To), deliverCall, r.deliver, d)
	return err
}

// wasAsked reports whether the sender of an answer has a request of the device that it is for.
func (r *Relay) wasAsked(_ context.Context, answer delivery) (bool, error) {
	if err := r.checkStore(answer.Note.From); err != nil {
		return false, err
	}
	notes, err := r.store.List(answer.Note.From)
	return slices.ContainsFunc(notes, func(n userfile.Note) bool {
		return n.IsRequest() && n.Conversation == answer.Note.Conversation && n.From == answer.To && n.Device == answer.Note.Answers
	}), err
}

// deliver stores a note, and notifies the devices that can read it.
func (r *Relay) deliver(ctx context.Context, d delivery) (bool, error) {
	if err := r.checkStore(d.To); err != nil {
		return false, err
	}
	defer yield.Park(ctx, yield.Call).Resume()
	changed, err := r.store.Put(d.To, d.Note, d.Data)
	if err != nil || !changed || len(d.Data) == 0 {
		return changed, err
	}
	sessions := slices.DeleteFunc(r.sockets.Sessions(d.To, nil), func(session wire.SessionID) bool {
		device, _ := r.sockets.Device(session)
		return device.IsZero() || !isFor(d.Note, device)
	})
	if len(sessions) > 0 {
		r.sockets.Hint(sessions, &wire.ServerMessage{DirectNotes: &wire.DirectNotes{More: true}})
		r.sockets.Flush()
	}
	return true, nil
}

// isFor reports whether a device of the recipient gets a note. Any of them may have the messages that a request asks for.
func isFor(n userfile.Note, device parley.DeviceID) bool { return n.IsRequest() || n.Answers == device }

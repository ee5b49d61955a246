package directnotes

import (
	"context"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/yield"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/wire"
)

// A page ends when it has looked at pageMax notes, or has pageBytesMax bytes.
const (
	pageMax      = 32
	pageBytesMax = 128 << 10
)

// HandleDirectNotes is the work.Handler of a request for a page of the direct notes for the session's device.
func (r *Relay) HandleDirectNotes(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q, me := j.Request.DirectNotes, j.Who.User
	device, err := r.admit(j, len(q.Delete))
	if err != nil {
		return nil, err
	}
	if err := r.checkStore(me); err != nil {
		return nil, err
	}
	stored, err := r.store.List(me)
	if err != nil {
		return nil, err
	}
	if !r.rate.Take(me, len(stored)/rateListed, time.Now()) {
		return nil, errRate
	}
	var notes []userfile.Note
	for _, n := range stored {
		read := n.Answers == device && slices.Contains(q.Delete, convert.Micros(n.At))
		if read || r.isAbandoned(me, n) {
			if err := r.delete(ctx, me, n); err != nil {
				return nil, err
			}
		} else if isFor(n, device) && convert.Micros(n.At) > q.After {
			notes = append(notes, n)
		}
	}
	page, err := r.page(ctx, j.Who, notes)
	return &wire.ServerMessage{DirectNotes: page}, err
}

func (r *Relay) delete(ctx context.Context, to parley.UserID, n userfile.Note) error {
	defer yield.Park(ctx, yield.Call).Resume()
	return r.store.Delete(to, n)
}

// page returns the first of some notes, and deletes those that it finds to be obsolete.
func (r *Relay) page(ctx context.Context, me parley.Identity, notes []userfile.Note) (*wire.DirectNotes, error) {
	page, size := &wire.DirectNotes{}, 0
	for i, n := range notes {
		if i == pageMax || size >= pageBytesMax {
			page.More = true
			break
		}
		if !r.rate.Take(me.User, 1+n.Size/rateUnit, time.Now()) {
			if i == 0 {
				return nil, errRate
			}
			page.More = true
			break
		}
		page.Last = convert.Micros(n.At)
		kept, err := r.keep(ctx, me.User, n)
		if err != nil {
			return nil, err
		}
		if !kept {
			continue
		}
		shown, err := r.show(ctx, me, n)
		if err != nil {
			return nil, err
		}
		if len(shown.Data) == 0 { // it was deleted meanwhile, or not written completely
			if err := r.delete(ctx, me.User, n); err != nil {
				return nil, err
			}
		} else if shown.From != "" { // unless its sender was erased
			page.Notes = append(page.Notes, shown)
			size += len(shown.Data) + len(shown.List)
		}
	}
	return page, nil
}

func (r *Relay) show(ctx context.Context, me parley.Identity, n userfile.Note) (*wire.DirectNote, error) {
	data, err := r.store.Read(me.User, n)
	if err != nil {
		return nil, err
	}
	sender := parley.Identity{Tenant: me.Tenant, User: n.From}
	list, err := callAt(ctx, r.service, r.directory.Home(n.From), listCall, chat.KeysOf(r.service).DeviceList, sender)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, r.service, func(e *convert.Encoder) *wire.DirectNote {
		return &wire.DirectNote{
			At: convert.Micros(n.At), Conversation: n.Conversation[:], From: e.Subject(n.From), Device: n.Device[:],
			Answer: !n.IsRequest(), Data: data, List: list.List,
		}
	})
}

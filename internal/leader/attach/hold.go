package attach

import (
	"context"
	"errors"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media"
)

// beforeHolds runs a deletion that asks shown about one file after another. Once that has called a file unreferenced, no
// hold is acknowledged until the deletion asks again or ends. A hold can make an expired message refer to the file again.
func (f *Files) beforeHolds(shown media.Shown, deletion func(media.Shown) error) error {
	var end func()
	leave := func() {
		if end != nil {
			end()
			end = nil
		}
	}
	defer leave()
	return deletion(func(ctx context.Context, r *media.Record) (bool, error) {
		leave()
		end = f.service.BeginDestroying()
		referenced, err := shown(ctx, r)
		if referenced || (err != nil && !errors.Is(err, media.ErrHeld)) {
			leave()
		}
		return referenced, err
	})
}

// unlessHeld calls erase, which deletes a file whatever refers to it, unless the file's conversation is on hold.
func (f *Files) unlessHeld(ctx context.Context, id parley.MediaID, erase func() error) error {
	defer f.service.BeginDestroying()()
	r, err := f.store.Find(id)
	if err == nil {
		err = f.service.RefuseIfHeld(ctx, parley.Identity{Tenant: r.Tenant}, r.Conversation)
	}
	switch {
	case errors.Is(err, parley.NoMedia) || errors.Is(err, parley.Held):
		return nil
	case err != nil:
		return err
	}
	return erase()
}

package media

import (
	"context"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

func TestEraseDeletesUploadsAtOnce(t *testing.T) {
	for _, o := range []Options{{}, {Store: object.NewMemory(time.Now)}} {
		h, b := start(t, o), picture(1)
		upload := func(by parley.UserID, claims ...Claim) parley.MediaID {
			f := fileOf(b, "image/png")
			f.By = by
			id := h.putFile(f, b)
			for _, c := range claims {
				if err := h.Claim(id, c); err != nil {
					t.Fatal(err)
				}
			}
			return id
		}
		kept, deleted := upload(ann, claimBy(ann, 1)), upload(ann, claimBy(ann, 2))
		unsent, inFlight, others := upload(ann), upload(ann, claimBy(bob, 1)), upload(bob)
		shown := func(_ context.Context, r *Record) (bool, error) { return r.Media == kept, nil }
		if err := h.Release(t.Context(), deleted, shown); err != nil || !h.there(deleted) {
			t.Fatalf("Release did not leave a recently sent file to the sweep: %v", err)
		}
		if err := h.Erase(t.Context(), 1, ann, shown); err != nil || !h.there(unsent) {
			t.Fatalf("erasure in another tenant deleted a file: %v", err)
		}
		if err := h.Erase(t.Context(), 0, ann, shown); err != nil {
			t.Fatal(err)
		}
		if h.there(unsent) || h.there(deleted) {
			t.Errorf("still served: unsent %t, of a deleted message %t", h.there(unsent), h.there(deleted))
		}
		if !h.there(kept) || !h.there(inFlight) || !h.there(others) || h.Stats().Files != 3 {
			t.Errorf("deleted too much: %+v", h.Stats())
		}
		if o.Store != nil && len(objects(t, o.Store)) != 3 {
			t.Errorf("the store has %q", objects(t, o.Store))
		}
	}
}

package media

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

func TestSweepsAskAboutAHeldFileUntilItIsFree(t *testing.T) {
	for _, o := range []Options{{}, {Store: object.NewMemory(time.Now)}} {
		c := newClock()
		h := open(t, vfs.NewMem(), c, o)
		id := h.upload(picture(1), "image/png")
		err := h.Claim(id, claimBy(ann, 1))
		for report := range parley.Seq(holdsMax + 5) {
			err = errors.Join(err, h.Hold(id, Hold{Report: report}, bob))
		}
		c.sleep(72 * time.Hour)
		held := func(context.Context, *Record) (bool, error) { return false, ErrHeld }
		if err := errors.Join(err, h.Sweep(t.Context(), held), h.Sweep(t.Context(), held)); err != nil {
			t.Fatal(err)
		}
		r, err := h.Find(id)
		if err != nil || !r.withheld || len(r.Holds) != holdsMax || r.Holds[0].Report != 0 || r.Holds[holdsMax-1].Report != holdsMax+4 {
			t.Fatalf("the record is %+v: %v", r, err)
		}
		if err := h.Sweep(t.Context(), stored()); err != nil || h.Stats().Files != 0 {
			t.Errorf("after the last report: %+v, %v", h.Stats(), err)
		}
	}
}

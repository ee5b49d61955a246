package media

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/object"
)

func claimBy(u parley.UserID, n parley.Number) Claim {
	return Claim{Conversation: room, By: u, Stream: 7, Number: n}
}

// stored is a judge for whom the messages of these numbers are stored.
func stored(numbers ...parley.Number) Shown {
	return func(_ context.Context, r *Record) (bool, error) {
		for _, c := range r.Claims {
			for _, n := range numbers {
				if c.Number == n {
					return true, nil
				}
			}
		}
		return false, nil
	}
}

func TestClaims(t *testing.T) {
	h := start(t, Options{})
	id := h.upload(picture(1), "image/png")
	if err := h.Claim(id, claimBy(ann, 1)); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		id parley.MediaID
		c  Claim
	}{
		"another conversation": {id, Claim{Conversation: parley.ConversationID{9}, By: ann, Stream: 7, Number: 1}},
		"another tenant":       {id, Claim{Tenant: 1, Conversation: room, By: ann, Stream: 7, Number: 1}},
		"no file":              {parley.MediaID{9, 9, 9, 9}, claimBy(ann, 1)},
	} {
		if err := h.Claim(c.id, c.c); !errors.Is(err, parley.NoMedia) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for n := range parley.Number(ClaimsMax + 4) {
		err := h.Claim(id, claimBy(ann, n+1))
		if full := n >= ClaimsMax; full != errors.Is(err, parley.NotAllowed) || !full && err != nil {
			t.Fatalf("claim %d: %v", n+1, err)
		}
	}
	if err := h.Claim(id, claimBy(ann, ClaimsMax)); err != nil {
		t.Errorf("a message that is sent again: %v", err)
	}
}

func TestSweep(t *testing.T) {
	h := start(t, Options{})
	never, refused, shown := h.upload(picture(1), "image/png"), h.upload(picture(2), "image/png"), h.upload(picture(3), "image/png")
	for n, id := range []parley.MediaID{refused, shown} {
		if err := h.Claim(id, claimBy(ann, parley.Number(n+1))); err != nil {
			t.Fatal(err)
		}
	}
	sweep := func(judge Shown, want ...bool) {
		t.Helper()
		if err := h.Sweep(t.Context(), judge); err != nil {
			t.Fatal(err)
		}
		for i, id := range []parley.MediaID{never, refused, shown} {
			if got := h.there(id); got != want[i] {
				t.Fatalf("file %d is there: %v", i, got)
			}
		}
	}
	sweep(stored(), true, true, true)
	h.time.sleep(48 * time.Hour)
	if err := h.Claim(refused, claimBy(ann, 1)); err != nil { // a phone that was offline sends it now
		t.Fatal(err)
	}
	sweep(stored(2), false, true, true)
	h.time.sleep(time.Hour)
	sweep(stored(2), false, false, true)
	if s := h.Stats(); s.Files != 1 || s.Swept != 2 {
		t.Errorf("stats = %+v", s)
	}
	sweep(func(context.Context, *Record) (bool, error) {
		return false, errors.New("a day that is settled was swept again")
	}, false, false, true)
	again := open(t, h.fs, h.time, Options{})
	if a, b := again.Stats(), h.Stats(); a.Files != b.Files || a.Bytes != b.Bytes {
		t.Errorf("after a start there are %d files of %d bytes, before it %d of %d", a.Files, a.Bytes, b.Files, b.Bytes)
	}
	if err := again.Release(t.Context(), shown, stored()); err != nil {
		t.Fatal(err)
	}
	if again.there(shown) || again.Stats().Files != 0 {
		t.Error("a file that was released is there")
	}
}

// A judge who can not tell keeps everything.
func TestSweepInDoubt(t *testing.T) {
	h := start(t, Options{})
	id := h.upload(picture(1), "image/png")
	if err := h.Claim(id, claimBy(ann, 1)); err != nil {
		t.Fatal(err)
	}
	h.time.sleep(72 * time.Hour)
	doubt := errors.New("the partition does not answer")
	if err := h.Sweep(t.Context(), func(context.Context, *Record) (bool, error) { return false, doubt }); !errors.Is(err, doubt) {
		t.Errorf("sweep: %v", err)
	}
	// A claim comes while the judge thinks.
	if err := h.Sweep(t.Context(), func(context.Context, *Record) (bool, error) { return false, h.Claim(id, claimBy(bob, 5)) }); err != nil {
		t.Fatal(err)
	}
	if !h.there(id) {
		t.Error("a file was deleted that was just claimed")
	}
}

// TestPowerCuts cuts the power before a random call of the file system. A file that was
// claimed is there, whole, whatever is swept afterwards; and nothing else is left. So it is, too,
// where the files are in a store on another machine.
func TestPowerCuts(t *testing.T) {
	for seed := range uint64(300) {
		c := cutRun{t: t, random: rand.New(rand.NewPCG(seed, 1)), fs: vfs.NewCrashableMem(), files: map[parley.MediaID][]byte{}, claimed: map[parley.MediaID]bool{}}
		if seed%2 == 1 {
			c.store = object.NewMemory(time.Now)
		}
		c.run()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// cutRun is a folder whose power is cut.
type cutRun struct {
	t        *testing.T
	random   *rand.Rand
	fs, left *vfs.MemFS     // left is what is on the disk after the cut; nil before it
	calls    int            // until the cut
	store    *object.Memory // nil: files are in the folder

	files   map[parley.MediaID][]byte
	claimed map[parley.MediaID]bool // before the cut
}

func (c *cutRun) cut(errorfs.Op) error {
	if c.calls--; c.calls == 0 {
		c.left = c.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: c.random.IntN(101), RNG: c.random})
	}
	return nil
}

// options are those of a folder, from which nothing reaches the store after the cut.
func (c *cutRun) options() (o Options) {
	if c.store != nil {
		o.Store = &object.Faulty{Store: c.store, Fault: func(string, string) object.Fault {
			if c.left != nil {
				return object.Refused
			}
			return object.None
		}}
	}
	return o
}

func (c *cutRun) run() {
	clock := newClock()
	if err := c.fs.MkdirAll("data", 0o755); err != nil { // the store's: there for long
		c.t.Fatal(err)
	}
	if root, err := c.fs.OpenDir(""); err != nil || root.Sync() != nil {
		c.t.Fatal(err)
	}
	f := New(errorfs.Wrap(c.fs, errorfs.InjectorFunc(c.cut)), "data/media", options(clock, c.options()))
	if err := f.Open(); err != nil {
		c.t.Fatal(err)
	}
	for c.calls = 1 + c.random.IntN(200); c.left == nil; {
		b := picture(c.random.IntN(5000))
		x, err := f.Upload(fileOf(b, "image/png"))
		if err != nil {
			c.t.Fatal(err)
		}
		w, r := httptest.NewRecorder(), httptest.NewRequest("PUT", x.URL, bytes.NewReader(b))
		if f.ServeHTTP(w, r); w.Code != 201 && (c.left == nil || c.store == nil) {
			c.t.Fatalf("put: %d %s", w.Code, w.Body)
		}
		c.files[x.Media] = b
		if c.random.IntN(2) == 0 {
			if err := f.Claim(x.Media, claimBy(ann, 1)); err != nil && c.left == nil {
				c.t.Fatal(err)
			}
			c.claimed[x.Media] = c.left == nil
		}
	}
	clock.sleep(49 * time.Hour)
	o := Options{}
	if c.store != nil {
		o.Store = c.store
	}
	c.judge(open(c.t, c.left, clock, o))
}

func (c *cutRun) judge(h *house) {
	if err := h.Sweep(c.t.Context(), stored(1)); err != nil {
		c.t.Fatal(err)
	}
	there := int64(0)
	for id, b := range c.files {
		a, text := h.do("GET", h.Download(id).URL, nil)
		switch {
		case a.StatusCode == 200 && text != string(b):
			c.t.Errorf("file %v has %d bytes, had %d", id, len(text), len(b))
		case a.StatusCode == 200:
			there++
		case c.claimed[id]:
			c.t.Errorf("file %v is gone: %v", id, a.Status)
		}
	}
	if s := h.Stats(); s.Files != there {
		c.t.Errorf("%d files are counted, %d are there", s.Files, there)
	}
	if c.store != nil {
		if left := objects(c.t, c.store); int64(len(left)) != there {
			c.t.Errorf("%d files are there, and %d objects", there, len(left))
		}
	}
}

// A file of which nobody can tell whether a message shows it stays, and keeps no others.
func TestSweepGoesOn(t *testing.T) {
	h := start(t, Options{})
	ids := make([]parley.MediaID, 20)
	for i := range ids {
		ids[i] = h.upload(picture(i+1), "image/png")
		if err := h.Claim(ids[i], claimBy(ann, parley.Number(i+1))); err != nil {
			t.Fatal(err)
		}
	}
	h.time.sleep(48 * time.Hour)
	damaged := errors.New("damaged")
	err := h.Sweep(t.Context(), func(_ context.Context, r *Record) (bool, error) {
		if r.Media == ids[0] {
			return false, damaged
		}
		return false, nil
	})
	if !errors.Is(err, damaged) || !h.there(ids[0]) || h.Stats().Files != 1 {
		t.Errorf("%v; %d files are left", err, h.Stats().Files)
	}
	if err := h.Sweep(t.Context(), stored()); err != nil || h.there(ids[0]) {
		t.Errorf("later: %v", err)
	}
}

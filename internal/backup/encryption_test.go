package backup

import (
	"errors"
	"io"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/tiering/object"
)

func TestANewKeyForcesOneFullBackup(t *testing.T) {
	s, file := newShop(t), filepath.Join(t.TempDir(), "key")
	first := s.mustBack()
	for range 2 {
		keys, err := encrypted.Generate(file)
		place := keys.Wrap(s.place, "")
		if err := errors.Join(err, errors.Join(place.Adopt(t.Context(), nil))); err != nil {
			t.Fatal(err)
		}
		for _, full := range []bool{true, false} {
			b, err := s.back(t.Context(), place)
			if err != nil {
				t.Fatal(err)
			}
			if reuses := slices.ContainsFunc(b.Files, func(f File) bool { return f.Run != b.ID }); reuses == full || b.Key != keys.Newest() {
				t.Errorf("the backup has key %q, and reuses objects: %v", b.Key, reuses)
			}
		}
		s.restored(place, first.ID, s.sent)
		s.restored(keys[len(keys)-1:].Wrap(s.place, ""), "", s.sent)
		if r, err := Verify(t.Context(), place, VerifyOptions{Sample: 1}); err != nil || len(r.Flaws) > 0 {
			t.Errorf(strict.Marker+"verify: %+v, %v", r, err)
		}
	}
	keys, err := encrypted.Load(file)
	if err != nil {
		t.Fatal(err)
	}
	before := s.objects("")
	for _, place := range []object.Store{s.place, keys[:1].Wrap(s.place, ""), keys[1:].Wrap(s.place, "")} {
		if _, err := Prune(t.Context(), place, Keep{Last: 1}, PruneOptions{}); !errors.Is(err, encrypted.ErrKey) {
			t.Errorf("pruning without a key: %v", err)
		}
	}
	dry, err := Prune(t.Context(), keys.Wrap(s.place, ""), Keep{Last: 1}, PruneOptions{DryRun: true})
	if err != nil || !slices.Equal(before, s.objects("")) {
		t.Fatalf("the location has changed, or a dry run has failed: %v", err)
	}
	if done, err := Prune(t.Context(), keys.Wrap(s.place, ""), Keep{Last: 1}, PruneOptions{}); err != nil || done.Objects != dry.Objects {
		t.Errorf("pruned %+v after a dry run with %+v: %v", done, dry, err)
	}
	s.restored(keys[1:].Wrap(s.place, ""), "", s.sent)
}

func TestRetiringSparesAFileShippedAgain(t *testing.T) {
	s, ctx := newShop(t), t.Context()
	keys, err := encrypted.Generate(filepath.Join(t.TempDir(), "key"))
	place := keys.Wrap(s.place, "")
	if err := errors.Join(err, errors.Join(place.Adopt(ctx, nil))); err != nil {
		t.Fatal(err)
	}
	p, listed := &pruning{store: place}, object.Info{Name: files + "record.json"}
	_, err = place.Put(ctx, listed.Name, strings.NewReader("{}"), 2, object.PutOptions{})
	if err := errors.Join(err, p.retire(ctx, listed, encrypted.State{Key: keys.Newest()})); err != nil {
		t.Fatal(err)
	}
	if _, err := place.Stat(ctx, listed.Name); err != nil {
		t.Errorf("the record with the new key: %v", err)
	}
}

func TestRetiringStreamsALargeAttachment(t *testing.T) {
	const name, size = files + "media/video", 16 << 20
	s, ctx, body := newShop(t), t.Context(), strings.Repeat("x", size)
	raw, err := object.Open(t.TempDir())
	noError(t, err)
	defer raw.Close()
	_, err = raw.Put(ctx, name, strings.NewReader(body), size, object.PutOptions{})
	noError(t, err)
	keys, err := encrypted.Generate(filepath.Join(t.TempDir(), "key"))
	place := keys.Wrap(raw, "")
	noError(t, errors.Join(err, errors.Join(place.Adopt(ctx, nil))))
	s.clock.now = time.Now()
	_, err = s.back(ctx, place)
	noError(t, err)

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = Prune(ctx, place, Keep{}, PruneOptions{})
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > size/2 {
		t.Errorf("pruning allocated %d bytes: %v", allocated, err)
	}
	if key, err := place.KeyOf(ctx, name); key != keys.Newest() {
		t.Errorf("the attachment has key %q: %v", key, err)
	}
	r, err := place.Get(ctx, name, 0, -1)
	noError(t, err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != body {
		t.Errorf("read %d bytes: %v", len(got), err)
	}
}

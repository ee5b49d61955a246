package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/backup/encrypted"
	"github.com/parleychat/parley/internal/test/strict"
	"github.com/parleychat/parley/internal/test/testenv"
	"github.com/parleychat/parley/tiering/object"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// filledLocation is a directory with two backups, and a log after each.
type filledLocation struct {
	dir     string
	store   object.Store
	restore func() error // of the latest data; a lost attachment is an error
}

func fillStandalone(t *testing.T, store object.Store) (restore func() error) {
	s := newShop(t)
	for range 2 {
		s.clock.pass(time.Second)
		_, err := s.back(t.Context(), store)
		noError(t, err)
		for range 2 {
			s.sent++
			name := fmt.Sprint("media/2026-03-01/", s.sent)
			s.write("data/"+name, name)
			_, err := s.engine.AppendWait(t.Context(), engine.PlainAppend(s.engine, shopRoom, 1<<32, parley.Number(s.sent), []byte(shows+name)))
			noError(t, err)
			noError(t, SendLog(t.Context(), store, s.disk, "data", LogOptions{Once: true, Files: new(plain).Files}))
		}
	}
	return func() error {
		r, err := s.restoreFrom(store, vfs.NewMem(), time.Time{})
		if err == nil && len(r.Lost) > 0 {
			return fmt.Errorf("lost %q", r.Lost)
		}
		return err
	}
}

func fillCluster(t *testing.T, store object.Store) (restore func() error) {
	c, ctx := newTwoShards(t), t.Context()
	c.place, c.uploaders = store, [2]*Uploader{NewUploader(store), NewUploader(store)}
	for range 2 {
		c.create()
		c.ship(2)
		c.ship(2)
	}
	return func() error { // it reads what package restore does
		b, err := Choose(ctx, store, "", time.Time{})
		if err != nil {
			return err
		}
		log, bases := b.shardLog(store)
		targets, err := log.Cut(ctx, bases, time.Time{})
		for _, x := range targets {
			err = errors.Join(err, b.FetchShard(ctx, store, x.From, vfs.NewMem(), "dir", nil),
				log.Replay(ctx, x.Path[0], x.Path[0].After, 1, func(engine.Entry) error { return nil }))
		}
		_, failed := ReadDecisions(ctx, store)
		return errors.Join(err, failed)
	}
}

func forEachLocation(t *testing.T, test func(*testing.T, *filledLocation)) {
	for kind, fill := range map[string]func(*testing.T, object.Store) func() error{"standalone": fillStandalone, "cluster": fillCluster} {
		for _, form := range []string{"plain", "encrypted"} {
			t.Run(kind+"/"+form, func(t *testing.T) {
				l := &filledLocation{dir: t.TempDir()}
				raw, err := object.Open(l.dir)
				noError(t, err)
				defer raw.Close()
				var keys encrypted.Keys
				if form == "encrypted" {
					keys, err = encrypted.Generate(filepath.Join(t.TempDir(), "key"))
					noError(t, err)
				}
				store, erased := keys.Wrap(raw, ""), parley.Erasure{At: time.Now(), User: parley.UserID{9}}
				noError(t, errors.Join(store.Adopt(t.Context(), nil)))
				_, err = store.Put(t.Context(), erasures+erased.String(), strings.NewReader(""), 0, object.PutOptions{})
				noError(t, err)
				l.store, l.restore = store, fill(t, store)
				l.wantSound(t)
				test(t, l)
			})
		}
	}
}

func (l *filledLocation) wantSound(t *testing.T) {
	t.Helper()
	defer strict.Check(t)
	noError(t, l.restore())
	if r, err := Verify(t.Context(), l.store, VerifyOptions{Sample: 1}); err != nil || len(r.Flaws) > 0 {
		t.Fatalf("verify: %+v, %v", r, err)
	}
}

// recordingGets notes which objects are read.
func recordingGets(s object.Store) (_ object.Store, count func(prefix string) int) {
	var read sync.Map
	recording := &object.Faulty{Store: s, Fault: func(call, name string) object.Fault {
		if call == "get" {
			read.Store(name, true)
		}
		return object.None
	}}
	return recording, func(prefix string) (n int) {
		for name := range read.Range {
			if strings.HasPrefix(name.(string), prefix) {
				n++
			}
		}
		return n
	}
}

func TestSampleIsRoundedUpForEachKindOfObject(t *testing.T) {
	standalone, cluster := object.NewMemory(time.Now), object.NewMemory(time.Now)
	fillStandalone(t, standalone)
	fillCluster(t, cluster)
	for share, want := range map[float64]struct{ each, shardPieces int }{0: {0, 0}, 1e-9: {1, 1}, 0.25: {1, 2}, 0.26: {2, 3}} {
		place, count := recordingGets(standalone) // it has four pieces and four attachments
		_, err := Verify(t.Context(), place, VerifyOptions{Sample: share})
		noError(t, err)
		if count(logs) != want.each || count(files) != want.each || (count(data) > 0) != (share > 0) {
			t.Errorf("a sample of %v read %d pieces, %d shipped attachments and %d files", share, count(logs), count(files), count(data))
		}
		r, err := Verify(t.Context(), cluster, VerifyOptions{Sample: share}) // it has eight pieces and two files
		if err != nil || r.Read != want.shardPieces+min(want.each, 1) {
			t.Errorf("a sample of %v of a cluster: %+v, %v; want %d pieces read", share, r, err, want.shardPieces)
		}
	}
}

// paths returns either the directories or the files.
func (l *filledLocation) paths(t *testing.T, directories bool) (all []string) {
	noError(t, filepath.WalkDir(l.dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() == directories {
			all = append(all, path)
		}
		return err
	}))
	return all
}

func TestVerifyFailsWheneverARestoreDoes(t *testing.T) {
	damages := map[string]func(path string, b []byte) error{
		"deleted": func(path string, _ []byte) error { return os.Remove(path) },
		"flipped": func(path string, b []byte) error {
			b[len(b)/2] ^= 1
			return os.WriteFile(path, b, 0o600)
		},
	}
	if testenv.Long() {
		damages["emptied"] = func(path string, _ []byte) error { return os.Truncate(path, 0) }
		damages["truncated"] = func(path string, b []byte) error { return os.Truncate(path, int64(len(b)-1)) }
	}
	forEachLocation(t, func(t *testing.T, l *filledLocation) {
		gaps := 0
		for i, path := range l.paths(t, false) {
			if strings.HasPrefix(path, filepath.Join(l.dir, data)) && i%4 != 0 && !testenv.Long() { // they are alike
				continue
			}
			intact, err := os.ReadFile(path)
			noError(t, err)
			for how, damage := range damages {
				noError(t, damage(path, slices.Clone(intact)))
				what := strings.TrimPrefix(path, l.dir) + " " + how
				switch r, err := Verify(t.Context(), l.store, VerifyOptions{Sample: 1}); {
				case err != nil:
					t.Errorf("%s: verify stops without a report: %v", what, err)
				case len(r.Flaws) == 0:
					if err := l.restore(); err != nil {
						t.Errorf("%s: verify passes, but: %v", what, err)
					}
				case how == "deleted" && strings.Contains(what, "log/"):
					gaps++
					failure := fmt.Sprint(l.restore())
					if until := failure[strings.LastIndex(failure, " ")+1:]; !strings.Contains(r.Flaws[0], until) {
						t.Errorf("%s: verify reports %q, and the restore %q", what, r.Flaws, failure)
					}
				}
				noError(t, os.WriteFile(path, intact, 0o600))
			}
		}
		if gaps == 0 {
			t.Error("verify has found no gap")
		}
	})
}

func TestStrayFilesAreIgnored(t *testing.T) {
	forEachLocation(t, func(t *testing.T, l *filledLocation) {
		for _, path := range l.paths(t, false) {
			noError(t, os.Link(path, path+".bak"))
		}
		for _, dir := range l.paths(t, true) {
			for name, text := range map[string]string{"Thumbs.db": strings.Repeat("x", 100), "desktop.ini": "", ".DS_Store": "x"} {
				noError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
			}
		}
		if all, err := List(t.Context(), l.store); err != nil || len(all) != 2 {
			t.Errorf("listed %d backups: %v", len(all), err)
		}
		l.wantSound(t)
		if p, err := Prune(t.Context(), l.store, Keep{Last: 1}, PruneOptions{}); err != nil || len(p.Backups) != 1 {
			t.Errorf("pruned %+v: %v", p, err)
		}
		l.wantSound(t)
	})
}

func TestPruneKeepsTheLastGoodBackup(t *testing.T) {
	for _, prefix := range []string{backups, data} {
		s := newShop(t)
		good := s.mustBack()
		s.grow()
		noError(t, s.put(s.objects(prefix + s.mustBack().ID)[0], func(b []byte) []byte { return append(b, 0) }))
		s.clock.pass(2 * orphanLife)
		if _, err := Prune(t.Context(), s.place, Keep{Last: 1}, PruneOptions{Now: s.clock.Now}); !errors.Is(err, ErrDamaged) {
			t.Errorf("with damage in %s: %v", prefix, err)
		}
		s.holds(good.ID, 5)
	}
}

func TestReclaimKeepsWhatRestoresNeed(t *testing.T) {
	s := newShop(t)
	var moment time.Time // between the last two backups
	for i := range 3 {
		s.clock.pass(time.Minute)
		s.mustBack()
		s.grow()
		if s.sendLog(s.place); i == 1 {
			moment = time.Now()
		}
	}
	_, err := s.back(t.Context(), withoutEnd(s.place))
	if err == nil {
		t.Fatal("the backup was finished")
	}
	before, unfinished := len(s.objects(data)), data+strings.TrimPrefix(s.objects(partials)[0], partials)
	uploaded := s.objects(unfinished)
	_, err = Prune(t.Context(), s.place, Keep{Last: 2}, PruneOptions{Log: time.Hour, Reclaim: true, Now: s.clock.Now})
	if err != nil || len(s.objects(logs)) != 2 || len(s.objects(data)) == before || !slices.Equal(s.objects(unfinished), uploaded) {
		t.Errorf("%q are left: %v", s.objects(""), err)
	}
	s.sound()
	for to, messages := range map[time.Time]int{moment: s.sent - 5, {}: s.sent} {
		disk := vfs.NewMem()
		_, err := s.to(disk, to)
		noError(t, err)
		s.check(disk, messages)
	}
}

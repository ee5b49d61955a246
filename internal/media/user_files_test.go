package media

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/tiering/object"
)

func (h *house) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *house) putTicket(user parley.UserID, name, text string) (userfile.Ticket, error) {
	file := userfile.File{Name: name, Size: int64(len(text)), SHA256: sha256.Sum256([]byte(text))}
	return h.UserFiles().Put(parley.Identity{User: user}, file)
}

func (h *house) putNamed(user parley.UserID, name, text string) userfile.Ticket {
	h.t.Helper()
	t, err := h.putTicket(user, name, text)
	h.check(err)
	if w := record(h.Folder, "PUT", t.URL, []byte(text)); w.Code != http.StatusCreated {
		h.t.Fatalf("put %s: %d %s", name, w.Code, w.Body)
	}
	return t
}

// wantFiles checks the list and the contents of a user's files, each given as name=text.
func (h *house) wantFiles(user parley.UserID, want ...string) {
	h.t.Helper()
	page, err := h.UserFiles().List(user, "", "")
	h.check(err)
	var got []string
	for _, file := range page.Files {
		t, err := h.UserFiles().Get(user, file.Name)
		h.check(err)
		body := record(h.Folder, "GET", t.URL, nil).Body.Bytes()
		if sha256.Sum256(body) != file.SHA256 || int64(len(body)) != file.Size {
			h.t.Errorf("%+v does not describe %q", file, body)
		}
		got, page.Used = append(got, fmt.Sprintf("%s=%s", file.Name, body)), page.Used-file.Size
	}
	if !slices.Equal(got, want) || page.Used != 0 {
		h.t.Errorf("files %q and %d more bytes in use, want %q", got, page.Used, want)
	}
}

func (h *house) wantStored(files, entries int) {
	h.t.Helper()
	n := 0
	h.check(h.meta.eachEntry(indexDir, func(string) error { n++; return nil }))
	if got := int(h.Stats().Files); got != files || n != entries {
		h.t.Errorf("%d files and %d entries are stored, want %d and %d", got, n, files, entries)
	}
}

func everyoneExists(context.Context, *Record) (bool, error) { return true, nil }

// eachLayout runs a test for each place of the files and of the index.
func eachLayout(t *testing.T, o Options, test func(t *testing.T, h *house)) {
	t.Run("local", func(t *testing.T) { test(t, start(t, o)) })
	o.Store, o.Relay = object.NewMemory(time.Now), true
	t.Run("store", func(t *testing.T) { test(t, start(t, o)) })
	o.Store, o.Shared = object.NewMemory(time.Now), shardtest.NewTable()
	t.Run("cluster", func(t *testing.T) { test(t, start(t, o)) })
}

func TestUserFilesAreReplacedAndDeleted(t *testing.T) {
	eachLayout(t, Options{}, func(t *testing.T, h *house) {
		first := h.putNamed(ann, "backup/a/index", "one")
		h.putNamed(ann, "backup/a-b", "two")
		h.putNamed(ann, "backup/a", "three")
		h.putNamed(bob, "backup/a/index", "bob's")
		second := h.putNamed(ann, "backup/a/index", "four")
		record(h.Folder, "PUT", first.URL, []byte("one")) // a late repeat
		if w := record(h.Folder, "PUT", second.URL, []byte("four")); w.Code != http.StatusOK {
			t.Errorf("repeated upload: %d", w.Code)
		}
		h.wantFiles(ann, "backup/a=three", "backup/a-b=two", "backup/a/index=four")
		h.wantStored(4, 4)
		if err := h.Claim(second.Media, Claim{By: ann}); !errors.Is(err, parley.NoMedia) {
			t.Errorf("claimed as a profile picture: %v", err)
		}

		for _, name := range []string{"backup/a/", "backup/a-b", "missing", "missing/"} {
			h.check(h.UserFiles().Delete(t.Context(), ann, name))
		}
		if _, err := h.UserFiles().Get(ann, "backup/a/index"); !errors.Is(err, parley.NoMedia) {
			t.Errorf("a deleted file: %v", err)
		}
		h.wantFiles(ann, "backup/a=three")
		h.wantFiles(bob, "backup/a/index=bob's")
		h.wantStored(2, 2)
	})
}

func TestUserFilesRejectBadRequests(t *testing.T) {
	h := start(t, Options{})
	for _, name := range []string{"", "/", "/a", "a//b", "A", "../key", "a.json", "a\n", strings.Repeat("a", userfile.NameMax+1)} {
		_, put := h.putTicket(ann, name, "x")
		_, get := h.UserFiles().Get(ann, name)
		for _, err := range []error{put, get, h.UserFiles().Delete(t.Context(), ann, name)} {
			if !errors.Is(err, parley.BadRequest) {
				t.Errorf("name %q: %v", name, err)
			}
		}
	}
	for size, want := range map[int64]error{0: parley.BadRequest, userfile.SizeMax: nil, userfile.SizeMax + 1: parley.TooLarge} {
		if _, err := h.UserFiles().Put(parley.Identity{User: ann}, userfile.File{Name: "a", Size: size}); !errors.Is(err, want) {
			t.Errorf("%d bytes: %v, want %v", size, err, want)
		}
	}
	longest := strings.Repeat("a", userfile.NameMax)
	h.putNamed(ann, longest, "old")
	ticket, err := h.putTicket(ann, longest, "new")
	h.check(err)
	if w := record(h.Folder, "PUT", ticket.URL, []byte("bad")); w.Code != http.StatusUnprocessableEntity {
		t.Errorf("wrong digest: %d", w.Code)
	}
	h.wantFiles(ann, longest+"=old")
}

func TestUserFilesQuota(t *testing.T) {
	eachLayout(t, Options{UserStorageMax: 10}, func(t *testing.T, h *house) {
		early, err := h.putTicket(ann, "early", "12345")
		h.check(err)
		h.putNamed(ann, "a", "12345678")
		if _, err := h.putTicket(ann, "b", "123"); !errors.Is(err, parley.OverQuota) {
			t.Errorf("ticket above the quota: %v", err)
		}
		w := record(h.Folder, "PUT", early.URL, []byte("12345"))
		if w.Code != http.StatusRequestEntityTooLarge || !strings.Contains(w.Body.String(), "over_quota") {
			t.Errorf("upload above the quota: %d %s", w.Code, w.Body)
		}
		h.putNamed(ann, "a", "1234567890")
		h.putNamed(bob, "a", "1234567890")
		h.opts.UserStorageMax = 5
		h.putNamed(ann, "a", "123456789")
		h.wantFiles(ann, "a=123456789")
		h.wantStored(2, 2)
	})
}

func TestUserFilesCountAndPages(t *testing.T) {
	h := start(t, Options{})
	h.putNamed(ann, "a", "x")
	b, err := h.meta.readEntry(entryPath(ann, "a"))
	h.check(err)
	for i := range userfile.CountMax - 1 {
		h.check(h.meta.writeEntry(entryPath(ann, fmt.Sprintf("part/%04d", i)), slices.Clone(b))) // MemFS garbles it under -race
	}
	h = open(t, h.fs, h.time, Options{}) // which counts them
	if _, err := h.putTicket(ann, "b", "x"); !errors.Is(err, parley.OverQuota) {
		t.Errorf("one file too many: %v", err)
	}
	_, err = h.putTicket(ann, "a", "y")
	h.check(err)
	for after, want := range map[string]string{"": "200 from part/0000 true", "part/3894": "200 from part/3895 false"} {
		page, err := h.UserFiles().List(ann, "part/", after)
		h.check(err)
		if got := fmt.Sprint(len(page.Files), " from ", page.Files[0].Name, " ", page.More); got != want || page.Used != userfile.CountMax {
			t.Errorf("after %q: %s, %d bytes; want %s", after, got, page.Used, want)
		}
	}
}

func TestSweepKeepsUserFilesUntilTheyExpireOrTheUserIsErased(t *testing.T) {
	eachLayout(t, Options{}, func(t *testing.T, h *house) {
		cem := parley.UserID{4}
		h.putNamed(ann, "link/a", "brief")
		kept := h.putNamed(ann, "backup/a", "kept")
		h.putNamed(bob, "backup/a", "bob's")
		h.putNamed(cem, "backup/a", "cem's")
		h.putNamed(ann, "crashed", "x")
		crashed, err := h.entry(ann, "crashed")
		h.check(err)
		h.check(h.replaceEntry(ann, "crashed", crashed, entry{}))
		h.time.sleep(23 * time.Hour)
		h.check(h.Sweep(t.Context(), everyoneExists))
		h.wantFiles(ann, "backup/a=kept", "link/a=brief")
		h.time.sleep(time.Hour)
		h.wantFiles(ann, "backup/a=kept")

		h.time.sleep(400 * 24 * time.Hour)
		unknown := func(context.Context, *Record) (bool, error) { return false, parley.Unavailable }
		if err := h.Sweep(t.Context(), unknown); !errors.Is(err, parley.Unavailable) {
			t.Errorf("sweep without answers: %v", err)
		}
		h.wantStored(3, 3)
		if r, err := h.Find(kept.Media); err != nil || !h.fresh(r) {
			t.Errorf("the sweep of 0.2.0 would delete %+v, %v", r, err)
		}

		h.check(h.Erase(t.Context(), 0, bob, everyoneExists))
		h.wantStored(2, 2)
		h.check(h.Sweep(t.Context(), func(_ context.Context, r *Record) (bool, error) { return r.By != cem, nil }))
		h.wantStored(1, 1)
		h.wantFiles(ann, "backup/a=kept")
	})
}

func TestUserFilesSurviveAPowerCut(t *testing.T) {
	disk := vfs.NewCrashableMem()
	h := open(t, disk, newClock(), Options{})
	h.check(h.sync("."))
	h.putNamed(ann, "a", "old")
	h.putNamed(ann, "a", "new")
	h.putNamed(ann, "b", "deleted")
	h.check(h.UserFiles().Delete(t.Context(), ann, "b"))
	open(t, disk.CrashClone(vfs.CrashCloneCfg{}), h.time, Options{}).wantFiles(ann, "a=new")
}

func TestUserFilesFollowAConversionASplitAndAnExport(t *testing.T) {
	alone := start(t, Options{})
	alone.putNamed(ann, "backup/a", "ann's")
	table, o := shardtest.NewTable(), Options{Store: object.NewMemory(time.Now), Relay: true}
	conversion, err := NewConversion(alone.fs, alone.dir, o.Store)
	alone.check(err)
	alone.check(conversion.Copy(t.Context(), nil))
	alone.check(conversion.Import(func(key string, value []byte) error { return table.Set(values.Value{Key: key, Value: value}) }))

	c := shardtest.New(t, shard.NewMap(2, 1))
	var halves []*house
	for _, r := range c.Map() {
		half := o
		half.Shared, half.Shard = table.Clone(), c.Lead(r)
		halves = append(halves, open(t, vfs.NewMem(), alone.time, half))
	}
	p := shard.Partition(0, ann, 2)
	home, other := halves[p], halves[1-p]
	home.putNamed(ann, "backup/b", "later")
	home.time.sleep(72 * time.Hour)
	for _, h := range halves {
		h.check(errors.Join(h.Sweep(t.Context(), everyoneExists), h.DropForeign(t.Context())))
	}
	other.wantStored(0, 0)
	home.wantFiles(ann, "backup/a=ann's", "backup/b=later")

	disk := vfs.NewMem()
	home.check(Export(home.opts.Shared, disk, "data/media"))
	open(t, disk, home.time, o).wantFiles(ann, "backup/a=ann's", "backup/b=later")
}

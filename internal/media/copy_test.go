package media

import (
	"bytes"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/object"
)

func copyOf(content []byte, to parley.ConversationID) *File {
	file := fileOf(content, "image/png")
	file.Conversation, file.By = to, bob
	return file
}

func TestCopyOutlivesItsSource(t *testing.T) {
	for name, store := range map[string]object.Store{"local": nil, "object store": object.NewMemory(time.Now)} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewCrashableMem()
			h := open(t, fs, newClock(), Options{Store: store})
			h.check(h.sync("."))
			from, to := h.upload(picture(9), "image/png"), copyOf(picture(9), parley.ConversationID{2})
			copied, err := h.Copy(t.Context(), from, to)
			if err == nil {
				err = h.EraseFile(t.Context(), from, 0, ann)
			}
			if err != nil {
				t.Fatal(err)
			}
			h = open(t, fs.CrashClone(vfs.CrashCloneCfg{}), h.time, Options{Store: store})
			if _, body := h.do("GET", h.Download(copied.Media).URL, nil); body != string(picture(9)) {
				t.Errorf("the copy has %q", body)
			}
			if r, err := h.Find(copied.Media); err != nil || r.File != *to {
				t.Errorf("the copy's record is %+v, %v", r, err)
			}
			if _, err := h.Copy(t.Context(), parley.MediaID{1}, to); !errors.Is(err, parley.NoMedia) {
				t.Errorf("a copy of a missing file: %v", err)
			}
		})
	}
}

func TestCopyHasTheLimitsOfAnUpload(t *testing.T) {
	size := int64(len(picture(1)))
	for want, o := range map[parley.Code]Options{parley.OverQuota: {UserFilesMax: 1}, parley.DiskFull: {BytesMax: 2 * size}} {
		h := start(t, o)
		from := h.upload(picture(1), "image/png")
		if _, err := h.Copy(t.Context(), from, copyOf(picture(1), room)); err != nil {
			t.Fatal(err)
		}
		if _, err := h.Copy(t.Context(), from, copyOf(picture(1), room)); !errors.Is(err, want) {
			t.Errorf("the second copy: %v, want %v", err, want)
		}
		if s := h.Stats(); s.Files != 2 || s.Uploads != 0 {
			t.Errorf("after a refused copy: %+v", s)
		}
	}
	h := start(t, Options{SizeMax: size})
	if _, err := h.Copy(t.Context(), parley.MediaID{1}, copyOf(picture(2), room)); !errors.Is(err, parley.TooLarge) {
		t.Errorf("a file above the limit: %v", err)
	}
}

func TestCopyRefusesADamagedObject(t *testing.T) {
	store := object.NewMemory(time.Now)
	h := start(t, Options{Store: store})
	from := h.upload(picture(2), "image/png")
	name, _ := Names(from)
	damaged := bytes.ToUpper(picture(2)[8:])
	_, err := store.Put(t.Context(), name, bytes.NewReader(append(picture(0), damaged...)), int64(len(picture(2))), object.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := h.Copy(t.Context(), from, copyOf(picture(2), room)); !errors.Is(err, parley.Unavailable) {
		t.Errorf("Copy: %v", err)
	}
	if left := h.leftovers(); len(left) > 0 || h.Stats().Files != 1 {
		t.Errorf("left behind: %v, %+v", left, h.Stats())
	}
}

func TestCopyFromAnotherShard(t *testing.T) {
	owner, other, _, from := splitFolders(t, Options{})
	to := parley.ConversationID{2}
	for !other.opts.Shard.Owns(shard.Partition(0, to, 2)) {
		to[1]++
	}
	copied, err := other.Copy(t.Context(), from, copyOf(picture(1), to))
	if err == nil {
		err = owner.EraseFile(t.Context(), from, 0, ann)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, body := other.do("GET", other.Download(copied.Media).URL, nil); body != string(picture(1)) || owner.there(from) {
		t.Errorf("the copy has %q; the original is there: %v", body, owner.there(from))
	}
}

func TestRelayAvoidsTheRedirect(t *testing.T) {
	h := start(t, Options{Store: mockBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			w.Header().Set("ETag", `"1"`)
			http.ServeContent(w, r, "", time.Now(), bytes.NewReader(picture(1)))
		}
	})})
	url := h.Download(h.upload(picture(1), "image/png")).URL
	if got := record(h.Folder, "GET", url, nil); got.Code != http.StatusTemporaryRedirect {
		t.Errorf("without relay: status %d", got.Code)
	}
	if got := record(h.Folder, "GET", url+"?relay", nil); !bytes.Equal(got.Body.Bytes(), picture(1)) {
		t.Errorf("with relay: status %d, %q", got.Code, got.Body)
	}
}

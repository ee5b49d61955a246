package media

import (
	"errors"
	"fmt"
	"testing"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
)

// watchedIndex counts the entries that are read or listed, and can report an error for a write that succeeded.
type watchedIndex struct {
	metadata
	visited  int
	writeErr error
}

func (w *watchedIndex) readEntry(at string) ([]byte, error) {
	w.visited++
	return w.metadata.readEntry(at)
}

func (w *watchedIndex) eachEntry(dir string, do func(at string) error) error {
	return w.metadata.eachEntry(dir, func(at string) error {
		w.visited++
		return do(at)
	})
}

func (w *watchedIndex) writeEntry(at string, b []byte) error {
	return errors.Join(w.metadata.writeEntry(at, b), w.writeErr)
}

func TestUserFileUploadsCostInProportion(t *testing.T) {
	eachLayout(t, Options{}, func(t *testing.T, h *house) {
		index := &watchedIndex{metadata: h.meta}
		h.meta = index
		cost := func(user parley.UserID, files int) int {
			index.visited = 0
			for i := range files {
				h.putNamed(user, fmt.Sprintf("backup/%d", i), "x")
			}
			return index.visited
		}
		if few, many := cost(ann, 19), cost(bob, 190); many > 10*few {
			t.Errorf("19 uploads visit %d entries of the index, and 190 visit %d", few, many)
		}
	})
}

func TestUsageFollowsEveryChange(t *testing.T) {
	eachLayout(t, Options{UserStorageMax: 10}, func(t *testing.T, h *house) {
		h.putNamed(ann, "a", "123")
		h.putNamed(ann, "link/a", "1234")
		h.time.sleep(userfile.Lifetime / 2)
		h.putNamed(ann, "link/b", "123")
		h.time.sleep(userfile.Lifetime / 2)
		h.putNamed(ann, "b", "1234") // in the place of link/a, which has expired
		h.check(h.UserFiles().Delete(t.Context(), ann, "link/a"))
		h.wantFiles(ann, "a=123", "b=1234", "link/b=123")

		h.time.sleep(userfile.Lifetime / 2)
		h.putNamed(ann, "link/b", "1")
		h.putNamed(ann, "a", "1")
		h.wantFiles(ann, "a=1", "b=1234", "link/b=1")

		h.meta = &watchedIndex{metadata: h.meta, writeErr: errors.New("sync failed")}
		if err := h.UserFiles().Delete(t.Context(), ann, "b"); err == nil {
			t.Error("the deletion did not report the failed write")
		}
		h.wantFiles(ann, "a=1", "link/b=1")
	})
}

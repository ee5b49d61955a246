package verify_test

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/tiering/segment"
)

// companion is the id of a conversation's.
func companion(what byte, c parley.ConversationID, whose [16]byte) parley.ConversationID {
	sum := sha256.Sum256(slices.Concat([]byte{what}, c[:], whose[:]))
	return parley.ConversationID(sum[:16])
}

func segmentKey(first, id uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte("s"), first), id)
}

// forge writes the n-th segment anew, from the end where n is negative, with other
// rows and runs and with sums that are right, and has the catalogue say what it
// holds. A row that becomes nil goes.
func forge(t testing.TB, fs vfs.FS, n int, row func(k *segment.Key, image []byte) []byte, run func(r *segment.Run)) {
	t.Helper()
	forgeIn(t, fs, "segments", n, row, run)
}

// forgeIn does it to the n-th segment of a folder.
func forgeIn(t testing.TB, fs vfs.FS, folder string, n int, row func(k *segment.Key, image []byte) []byte, run func(r *segment.Run), messages ...func(m *segment.Placed)) {
	t.Helper()
	paths := files(t, fs, folder, ".seg")
	path := paths[(n+len(paths))%len(paths)]
	r, err := segment.Open(fs, path)
	if err != nil {
		t.Fatal(err)
	}
	first, id := r.Info().First, r.Info().ID
	w, err := segment.Create(fs, path+".new", id, first, segment.WriterOptions{})
	if err != nil {
		t.Fatal(err)
	}
	forgeRows(t, w, r, row)
	var last segment.Run
	for m, err := range r.All() {
		if err != nil {
			t.Fatal(err)
		}
		if at := m.Run; at.Conversation != last.Conversation {
			last = at
			if run != nil {
				run(&at)
			}
			if err := w.Run(at); err != nil {
				t.Fatal(err)
			}
		}
		for _, change := range messages {
			change(&m)
		}
		if err := w.Add(m.Message); err != nil {
			t.Fatal(err)
		}
	}
	info, err := w.Finish()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if err := fs.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
	key := segmentKey(first, id)
	if folder == "pages" {
		key[0] = 'p'
		if err := fs.Remove(path + ".dir"); err != nil { // the next start makes it anew
			t.Fatal(err)
		}
	}
	edit(t, fs, string(key), func(_, v []byte) ([]byte, bool) {
		binary.LittleEndian.PutUint64(v[1:], uint64(info.Size))
		binary.LittleEndian.PutUint64(v[9:], info.Messages)
		binary.LittleEndian.PutUint32(v[17:], info.Rows)
		return v, true
	})
}

func forgeRows(t testing.TB, w *segment.Writer, r *segment.Reader, change func(k *segment.Key, image []byte) []byte) {
	t.Helper()
	for e, err := range r.AllRows() {
		if err != nil {
			t.Fatal(err)
		}
		image := slices.Clone(e.Image)
		if change != nil {
			image = change(&e.Key, image)
		}
		if image == nil {
			continue
		}
		if err := w.Row(e.Partition, e.Conversation, image); err != nil {
			t.Fatal(err)
		}
	}
}

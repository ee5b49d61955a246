package media

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/media/userfile"
	"github.com/parleychat/parley/internal/shard/values"
	"github.com/parleychat/parley/internal/test/shardtest"
	"github.com/parleychat/parley/tiering/object"
)

func TestErasureDeletesTheDirectNotesFromAndToAUser(t *testing.T) {
	eachLayout(t, Options{}, func(t *testing.T, h *house) {
		notes, cem := h.UserFiles().Notes(), parley.UserID{0xce}
		for _, pair := range [][2]parley.UserID{{ann, bob}, {bob, ann}, {cem, bob}} {
			_, err := notes.Put(pair[1], userfile.Note{From: pair[0]}, []byte("note"))
			h.check(err)
		}
		h.check(h.Erase(t.Context(), 0, ann, everyoneExists))
		var senders []parley.UserID
		h.check(notes.Each(func(_ parley.UserID, n userfile.Note) error {
			senders = append(senders, n.From)
			return nil
		}))
		if len(senders) != 1 || senders[0] != cem {
			t.Errorf("the notes of %v are left, want only that of %v", senders, cem)
		}
	})
}

// smallTable is a table with the smallest head size. It counts reads, and can refuse writes.
type smallTable struct {
	values.Table
	gets, lists, bytes int
	refuse             func(values.Value) bool
}

func (s *smallTable) Get(key string) ([]byte, error) {
	b, err := s.Table.Get(key)
	s.gets++
	s.bytes += len(b)
	return b, err
}

func (s *smallTable) List(prefix, after string, limit int) ([]values.Value, error) {
	s.lists++
	return s.Table.List(prefix, after, limit)
}

func (s *smallTable) Set(changes ...values.Value) error {
	size := 256 // for the headers
	for _, v := range changes {
		size += 6 + len(v.Key) + len(v.Value)
		if s.refuse != nil && s.refuse(v) {
			return parley.Overloaded
		}
	}
	if size > 16<<10 {
		return parley.TooLarge
	}
	return s.Table.Set(changes...)
}

func startNotes(t *testing.T) (*house, userfile.Notes, *smallTable) {
	table := &smallTable{Table: shardtest.NewTable()}
	h := start(t, Options{Store: object.NewMemory(time.Now), Relay: true, Shared: table})
	return h, h.UserFiles().Notes(), table
}

// readNotes returns the data of the notes for a user that are complete.
func readNotes(h *house, to parley.UserID) (all [][]byte) {
	notes := h.UserFiles().Notes()
	listed, err := notes.List(to)
	h.check(err)
	for _, n := range listed {
		data, err := notes.Read(to, n)
		h.check(err)
		if data != nil {
			all = append(all, data)
		}
	}
	return all
}

func TestDirectNotesAreListedWithoutTheirData(t *testing.T) {
	h, notes, table := startNotes(t)
	const count = 100
	table.lists = 0
	for i := range count {
		_, err := notes.Put(ann, userfile.Note{From: parley.UserID{byte(i), 0xff}}, bytes.Repeat([]byte{byte(i)}, 1000))
		h.check(err)
	}
	table.gets, table.bytes = 0, 0
	if empty := readNotes(h, bob); len(empty) != 0 || table.gets != 1 {
		t.Errorf("an empty inbox has %d notes and takes %d reads", len(empty), table.gets)
	}
	_, err := notes.Put(ann, userfile.Note{From: bob}, nil)
	h.check(err)
	listed, err := notes.List(ann)
	h.check(err)
	if len(listed) != count || table.lists != 0 || table.bytes > 2*100*count {
		t.Fatalf("a withdrawal and a list of %d notes read %d bytes, with %d calls of List", len(listed), table.bytes, table.lists)
	}

	for _, n := range listed[:count/2] { // a page before the last becomes empty
		h.check(notes.Delete(ann, n))
	}
	_, err = notes.Put(ann, userfile.Note{From: bob}, []byte("newest"))
	h.check(err)
	if left := readNotes(h, ann); len(left) != count/2+1 || left[0][0] != count/2 || string(left[count/2]) != "newest" {
		t.Errorf("%d notes are left, or their order is wrong", len(left))
	}
	h.check(notes.Each(notes.Delete))
	if left, err := table.List(sharedPrefix+"note", "", 10); err != nil || len(left) != 0 {
		t.Errorf("%d values are left: %v", len(left), err)
	}
}

func TestLargestDirectNoteFitsTheSmallestHead(t *testing.T) {
	h, notes, _ := startNotes(t)
	data := bytes.Repeat([]byte("1234567"), userfile.NoteSizeMax)[:userfile.NoteSizeMax]
	for i := range 33 { // the index has a full page
		_, err := notes.Put(ann, userfile.Note{From: bob, Answers: parley.DeviceID{1}}, data)
		h.check(err)
		if got := readNotes(h, ann); len(got) != i+1 || !bytes.Equal(got[i], data) {
			t.Fatalf("note %d is missing or has changed", i)
		}
	}
}

func TestFailedRequestKeepsThePreviousOne(t *testing.T) {
	large := bytes.Repeat([]byte("x"), userfile.NoteSizeMax)
	for name, refuse := range map[string]func(values.Value) bool{
		"first write": func(v values.Value) bool { return len(v.Value) > 4<<10 },
		"last write":  func(v values.Value) bool { return len(v.Value) == 8<<10 },
		"deletion":    func(v values.Value) bool { return v.Value == nil },
	} {
		h, notes, table := startNotes(t)
		request := userfile.Note{From: bob}
		_, err := notes.Put(ann, request, []byte("previous"))
		h.check(err)
		table.refuse = refuse
		_, err = notes.Put(ann, request, large)
		if got := readNotes(h, ann); !errors.Is(err, parley.Overloaded) || len(got) == 0 || string(got[0]) != "previous" {
			t.Errorf("the %s fails: %v, and the previous request is not among %d notes", name, err, len(got))
		}
		table.refuse = nil
		changed, err := notes.Put(ann, request, large)
		h.check(err)
		listed, err := notes.List(ann)
		h.check(err)
		if !changed || len(listed) != 1 || !bytes.Equal(readNotes(h, ann)[0], large) {
			t.Errorf("the %s fails: the retry leaves %d notes, and reports the change %v", name, len(listed), changed)
		}
	}
}

func TestRequestsOfLostDevicesAreDropped(t *testing.T) {
	eachLayout(t, Options{}, func(t *testing.T, h *house) {
		for i := range byte(20) {
			_, err := h.UserFiles().Notes().Put(ann, userfile.Note{From: bob, Device: parley.DeviceID{i}}, []byte{i})
			h.check(err)
		}
		if got := readNotes(h, ann); len(got) != 16 || got[0][0] != 4 {
			t.Errorf("the requests are %v, want the newest 16", got)
		}
	})
}

package member

import (
	"os"
	"slices"
	"sync"
)

// A snapshot is sent as a listing, and then one file after the other on request. Nothing about
// an interrupted transfer is stored: the next one compares content, whichever node sends it.

// listing comes before Count frames that each hold a file.
type listing struct {
	Error string `json:"error,omitempty"`
	Count int    `json:"count"`
	Index uint64 `json:"index,omitempty"` // the snapshot reaches at least this entry
}

type file struct {
	Name string `json:"name"` // directory/name
	Size int64  `json:"size"`
}

// filesMax limits the files of a snapshot.
const filesMax = 1 << 20

// request asks for a file, of which the receiver has Have bytes with the SHA-256 Sum.
type request struct {
	Name string `json:"name"`
	Have int64  `json:"have"`
	Sum  []byte `json:"sum"`
}

// offer precedes the bytes from From on, and the SHA-256 of the whole file.
type offer struct {
	Error string `json:"error,omitempty"`
	From  int64  `json:"from"` // Have if those bytes are right, and otherwise 0
}

// sums remembers the SHA-256 of whole files. A member that has fallen behind again during a
// long transfer then catches up in the time that the new files take.
type sums struct {
	mu    sync.Mutex
	files map[string]sum
}

type sum struct {
	info  os.FileInfo
	value []byte
}

// get returns nil unless the sum of this very file is known.
func (s *sums) get(name string, info os.FileInfo) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	known, ok := s.files[name]
	if ok && os.SameFile(known.info, info) && known.info.Size() == info.Size() && known.info.ModTime().Equal(info.ModTime()) {
		return known.value
	}
	return nil
}

func (s *sums) put(name string, info os.FileInfo, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.files[name] = sum{info, slices.Clone(value)}
}

// keep forgets all other files. It must precede put.
func (s *sums) keep(files []file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	kept := make(map[string]sum)
	for _, f := range files {
		if known, ok := s.files[f.Name]; ok {
			kept[f.Name] = known
		}
	}
	s.files = kept
}

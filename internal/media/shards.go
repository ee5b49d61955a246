package media

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
)

// In a cluster a record belongs to the shard of its conversation, and that of a profile picture
// to its uploader's home. All shards use one object store and one ticket key.

var (
	callLocate = shard.Method[parley.MediaID, parley.PartitionID]{Name: "media.locate"}
	callCharge = shard.Method[File, bool]{Name: "media.charge", Once: true}
	callBytes  = shard.Method[bool, int64]{Name: "media.bytes"}
)

const (
	callTimeout = 10 * time.Second
	// usageEvery is how long the other shards' totals are used before they are asked for again.
	usageEvery = time.Second
)

// errForeign is the result of reading a record that a split has given to another shard.
var errForeign = fmt.Errorf("%w: the attachment belongs to another shard", parley.NoMedia)

// shards connects a folder to those of the other shards. Nil stands for a standalone server.
type shards struct {
	folder     *Folder
	peers      *shard.Peers
	partitions int

	mu     sync.Mutex // guards below
	bytes  map[shard.ID]int64
	asked  time.Time
	asking bool
}

func newShards(f *Folder) *shards {
	p := f.opts.Shard
	if p == nil {
		return nil
	}
	return &shards{folder: f, peers: p, partitions: p.Map().Partitions(), bytes: map[shard.ID]int64{}}
}

// serve answers the other shards. The folder must be open.
func (s *shards) serve() {
	if s == nil {
		return
	}
	f := s.folder
	callLocate.Handle(s.peers, func(_ context.Context, id parley.MediaID) (parley.PartitionID, error) { return s.locateHere(id) })
	callCharge.Handle(s.peers, func(_ context.Context, file File) (bool, error) { return true, f.meta.charge(&file) })
	callBytes.Handle(s.peers, func(context.Context, bool) (int64, error) { return f.Stats().Bytes, nil })
}

// several reports whether there are other shards.
func (s *shards) several() bool {
	return s != nil && s.peers.Own() != shard.Range{To: parley.PartitionID(s.partitions)}
}

// place returns the partition of a user, or the one that an attachment's ID names.
func (s *shards) place(id [16]byte) parley.PartitionID {
	return shard.Partition(parley.DefaultTenant, id, s.partitions)
}

func (s *shards) partition(file *File) parley.PartitionID {
	if file.IsPicture() {
		return s.place(file.By)
	}
	return shard.Partition(file.Tenant, file.Conversation, s.partitions)
}

// foreign reports whether a record is another shard's. That of a deleted file no longer says
// whose it was. Both halves of a split keep it, which is safe because nobody needs its object.
func (s *shards) foreign(r *Record) bool {
	return s.several() && !r.deleted && !s.peers.Owns(s.partition(&r.File))
}

// name redraws an ID until it names the partition of its file.
func (s *shards) name(id parley.MediaID, file *File) parley.MediaID {
	if s != nil {
		for p := s.partition(file); s.place(id) != p; {
			_, _ = rand.Read(id[4:]) // never fails
		}
	}
	return id
}

func (s *shards) locateHere(id parley.MediaID) (parley.PartitionID, error) {
	r, err := s.folder.Find(id)
	if err != nil {
		return 0, err
	}
	return s.partition(&r.File), nil
}

// Locate returns the partition of a file's record, whichever shard has it, or parley.NoMedia.
// On a standalone server it returns 0 for any ID.
func (f *Folder) Locate(ctx context.Context, id parley.MediaID) (parley.PartitionID, error) {
	s := f.shards
	if s == nil {
		return 0, nil
	}
	if p, err := s.locateHere(id); !s.several() || !errors.Is(err, parley.NoMedia) {
		return p, err
	}
	if p, err := callLocate.Call(ctx, s.peers, s.place(id), id); err == nil {
		return p, nil
	}
	// The IDs that a standalone server drew before its conversion name no partition.
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	at, found := parley.PartitionID(0), false
	ask := func(shard.Range) parley.MediaID { return id }
	err := callLocate.Each(ctx, s.peers, s.peers.All(), ask, func(_ shard.Range, p parley.PartitionID) {
		at, found = p, true
		cancel()
	})
	switch {
	case found:
		return at, nil
	case errors.Is(err, parley.Unavailable), errors.Is(err, parley.Stopping), errors.Is(err, parley.Overloaded):
		return 0, fmt.Errorf("%w: a shard that may have the attachment does not answer", parley.Unavailable)
	}
	return 0, parley.NoMedia
}

// forward passes a request on if its file is another shard's, and reports whether it is.
func (s *shards) forward(w http.ResponseWriter, r *http.Request, g *grant) (bool, *problem) {
	if !s.several() {
		return false, nil
	}
	p, err := s.partition(&g.file), error(nil)
	if g.verb == toFetch {
		p, err = s.folder.Locate(r.Context(), g.media)
	} else if r.Method == http.MethodPut && declaresOtherSize(r, &g.file) { // upload refuses it, without reading the body
		return false, nil
	}
	if err == nil && s.peers.Owns(p) {
		return false, nil
	}
	if err == nil {
		err = s.peers.Forward(w, r, p)
	}
	if err != nil {
		return true, s.folder.problem(err)
	}
	return true, nil
}

// charge counts an upload against its user's quota, which their home keeps.
func (f *Folder) charge(file *File) error {
	s := f.shards
	if !s.several() || mutant.On(mutant.ShardQuotaNotAtHome) {
		return f.meta.charge(file)
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	_, err := callCharge.Call(ctx, s.peers, s.place(file.By), *file)
	return err
}

// elsewhere returns the bytes of the other shards' files, as last heard. One caller at a time
// waits briefly for newer totals.
func (s *shards) elsewhere() (sum int64) {
	if !s.several() || s.folder.opts.BytesMax == 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.folder.opts.Now(); !s.asking && now.Sub(s.asked).Abs() >= usageEvery {
		s.asking = true
		s.mu.Unlock()
		heard := map[shard.ID]int64{}
		ctx, cancel := context.WithTimeout(context.Background(), usageEvery)
		// A silent shard keeps its total.
		_ = callBytes.Each(ctx, s.peers, s.peers.All(), func(shard.Range) bool { return true }, func(r shard.Range, n int64) {
			heard[r.From] = n
		})
		cancel()
		s.mu.Lock()
		for id, n := range heard {
			s.bytes[id] = n
		}
		s.asking, s.asked = false, s.folder.opts.Now()
	}
	for id, n := range s.bytes {
		if !s.peers.Owns(id) {
			sum += n
		}
	}
	return sum
}

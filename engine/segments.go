package engine

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
	"github.com/parleychat/parley/internal/shard"
	"github.com/parleychat/parley/tiering/segment"
)

// segments are those that the catalogue names, as a set that is never changed
// and replaced by the next. Whoever reads holds the set; a segment that no set
// has any more is closed, and its file deleted.
type segments struct {
	fs      vfs.FS
	dir     string // of the store
	cache   *segment.BlockCache
	archive *archive
	onError func(o *openSegment, err error) // of reading a local segment; may be nil
	current atomic.Pointer[segmentSet]      // for filters, which need no hold
	leaving atomic.Int64                    // bytes of copies that were dropped, and whose files are still there

	undeleted undeleted

	mu     sync.Mutex // guards below
	closed bool
}

// segmentSet is a set: its segments in the order of their heads, each once. Those of all
// hold every head, and the rows. Pages hold what was long ago, but for what all[0] keeps
// of it as the rest: see seal.go.
type segmentSet struct {
	all   []*openSegment
	pages []*openSegment
	users int  // guarded by segments.mu; the set in force counts as one
	ended bool // it has given up its segments; a closed store's last set can still be acquired
}

// role is what a segment is for. Each has a folder of its own, for the names say the heads
// alone.
type role uint8

const (
	young role = iota // all that was in some heads
	rest              // of the heads up to one, what is not in pages
	pages             // messages alone
)

var roleFolders = [...]string{young: segmentsDir, rest: restDir, pages: pagesDir}

// files are those that a segment has here, in the store at dir: of pages also a directory, and nothing else if they are
// in the archive.
func (l *listed) files(fs vfs.FS, dir string) []string {
	path := fs.PathJoin(dir, roleFolders[l.role], l.name())
	switch {
	case l.away != 0:
		return []string{path + directorySuffix}
	case l.role == pages:
		return []string{path, path + directorySuffix}
	}
	return []string{path}
}

// name is that of a segment's file, here and in the archive.
func (l *listed) name() string { return segment.EditionName(l.first, l.id, l.edition) }

const directorySuffix = ".dir"

type openSegment struct {
	listed
	reader    *segment.Reader    // nil if it is away
	remote    *segment.Remote    // nil if it is here
	copy      *localCopy         // of what is away; nil without one
	directory *segment.Directory // of pages; nil where it can not be made
	files     []string
	sets      int  // that have it; guarded by segments.mu
	doomed    bool // its file goes with the last set

	within atomic.Pointer[shard.Range] // a range that is known to contain all its data

	mended    atomic.Bool  // its directory was read whole since the start, and made anew if need be; of what is away
	thinned   atomic.Bool  // enough of its messages are erased to rewrite it early; see reclaim.go
	damaged   atomic.Bool  // a merge or the scrubber could not read it: no merge tries again
	badBlocks atomic.Int64 // that the scrubber has found
}

// open opens the segments that the catalogue names: all, and those of pages among them
// behind the others. progress may be nil.
func (s *segments) open(fs vfs.FS, dir string, cache *segment.BlockCache, names []listed, progress func(done, total int64)) error {
	s.fs, s.dir, s.cache = fs, dir, cache
	set := &segmentSet{users: 1}
	s.current.Store(set)
	for i, l := range names {
		o, err := s.openOne(l)
		if err != nil {
			return errors.Join(err, s.close())
		}
		o.sets = 1
		if o.role == pages {
			set.pages = append(set.pages, o)
		} else {
			set.all = append(set.all, o)
		}
		if progress != nil {
			progress(int64(i+1), int64(len(names)))
		}
	}
	return nil
}

func (s *segments) openOne(l listed) (*openSegment, error) {
	files := l.files(s.fs, s.dir)
	if l.away != 0 {
		o, err := s.openAway(l, files)
		if err == nil && s.archive.opts.ArchiveLocal > 0 {
			o.openCopy(s)
		}
		return o, err
	}
	o := &openSegment{listed: l, files: files}
	r, err := segment.OpenWith(s.fs, files[0], segment.ReaderOptions{Cache: s.cache})
	if err != nil {
		return nil, err
	}
	if s.onError != nil {
		r.OnError(func(err error) { s.onError(o, err) })
	}
	if i := r.Info(); i.ID != l.id || i.First != l.first {
		return nil, errors.Join(fmt.Errorf("%w: segment contains heads %d to %d, expected %d to %d", ErrCorrupt, i.First, i.ID, l.first, l.id), r.Close())
	}
	o.reader = r
	if l.role == young {
		r.ChargeIndex()
	}
	if l.role == pages {
		if o.directory, err = s.openDirectory(r, files[1]); err != nil {
			return nil, errors.Join(err, r.Close())
		}
	}
	return o, nil
}

// openDirectory opens the directory of a segment that is here, and makes it anew if it is missing, damaged, or that of
// another one. It is nil where that can not be.
func (s *segments) openDirectory(r *segment.Reader, path string) (*segment.Directory, error) {
	if d, err := segment.OpenDirectory(s.fs, path); err == nil {
		if i, of := d.Info(), r.Info(); i.ID == of.ID && i.First == of.First && i.Size == of.Size {
			return d, nil
		}
		if err := d.Close(); err != nil {
			return nil, err
		}
	}
	if err := segment.WriteDirectory(s.fs, path, r, nil); err != nil {
		return nil, nil // the segment is damaged, or the disk full: it is read without one
	}
	return segment.OpenDirectory(s.fs, path)
}

// mendDirectory has the directory of a segment that is here be whole: it is to do without the segment.
func (s *segments) mendDirectory(o *openSegment, pace func(bytes int) error) error {
	d, err := segment.OpenDirectory(s.fs, o.files[1])
	if err == nil {
		err = errors.Join(d.Verify(pace), d.Close())
	}
	if err == nil || errors.Is(err, errMergeEnds) {
		return err
	}
	if err := segment.WriteDirectory(s.fs, o.files[1], o.reader, pace); err != nil {
		return err
	}
	return durable.SyncDir(s.fs, s.fs.PathDir(o.files[1]))
}

func (s *segments) openAway(l listed, files []string) (*openSegment, error) {
	if o := s.archive.opts; o.Archive == nil && !o.WithoutArchive {
		return nil, fmt.Errorf("%w: %s", ErrNoArchive, l.object())
	}
	r, err := segment.OpenRemote(s.fs, files[0], s.archive.source(&l), s.cache)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, segment.ErrCorrupt) {
		if err = s.archive.bringDirectory(&l, files[0]); err == nil {
			r, err = segment.OpenRemote(s.fs, files[0], s.archive.source(&l), s.cache)
		}
	}
	if err != nil {
		return nil, err
	}
	if i := r.Info(); i.ID != l.id || i.First != l.first || i.Size != l.size {
		return nil, errors.Join(fmt.Errorf("%w: segment index covers heads %d to %d, expected %d to %d", ErrCorrupt, i.First, i.ID, l.first, l.id), r.Close())
	}
	return &openSegment{listed: l, remote: r, directory: r.Directory, files: files}, nil
}

// run is the run of a conversation; false if the segment has none.
func (o *openSegment) run(k segment.Key) (segment.Run, bool, error) {
	if !o.mayHave(k) {
		return segment.Run{}, false, nil
	}
	if o.directory != nil {
		run, ok, err := o.directory.Run(k.Partition, k.Conversation)
		if err == nil || o.reader == nil {
			return run, ok, err
		}
	}
	return o.reader.Run(k.Partition, k.Conversation)
}

// mayHave reports false only if the segment is here and has nothing of a conversation. It reads nothing.
func (o *openSegment) mayHave(k segment.Key) bool {
	return o.reader == nil || o.reader.MayHave(k.Partition, k.Conversation)
}

// read yields the messages of a range that the segment has.
func (o *openSegment) read(ctx context.Context, k segment.Key, want parley.SeqRange) iter.Seq2[segment.Message, error] {
	if o.copy != nil {
		return o.readCopy(ctx, k, want)
	}
	if o.remote != nil {
		return o.remote.Messages(ctx, k.Partition, k.Conversation, want)
	}
	return o.reader.Messages(k.Partition, k.Conversation, want)
}

func (o *openSegment) close() error {
	if o.copy != nil {
		return errors.Join(o.copy.Close(), o.remote.Close())
	}
	if o.remote != nil {
		return o.remote.Close()
	}
	err := o.reader.Close()
	if o.directory != nil {
		err = errors.Join(err, o.directory.Close())
	}
	return err
}

// add puts a flushed head into the set.
func (s *segments) add(l listed) error {
	o, err := s.openOne(l)
	if err != nil {
		return err
	}
	return s.replace(func(next *segmentSet) { next.all = append(next.all, o) })
}

// replace puts another set in force, which f makes of the one before. Segments that are
// in it no more are doomed.
func (s *segments) replace(f func(next *segmentSet)) error {
	s.mu.Lock()
	old := s.current.Load()
	next := &segmentSet{all: slices.Clone(old.all), pages: slices.Clone(old.pages), users: 1}
	f(next)
	for o := range next.each() {
		o.sets++
	}
	for o := range old.each() {
		o.doomed = !next.has(o)
	}
	s.current.Store(next)
	over := s.drop(old)
	s.mu.Unlock()
	return s.end(over)
}

// acquire holds the set in force until release.
func (s *segments) acquire() *segmentSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	set := s.current.Load()
	set.users++
	return set
}

// hold holds some segments of the set in force until release: whoever takes long keeps no other file from being
// deleted. They must stay in it meanwhile.
func (s *segments) hold(some ...*openSegment) *segmentSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range some {
		o.sets++
	}
	return &segmentSet{all: some, users: 1}
}

// acquireOne holds only the segment of all that holds a head, until release: whoever takes long
// keeps no other file from being deleted. The set is empty where there is none.
func (s *segments) acquireOne(head uint64) (*segmentSet, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, ErrClosed
	}
	set := &segmentSet{users: 1}
	if o := holding(s.current.Load().all, head); o != nil {
		o.sets++
		set.all = append(set.all, o)
	}
	return set, nil
}

// lastHead is the newest head that is in a segment, 0 if none is.
func (s *segments) lastHead() uint64 {
	all := s.current.Load().all
	if len(all) == 0 {
		return 0
	}
	return all[len(all)-1].id
}

func (s *segments) release(set *segmentSet) {
	s.mu.Lock()
	over := s.drop(set)
	s.mu.Unlock()
	_ = s.end(over) // they were only read
}

// drop ends one use of a set, and returns the segments that no set has any more.
// The lock is held.
func (s *segments) drop(set *segmentSet) (over []*openSegment) {
	if set.users--; set.users > 0 || set.ended {
		return nil
	}
	set.ended = true
	for o := range set.each() {
		if o.sets--; o.sets == 0 {
			over = append(over, o)
		}
	}
	return over
}

// each yields every segment of the set.
func (s *segmentSet) each() iter.Seq[*openSegment] {
	return func(yield func(*openSegment) bool) {
		for _, list := range [...][]*openSegment{s.all, s.pages} {
			for _, o := range list {
				if !yield(o) {
					return
				}
			}
		}
	}
}

// end closes segments that no set has any more, and deletes the doomed. The lock is
// not held: everybody who reads waits for it, and a disk may take long.
func (s *segments) end(over []*openSegment) error {
	var errs []error
	for _, o := range over {
		errs = append(errs, o.close())
		if o.doomed {
			s.remove(o)
		}
		if o.copy != nil && o.copy.dropped {
			s.leaving.Add(-o.size)
		}
	}
	return errors.Join(errs...)
}

// remove deletes the files of a segment, but for the directory of one that is in the archive now.
func (s *segments) remove(o *openSegment) {
	for _, path := range o.files {
		if !s.has(path) {
			s.undeleted.remove(path)
		}
	}
}

// close gives up the set in force. Whoever reads yet closes the files.
func (s *segments) close() error {
	s.mu.Lock()
	var over []*openSegment
	if set := s.current.Load(); set != nil && !s.closed {
		s.closed = true
		over = s.drop(set)
	}
	s.mu.Unlock()
	return s.end(over)
}

// has reports whether a segment is in the set.
func (s *segmentSet) has(o *openSegment) bool {
	return slices.Contains(s.all, o) || slices.Contains(s.pages, o)
}

// has reports whether a file is one of the set in force.
func (s *segments) has(path string) bool {
	for o := range s.current.Load().each() {
		if slices.Contains(o.files, path) {
			return true
		}
	}
	return false
}

func (s *segments) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

// mayHave reports whether a segment may hold a row of a conversation. It touches
// memory alone.
func (s *segments) mayHave(p parley.PartitionID, c parley.ConversationID) bool {
	all := s.current.Load().all
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].reader.MayHave(p, c) {
			return true
		}
	}
	return false
}

// newest is the n-th segment of the set, counted from its newest.
func (s *segmentSet) newest(n int) *openSegment {
	if mutant.On(mutant.OlderRowLoaded) {
		return s.all[n]
	}
	return s.all[len(s.all)-1-n]
}

// rows calls f for those of the keys, which are sorted, that have a row, with the
// newest image of each.
func (s *segmentSet) rows(keys []segment.Key, f func(i int, image []byte)) error {
	rest := make([]int, len(keys))
	for i := range rest {
		rest[i] = i
	}
	for n := len(s.all) - 1; n >= 0 && len(rest) > 0; n-- {
		r := s.all[n].reader
		var asked, missing []int
		var ask []segment.Key
		for _, i := range rest {
			if r.MayHave(keys[i].Partition, keys[i].Conversation) {
				asked, ask = append(asked, i), append(ask, keys[i])
			} else {
				missing = append(missing, i)
			}
		}
		got := make([]bool, len(ask))
		if err := r.Rows(ask, func(i int, image []byte) error {
			got[i] = true
			f(asked[i], image)
			return nil
		}); err != nil {
			return err
		}
		for i, ok := range got {
			if !ok {
				missing = append(missing, asked[i])
			}
		}
		slices.Sort(missing)
		rest = missing
	}
	return nil
}

// run finds the run of a conversation with its messages of a head, and its segment. Who
// comes from the rest, or from pages, finds it in pages.
func (s *segmentSet) run(k segment.Key, head uint64, from role) (*openSegment, segment.Run, error) {
	lists := [][]*openSegment{s.all, s.pages}
	if from != young {
		lists = lists[1:]
	}
	for _, list := range lists {
		o := holding(list, head)
		if o == nil {
			return nil, segment.Run{}, fmt.Errorf("%w: no segment contains head %d of conversation %v", ErrCorrupt, head, k.Conversation)
		}
		run, ok, err := o.run(k)
		if ok || err != nil {
			return o, run, err
		}
		if o.role != rest {
			return nil, run, fmt.Errorf("%w: conversation %v is missing from the segment of heads %d to %d that it refers to", ErrCorrupt, k.Conversation, o.first, o.id)
		}
	}
	return nil, segment.Run{}, fmt.Errorf("%w: no sealed segment contains head %d of conversation %v", ErrCorrupt, head, k.Conversation)
}

// skip finds a run of a conversation that begins behind a message, and as few as it can do behind that: who reads
// up to the message goes back from there, and not from the newest segment. It is nil if there is none. Pages are asked
// first, whose directories say it for less. Of the others most is read in the newest, and the oldest follows on pages.
func (s *segmentSet) skip(k segment.Key, to parley.Seq) (o *openSegment, run segment.Run) {
	if o, run = beyond(having(s.pages, k), k, to); o != nil {
		return o, run
	}
	may := having(s.all, k)
	return beyond(may, k, to, len(may)-1, 0)
}

// having is those of a list that may have something of a conversation. It reads nothing.
func having(list []*openSegment, k segment.Key) (may []*openSegment) {
	for _, o := range list {
		if o.mayHave(k) {
			may = append(may, o)
		}
	}
	return may
}

// beyond is the first segment of a list of which the run begins behind a message, as far as it finds that: what a
// conversation has is in the order of the segments, and half of them are left out at a time, after
// a look at some that are likely. What it can not read ends it; who reads on is told, if he comes there.
func beyond(list []*openSegment, k segment.Key, to parley.Seq, likely ...int) (found *openSegment, first segment.Run) {
	for from, until := 0, len(list); from < until; {
		look := (from + until) / 2
		if len(likely) > 0 {
			look, likely = likely[0], likely[1:]
		}
		run, has, err := list[look].run(k)
		switch {
		case err != nil:
			return found, first
		case has && run.First > to:
			found, first, until = list[look], run, look
		default:
			from = look + 1
		}
	}
	return found, first
}

// holding is the segment of a list with the messages of a head.
func holding(list []*openSegment, head uint64) *openSegment {
	i, _ := slices.BinarySearchFunc(list, head, func(o *openSegment, head uint64) int {
		switch {
		case o.id < head:
			return -1
		case o.first > head:
			return 1
		}
		return 0
	})
	if i < len(list) && list[i].first <= head && head <= list[i].id {
		return list[i]
	}
	return nil
}

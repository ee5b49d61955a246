package replica

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
)

// Span is the part of one term that a member has applied. All of it is committed.
type Span struct {
	Term  uint64 `json:"term"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`

	// Sum identifies the term's first entry with a timestamp, or is 0. It tells apart two terms with
	// one number, which a voter that has forgotten its vote makes possible.
	Sum uint32 `json:"sum,omitempty"`
	// Whole says that the term begins at First, and that the member has seen each entry until Sum was set.
	Whole bool `json:"whole,omitempty"`
}

// contradicts reports whether no log can have both spans.
func (a Span) contradicts(b Span) bool {
	switch {
	case a.Term < b.Term:
		return a.Last >= b.First
	case a.Term > b.Term:
		return b.Last >= a.First
	}
	startsDiffer := (a.Whole && b.First < a.First) || (b.Whole && a.First < b.First)
	sumsDiffer := a.Sum != 0 && b.Sum != 0 && a.Sum != b.Sum
	return startsDiffer || sumsDiffer
}

func spanOf(e entryID) Span { return Span{Term: e.Term, First: e.Index, Last: e.Index} }

// History is what a member knows of the committed log, oldest first. It outlasts the entries, and may have gaps.
type History []Span

// spansKept limits a History, so that its file fits one block.
const spansKept = 128

// Contradicts reports whether one of two histories lacks committed entries of the other.
func (h History) Contradicts(other History) bool { return slices.ContainsFunc(other, h.excludes) }

func (h History) excludes(s Span) bool { return slices.ContainsFunc(h, s.contradicts) }

func (h History) last() entryID {
	if len(h) == 0 {
		return entryID{}
	}
	return entryID{h[len(h)-1].Term, h[len(h)-1].Last}
}

// Term returns that of the last entry, or 0.
func (h History) Term() uint64 { return h.last().Term }

// tip returns what a report has of the history: the last span, after the last one that has a sum.
func (h History) tip() History {
	for _, s := range slices.Backward(h[:len(h)-1]) {
		if s.Sum != 0 && h[len(h)-1].Sum == 0 {
			return History{s, h[len(h)-1]}
		}
	}
	return History{h[len(h)-1]}
}

// with adds a committed entry. Its data counts only if it is known.
func (h History) with(e entryID, data []byte, known bool) History {
	last := h.last()
	if e.Index <= last.Index {
		return h
	}
	follows := len(h) > 0 && e.Index == last.Index+1 && known
	if e.Term != last.Term {
		h = append(h[max(len(h)+1-spansKept, 0):], Span{Term: e.Term, First: e.Index, Whole: true})
	}
	s := &h[len(h)-1]
	s.Last, s.Whole = e.Index, s.Whole && (follows || s.Sum != 0)
	if s.Whole && s.Sum == 0 && hasTimestamp(data) {
		s.Sum = crc32.Update(uint32(e.Index), castagnoli, data) | 1
	}
	return h
}

// hasTimestamp reports whether an entry has a command with a time. Others can be equal in two terms.
func hasTimestamp(entry []byte) bool {
	const header = 1 + 4 // the version and the count
	for rest := entry[min(header, len(entry)):]; len(rest) >= 4 && int(binary.LittleEndian.Uint32(rest)) <= len(rest)-4; {
		end := 4 + int(binary.LittleEndian.Uint32(rest))
		if c, err := engine.ParseRecord(rest[4:end]); err == nil && c.Time != 0 {
			return true
		}
		rest = rest[end:]
	}
	return false
}

// upTo drops what follows an index.
func (h History) upTo(index uint64) History {
	h = slices.DeleteFunc(h, func(s Span) bool { return s.First > index })
	if h.last().Index > index {
		s := &h[len(h)-1]
		s.Last, s.Sum, s.Whole = index, 0, false
	}
	return h
}

// The file of a History is never synced. Without it, a member only notices less.
const (
	historyFile  = "HISTORY"
	historyMagic = "PARLYRH1"
)

// ReadHistory returns that of the member in a data directory, or nil if it has no valid one.
func ReadHistory(fs vfs.FS, data string) History {
	f, err := fs.Open(fs.PathJoin(data, Dir, historyFile))
	if err != nil {
		return nil
	}
	const start = len(historyMagic) + 1
	b, err := io.ReadAll(io.LimitReader(f, 4<<10))
	if errors.Join(err, f.Close()) != nil || len(b) < start || string(b[:len(historyMagic)]) != historyMagic {
		return nil
	}
	h := make(History, b[start-1])
	n, err := binary.Decode(b[start:], binary.LittleEndian, h)
	if end := start + n; err != nil || len(b) < end+4 || binary.LittleEndian.Uint32(b[end:]) != crc32.Checksum(b[:end], castagnoli) {
		return nil
	}
	return h
}

func (h History) write(fs vfs.FS, data string) error {
	b, err := binary.Append(append([]byte(historyMagic), byte(len(h))), binary.LittleEndian, h)
	if err != nil {
		return err
	}
	f, err := fs.OpenReadWrite(fs.PathJoin(data, Dir, historyFile), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)), 0)
	return errors.Join(err, f.Close())
}

// history is owned by Poll.
type history struct {
	History
	saved, seen Span // the last one when the file was last written, and at the last call of saveHistory
}

// openHistory keeps what the store or the log still has. A record of the log has only the commit index
// from before its own entry, so this is also how a member learns that its last entry is committed.
func (g *Group) openHistory() {
	s := &g.storage
	h := ReadHistory(s.fs, s.data)
	if last := h.last(); s.has(last.Index, last.Term) {
		s.commit = max(s.commit, last.Index)
	}
	h = h.upTo(s.commit)
	if h.excludes(spanOf(g.applied)) {
		h = nil
	}
	g.history.History = h.with(g.applied, nil, false)
	g.matched = s.state.Term
}

// saveHistory has the file written in the background, except while a term only grows.
func (g *Group) saveHistory(closing bool) {
	h := &g.history
	last := h.History[len(h.History)-1]
	if last != h.saved && (closing || last == h.seen || last.Term != h.saved.Term || last.Sum != h.saved.Sum) {
		h.saved = last
		g.storage.writer.wantHistory(slices.Clone(h.History))
	}
	h.seen = last
}

// History calls done with the member's history, if it has applied an entry of its leader's term, and
// otherwise with nil. done must not wait, and may not be called if the group stops.
func (g *Group) History(done func(History)) {
	if !g.do(func() {
		if s := g.raft.BasicStatus(); s.Lead != 0 && s.GetTerm() == g.applied.Term {
			done(slices.Clone(g.history.History))
		} else {
			done(nil)
		}
	}) {
		done(nil)
	}
}

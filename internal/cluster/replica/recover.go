package replica

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/base/durable"
	"github.com/parleychat/parley/internal/base/mutant"
)

// A forced recovery replaces a group by a new one, whose only member is a survivor under a new ID.
// Its first term is far above every term of the old group, so a store belongs to the old group
// exactly if the term of its cut is lower. The steps are each durable before the next:
//
//	apply and flush the log ▶ replace raft/ ▶ flush the first entry of the new term
//
// Until the last, the store is still one of the old group, and the recovery can be repeated.

// ErrFenced says that a forced recovery has ended the member's group. Close the group and its engine.
var ErrFenced = errors.New("a forced recovery has replaced this member's group")

// Fence stops the group with ErrFenced if it began before a term.
func (g *Group) Fence(term uint64) {
	if g.replica.Cut().Term < term {
		g.stop(ErrFenced)
	}
}

// Holding is what a replica has.
type Holding struct {
	ID      ID       `json:"id,omitempty"`
	Term    uint64   `json:"term"` // the highest that it has seen
	Last    entryID  `json:"last"` // of its log
	Members *Members `json:"members"`

	// Logged is the newest timestamp in its store and its log. It is zero if that is not known.
	Logged time.Time `json:"logged,omitzero"`
}

// Before reports whether another replica has a more complete log.
func (h *Holding) Before(other *Holding) bool { return h.Last.before(other.Last) }

// Holding returns that of a running member.
func (s *Status) Holding() (h Holding) {
	for _, m := range s.Members {
		if m.ID == s.Self {
			h = Holding{ID: s.Self, Term: s.Term, Last: m.Report.Last, Members: m.Report.Members}
		}
	}
	return h
}

// logEndMax is how many entries LogEnd returns. One of them has a command, unless all are from elections.
const logEndMax = 1024

// LogEnd returns the last entries of the log, committed or not. It reports false if the group is too busy or has stopped.
func (g *Group) LogEnd() ([]engine.Entry, bool) {
	read := make(chan []engine.Entry, 1)
	if !g.do(func() {
		last := g.storage.lastIndex() // tail is ahead while the wal is full
		_, entries := g.ReadCommitted(last-min(last, logEndMax), last, math.MaxInt)
		read <- entries
	}) {
		return nil, false
	}
	select {
	case entries := <-read:
		return entries, true
	case <-g.done:
		return nil, false
	}
}

// ReadTerm returns the highest term that the member in a data directory has seen, or 0.
func ReadTerm(fs vfs.FS, data string) uint64 {
	s, _ := readState(fs, data) // without a state it has seen none
	return s.Term
}

// Remains is a replica whose engine is open, and whose group is closed permanently.
type Remains struct {
	Holding

	fs      vfs.FS
	data    string
	replica *engine.Replica
	entries []engine.Entry
}

// ReadRemains reads the log that follows a store's cut. The engine must never have been fed.
func ReadRemains(fs vfs.FS, data string, e *engine.Engine) (*Remains, error) {
	r := &Remains{fs: fs, data: data, replica: engine.ReplicaOf(e)}
	cut := r.replica.Cut()
	s, err := readState(fs, data)
	if err == nil {
		r.entries, err = Unflushed(fs, data, cut)
	}
	if err != nil && (s.Serial != 0 || !errors.Is(err, os.ErrNotExist)) { // Refound may have removed raft/
		return nil, err
	}
	r.ID, r.Term, r.Last = s.ID, max(s.Term, cut.Term), entryID{cut.Term, cut.Index}
	if n := len(r.entries); n > 0 {
		r.Last = entryID{r.entries[n-1].Term, r.entries[n-1].Index}
	}
	r.Members, err = decodeMembers(cut.Members)
	return r, err
}

// Entries returns the log that follows the store's cut.
func (r *Remains) Entries() []engine.Entry { return r.entries }

// Salvage moves the whole log into the store. Entries that are not known to be committed may have
// been acknowledged.
func (r *Remains) Salvage(ctx context.Context) error {
	if mutant.On(mutant.RecoveryDropsLog) {
		return nil
	}
	return r.replica.Salvage(ctx, r.entries)
}

// Refound follows Salvage. It makes the replica the only member of a new group, at an address. The
// other fields of members are kept. See engine.Replica.BeginHistory for dropped and cmds.
func (r *Remains) Refound(
	ctx context.Context, term uint64, members Members, address string, random io.Reader, dropped []string, cmds []engine.Command,
) error {
	if err := Forget(r.fs, r.data); err != nil {
		return err
	}
	id, err := Identify(r.fs, r.data, random)
	if err != nil {
		return err
	}
	members.Members, members.VotersMin = []Member{{ID: id, Address: address}}, 1
	return r.replica.BeginHistory(ctx, term, members.encode(), dropped, cmds)
}

// Forget discards the ID and the log of a member whose group is closed permanently. It removes only
// the state files, so that a crash leaves no state without its log. Identify removes the rest.
func Forget(fs vfs.FS, data string) error {
	for _, name := range stateFiles {
		if err := fs.Remove(fs.PathJoin(data, Dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	if err := durable.SyncDir(fs, fs.PathJoin(data, Dir)); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}

package replica

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/durable"
	"github.com/parleychat/parley/internal/mutant"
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
	for _, name := range stateFiles { // first, so that a crash leaves no state without its log
		if err := r.fs.Remove(r.fs.PathJoin(r.data, Dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	if err := durable.SyncDir(r.fs, r.fs.PathJoin(r.data, Dir)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	id, err := Identify(r.fs, r.data, random)
	if err != nil {
		return err
	}
	members.Members, members.VotersMin = []Member{{ID: id, Address: address}}, 1
	return r.replica.BeginHistory(ctx, term, members.encode(), dropped, cmds)
}

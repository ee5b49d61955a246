package encryption

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/ratelimit"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/leader/convert"
	"github.com/parleychat/parley/internal/leader/work"
	"github.com/parleychat/parley/wire"
)

// The rate limit on one user's commits. The burst lets a new device join its user's conversations.
const (
	commitBurst = 256
	commitEach  = 50 * time.Millisecond
)

// The rate limit on one user's notes. A note counts once, and once more for every noteUnit bytes. The
// burst lets a new device write to all its user's conversations.
const (
	noteBurst      = 4096
	notesPerSecond = 50
	noteUnit       = 4 << 10
)

// Files keeps the parts of handshakes that are too large for the log.
type Files interface {
	ClaimForHandshake(ctx context.Context, who parley.Identity, c parley.ConversationID, id parley.MediaID, count uint64) error
	ReleaseIn(ctx context.Context, files []parley.MediaID)
}

// Groups handles the requests about the MLS groups of encrypted conversations.
type Groups struct {
	groups  chat.Groups
	sockets Sockets
	files   Files
	commits *ratelimit.PerUser
	notes   *ratelimit.PerUser
}

// NewGroups returns the handlers.
func NewGroups(s *chat.Service, sockets Sockets, files Files) *Groups {
	commits, notes := ratelimit.New(commitBurst, commitEach), ratelimit.New(noteBurst, time.Second/notesPerSecond)
	return &Groups{chat.Groups{Service: s}, sockets, files, commits, notes}
}

// LimitCommits replaces each user's rate limit. Call it while no commit is in flight.
func (g *Groups) LimitCommits(burst int, each time.Duration) { g.commits = ratelimit.New(burst, each) }

// HandleGroup is the work.Handler of a request for a group's state.
func (g *Groups) HandleGroup(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	group, err := g.groups.Get(ctx, j.Who, j.Conversation)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, g.groups.Service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.Group{Version: group.Version, Stale: group.Stale, Now: convert.Micros(group.Now)}
		if group.Latest != nil {
			out.Latest = wireEntry(e, group.Latest)
		}
		for _, d := range group.Devices {
			out.Devices = append(out.Devices, &wire.DeviceKey{User: e.Subject(d.User), Device: d.Device[:], SignatureKey: d.Key[:]})
		}
		for _, key := range group.Remove {
			out.Remove = append(out.Remove, key[:])
		}
		return &wire.ServerMessage{Group: out}
	})
}

// device returns the device of a request's session. An ended session gets no reply, and must not
// be taken for one without a device.
func (g *Groups) device(j *work.Job) (parley.DeviceID, error) {
	device, ok := g.sockets.Device(j.Session)
	if !ok {
		return device, fmt.Errorf("%w: the session has ended", parley.Unavailable)
	}
	return device, nil
}

// HandleGroupLog is the work.Handler of a request for a page of a group's log.
func (g *Groups) HandleGroupLog(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	q := j.Request.GroupLog
	device, err := g.device(j)
	if err != nil {
		return nil, err
	}
	query := chat.LogQuery{From: q.From, Welcome: q.Welcome, Notes: q.Notes, Annotations: q.Annotations}
	page, err := g.groups.ReadLog(ctx, j.Who, device, j.Conversation, query)
	if err != nil {
		return nil, err
	}
	return convert.Build(ctx, g.groups.Service, func(e *convert.Encoder) *wire.ServerMessage {
		out := &wire.GroupLog{Next: page.Next, More: page.More, Last: uint64(page.Last), Handshakes: page.Handshakes}
		for i := range page.Entries {
			out.Entries = append(out.Entries, wireEntry(e, &page.Entries[i]))
		}
		return &wire.ServerMessage{GroupLog: out}
	})
}

// HandleSendNote is the work.Handler of a note.
func (g *Groups) HandleSendNote(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	who, c, data := j.Who, j.Conversation, j.Request.SendNote.Data
	if !g.notes.Take(who.User, 1+len(data)/noteUnit, time.Now()) {
		return nil, fmt.Errorf("%w: rate limit of %d notes per second reached; retry later", parley.Overloaded, notesPerSecond)
	}
	err := g.groups.SendNote(ctx, who, c, data)
	if err == nil {
		j.Then = func() { _ = g.groups.SweepNotes(ctx, who.Tenant, c) } // after a failure, the next note tries again
	}
	return work.Done(err)
}

// HandleCommit is the work.Handler of a commit.
func (g *Groups) HandleCommit(ctx context.Context, j *work.Job) (*wire.ServerMessage, error) {
	return work.Done(g.commit(ctx, j))
}

func (g *Groups) commit(ctx context.Context, j *work.Job) error {
	who, c := j.Who, j.Conversation
	device, err := g.device(j)
	if err != nil {
		return err
	}
	q, err := commitOf(j.Request.Commit)
	if err != nil {
		return err
	}
	if !g.commits.Take(who.User, 1, time.Now()) {
		return fmt.Errorf("%w: the user's rate limit of %d commits a second is reached", parley.Overloaded, time.Second/commitEach)
	}
	q.Keep = func(file parley.MediaID, count uint64) error {
		return g.files.ClaimForHandshake(ctx, who, c, file, count)
	}
	dropped, err := g.groups.Commit(ctx, who, device, c, q)
	if len(dropped) > 0 {
		j.Then = func() { g.files.ReleaseIn(ctx, dropped) }
	}
	return err
}

func commitOf(w *wire.Commit) (*chat.Commit, error) {
	h := w.Handshake
	if h == nil || h.Type < wire.HandshakeType_HANDSHAKE_CREATE || h.Type > wire.HandshakeType_HANDSHAKE_JOIN {
		return nil, fmt.Errorf("%w: a commit needs a handshake whose type is create, commit or join", parley.BadRequest)
	}
	q := &chat.Commit{More: w.More, Handshake: chat.Handshake{
		Type: chat.HandshakeType(h.Type), Version: h.Version, Group: h.Group, Epoch: h.Epoch, GroupInfo: h.GroupInfo,
	}}
	var errs [5]error
	q.Commit, errs[0] = partOf(h.Commit)
	q.Welcome, errs[1] = partOf(h.Welcome)
	q.Tree, errs[2] = partOf(h.Tree)
	q.Add, errs[3] = signatureKeysOf(w.Add)
	q.Remove, errs[4] = signatureKeysOf(w.Remove)
	return q, errors.Join(errs[:]...)
}

func partOf(w *wire.Part) (p chat.Part, err error) {
	p.Data = w.GetData()
	if len(w.GetMedia()) > 0 {
		p.Media, err = convert.MediaID(w.Media)
	}
	return p, err
}

func signatureKeysOf(list [][]byte) ([][32]byte, error) {
	keys := make([][32]byte, len(list))
	for i, key := range list {
		if len(key) != len(keys[i]) {
			return nil, fmt.Errorf("%w: signature key is %d bytes, must be 32", parley.BadRequest, len(key))
		}
		keys[i] = [32]byte(key)
	}
	return keys, nil
}

func wireEntry(encoder *convert.Encoder, e *chat.GroupEntry) *wire.Entry {
	out := &wire.Entry{
		Number: e.Number,
		After:  uint64(e.After),
		At:     convert.Micros(e.At),
		From:   encoder.Subject(e.From),
		Seq:    uint64(e.Seq),
		Data:   e.Data,
	}
	out.Note, out.Delivered = e.Note, uint64(e.Delivered)
	if h := e.Handshake; h != nil {
		out.Handshake = &wire.Handshake{
			Type: wire.HandshakeType(h.Type), Version: h.Version, Group: h.Group, Epoch: h.Epoch,
			Commit: wirePart(h.Commit), Welcome: wirePart(h.Welcome), Tree: wirePart(h.Tree), GroupInfo: h.GroupInfo,
			SignatureKey: h.SignatureKey[:], Roster: h.Roster[:], Count: h.Count, Incarnation: uint64(h.Incarnation),
		}
	}
	return out
}

func wirePart(p chat.Part) *wire.Part {
	switch {
	case p.Empty():
		return nil
	case len(p.Data) > 0:
		return &wire.Part{Data: p.Data}
	}
	return &wire.Part{Media: p.Media[:]}
}

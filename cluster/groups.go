package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/chat"
	"github.com/parleychat/parley/media"
	"github.com/parleychat/parley/wire"
)

// The rate limit on one user's commits. The burst lets a new device join its user's conversations.
const (
	commitBurst = 256
	commitEach  = 50 * time.Millisecond
)

// groupRequests answers the requests about the MLS groups of encrypted conversations.
type groupRequests struct {
	router *Router
	groups chat.Groups
}

func groupRequestsOf(r *Router) groupRequests {
	return groupRequests{r, chat.Groups{Service: r.service}}
}

func (g groupRequests) get(ctx context.Context, who parley.Identity, q *wire.GetGroup) (*wire.ServerMessage, error) {
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	group, err := g.groups.Get(ctx, who, c)
	if err != nil {
		return nil, err
	}
	out := &wire.Group{Version: group.Version, Stale: group.Stale, Now: micros(group.Now)}
	if group.Latest != nil {
		out.Latest = g.wireEntry(group.Latest)
	}
	for _, d := range group.Devices {
		out.Devices = append(out.Devices, &wire.DeviceKey{User: g.router.subject(d.User), Device: d.Device[:], SignatureKey: d.Key[:]})
	}
	for _, key := range group.Remove {
		out.Remove = append(out.Remove, key[:])
	}
	return &wire.ServerMessage{Group: out}, nil
}

// device returns the device of a request's session. An ended session gets no answer, and must not
// be taken for one without a device.
func (g groupRequests) device(j *job) (parley.DeviceID, error) {
	device, ok := g.router.sockets.Device(j.session)
	if !ok {
		return device, fmt.Errorf("%w: the session has ended", parley.Unavailable)
	}
	return device, nil
}

func (g groupRequests) log(ctx context.Context, j *job) (*wire.ServerMessage, error) {
	q := j.request.GroupLog
	c, err := conversationOf(q.Conversation)
	if err != nil {
		return nil, err
	}
	device, err := g.device(j)
	if err != nil {
		return nil, err
	}
	page, err := g.groups.Log(ctx, j.who, device, c, q.From, q.Welcome)
	if err != nil {
		return nil, err
	}
	out := &wire.GroupLog{Next: page.Next, More: page.More, Last: uint64(page.Last), Handshakes: page.Handshakes}
	for i := range page.Entries {
		out.Entries = append(out.Entries, g.wireEntry(&page.Entries[i]))
	}
	return &wire.ServerMessage{GroupLog: out}, nil
}

func (g groupRequests) commit(ctx context.Context, j *job) error {
	r, who := g.router, j.who
	c, err := conversationOf(j.request.Commit.Conversation)
	if err != nil {
		return err
	}
	device, err := g.device(j)
	if err != nil {
		return err
	}
	q, err := commitOf(j.request.Commit)
	if err != nil {
		return err
	}
	if !r.commits.take(who.User, 1, time.Now()) {
		return fmt.Errorf("%w: the user's rate limit of %d commits a second is reached", parley.Overloaded, time.Second/commitEach)
	}
	q.Keep = func(file parley.MediaID, count uint64) error {
		if r.opts.Media == nil {
			return errNoMedia
		}
		return r.opts.Media.Claim(file, media.Claim{Tenant: who.Tenant, Conversation: c, By: who.User, Number: parley.Number(count)})
	}
	dropped, err := g.groups.Commit(ctx, who, device, c, q)
	if len(dropped) > 0 {
		j.then = func() { r.release(dropped) }
	}
	return err
}

// handshakeOf returns the count of the handshake that made a claim, or false for a message's
// claim. No message has stream 0.
func handshakeOf(c *media.Claim) (count uint64, ok bool) { return uint64(c.Number), c.Stream == 0 }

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
	if p.Data = w.GetData(); len(w.GetMedia()) > 0 {
		p.Media, err = mediaOf(w.Media)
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

func (g groupRequests) wireEntry(e *chat.GroupEntry) *wire.Entry {
	out := &wire.Entry{Number: e.Number, After: uint64(e.After), At: micros(e.At), From: g.router.subject(e.From), Seq: uint64(e.Seq), Data: e.Data}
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

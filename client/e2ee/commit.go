package e2ee

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/mls"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/wire"
)

const (
	claimMax  = 100      // key packages in one request
	changeMax = 500      // additions, and removals, in one commit
	inlineMax = 40 << 10 // bytes of a Commit request; larger parts travel as files
	roundsMax = 24       // of reconcile, before it pauses

	// A device renews its keys after this many encryptions, or this long, in one epoch.
	epochSendsMax = 1000
	epochAgeMax   = 30 * 24 * time.Hour

	transferMax = 5 * time.Minute // for one handshake file
)

// errPatience is not a failure: the device waits to see whether another one adds it.
var errPatience = errors.New("e2ee: waiting for another device to commit")

// goal is what reconcile must achieve.
type goal int

const (
	joinSoon goal = iota // be in the group, but let a device that has something to send go first
	joinNow              // be in the group
	encrypt              // also add and remove devices, so that the server accepts messages
)

func (s *session) transfer() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.ctx, transferMax)
}

// outside reports whether the device needs a group. One from before a restore must not be
// used, because the server may have lost messages whose keys are spent.
func (w *worker) outside() bool {
	return !w.joined() || w.state.Epoch.Incarnation != w.s.login.Welcome.Incarnation
}

// worn reports whether the device must renew its keys before it encrypts.
func (w *worker) worn() bool {
	return w.state.Rotate || w.info.Sent >= epochSendsMax || w.s.now().Sub(w.info.Since) > epochAgeMax
}

// fetchGroup also turns encryption on again if the server has lost it.
func (w *worker) fetchGroup() (*wire.Group, error) {
	q := &wire.Request{Group: &wire.GetGroup{Conversation: w.id[:]}}
	g, err := call(w.s, q, (*wire.ServerMessage).GetGroup)
	if !permanent(err) {
		return g, err
	}
	if st, failed := w.fetchState(); failed != nil || st.Left || st.EncryptedSince > 0 {
		return nil, cmp.Or(failed, err)
	}
	encrypt := &wire.Request{Describe: &wire.Describe{Conversation: w.id[:], Encrypt: true}}
	if _, err := call(w.s, encrypt, (*wire.ServerMessage).GetDone); err != nil {
		return nil, err
	}
	return call(w.s, q, (*wire.ServerMessage).GetGroup)
}

// reconcile catches up, and commits until the goal is reached. Each round starts again from
// what the server has, so a lost race needs no special handling.
func (w *worker) reconcile(want goal) error {
	if err := w.open(); err != nil {
		return err
	}
	if err := w.s.awaitKeys(); err != nil {
		return err
	}
	unusable := make(map[string]bool) // signature keys without a valid key package
	for range roundsMax {
		g, err := w.fetchGroup()
		if err != nil {
			return err
		}
		w.s.setClock(g.Now)
		if err := w.catchUp(); err != nil {
			return err
		}
		switch {
		case w.info.Pending:
			err = w.resubmit(g)
		case w.joined() && w.state.Epoch.Count != g.Latest.GetHandshake().GetCount():
			// A handshake came after the group was fetched.
		case !slices.ContainsFunc(g.Devices, func(d *wire.DeviceKey) bool { return bytes.Equal(d.SignatureKey, w.s.key) }):
			w.s.checkKeys()
			return later(time.Second, "the server does not have this device's keys")
		case w.outside():
			var created bool
			created, err = w.join(g, want, unusable)
			if created {
				want = encrypt // add the devices that did not fit into the first handshake
			}
		case want != encrypt:
			return w.review()
		default:
			var needed bool
			needed, err = w.commit(g, mls.Commit, unusable)
			if !needed && err == nil {
				return w.approve()
			}
		}
		if err != nil {
			return err
		}
	}
	return later(0, "the conversation's group keeps changing")
}

// approve reads the timer, and allows encrypting if every device in the group belongs to a member.
func (w *worker) approve() error {
	st, err := w.fetchState()
	if err != nil {
		return err
	}
	w.timer = st.Timer
	stranger, _, err := w.compareMembers()
	if err == nil && stranger {
		err = later(0, "the conversation's group has a device of a user who is not a member")
	}
	w.fresh = err == nil
	return err
}

// join joins the server's group by an external commit, or creates a group if that one is unusable.
func (w *worker) join(g *wire.Group, want goal, unusable map[string]bool) (created bool, err error) {
	h := g.Latest.GetHandshake()
	create := h == nil || h.Incarnation != w.s.login.Welcome.Incarnation || bytes.Equal(h.Group, w.state.Broken)
	if want == joinSoon && !w.patient && (create || g.Stale) {
		w.patient = true
		pause := 200*time.Millisecond + rand.N(time.Second+time.Duration(len(g.Devices))*10*time.Millisecond)
		return false, errors.Join(errPatience, later(pause, "about to join"))
	}
	if create {
		if pause := time.Until(w.resetAt); pause > 0 {
			return false, later(pause, "the conversation's group was replaced a moment ago")
		}
		_, err := w.commit(g, mls.Create, unusable)
		if h != nil && !w.outside() {
			w.resetAt = time.Now().Add(w.s.login.Backoff(w.resets))
			w.resets++
		}
		return !w.outside(), err
	}
	tree, err := w.fetchPart(h.Tree)
	if err != nil {
		return false, err
	}
	if len(tree) == 0 { // the file is deleted when it is no longer the latest
		if again, err := w.fetchGroup(); err != nil || again.Version != g.Version {
			return false, err
		}
	}
	err = w.propose(g, mls.Proposal{Type: mls.Join, GroupInfo: h.GroupInfo, Tree: tree, Roster: h.Roster}, false, unusable)
	if rejected(err) {
		err = w.update(func(c *change) error { return c.abandonGroup(g.Latest, err) })
	}
	return false, err
}

// commit adds the missing devices and removes those that must go, in the current group or a
// new one. It reports false if no commit is needed.
func (w *worker) commit(g *wire.Group, t mls.CommitType, unusable map[string]bool) (needed bool, err error) {
	p, present := mls.Proposal{Type: t}, map[string]bool{string(w.s.key): true}
	more := false
	if t == mls.Commit {
		p.Remove, more = g.Remove[:min(len(g.Remove), changeMax)], len(g.Remove) > changeMax
		err := w.update(func(c *change) error {
			leaves, err := c.mls.Leaves(w.id)
			for _, leaf := range leaves {
				present[string(leaf.Key)] = true
			}
			return err
		})
		if err != nil {
			return true, err
		}
	}
	missing := slices.DeleteFunc(slices.Clone(g.Devices), func(d *wire.DeviceKey) bool {
		return present[string(d.SignatureKey)] || unusable[string(d.SignatureKey)] || len(d.Device) != len(parley.DeviceID{}) ||
			w.thirdUser(d.User)
	})
	more = more || len(missing) > changeMax
	p.Add, err = w.claim(missing[:min(len(missing), changeMax)], unusable)
	if err != nil {
		return true, err
	}
	if t == mls.Commit && len(p.Add)+len(p.Remove) == 0 && !g.Stale && !w.worn() {
		return more, nil
	}
	err = w.propose(g, p, more, unusable)
	if t == mls.Commit && rejected(err) { // the tree has an unusable key
		err = w.update(func(c *change) error { return c.abandonGroup(g.Latest, err) })
	}
	return true, err
}

// thirdUser reports whether a user is neither side of a direct conversation.
func (w *worker) thirdUser(user string) bool {
	hash := mlswire.UserHash(user)
	return w.state.Other != nil && hash != w.s.hash && !bytes.Equal(hash[:], w.state.Other)
}

// claim takes a key package of each device.
func (w *worker) claim(devices []*wire.DeviceKey, unusable map[string]bool) (adds []mls.Add, err error) {
	for part := range slices.Chunk(devices, claimMax) {
		q := &wire.ClaimKeys{Conversation: w.id[:], Devices: part}
		claimed, err := call(w.s, &wire.Request{ClaimKeys: q}, (*wire.ServerMessage).GetKeyPackages)
		if err != nil {
			return nil, err
		}
		for i, d := range part {
			if i >= len(claimed.Packages) || len(claimed.Packages[i]) == 0 {
				unusable[string(d.SignatureKey)] = true
				continue
			}
			adds = append(adds, mls.Add{User: d.User, Device: parley.DeviceID(d.Device), Key: d.SignatureKey, Package: claimed.Packages[i]})
		}
	}
	return adds, nil
}

// propose makes a handshake, stores it and submits it.
func (w *worker) propose(g *wire.Group, p mls.Proposal, more bool, unusable map[string]bool) error {
	var h mls.Handshake
	err := w.update(func(c *change) error {
		run := func() (err error) {
			h, err = c.mls.Commit(w.id, p, w.s.now())
			return err
		}
		switch p.Type {
		case mls.Join:
			return c.guard(slices.Concat(p.GroupInfo, p.Tree), run)
		case mls.Commit: // other members made the epoch's tree
			return c.guard(w.info.Authenticator, run)
		}
		return run()
	})
	if err != nil {
		return err
	}
	for _, key := range h.Skipped {
		unusable[string(key)] = true
	}
	q := &wire.Commit{Conversation: w.id[:], Add: h.Added, Remove: p.Remove, More: more, Handshake: &wire.Handshake{
		Type: wire.HandshakeType(p.Type), Version: g.Version, Group: h.Group, Epoch: h.Epoch,
		Commit: partOf(h.Commit), Welcome: partOf(h.Welcome), Tree: partOf(h.Tree), GroupInfo: h.GroupInfo,
	}}
	if err := w.uploadParts(q); err != nil {
		return errors.Join(err, w.abandon())
	}
	err = w.update(func(c *change) error {
		request, err := q.MarshalVT()
		c.putBytes(c.key(tablePending), request)
		return err
	})
	if err != nil {
		return err
	}
	return w.submit(q)
}

func partOf(data []byte) *wire.Part {
	if len(data) == 0 {
		return nil
	}
	return &wire.Part{Data: data}
}

// uploadParts replaces the largest parts with files until the request is small enough.
func (w *worker) uploadParts(q *wire.Commit) error {
	parts := []*wire.Part{q.Handshake.Commit, q.Handshake.Welcome, q.Handshake.Tree}
	slices.SortFunc(parts, func(a, b *wire.Part) int { return cmp.Compare(len(b.GetData()), len(a.GetData())) })
	ctx, cancel := w.s.transfer()
	defer cancel()
	for _, part := range parts {
		if part == nil || q.SizeVT() < inlineMax {
			break
		}
		sum := sha256.Sum256(part.Data)
		upload := &wire.Upload{Conversation: w.id[:], Size: uint64(len(part.Data)), Type: "application/octet-stream", Sha256: sum[:]}
		ticket, err := call(w.s, &wire.Request{Upload: upload}, (*wire.ServerMessage).GetTicket)
		if err == nil {
			err = w.s.host.Put(ctx, ticket.Url, part.Data)
		}
		if err != nil {
			return err
		}
		part.Data, part.Media = nil, ticket.Media
	}
	return nil
}

// pending returns the stored Commit request, or nil if the handshake was never sent.
func (w *worker) pending() (q *wire.Commit, err error) {
	err = w.s.e.vault.view(w.id, func(t *txn) error {
		if request := t.getBytes(t.key(tablePending)); request != nil {
			q = &wire.Commit{}
			t.fail(q.UnmarshalVT(request))
		}
		return nil
	})
	return q, err
}

// resubmit settles a pending handshake that was not in the group log after g was fetched. If
// the version has moved on, it can never be stored.
func (w *worker) resubmit(g *wire.Group) error {
	q, err := w.pending()
	if err != nil {
		return err
	}
	if q == nil || q.Handshake.Version != g.Version {
		return w.abandon()
	}
	return w.submit(q)
}

// submit sends the pending handshake. Only the group log says whether it was stored, because a
// repeated request is refused.
func (w *worker) submit(q *wire.Commit) error {
	_, refused := call(w.s, &wire.Request{Commit: q}, (*wire.ServerMessage).GetDone)
	stale := errors.Is(refused, parley.StaleEpoch)
	if temporary(refused) && !stale {
		return refused
	}
	if err := w.catchUp(); err != nil || !w.info.Pending {
		w.patient = false
		return err
	}
	if refused == nil {
		return later(0, "the stored handshake is not in the group log")
	}
	if err := w.abandon(); err != nil || stale || errors.Is(refused, parley.NoMedia) {
		return err
	}
	return refused
}

func (w *worker) abandon() error {
	return w.update(func(c *change) error {
		c.remove(c.key(tablePending))
		return c.mls.Abandon(w.id)
	})
}

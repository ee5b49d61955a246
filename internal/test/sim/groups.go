package sim

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/mlstest"
)

// groups gives the guests devices and encrypted conversations. The guests also use those like
// their others, so members are banned, blocked and erased. groupcheck.go has the invariants.
type groups struct {
	*guests

	encrypted []parley.ConversationID
	devices   []*device // that have published keys, and were not revoked
	made      int       // devices and messages

	commits []*commit // all that were built; the tree of each is its index

	// What was acknowledged.
	claimed map[string]bool   // one-time packages
	revoked map[[32]byte]bool // signature keys
	epochs  map[epochID]*commit
}

type device struct {
	parley.Identity
	id     parley.DeviceID
	keys   *mlstest.Device
	serial uint64
}

func (d *device) key() chat.DeviceKey {
	return chat.DeviceKey{User: d.User, Device: d.id, Key: [32]byte(d.keys.SignatureKey())}
}

// commit is a handshake, and the ratchet tree that its members would have.
type commit struct {
	chat.Commit
	conversation parley.ConversationID
	by           *device
	leaves       []chat.DeviceKey
	acknowledged bool
}

type epochID struct {
	group string
	epoch uint64
}

func (q *commit) id() epochID { return epochID{string(q.Group), q.Epoch} }

func newGroups(g *guests) *groups {
	return &groups{guests: g, claimed: make(map[string]bool), revoked: make(map[[32]byte]bool), epochs: make(map[epochID]*commit)}
}

func pick[T any](w *world, list []T) T { return list[w.rng.IntN(len(list))] }

func (g *groups) count(what string) { g.w.figures.countEncryption(what, 1) }

func (g *groups) act(ctx context.Context, s *chat.Service) error {
	g.devices = slices.DeleteFunc(g.devices, func(d *device) bool {
		return !slices.Contains(g.users[:], d.Identity) || (g.erasure != nil && g.erasure.user == d.Identity)
	})
	for len(g.devices) < 4 {
		if err := g.addDevice(ctx, s); !g.heard(err) {
			return err
		}
	}
	d := pick(g.w, g.devices)
	if len(g.encrypted) == 0 || g.chance(12) {
		return g.encrypt(ctx, s, d)
	}
	c := g.encrypted[max(0, len(g.encrypted)-1-g.w.rng.IntN(2))]
	if g.chance(4) {
		g.use(c)
	}
	group, err := chat.Groups{Service: s}.Get(ctx, d.Identity, c)
	if !g.heard(err) {
		return err
	}
	if group.Latest == nil || group.Stale || g.chance(3) {
		if err := g.rotate(ctx, s, d, c, &group); !g.heard(err) {
			return err
		}
	}
	return g.talk(ctx, s, d, c)
}

func (g *groups) addDevice(ctx context.Context, s *chat.Service) error {
	g.made++
	d := &device{Identity: g.draw()}
	binary.BigEndian.PutUint64(d.id[:], uint64(g.made))
	if _, err := s.Login(ctx, d.Tenant, g.subjectOf(d), chat.Device{ID: d.id}); !g.heard(err) {
		return err
	}
	return g.replaceKey(ctx, s, d)
}

func (g *groups) subjectOf(d *device) string {
	return guestSubject(slices.Index(g.users[:], d.Identity))
}

// replaceKey publishes packages with a new signature key.
func (g *groups) replaceKey(ctx context.Context, s *chat.Service, d *device) error {
	d.serial++
	d.keys = mlstest.NewDevice(g.subjectOf(d), d.id, int(d.serial))
	up := chat.KeyUpload{Serial: d.serial, OneTime: d.keys.KeyPackages(g.w.now(), 3), LastResort: d.keys.KeyPackage(g.w.now())}
	err := chat.KeysOf(s).Publish(ctx, d.Identity, d.id, up)
	if g.heard(err) {
		g.devices = append(g.devices, d)
	}
	return err
}

// encrypt turns on encryption in a direct conversation, or in a new group of all guests.
func (g *groups) encrypt(ctx context.Context, s *chat.Service, d *device) error {
	n := chat.Creation{Kind: parley.Direct, Users: []parley.UserID{pick(g.w, g.devices).User}}
	if !g.chance(3) {
		n.Kind = parley.Group
		for _, other := range g.devices {
			n.Users = append(n.Users, other.User)
		}
		n.Users = slices.DeleteFunc(n.Users, func(u parley.UserID) bool { return u == d.User })
	}
	c, err := chat.Create(ctx, s, d.Identity, n)
	if !g.heard(err) {
		return err
	}
	g.use(c)
	err = chat.Groups{Service: s}.Encrypt(ctx, d.Identity, c)
	if g.heard(err) {
		g.encrypted = append(g.encrypted, c)
	}
	return err
}

// build makes the handshake that a device would make for a group, and now and then a reset.
func (g *groups) build(d *device, c parley.ConversationID, group *chat.Group) *commit {
	part := chat.Part{Data: binary.BigEndian.AppendUint64(nil, uint64(len(g.commits)))}
	q := &commit{conversation: c, by: d}
	g.commits = append(g.commits, q)
	q.Version, q.Tree, q.GroupInfo, q.More = group.Version, part, part.Data, g.chance(10)
	if group.Latest == nil || g.chance(10) {
		q.Type, q.Group = chat.HandshakeCreate, slices.Concat(c[:], part.Data, part.Data)
	} else {
		before := g.commitOf(group.Latest.Handshake)
		q.Type, q.Group, q.Epoch, q.Commit.Commit = chat.HandshakeCommit, before.Group, before.Epoch+1, part
		q.leaves = slices.Clone(before.leaves)
		if !slices.Contains(q.leaves, d.key()) {
			q.Type = chat.HandshakeJoin
		} else if !g.chance(6) { // or else the group must stay stale
			q.Remove = group.Remove
		}
		q.leaves = slices.DeleteFunc(q.leaves, func(l chat.DeviceKey) bool { return slices.Contains(q.Remove, l.Key) })
	}
	if q.Type != chat.HandshakeCommit {
		q.leaves = append(q.leaves, d.key())
	}
	for _, l := range group.Devices {
		if q.Type != chat.HandshakeJoin && !slices.Contains(q.leaves, l) {
			q.Add, q.leaves, q.Welcome = append(q.Add, l.Key), append(q.leaves, l), part
		}
	}
	return q
}

func (g *groups) commitOf(h *chat.Handshake) *commit {
	return g.commits[binary.BigEndian.Uint64(h.Tree.Data)]
}

// rotate claims packages and commits. Sometimes another request overtakes the commit after the
// server has checked it, so that only apply can refuse it.
func (g *groups) rotate(ctx context.Context, s *chat.Service, d *device, c parley.ConversationID, group *chat.Group) error {
	q := g.build(d, c, group)
	added := q.leaves[len(q.leaves)-len(q.Add):]
	packages, err := chat.KeysOf(s).Claim(ctx, d.Identity, c, added)
	if !g.heard(err) {
		return err
	}
	if err := g.checkClaim(packages); err != nil {
		return err
	}
	if q.Type != chat.HandshakeCreate && g.chance(3) {
		q.Commit.Commit = chat.Part{Media: parley.MediaID{1}}
		q.Keep = func(parley.MediaID, uint64) error {
			if g.count("commits overtaken"); g.chance(2) {
				return g.submit(ctx, s, g.build(d, c, group))
			}
			return g.exclude(ctx, s, d, c)
		}
	}
	return g.submit(ctx, s, q)
}

func (g *groups) submit(ctx context.Context, s *chat.Service, q *commit) error {
	_, err := chat.Groups{Service: s}.Commit(ctx, q.by.Identity, q.by.id, q.conversation, &q.Commit)
	if !g.heard(err) {
		return err
	}
	return g.checkCommit(q)
}

// exclude removes another device's user from a conversation, revokes the device or replaces its key.
func (g *groups) exclude(ctx context.Context, s *chat.Service, by *device, c parley.ConversationID) (err error) {
	d := pick(g.w, g.devices)
	if d == by {
		return nil
	}
	if g.chance(4) {
		return s.Leave(ctx, d.Identity, c)
	}
	key := d.key().Key
	g.devices = slices.DeleteFunc(g.devices, func(other *device) bool { return other == d })
	switch {
	case !g.chance(2):
		err = g.replaceKey(ctx, s, d)
	case g.chance(2):
		err = s.Revoke(ctx, d.Identity, d.id)
	default:
		err = chat.KeysOf(s).Withdraw(ctx, d.Identity, d.id)
	}
	if g.heard(err) {
		g.revoked[key] = true
		g.count("keys revoked")
	}
	return err
}

// talk sends a message, and then edits it or reacts to it. It may use an old epoch, and ignores
// whether the group is stale.
func (g *groups) talk(ctx context.Context, s *chat.Service, d *device, c parley.ConversationID) error {
	if g.chance(4) {
		if err := g.exclude(ctx, s, d, c); !g.heard(err) {
			return err
		}
	}
	var built []*commit
	for _, q := range g.commits {
		if q.conversation == c {
			built = append(built, q)
		}
	}
	q := built[len(built)-1]
	if g.chance(4) {
		q = pick(g.w, built)
	}
	encrypt := func() []byte {
		g.made++
		return mlstest.PrivateMessage(q.Group, q.Epoch, fmt.Append(nil, "ciphertext ", g.made))
	}
	if g.chance(3) {
		if err := g.note(ctx, s, d, c, encrypt()); err != nil && !errors.Is(err, parley.StaleEpoch) {
			return err
		}
	}
	r, err := g.sendDraft(ctx, s, d.Identity, parley.Draft{Conversation: c, Kind: parley.KindCiphertext, Body: encrypt()})
	if errors.Is(err, parley.StaleEpoch) {
		g.count("messages refused as stale")
	}
	if !g.heard(err) || r.Version == 0 { // 0: the number belongs to an earlier message, which was deleted
		return err
	}
	if err := g.checkSend(ctx, s, d, q); err != nil {
		return err
	}
	for i := g.w.rng.IntN(3); i > 0 && g.heard(err); i-- {
		if g.chance(2) {
			err = s.Edit(ctx, d.Identity, c, r.Seq, encrypt())
		} else {
			err = chat.Groups{Service: s}.React(ctx, d.Identity, c, r.Seq, encrypt())
		}
		if g.heard(err) {
			g.count("edits and reactions")
		}
	}
	return err
}

// note sends a note, and then stores the same bytes as the user's next device list.
func (g *groups) note(ctx context.Context, s *chat.Service, d *device, c parley.ConversationID, data []byte) error {
	if err := (chat.Groups{Service: s}).SendNote(ctx, d.Identity, c, data); !g.heard(err) {
		return err
	}
	list, err := chat.KeysOf(s).DeviceList(ctx, d.Identity)
	if !g.heard(err) {
		return err
	}
	return chat.KeysOf(s).SetDeviceList(ctx, d.Identity, data, list.Version)
}

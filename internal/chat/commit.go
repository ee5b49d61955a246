package chat

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat/rules"
	"github.com/parleychat/parley/internal/mls/mlswire"
	"github.com/parleychat/parley/internal/shard"
)

// The limits of a commit.
const (
	CommitKeysMax   = 500      // devices that it adds, and devices that it removes
	CommitInlineMax = 60 << 10 // bytes of the parts that are not files, with the GroupInfo
)

// Handshake starts an epoch of a conversation's MLS group.
type Handshake struct {
	Type    HandshakeType
	Version uint64 // the Group.Version that it was made for
	Group   []byte // the MLS group ID
	Epoch   uint64

	Commit, Welcome, Tree Part
	GroupInfo             []byte

	// The server sets these.
	SignatureKey [32]byte // of the device that committed
	Roster       [32]byte // the digest of the devices in the new epoch
	Count        uint64   // handshakes in the conversation, including this one
	Incarnation  parley.Incarnation
}

// Group is the state of a conversation's MLS group, and what the next commit must change.
type Group struct {
	Version uint64
	Stale   bool
	Latest  *GroupEntry // without its commit and welcome; nil before the first handshake
	Devices []DeviceKey // the members' devices that have keys; at most RosterMax
	Remove  [][32]byte  // signature keys in the group that are not among Devices
	Now     time.Time
}

// Commit is a handshake, and the signature keys that it adds and removes.
type Commit struct {
	Handshake
	Add, Remove [][32]byte
	More        bool // another commit follows, so the group is stale until then

	// Keep is called with each part that is a file, and the count that the handshake will have,
	// before the handshake is stored. It may be nil if there are no files.
	Keep func(file parley.MediaID, count uint64) error
}

// groupView is a group, and the key directory as it was after the group's version was read.
// A key that is revoked later raises that version, so a commit cannot miss the revocation.
type groupView struct {
	state   rules.GroupState // a copy
	roster  *rules.Roster
	devices []rules.Leaf            // the members' devices that have keys, each key once
	byKey   map[[32]byte]rules.Leaf // the same
	now     time.Time
}

func (g Groups) roster(ctx context.Context, t parley.TenantID, c parley.ConversationID) (r *rules.Roster, err error) {
	e := g.Service.engine
	err = e.Look(ctx, e.Partition(t, c), rules.RosterOf(c), func(_ *engine.View, at *engine.Conversation) { r = rules.RosterIn(at) })
	return r, err
}

func (g Groups) view(ctx context.Context, by parley.Identity, c parley.ConversationID) (*groupView, error) {
	s := g.Service
	v := &groupView{now: s.steadyNow(), byKey: make(map[[32]byte]rules.Leaf)}
	users := []parley.UserID{by.User} // first, so that the limit on devices drops the caller's last
	err := g.member(ctx, by, c, func(m rules.Member) {
		v.state = slices.Clone(m.Row.Group())
		for i := range m.Row.Members() {
			if o := m.Row.Place(i); o.Role() != 0 && o.At != m.At {
				users = append(users, o.User())
			}
		}
	})
	if err == nil {
		v.roster, err = g.roster(ctx, by.Tenant, c)
	}
	if err != nil {
		return nil, err
	}
	remote, err := s.foreignDeviceKeys(ctx, users)
	if err != nil {
		return nil, err
	}
	var missing []rules.Leaf
	var keys []DeviceKey
	for _, u := range users {
		subject, known := s.Subject(u)
		if !known {
			continue
		}
		hash := mlswire.UserHash(subject)
		keys = append(s.deviceKeys(keys[:0], u, v.now.UnixMicro()), remote[u]...)
		for _, k := range keys {
			l := rules.Leaf{Key: k.Key, UserHash: hash, Device: k.Device, User: u}
			if held, taken := v.roster.Find(k.Key); !taken {
				missing = append(missing, l)
			} else if held == l {
				v.list(l)
			}
		}
	}
	for _, l := range missing {
		v.list(l)
	}
	return v, nil
}

// foreignDeviceKeys loads those of the users whose home is another shard, and returns their
// keys. The keys are never cached, because a groupView needs them as they are now.
func (s *Service) foreignDeviceKeys(ctx context.Context, users []parley.UserID) (map[parley.UserID][]DeviceKey, error) {
	if s.shards == nil {
		return nil, nil
	}
	d, keys := DirectoryOf(s), map[parley.UserID][]DeviceKey{}
	users = slices.DeleteFunc(slices.Clone(users), d.IsHome)
	if err := d.Load(ctx, users...); err != nil {
		return nil, err
	}
	ask := func(some []parley.UserID) []parley.UserID { return some }
	return keys, shard.Scatter(ctx, s.peers, callDeviceKeys, users, d.Home, ask, func(_ []int, found []DeviceKey) {
		for _, k := range found {
			keys[k.User] = append(keys[k.User], k)
		}
	})
}

// list adds a device, unless the group would be too large or would have its key twice, which MLS forbids.
func (v *groupView) list(l rules.Leaf) {
	if _, taken := v.byKey[l.Key]; !taken && len(v.devices) < RosterMax {
		v.byKey[l.Key], v.devices = l, append(v.devices, l)
	}
}

// unwanted returns the keys of those leaves that must leave the group.
func (v *groupView) unwanted(leaves []rules.Leaf) (keys [][32]byte) {
	for _, l := range leaves {
		if _, ok := v.byKey[l.Key]; !ok {
			keys = append(keys, l.Key)
		}
	}
	return keys
}

// Get returns the group of an encrypted conversation to a member who does not block the peer.
func (g Groups) Get(ctx context.Context, by parley.Identity, c parley.ConversationID) (Group, error) {
	v, err := g.view(ctx, by, c)
	if err != nil {
		return Group{}, err
	}
	out := Group{Version: v.state.Version(), Stale: v.state.Flag(rules.GroupStale), Remove: v.unwanted(v.roster.Leaves), Now: v.now}
	for _, l := range v.devices {
		out.Devices = append(out.Devices, DeviceKey{User: l.User, Device: l.Device, Key: l.Key})
	}
	latest, h, err := g.readHandshake(ctx, by.Tenant, c, v.roster.EntryOf(v.state.End().Handshakes))
	if h != nil {
		latest.Handshake = showHandshake(h)
		latest.Handshake.Tree, latest.Handshake.GroupInfo = h.Tree, h.GroupInfo
		out.Latest = &latest
		err = cmp.Or(err, DirectoryOf(g.Service).Load(ctx, latest.From))
	}
	return out, err
}

// shown returns a handshake without its parts.
func showHandshake(h *rules.Handshake) *Handshake {
	return &Handshake{
		Type: h.Kind, Version: h.Version, Group: slices.Concat(h.Conversation[:], h.Group[:]), Epoch: h.Epoch,
		SignatureKey: h.By.Key, Roster: h.Digest, Count: h.Count, Incarnation: h.Incarnation,
	}
}

// check rejects a commit that no state of the group would accept.
func (q *Commit) check(c parley.ConversationID) error {
	inline := len(q.GroupInfo)
	for _, p := range []Part{q.Commit, q.Welcome, q.Tree} {
		inline += len(p.Data)
		if len(p.Data) > 0 && p.Media != (parley.MediaID{}) {
			return fmt.Errorf("%w: a part of a handshake has either data or media", parley.BadRequest)
		}
	}
	var problem string
	switch {
	case inline > CommitInlineMax:
		return fmt.Errorf("%w: the handshake has %d bytes inline, the limit is %d; upload its largest parts",
			parley.TooLarge, inline, CommitInlineMax)
	case max(len(q.Add), len(q.Remove)) > CommitKeysMax:
		return fmt.Errorf("%w: the commit adds %d devices and removes %d, the limit is %d of each",
			parley.TooLarge, len(q.Add), len(q.Remove), CommitKeysMax)
	case q.Type < HandshakeCreate || q.Type > HandshakeJoin:
		problem = "the handshake's type must be create, commit or join"
	case len(q.Group) != rules.GroupIDSize || !bytes.HasPrefix(q.Group, c[:]):
		problem = "the MLS group ID must be the conversation's ID and 16 random bytes"
	case q.Tree.Empty() || len(q.GroupInfo) == 0:
		problem = "a handshake needs tree and group_info"
	case q.Commit.Empty() != (q.Type == HandshakeCreate):
		problem = "a handshake has a commit unless it creates the group"
	case q.Welcome.Empty() != (len(q.Add) == 0):
		problem = "a handshake has a welcome exactly if it adds devices"
	case q.Type == HandshakeJoin && len(q.Add) > 0:
		problem = "an external commit cannot add other devices"
	case q.Type == HandshakeCreate && q.Epoch > 1:
		problem = "a new group starts at epoch 0, or at 1 if it adds devices"
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", parley.BadRequest, problem)
}

// command checks a commit against the view, and returns its command.
func (v *groupView) command(by parley.UserID, device parley.DeviceID, c parley.ConversationID, q *Commit) (*rules.Handshake, error) {
	h := &rules.Handshake{
		Conversation: c, Kind: q.Type, Version: q.Version, Group: [16]byte(q.Group[len(c):]), Epoch: q.Epoch,
		Count: v.roster.Count + 1, Incarnation: v.roster.Incarnation,
		Commit: q.Commit, Welcome: q.Welcome, Tree: q.Tree, GroupInfo: q.GroupInfo,
	}
	if !v.state.Precedes(h) {
		return nil, fmt.Errorf("%w: the handshake does not follow the group's current version, ID and epoch; "+
			"get the group and build a new commit", parley.StaleEpoch)
	}
	i := slices.IndexFunc(v.devices, func(l rules.Leaf) bool { return l.User == by && l.Device == device })
	if i < 0 {
		return nil, fmt.Errorf("%w: this device is not among the group's devices; publish key packages first", parley.NotAllowed)
	}
	h.By = v.devices[i]
	for _, key := range q.Add {
		l, ok := v.byKey[key]
		if !ok {
			return nil, fmt.Errorf("%w: added signature key %x is not among the group's devices", parley.StaleEpoch, key)
		}
		h.Add = append(h.Add, l)
	}
	if q.Type != HandshakeCreate {
		h.Remove = q.Remove
	}
	leaves, code := v.roster.After(h)
	switch code {
	case parley.OK:
	case parley.NotAllowed:
		return nil, fmt.Errorf("%w: this device is not in the group; join it first", code)
	default:
		return nil, fmt.Errorf("%w: a commit can add only new keys, up to %d in all, and remove only other devices of the group, each once",
			code, RosterMax)
	}
	for _, key := range h.Remove {
		if _, wanted := v.byKey[key]; wanted {
			return nil, fmt.Errorf("%w: removed signature key %x is still among the group's devices", parley.StaleEpoch, key)
		}
	}
	h.Digest = rules.RosterDigest(leaves)
	switch {
	case q.Type == HandshakeJoin:
	case q.More:
		h.Stale = rules.StaleSet
	case len(v.unwanted(leaves)) == 0:
		h.Stale = rules.StaleCleared
	}
	return h, nil
}

// Commit stores a device's handshake if the group still has the version that it was made for,
// and otherwise returns parley.StaleEpoch. It returns the files of the handshake that the group
// log drops in exchange.
func (g Groups) Commit(
	ctx context.Context, by parley.Identity, device parley.DeviceID, c parley.ConversationID, q *Commit,
) (dropped []parley.MediaID, err error) {
	s := g.Service
	if err := q.check(c); err != nil {
		return nil, err
	}
	v, err := g.view(ctx, by, c)
	if err != nil {
		return nil, err
	}
	h, err := v.command(by.User, device, c, q)
	if err != nil {
		return nil, err
	}
	for _, file := range h.Files() {
		if err := q.Keep(file, h.Count); err != nil {
			return nil, err
		}
	}
	if h.Count > HandshakesKept {
		// A damaged or unreachable segment must not stop the conversation, so an error only leaves the files.
		if _, oldest, _ := g.readHandshake(ctx, by.Tenant, c, v.roster.Handshakes[0]); oldest != nil {
			dropped = oldest.Files()
		}
	}
	if h.Kind == HandshakeCreate {
		h.Incarnation = s.engine.Incarnation()
	}
	cmds := []engine.Command{g.command(by, c, rules.KindHandshake, h.AppendTo(nil))}
	if h.Kind == HandshakeCreate && h.Count > 1 {
		cmds = append(cmds, g.command(by, c, rules.KindReset, append(rules.AppendActor(nil, c, by.User), h.Group[:]...)))
	}
	results, err := s.engine.AppendWait(ctx, cmds...)
	if err == nil {
		err = explain(ctx, rules.KindHandshake, results[0].Code)
	}
	if err != nil {
		return nil, err
	}
	return dropped, nil
}

package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/access/revocation"
	"github.com/parleychat/parley/internal/chat/rules"
)

// CreateDirect makes the conversation between two users, or finds it.
func (s *Service) CreateDirect(ctx context.Context, by parley.Identity, other parley.UserID) (parley.ConversationID, error) {
	return Create(ctx, s, by, Creation{Kind: parley.Direct, Users: []parley.UserID{other}})
}

// CreateGroup makes a group whose owner is the caller. Who has blocked him is not to be in it.
func (s *Service) CreateGroup(ctx context.Context, by parley.Identity, title string, members []parley.UserID) (parley.ConversationID, error) {
	return Create(ctx, s, by, Creation{Kind: parley.Group, Title: title, Users: members})
}

// CreateChannel makes a channel whose owner is the caller. Who follows it is added, or
// joins by an invite.
func (s *Service) CreateChannel(ctx context.Context, by parley.Identity, title string) (parley.ConversationID, error) {
	return Create(ctx, s, by, Creation{Kind: parley.Channel, Title: title})
}

// distinct names each of the users once, where he stands first: the message that tells of
// them names them as the command does.
func distinct(users []parley.UserID) []parley.UserID {
	seen, all := make(map[parley.UserID]bool, len(users)), make([]parley.UserID, 0, len(users))
	for _, u := range users {
		if !seen[u] {
			seen[u] = true
			all = append(all, u)
		}
	}
	return all
}

// Add makes users members of a group, or has them follow a channel. Admins may, and all
// members of a group with that policy; but nobody adds who has blocked him.
func (s *Service) Add(ctx context.Context, by parley.Identity, c parley.ConversationID, users ...parley.UserID) error {
	if len(users) > usersMax {
		return fmt.Errorf("%w: %d users in one request, the limit is %d", parley.GroupFull, len(users), usersMax)
	}
	if p, foreign := s.elsewhere(by.Tenant, c); foreign {
		return forward(ctx, s, callAdd, p, conversationRequest{by, c, users})
	}
	if c.IsChannel() {
		return s.follow(ctx, by, c, users)
	}
	return s.addMembers(ctx, by, c, users, rules.AppendDated)
}

// addMembers adds users to a group of this shard. complete appends the end of the command's body.
func (s *Service) addMembers(ctx context.Context, by parley.Identity, c parley.ConversationID, users []parley.UserID, complete func([]byte) []byte) error {
	fresh := distinct(users)
	if err := s.lookRow(ctx, by.Tenant, c, func(row rules.Conversation, _ parley.Seq) {
		if by.User.IsZero() || !row.Member(by.User).None() {
			fresh = slices.DeleteFunc(fresh, func(u parley.UserID) bool { return !row.Member(u).None() })
		}
	}); err != nil && !errors.Is(err, parley.NotMember) {
		return err
	}
	if err := s.checkBlocks(ctx, fresh, by.User); err != nil {
		return err
	}
	if len(fresh) == 0 {
		fresh = users // it changes nothing, if the user may at all
	}
	if err := s.mayEnrol(ctx, by, c, rules.KindAdd, fresh); err != nil {
		return err
	}
	add := func() error {
		return s.appendTo(ctx, by, c, rules.KindAdd, complete(rules.AppendAdd(nil, c, by.User, fresh)))
	}
	if !by.User.IsZero() { // only the backend can add to a group without an owner
		return s.admitTo(ctx, by.Tenant, c, fresh, add)
	}
	before, err := s.staffOf(ctx, by.Tenant, c)
	if err != nil {
		return err
	}
	if err := s.admitTo(ctx, by.Tenant, c, fresh, add); err != nil {
		return err
	}
	return s.repairOwners(ctx, by.Tenant, c, before, users...) // a retry names the suspended owner again
}

// follow has users follow a channel, each by a command of his own.
func (s *Service) follow(ctx context.Context, by parley.Identity, c parley.ConversationID, users []parley.UserID) error {
	if err := s.checkBlocks(ctx, users, by.User); err != nil {
		return err
	}
	if err := s.mayEnrol(ctx, by, c, rules.KindFollow, users); err != nil {
		return err
	}
	p, cmds := s.engine.Partition(by.Tenant, c), make([]engine.Command, len(users))
	for i, u := range users {
		cmds[i] = engine.Command{Partition: p, Kind: rules.KindFollow, Version: rules.CommandVersion, Tenant: by.Tenant, Body: append(rules.AppendActor(nil, c, by.User), u[:]...)}
	}
	rejoins, err := s.rejoins(ctx, by.Tenant, c, users)
	if err != nil {
		return err
	}
	var turn revocationTurn
	done := make(chan struct{})
	b := &engine.Batch{Commands: cmds, Done: func(b *engine.Batch) {
		turn = s.revocations.order.next(b)
		close(done)
	}}
	if err := s.admitTo(ctx, by.Tenant, c, users, func() error {
		if err := s.engine.Append(b); err != nil {
			return err
		}
		if err := s.engine.Wait(ctx, done); err != nil {
			return err
		}
		return b.Err
	}); err != nil {
		return err
	}
	var refused error // the first refusal; the other commands stand
	follows := make(map[parley.UserID]bool, len(users))
	for i, u := range users {
		follows[u] = follows[u] || b.Results[i].Code == parley.OK
		refused = cmp.Or(refused, explain(ctx, rules.KindFollow, b.Results[i].Code))
	}
	rejoins = slices.DeleteFunc(rejoins, func(e revocation.Entry) bool { return !follows[e.Target] })
	return cmp.Or(s.listRevocations(ctx, p, turn, rejoins), refused)
}

// Remove ends a membership. An admin may remove members of a lower role;
// everybody may remove himself.
func (s *Service) Remove(ctx context.Context, by parley.Identity, c parley.ConversationID, who parley.UserID) error {
	if err := s.checkReaderLeaves(ctx, by, c); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindRemove, rules.AppendRemove(nil, c, by.User, who))
}

// Leave ends the caller's own membership.
func (s *Service) Leave(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	return s.Remove(ctx, by, c, by.User)
}

// SetRole gives a member of a group another role. Only the owner may.
func (s *Service) SetRole(ctx context.Context, by parley.Identity, c parley.ConversationID, who parley.UserID, role parley.Role) error {
	return s.appendTo(ctx, by, c, rules.KindRole, rules.AppendDated(rules.AppendRole(nil, c, by.User, who, role)))
}

// Rename gives a group another title. Only an admin or the owner may.
func (s *Service) Rename(ctx context.Context, by parley.Identity, c parley.ConversationID, title string) error {
	if err := s.checkChars("title", title, rules.TitleMax); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindRename, rules.AppendRename(nil, c, by.User, title))
}

// Describe gives a group or channel another description, of up to 2,000 characters.
func (s *Service) Describe(ctx context.Context, by parley.Identity, c parley.ConversationID, text string) error {
	if err := s.checkChars("description", text, rules.DescriptionMax); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindDescribe, rules.AppendLongText(append(rules.AppendActor(nil, c, by.User), rules.DescribeText), text))
}

// SetPicture gives a group or channel another picture: a reference of up to 512 bytes,
// which the server does not look into.
func (s *Service) SetPicture(ctx context.Context, by parley.Identity, c parley.ConversationID, picture string) error {
	if err := checkText("picture", picture, rules.PictureMax); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, rules.KindDescribe, rules.AppendLongText(append(rules.AppendActor(nil, c, by.User), rules.DescribePicture), picture))
}

// Govern gives a group other policies. Admins may, but only one who can read all earlier messages
// may turn on parley.OpenHistory.
func (s *Service) Govern(ctx context.Context, by parley.Identity, c parley.ConversationID, p parley.Policy) error {
	return s.appendTo(ctx, by, c, rules.KindGovern, append(rules.AppendActor(nil, c, by.User), byte(p)))
}

// Description is that of a conversation, for its members.
func (s *Service) Description(ctx context.Context, by parley.Identity, c parley.ConversationID) (text string, err error) {
	return text, s.ask(ctx, by, c, func(m rules.Member) { text = m.Row.Info().Description })
}

// ask shows a member's place to him, and parley.NotMember to others.
func (s *Service) ask(ctx context.Context, by parley.Identity, c parley.ConversationID, f func(m rules.Member)) error {
	ok := false
	err := s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) {
		if ok = m.Role() != 0; ok {
			f(m)
		}
	})
	if err == nil && !ok {
		err = parley.NotMember
	}
	return err
}

// checkText refuses a text that is no UTF-8, or too long.
func checkText(what, text string, bytesMax int) error {
	if len(text) > bytesMax || !utf8.ValidString(text) {
		return fmt.Errorf("%w: invalid %s (%d bytes): must be valid UTF-8 of at most %d bytes", parley.BadRequest, what, len(text), bytesMax)
	}
	return nil
}

// Mute silences a conversation for its member until a time; the zero time ends
// it.
func (s *Service) Mute(ctx context.Context, by parley.Identity, c parley.ConversationID, until time.Time) error {
	return s.prefer(ctx, by, c, rules.PreferMute, uint64(rules.Micros(until)))
}

// MarkUnread shows a conversation as unread to its member until he reads on. No
// watermark falls.
func (s *Service) MarkUnread(ctx context.Context, by parley.Identity, c parley.ConversationID, unread bool) error {
	return s.prefer(ctx, by, c, rules.PreferUnread, one(unread))
}

// Archive has the user's list show a conversation apart, or among the others again.
func (s *Service) Archive(ctx context.Context, by parley.Identity, c parley.ConversationID, on bool) error {
	return s.prefer(ctx, by, c, rules.PreferArchive, one(on))
}

// Pin has the user's list show a conversation first, or in its turn again.
func (s *Service) Pin(ctx context.Context, by parley.Identity, c parley.ConversationID, on bool) error {
	return s.prefer(ctx, by, c, rules.PreferPin, one(on))
}

// Block has a user take nothing of another one any more in their direct conversation,
// which is made where there is none. What is sent meanwhile he will never see, and the
// other one does not learn of it: to him it was sent, and is never read; or with
// Options.RefuseBlocked he is refused. See also Apart.
func (s *Service) Block(ctx context.Context, by parley.Identity, other parley.UserID, on bool) error {
	n, c := Creation{Kind: parley.Direct, Users: []parley.UserID{other}}, parley.DirectConversation(by.Tenant, by.User, other)
	if err := n.check(s, by); err != nil {
		return err
	}
	if err := n.create(ctx, s, by, c, rules.CreateDormant); err != nil {
		return err
	}
	if err := s.noteBlock(ctx, by, other, on); err != nil {
		return err
	}
	return s.prefer(ctx, by, c, rules.PreferBlock, one(on))
}

func one(on bool) uint64 {
	if on {
		return 1
	}
	return 0
}

func (s *Service) prefer(ctx context.Context, by parley.Identity, c parley.ConversationID, what uint8, value uint64) error {
	return s.appendTo(ctx, by, c, rules.KindPrefer, rules.AppendPrefer(nil, c, by.User, what, value))
}

// Member is what members of a conversation see of each other.
type Member struct {
	User parley.UserID
	Role parley.Role
	parley.Watermarks

	SilencedUntil time.Time // shown to admins and to the member
}

// Members lists the members of a conversation to one of them. It may wait for the
// row.
func (s *Service) Members(ctx context.Context, by parley.Identity, c parley.ConversationID) ([]Member, error) {
	var list []Member
	var err error
	p, foreign := s.elsewhere(by.Tenant, c)
	if foreign {
		list, err = callMembers.Call(ctx, s.peers, p, conversationRequest{By: by, Conversation: c})
	} else {
		err = s.lookPlace(ctx, by, c, func(m rules.Member, _ parley.Seq) { list = membersOf(m, s.now().UnixMicro()) })
	}
	if err == nil && list == nil {
		err = parley.NotMember
	}
	if err == nil {
		err = loadNamed(ctx, s, list, namedMember)
	}
	s.veilAll(by, c, list)
	return list, err
}

// membersOf lists the members to one of them, nil to others.
func membersOf(m rules.Member, now int64) (list []Member) {
	if m.Role() == 0 {
		return nil
	}
	for i := range m.Row.Members() {
		o := m.Row.Place(i)
		shown := memberOf(o)
		if m.Row.Kind() == parley.Direct && o.At != m.At {
			shown = shownPeer(m)
		} else if o.Role() == 0 {
			continue
		}
		if m.Flag(rules.FlagBlocks) && o.At != m.At {
			shown.Watermarks = parley.Watermarks{} // as in his state
		}
		if m.Role() >= parley.RoleAdmin || o.At == m.At {
			shown.SilencedUntil = timeOrZero(m.Row.SilencedUntil(o.User(), now))
		}
		list = append(list, shown)
	}
	return list
}

func memberOf(m rules.Member) Member {
	return Member{User: m.User(), Role: m.Role(), Watermarks: m.Marks()}
}

// shownPeer is the peer of a direct conversation as the member sees them. An erased peer has no ID.
func shownPeer(m rules.Member) Member {
	peer := m.Peer()
	shown := Member{User: peer.User(), Role: parley.RoleMember, Watermarks: peer.ShownMarks()}
	if peer.Flag(rules.FlagErased) {
		shown.User, shown.Read = parley.UserID{}, 0 // whether reads were hidden is no longer known
	}
	return shown
}

// SetTimer has messages of a conversation disappear for everybody so long after they were
// sent, from an hour to a year, by the second; 0 ends that. It holds for those that are sent
// from now on. In a group whoever may rename it may, in a direct conversation both.
func (s *Service) SetTimer(ctx context.Context, by parley.Identity, c parley.ConversationID, d time.Duration) error {
	if err := s.checkDeletes(by); err != nil {
		return err
	}
	if d != 0 && (d < TimerMin || d > TimerMax) {
		return fmt.Errorf("%w: disappearing-message timer is %v, must be 0 or from %v to %v", parley.BadRequest, d, TimerMin, TimerMax)
	}
	return s.appendTo(ctx, by, c, rules.KindTimer, rules.AppendU32(rules.AppendActor(nil, c, by.User), uint32(d/time.Second)))
}

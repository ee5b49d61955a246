package chat

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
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
	fresh := distinct(users)
	if err := s.lookRow(ctx, by.Tenant, c, func(row conversation, _ parley.Seq) {
		if by.User.IsZero() || !row.member(by.User).none() {
			fresh = slices.DeleteFunc(fresh, func(u parley.UserID) bool { return !row.member(u).none() })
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
	if err := s.mayEnrol(ctx, by, c, kindAdd, fresh); err != nil {
		return err
	}
	return s.admitTo(ctx, by.Tenant, c, fresh, func() error { return s.appendTo(ctx, by, c, kindAdd, appendAdd(nil, c, by.User, fresh)) })
}

// follow has users follow a channel, each by a command of his own.
func (s *Service) follow(ctx context.Context, by parley.Identity, c parley.ConversationID, users []parley.UserID) error {
	if err := s.checkBlocks(ctx, users, by.User); err != nil {
		return err
	}
	if err := s.checkActor(by); err != nil {
		return err
	}
	if err := s.mayEnrol(ctx, by, c, kindFollow, users); err != nil {
		return err
	}
	p, cmds := s.engine.Partition(by.Tenant, c), make([]engine.Command, len(users))
	for i, u := range users {
		cmds[i] = engine.Command{Partition: p, Kind: kindFollow, Version: commandVersion, Tenant: by.Tenant, Body: append(appendActor(nil, c, by.User), u[:]...)}
	}
	return s.admitTo(ctx, by.Tenant, c, users, func() error { return s.appendAll(ctx, cmds) })
}

// Remove ends a membership. An admin may remove members of a lower role;
// everybody may remove himself.
func (s *Service) Remove(ctx context.Context, by parley.Identity, c parley.ConversationID, who parley.UserID) error {
	return s.appendTo(ctx, by, c, kindRemove, appendRemove(nil, c, by.User, who))
}

// Leave ends the caller's own membership.
func (s *Service) Leave(ctx context.Context, by parley.Identity, c parley.ConversationID) error {
	return s.Remove(ctx, by, c, by.User)
}

// SetRole gives a member of a group another role. Only the owner may.
func (s *Service) SetRole(ctx context.Context, by parley.Identity, c parley.ConversationID, who parley.UserID, role parley.Role) error {
	return s.appendTo(ctx, by, c, kindRole, appendRole(nil, c, by.User, who, role))
}

// Rename gives a group another title. Only an admin or the owner may.
func (s *Service) Rename(ctx context.Context, by parley.Identity, c parley.ConversationID, title string) error {
	if err := s.checkChars("title", title, titleMax); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, kindRename, appendRename(nil, c, by.User, title))
}

// Describe gives a group or channel another description, of up to 2,000 characters.
func (s *Service) Describe(ctx context.Context, by parley.Identity, c parley.ConversationID, text string) error {
	if err := s.checkChars("description", text, descriptionMax); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, kindDescribe, appendLongText(append(appendActor(nil, c, by.User), describeText), text))
}

// SetPicture gives a group or channel another picture: a reference of up to 512 bytes,
// which the server does not look into.
func (s *Service) SetPicture(ctx context.Context, by parley.Identity, c parley.ConversationID, picture string) error {
	if err := checkText("picture", picture, pictureMax); err != nil {
		return err
	}
	return s.appendTo(ctx, by, c, kindDescribe, appendLongText(append(appendActor(nil, c, by.User), describePicture), picture))
}

// Govern gives a group other policies. Admins may.
func (s *Service) Govern(ctx context.Context, by parley.Identity, c parley.ConversationID, p parley.Policy) error {
	return s.appendTo(ctx, by, c, kindGovern, append(appendActor(nil, c, by.User), byte(p)))
}

// Description is that of a conversation, for its members.
func (s *Service) Description(ctx context.Context, by parley.Identity, c parley.ConversationID) (text string, err error) {
	return text, s.ask(ctx, by, c, func(m member) { text = m.row.info().description })
}

// ask shows a member's place to him, and parley.NotMember to others.
func (s *Service) ask(ctx context.Context, by parley.Identity, c parley.ConversationID, f func(m member)) error {
	ok := false
	err := s.lookPlace(ctx, by, c, func(m member, _ parley.Seq) {
		if ok = m.role() != 0; ok {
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
	return s.prefer(ctx, by, c, preferMute, uint64(micros(until)))
}

// MarkUnread shows a conversation as unread to its member until he reads on. No
// watermark falls.
func (s *Service) MarkUnread(ctx context.Context, by parley.Identity, c parley.ConversationID, unread bool) error {
	return s.prefer(ctx, by, c, preferUnread, one(unread))
}

// Archive has the user's list show a conversation apart, or among the others again.
func (s *Service) Archive(ctx context.Context, by parley.Identity, c parley.ConversationID, on bool) error {
	return s.prefer(ctx, by, c, preferArchive, one(on))
}

// Pin has the user's list show a conversation first, or in its turn again.
func (s *Service) Pin(ctx context.Context, by parley.Identity, c parley.ConversationID, on bool) error {
	return s.prefer(ctx, by, c, preferPin, one(on))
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
	if err := n.create(ctx, s, by, c, createDormant); err != nil {
		return err
	}
	if err := s.noteBlock(ctx, by, other, on); err != nil {
		return err
	}
	return s.prefer(ctx, by, c, preferBlock, one(on))
}

func one(on bool) uint64 {
	if on {
		return 1
	}
	return 0
}

func (s *Service) prefer(ctx context.Context, by parley.Identity, c parley.ConversationID, what uint8, value uint64) error {
	return s.appendTo(ctx, by, c, kindPrefer, appendPrefer(nil, c, by.User, what, value))
}

// Member is what members of a conversation see of each other.
type Member struct {
	User parley.UserID
	Role parley.Role
	parley.Watermarks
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
		err = s.lookPlace(ctx, by, c, func(m member, _ parley.Seq) { list = membersOf(m) })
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
func membersOf(m member) (list []Member) {
	if m.role() == 0 {
		return nil
	}
	for i := range m.row.members() {
		o := m.row.place(i)
		shown := memberOf(o)
		if m.row.kind() == parley.Direct && o.at != m.at {
			shown = m.shownPeer()
		} else if o.role() == 0 {
			continue
		}
		if m.flag(flagBlocks) && o.at != m.at {
			shown.Watermarks = parley.Watermarks{} // as in his state
		}
		list = append(list, shown)
	}
	return list
}

func memberOf(m member) Member { return Member{m.user(), m.role(), m.marks()} }

// shownPeer is the peer of a direct conversation as the member sees them. An erased peer has no ID.
func (m member) shownPeer() Member {
	peer := m.peer()
	shown := Member{peer.user(), parley.RoleMember, peer.shownMarks()}
	if peer.flag(flagErased) {
		shown.User, shown.Read = parley.UserID{}, 0 // whether reads were hidden is no longer known
	}
	return shown
}

package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/bench/benchtls"
	"github.com/parleychat/parley/client"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/wire"
)

const (
	changerSends   = 8                // messages that each user of a pair writes at the start
	changerPage    = 2 * changerSends // all messages of a pair
	changerGroup   = 50               // users who join one group
	changersAtOnce = 512              // in the set-up and the read-back
)

// changerEmoji are the reactions that a user gives to one message in turn.
var changerEmoji = []string{"👍", "😂", "😮", "😢", "🙏", "🎉", "🔥"}

// changers are pairs of users who react to their messages, edit them, and read them. They also join and leave groups.
// Every page that they read must show each change that was acknowledged before the read, and none that was not requested.
type changers struct {
	nodes  nodes
	leader *Server
	users  []changer
	host   *fleetSession // of the user who owns the groups
	groups []changerInvite
	loops  []*changeLoop

	mu             sync.Mutex // guards below
	violations     int
	firstViolation string
}

type changer struct {
	session      *fleetSession
	conversation []byte
	sent         [changerSends]uint64 // sequences

	reactions [changerPage]revisions // by place, see message
	edits     [changerSends]revisions
	member    revisions // a join is an odd one, and a leave an even one
}

type changerInvite struct {
	conversation []byte
	code         string
}

// revisions counts the changes to one value, which are made one at a time.
type revisions struct {
	turn                    sync.Mutex // held while one is in flight
	requested, acknowledged atomic.Int64
}

// next makes the next change. turn is held.
func (v *revisions) next(ctx context.Context, s *fleetSession, request func(revision int64) *wire.Request) (*wire.ServerMessage, error) {
	if err := ctx.Err(); err != nil { // the previous one may still be in flight
		return nil, err
	}
	m, err := s.call(ctx, request(v.requested.Add(1)))
	if err == nil {
		v.acknowledged.Add(1)
	}
	return m, err
}

// allows reports whether a read may return a value, given the revision that was acknowledged before the read.
func (v *revisions) allows(got string, acknowledged int64, value func(revision int64) string) bool {
	for revision := acknowledged; revision <= v.requested.Load(); revision++ {
		if value(revision) == got {
			return true
		}
	}
	return false
}

func emojiOf(revision int64) string {
	if revision == 0 {
		return ""
	}
	return changerEmoji[revision%int64(len(changerEmoji))]
}

func textOf(revision int64) string {
	return fmt.Sprintf("%08d", revision) + strings.Repeat("x", fleetBodySize-8)
}

func changerName(i int) string { return fmt.Sprint("changer-", i) }

func (c *changers) violated(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.violations++
	if c.violations == 1 {
		c.firstViolation = fmt.Sprintf(format, args...)
	}
}

// login connects a user. The users go to the nodes in turn.
func (c *changers) login(ctx context.Context, key *auth.Key, i int) (*fleetSession, error) {
	token, err := auth.Sign(key, auth.Claims{Subject: changerName(i), Expires: time.Now().Add(24 * time.Hour)})
	if err != nil {
		return nil, err
	}
	node := c.nodes[i%len(c.nodes)]
	o := client.DialOptions{Token: token, TLS: benchtls.Trust(node.certificate)}
	binary.LittleEndian.PutUint64(o.DeviceID[:], uint64(i)+1)
	return dialSession(ctx, node.URL(), o)
}

func (c *changers) setUp(ctx context.Context, groups bool) error {
	keys, err := auth.LoadKeys(c.nodes[0].access().KeyFile)
	if err != nil {
		return err
	}
	err = eachUser(ctx, len(c.users), changersAtOnce, func(ctx context.Context, i int) (err error) {
		c.users[i].session, err = c.login(ctx, keys[0], i)
		return err
	}, c.createPair, c.write)
	if err != nil || !groups {
		return err
	}
	c.host, err = c.login(ctx, keys[0], len(c.users))
	if err != nil {
		return err
	}
	c.groups = make([]changerInvite, (len(c.users)+changerGroup-1)/changerGroup)
	return eachUser(ctx, len(c.groups), 8, c.createGroup)
}

func (c *changers) createPair(ctx context.Context, i int) error {
	if i%2 == 1 {
		return nil
	}
	m, err := c.users[i].session.call(ctx, &wire.Request{Create: &wire.Create{Peer: changerName(i + 1)}})
	c.users[i].conversation, c.users[i+1].conversation = m.GetState().GetConversation(), m.GetState().GetConversation()
	return err
}

func (c *changers) write(ctx context.Context, i int) error {
	u := &c.users[i]
	for n := range uint32(changerSends) {
		m, err := u.session.call(ctx, &wire.Request{Send: &wire.Send{
			Conversation: u.conversation, Stream: u.session.conn.Welcome().Stream, Number: n + 1, Kind: wire.Kind_KIND_TEXT, Text: textOf(0),
		}})
		if err != nil {
			return err
		}
		u.sent[n] = m.GetSent().GetSeq()
	}
	return nil
}

func (c *changers) createGroup(ctx context.Context, i int) error {
	m, err := c.host.call(ctx, &wire.Request{Create: &wire.Create{Title: "Benchmark", Key: fmt.Sprint(i)}})
	if err != nil {
		return err
	}
	group := m.GetState().GetConversation()
	m, err = c.host.call(ctx, &wire.Request{Invite: &wire.Invite{Conversation: group}})
	if err != nil {
		return err
	} else if len(m.GetInvites().GetInvites()) == 0 {
		return fmt.Errorf("group %x got no invitation code", group)
	}
	c.groups[i] = changerInvite{group, m.Invites.Invites[0].Code}
	return nil
}

// message returns the sequence and the edits of the message at a place of a user's conversation. The even user's come first.
func (c *changers) message(user, place int) (uint64, *revisions) {
	author := &c.users[user&^1+place/changerSends]
	return author.sent[place%changerSends], &author.edits[place%changerSends]
}

// react is the n-th reaction. The users take turns, and then the messages.
func (c *changers) react(ctx context.Context, n int, answered func()) error {
	i, place := n%len(c.users), n/len(c.users)%changerPage
	u := &c.users[i]
	seq, _ := c.message(i, place)
	return u.change(ctx, &u.reactions[place], answered, func(revision int64) *wire.Request {
		return &wire.Request{React: &wire.React{Conversation: u.conversation, Seq: seq, Emoji: emojiOf(revision)}}
	})
}

func (c *changers) edit(ctx context.Context, n int, answered func()) error {
	u, own := &c.users[n%len(c.users)], n/len(c.users)%changerSends
	return u.change(ctx, &u.edits[own], answered, func(revision int64) *wire.Request {
		return &wire.Request{Edit: &wire.Edit{Conversation: u.conversation, Seq: u.sent[own], Text: textOf(revision)}}
	})
}

func (u *changer) change(ctx context.Context, v *revisions, answered func(), request func(revision int64) *wire.Request) error {
	v.turn.Lock()
	defer v.turn.Unlock()
	_, err := v.next(ctx, u.session, request)
	if err == nil {
		answered()
	}
	return err
}

// join has a user join their group by its invitation code, and then leave it.
func (c *changers) join(ctx context.Context, n int, answered func()) error {
	i := n % len(c.users)
	u, group := &c.users[i], c.groups[i%len(c.groups)]
	u.member.turn.Lock()
	defer u.member.turn.Unlock()
	m, err := u.member.next(ctx, u.session, func(int64) *wire.Request { return &wire.Request{Join: &wire.Join{Code: group.code}} })
	if err != nil {
		return err
	}
	answered()
	if !bytes.Equal(m.GetState().GetConversation(), group.conversation) || m.GetState().GetLeft() {
		c.violated("%s joined group %x, and got the state %v", changerName(i), group.conversation, m.GetState())
	}
	refused := u.session.refused.Load()
	_, err = u.member.next(ctx, u.session, func(int64) *wire.Request {
		return &wire.Request{ChangeMembers: &wire.ChangeMembers{Conversation: group.conversation, Remove: []string{changerName(i)}}}
	})
	if errors.Is(err, parley.NotMember) && u.session.refused.Load() > refused+1 {
		u.member.acknowledged.Add(1) // an earlier attempt was answered with unavailable, but took effect
		return nil
	}
	return err
}

// readAtLeader is the n-th read of history. The users who are connected to the leader take turns.
func (c *changers) readAtLeader(ctx context.Context, n int, answered func()) error {
	rows := len(c.users) / len(c.nodes)
	return c.read(ctx, n%rows*len(c.nodes)+slices.Index(c.nodes, c.leader), answered)
}

// read has a user read the newest page of their conversation, and checks it.
func (c *changers) read(ctx context.Context, i int, answered func()) error {
	before := c.acknowledged(i)
	u := &c.users[i]
	m, err := u.session.call(ctx, &wire.Request{History: &wire.History{Conversation: u.conversation, From: 1, Backward: true, Limit: 50}})
	if err != nil {
		return err
	}
	answered()
	c.checkPage(i, m.GetPage(), &before)
	return nil
}

// pageRevisions are those of a conversation's messages, by place.
type pageRevisions [changerPage]struct {
	text      int64
	reactions [2]int64 // by user
}

func (c *changers) acknowledged(user int) (all pageRevisions) {
	for place := range all {
		_, edits := c.message(user, place)
		all[place].text = edits.acknowledged.Load()
		for side := range 2 {
			all[place].reactions[side] = c.users[user&^1+side].reactions[place].acknowledged.Load()
		}
	}
	return all
}

func (c *changers) checkPage(user int, page *wire.Page, before *pageRevisions) {
	for place := range before {
		seq, edits := c.message(user, place)
		at := slices.IndexFunc(page.GetItems(), func(item *wire.Item) bool { return item.GetMessage().GetSeq() == seq })
		if at < 0 {
			c.violated("the page of %s lacks message %d", changerName(user), seq)
			continue
		}
		m := page.Items[at].Message
		if !edits.allows(m.Text, before[place].text, textOf) {
			c.violated("%s read message %d as %.8q after edit %d was acknowledged", changerName(user), seq, m.Text, before[place].text)
		}
		for side, revision := range before[place].reactions {
			by, emoji := user&^1+side, ""
			for _, r := range m.Reactions {
				if slices.Contains(r.Users, changerName(by)) {
					emoji += r.Emoji
				}
			}
			if !c.users[by].reactions[place].allows(emoji, revision, emojiOf) {
				c.violated("message %d has the reaction %q of %s after %q was acknowledged", seq, emoji, changerName(by), emojiOf(revision))
			}
		}
	}
}

// readBack checks every conversation, and the members of every group.
func (c *changers) readBack(ctx context.Context) error {
	err := eachUser(ctx, len(c.users)/2, changersAtOnce, func(ctx context.Context, i int) error { return c.read(ctx, 2*i, func() {}) })
	if err != nil {
		return err
	}
	return eachUser(ctx, len(c.groups), 8, func(ctx context.Context, g int) error {
		m, err := c.host.call(ctx, &wire.Request{Members: &wire.ListMembers{Conversation: c.groups[g].conversation}})
		for i := g; i < len(c.users) && err == nil; i += len(c.groups) {
			listed := slices.ContainsFunc(m.GetMembers().GetMembers(), func(m *wire.Member) bool { return m.User == changerName(i) })
			v := &c.users[i].member
			if !v.allows(fmt.Sprint(listed), v.acknowledged.Load(), func(revision int64) string { return fmt.Sprint(revision%2 == 1) }) {
				c.violated("after %d joins and leaves of %s, their membership is %v", v.acknowledged.Load(), changerName(i), listed)
			}
		}
		return err
	})
}

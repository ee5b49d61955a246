package sim

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/test/simdisk"
	"github.com/parleychat/parley/internal/verify"
	"github.com/parleychat/parley/wal"
)

// history is a copy of every record of the log, including those in recycled files.
type history [][]byte

// capture copies the records that are on a disk now.
func (h *history) capture(d *simdisk.Inode) error {
	_, err := wal.Inspect(newMount(d, nil), dir+"/wal", func(g wal.Group) error {
		for lsn, record := range g.Records() {
			for len(*h) < int(lsn) {
				*h = append(*h, nil)
			}
			if at := &(*h)[lsn-1]; !bytes.Equal(*at, record) {
				*at = bytes.Clone(record)
			}
		}
		return nil
	}, nil)
	return err
}

// oracle says what the outbox must contain. It applies the whole log to verify's model, and
// derives each change from the difference that a command makes there, not from the server's result.
type oracle struct {
	model     *verify.Model
	changes   []expected
	messages  map[messageID]*lifetime
	reactions map[guestMessage]string
	profiles  map[parley.UserID]profile

	refused, unchanged, unreported int // commands without a change; the last while the outbox was off
}

// expected is a change without its Version and Size, which the model does not know.
type expected struct {
	chat.Change
	text    []byte // of a message or an edit
	expired uint64 // a bit for each message of a block
}

type messageID struct {
	conversation parley.ConversationID
	seq          parley.Seq
}

// lifetime says when the text of a message must disappear.
type lifetime struct {
	gone    chat.Position // of its deletion or expiry; 0 if there is none
	expires int64         // 0: never
}

func newOracle(h history) (*oracle, error) {
	o := &oracle{model: verify.NewModel(), messages: make(map[messageID]*lifetime), reactions: make(map[guestMessage]string)}
	o.profiles = make(map[parley.UserID]profile)
	for i, record := range h {
		c, err := verify.DecodeRecord(record)
		if err != nil {
			return nil, fmt.Errorf("record %d of the captured log: %w", i+1, err)
		}
		c.LSN = wal.LSN(i + 1)
		o.apply(c, record)
	}
	return o, nil
}

func (o *oracle) apply(c *verify.Command, record []byte) {
	x := expected{Change: describe(c)}
	if c.Kind == kindHold { // verify does not export its body
		x.Type, x.Conversation = chat.ControlsChanged, parley.ConversationID(record[len(record)-holdSize:])
	}
	x.Position, x.Partition, x.Time, x.Tenant = chat.Position(c.LSN), c.Partition, c.Time, c.Tenant
	wasOpen, before := o.isOpen(x.Conversation), o.observe(&x.Change)
	owners := o.owners(x.Conversation)
	seq, code := o.model.Apply(c)
	if c.Kind == kindProfile {
		o.changeProfile(c, record, &x)
	}
	switch {
	case x.Type == 0:
		return
	case code != parley.OK:
		o.refused++
		return
	}
	x.Seq = cmp.Or(seq, x.Seq)
	switch changed := o.track(c, record, &x); {
	case !changed && seq == 0 && o.observe(&x.Change) == before:
		o.unchanged++
	case x.Type == chat.OutboxResumed:
		o.changes = append(o.changes, x)
	case !o.model.Outbox.On[c.Partition]:
		o.unreported++
	case x.Type >= chat.UserCreated && o.model.RulesVersion(c.Partition) < 5:
	case x.Conversation.IsZero(), x.Type == chat.ReportCreated:
		o.changes = append(o.changes, x)
	case o.isOpen(x.Conversation) && x.Conversation[6]>>4 != 5: // 5: copies of reported messages
		o.add(x, wasOpen)
		if o.model.RulesVersion(c.Partition) >= 5 {
			o.addVersion5(owners)
		}
	}
}

// add appends a change of a conversation.
func (o *oracle) add(x expected, wasOpen bool) {
	var peer parley.UserID
	if conv := o.model.Conversations[x.Conversation]; conv.Kind == parley.Direct {
		for u := range conv.Members {
			if u != x.Actor {
				peer = u
			}
		}
	}
	if x.Type == chat.ConversationCreated {
		x.User = peer
	} else if !wasOpen {
		created := x.Change
		created.Type, created.Number, created.User, created.Seq, created.Quiet = chat.ConversationCreated, 1, peer, 0, false
		o.changes = append(o.changes, expected{Change: created})
	}
	o.changes = append(o.changes, x)
}

func (o *oracle) isOpen(id parley.ConversationID) bool {
	conv := o.model.Conversations[id]
	return conv != nil && !conv.Dormant
}

// observe returns the part of the model that a command of this type changes, if the command makes no message.
func (o *oracle) observe(c *chat.Change) any {
	conv := cmp.Or(o.model.Conversations[c.Conversation], &verify.Conversation{})
	switch c.Type { // the others make a message, or track sees them
	case chat.ConversationCreated:
		return o.isOpen(c.Conversation)
	case chat.MessageEdited:
		return cmp.Or(conv.Amendments[c.Seq], &verify.Amendment{}).Edit
	case chat.ConversationRead:
		marks, _ := marksOf(conv, c.Actor)
		return marks.Read
	case chat.MemberAdded, chat.MemberRemoved:
		_, reads := marksOf(conv, c.User)
		return reads
	case chat.MemberBanned, chat.MemberUnbanned:
		return conv.Banned[c.User]
	case chat.ControlsChanged:
		return conv.Controls.Hold
	case chat.UserCreated, chat.UserErased:
		return len(o.model.Users)
	}
	return nil
}

// track records what an accepted command does to messages, and reports whether that is anything.
func (o *oracle) track(c *verify.Command, record []byte, x *expected) bool {
	conv, id := o.model.Conversations[x.Conversation], messageID{x.Conversation, x.Seq}
	switch b := c.Body.(type) {
	case *verify.Send:
		x.text = record[len(record)-b.Size:]
		if x.Seq > 0 {
			o.messages[id] = &lifetime{}
			if conv.Timer > 0 {
				o.messages[id].expires = c.Time + int64(conv.Timer)*1_000_000
			}
		}
	case *verify.Edit:
		x.text = record[len(record)-b.Size:]
	case *verify.Delete:
		return o.end(id, x.Position)
	case *verify.Expire:
		for id.seq = x.Seq; id.seq <= b.To; id.seq++ {
			if o.messages[id] != nil {
				x.expired |= 1 << (id.seq % 64)
				o.end(id, x.Position)
			}
		}
		return x.expired != 0
	case *verify.React, *verify.Unreact:
		key := guestMessage{membership{x.Conversation, x.Actor}, x.Seq}
		had := o.reactions[key]
		o.reactions[key] = x.Emoji
		return had != x.Emoji && (conv.Kind == parley.Channel || !conv.IsGone(x.Seq))
	case *verify.Account:
		return x.Type == chat.UserUpdated
	case *verify.BeginEpoch:
		return b.Resumed && o.model.Outbox.Epochs[0].From != c.LSN
	}
	return false
}

// end records that a message is gone, and reports whether that is new.
func (o *oracle) end(id messageID, at chat.Position) bool {
	m := o.messages[id]
	m.gone = cmp.Or(m.gone, at)
	return m.gone == at
}

// describe returns the change that docs/internals/format/events.md specifies for a command. Its type is 0 if there is none.
func describe(c *verify.Command) chat.Change {
	in := func(t chat.ChangeType, id parley.ConversationID, actor, user parley.UserID, seq parley.Seq) chat.Change {
		return chat.Change{Type: t, Conversation: id, Actor: actor, User: user, Seq: seq}
	}
	var x chat.Change
	var nobody parley.UserID
	switch b := c.Body.(type) {
	case *verify.Send:
		x = in(chat.MessageCreated, b.Conversation, b.From, nobody, 0)
		x.Quiet = b.Quiet
	case *verify.Edit:
		x = in(chat.MessageEdited, b.Conversation, b.Actor, nobody, b.Seq)
	case *verify.Delete:
		x = in(chat.MessageDeleted, b.Conversation, b.Actor, b.Author, b.Seq)
	case *verify.Expire:
		x = in(chat.MessagesExpired, b.Conversation, nobody, nobody, b.From)
	case *verify.React:
		x = in(chat.ReactionRemoved, b.Conversation, b.Actor, nobody, b.Seq)
		x.Emoji = b.Emoji
		if b.Emoji != "" {
			x.Type = chat.ReactionAdded
		}
	case *verify.Unreact:
		x = in(chat.ReactionRemoved, b.Conversation, b.Actor, nobody, b.Seq)
	case *verify.Create:
		x = in(chat.ConversationCreated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Rename:
		x = in(chat.ConversationUpdated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Describe:
		x = in(chat.ConversationUpdated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Govern:
		x = in(chat.ConversationUpdated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Timer:
		x = in(chat.ConversationUpdated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Encrypt:
		x = in(chat.ConversationUpdated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Reset:
		x = in(chat.ConversationUpdated, b.Conversation, b.Actor, nobody, 0)
	case *verify.Mark:
		x = in(chat.ConversationRead, b.Conversation, b.User, nobody, b.Read)
	case *verify.Reported:
		x = in(chat.ReportCreated, b.Conversation, b.By, nobody, 0)
	case *verify.User:
		x = chat.Change{Type: chat.UserCreated, User: b.User}
	case *verify.Erase:
		x = chat.Change{Type: chat.UserErased, User: b.User}
	case *verify.BeginEpoch:
		x.Type = chat.OutboxResumed
	default:
		return describeMembership(c)
	}
	return x
}

func describeMembership(c *verify.Command) chat.Change {
	switch b := c.Body.(type) {
	case *verify.Add:
		return chat.Change{Type: chat.MemberAdded, Conversation: b.Conversation, Actor: b.Actor}
	case *verify.Follow:
		return chat.Change{Type: chat.MemberAdded, Conversation: b.Conversation, Actor: b.Actor, User: b.User}
	case *verify.Join:
		return chat.Change{Type: chat.MemberAdded, Conversation: b.Conversation, Actor: b.User, User: b.User}
	case *verify.Remove:
		return chat.Change{Type: chat.MemberRemoved, Conversation: b.Conversation, Actor: b.Actor, User: b.Member}
	case *verify.Role:
		return chat.Change{Type: chat.MemberRoleChanged, Conversation: b.Conversation, Actor: b.Actor, User: b.Member, Role: b.Role}
	case *verify.Ban:
		if b.On {
			return chat.Change{Type: chat.MemberBanned, Conversation: b.Conversation, User: b.User}
		}
		return chat.Change{Type: chat.MemberUnbanned, Conversation: b.Conversation, User: b.User}
	}
	return chat.Change{}
}

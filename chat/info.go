package chat

import (
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// info is what a conversation says of itself. A direct one has only metadata and cutoffs.
type info struct {
	title, description, picture string

	// These are stored only if one of them is set.
	metadata, externalID string
	cutoffs              [2]parley.Version // by place; see cutoff.go
}

// The bounds of the texts, in characters. A picture is a reference.
const (
	titleMax       = 200
	descriptionMax = 2000

	infoTailSize = 2*2 + 2*5
	infoMax      = 3*2 + utf8.UTFMax*(titleMax+descriptionMax) + pictureMax + infoTailSize + parley.MetadataMax + keyMax
)

func (i *info) hasTail() bool {
	return i.metadata != "" || i.externalID != "" || i.cutoffs != [2]parley.Version{}
}

func (i *info) size() int {
	n := 3*2 + len(i.title) + len(i.description) + len(i.picture)
	if i.hasTail() {
		n += infoTailSize + len(i.metadata) + len(i.externalID)
	}
	return n
}

// fits checks the limits, for characters of up to width bytes.
func (i *info) fits(width int) bool {
	return len(i.title) <= width*titleMax && len(i.description) <= width*descriptionMax && len(i.picture) <= pictureMax &&
		len(i.metadata) <= parley.MetadataMax && len(i.externalID) <= keyMax
}

func (i *info) appendTo(b []byte) []byte {
	b = appendLongText(appendLongText(appendLongText(b, i.title), i.description), i.picture)
	if !i.hasTail() {
		return b
	}
	b = appendLongText(appendLongText(b, i.metadata), i.externalID)
	return append40(append40(b, uint64(i.cutoffs[0])), uint64(i.cutoffs[1]))
}

func (d *decoder) info() info {
	i := info{title: d.longText(), description: d.longText(), picture: d.longText()}
	if len(d.b) > 0 {
		i.metadata, i.externalID = d.longText(), d.longText()
		i.cutoffs = [2]parley.Version{parley.Version(d.u40()), parley.Version(d.u40())}
		d.bad = d.bad || !i.hasTail()
	}
	return i
}

// said are the texts without the timers.
func (c conversation) said() []byte {
	b := c[c.timersAt() : conversationSize+c.texts()]
	if t := c.timerBytes(); t != nil {
		b = b[2+len(t):]
	}
	return b
}

// info is what the row says.
func (c conversation) info() (i info) {
	if said := c.said(); len(said) > 0 {
		d := decoder{b: said}
		i = d.info()
	}
	return i
}

// hasInfo reports whether the texts are whole: three of them, or none.
func (c conversation) hasInfo() bool {
	said := c.said()
	if len(said) == 0 {
		return c.kind() == parley.Direct
	}
	d := decoder{b: said}
	i := d.info()
	return d.whole() && i.fits(utf8.UTFMax) && (c.kind() != parley.Direct || i.hasTail())
}

// What a describe command changes.
const (
	describeText    uint8 = 1
	describePicture uint8 = 2

	describeMetadata uint8 = 3 // rules version 2
)

// rename gives a group or channel another title.
func (m *Machine) rename(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, title := d.conversation(), d.user(), d.text()
	if !d.whole() {
		return refuse(parley.BadRequest)
	}
	return m.inform(tx, c, id, actor, func(i *info) { i.title = title })
}

// describe gives a group or channel another description, or another picture.
func (m *Machine) describe(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, what, text := d.conversation(), d.user(), d.u8(), d.longText()
	if !d.whole() || what != describeText && what != describePicture && (what != describeMetadata || !enabled(tx, rules2)) {
		return refuse(parley.BadRequest)
	}
	return m.inform(tx, c, id, actor, func(i *info) {
		switch what {
		case describeText:
			i.description = text
		case describePicture:
			i.picture = text
		default:
			i.metadata = text
		}
	})
}

// inform changes what a group or channel says of itself.
func (m *Machine) inform(tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID, change func(i *info)) engine.Result {
	at, by, code := authorized(tx, c, id, actor, toInform)
	if code != parley.OK {
		return refuse(code)
	}
	before := by.row.info()
	now := before
	change(&now)
	switch {
	case !now.fits(textLimit(tx, 1)):
		return refuse(parley.BadRequest)
	case by.row.kind() == parley.Direct && now.title+now.description+now.picture != "":
		return refuse(parley.NotAllowed)
	case now == before:
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	seq := tx.Link(at, by.row.ordinal())
	row := replace(tx, at, conversation(at.Row()).described(now))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// govern gives a group other policies.
func (m *Machine) govern(tx *engine.Tx, c *engine.Command, d *decoder) engine.Result {
	id, actor, policy := d.conversation(), d.user(), parley.Policy(d.u8())
	if !d.whole() || policy&^parley.Policies != 0 {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, toGovern)
	switch {
	case code != parley.OK:
		return refuse(code)
	case by.row.kind() != parley.Group:
		return refuse(parley.NotAllowed)
	case by.row.policy() == policy:
		return engine.Result{Repeat: true, Version: by.row.version()}
	}
	seq := tx.Link(at, by.row.ordinal())
	row := conversation(tx.Alter(at))
	row.setPolicy(policy)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

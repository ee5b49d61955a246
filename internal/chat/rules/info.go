package rules

import (
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// Info is what a conversation says of itself. A direct one has only metadata and cutoffs.
type Info struct {
	Title, Description, Picture string

	// These are stored only if one of them is set.
	Metadata, ExternalID string
	cutoffs              [2]parley.Version // by place; see cutoff.go

	// withheld is 1 plus the place of the user who is not shown the metadata, or 0. It is stored only if it is set.
	withheld uint8
}

// The bounds of the texts, in characters. A picture is a reference.
const (
	TitleMax       = 200
	DescriptionMax = 2000

	infoTailSize = 2*2 + 2*5
	infoMax      = 3*2 + utf8.UTFMax*(TitleMax+DescriptionMax) + PictureMax + infoTailSize + parley.MetadataMax + KeyMax + 1
)

func (i *Info) hasTail() bool {
	return i.Metadata != "" || i.ExternalID != "" || i.cutoffs != [2]parley.Version{}
}

func (i *Info) size() int {
	n := 3*2 + len(i.Title) + len(i.Description) + len(i.Picture)
	if i.hasTail() {
		n += infoTailSize + len(i.Metadata) + len(i.ExternalID) + int(one(i.withheld != 0))
	}
	return n
}

// fits checks the limits, for characters of up to width bytes.
func (i *Info) fits(width int) bool {
	return len(i.Title) <= width*TitleMax && len(i.Description) <= width*DescriptionMax && len(i.Picture) <= PictureMax &&
		len(i.Metadata) <= parley.MetadataMax && len(i.ExternalID) <= KeyMax
}

func (i *Info) appendTo(b []byte) []byte {
	b = AppendLongText(AppendLongText(AppendLongText(b, i.Title), i.Description), i.Picture)
	if !i.hasTail() {
		return b
	}
	b = AppendLongText(AppendLongText(b, i.Metadata), i.ExternalID)
	b = append40(append40(b, uint64(i.cutoffs[0])), uint64(i.cutoffs[1]))
	if i.withheld != 0 {
		b = append(b, i.withheld)
	}
	return b
}

func (d *Decoder) info() Info {
	i := Info{Title: d.LongText(), Description: d.LongText(), Picture: d.LongText()}
	if len(d.Rest) > 0 {
		i.Metadata, i.ExternalID = d.LongText(), d.LongText()
		i.cutoffs = [2]parley.Version{parley.Version(d.u40()), parley.Version(d.u40())}
		d.Bad = d.Bad || !i.hasTail()
	}
	if len(d.Rest) > 0 {
		i.withheld = d.U8()
		d.Bad = d.Bad || i.withheld < 1 || i.withheld > 2 || i.Metadata == ""
	}
	return i
}

// said are the texts without the timers.
func (c Conversation) said() []byte {
	b := c[c.timersAt() : conversationSize+c.texts()]
	if t := c.TimerBytes(); t != nil {
		b = b[2+len(t):]
	}
	return b
}

// Info is what the row says.
func (c Conversation) Info() (i Info) {
	if said := c.said(); len(said) > 0 {
		d := Decoder{Rest: said}
		i = d.info()
	}
	return i
}

// ExternalID returns that field of Info. It allocates nothing if there is none.
func (c Conversation) ExternalID() string {
	d := Decoder{Rest: c.said()}
	for range 4 { // title, description, picture and metadata
		if len(d.Rest) == 0 {
			return ""
		}
		d.take(int(d.U16()))
	}
	return d.LongText()
}

// Info returns what a member is shown of the conversation's Info.
func (m Member) Info() Info {
	i := m.Row.Info()
	if int(i.withheld) == m.index()+1 {
		i.Metadata = ""
	}
	return i
}

// hasInfo reports whether the texts are whole: three of them, or none.
func (c Conversation) hasInfo() bool {
	said := c.said()
	if len(said) == 0 {
		return c.Kind() == parley.Direct
	}
	d := Decoder{Rest: said}
	i := d.info()
	return d.Whole() && i.fits(utf8.UTFMax) && (c.Kind() != parley.Direct || i.hasTail())
}

// What a describe command changes.
const (
	DescribeText    uint8 = 1
	DescribePicture uint8 = 2

	DescribeMetadata uint8 = 3 // rules version 2
)

// rename gives a group or channel another title.
func (m *Machine) rename(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, title := d.Conversation(), d.User(), d.Text()
	if !d.Whole() {
		return refuse(parley.BadRequest)
	}
	return m.inform(tx, c, id, actor, parley.MayDescribe, func(i *Info) { i.Title = title })
}

// describe gives a group or channel another description, or another picture.
func (m *Machine) describe(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, what, text := d.Conversation(), d.User(), d.U8(), d.LongText()
	unknownField := what != DescribeText && what != DescribePicture && (what != DescribeMetadata || !enabled(tx, Version2))
	if !d.Whole() || unknownField {
		return refuse(parley.BadRequest)
	}
	needs := parley.MayDescribe
	if what == DescribeMetadata {
		needs = parley.MaySetMetadata
	}
	return m.inform(tx, c, id, actor, needs, func(i *Info) {
		switch what {
		case DescribeText:
			i.Description = text
		case DescribePicture:
			i.Picture = text
		default:
			if text != i.Metadata {
				i.Metadata, i.withheld = text, 0
			}
		}
	})
}

// inform changes what a group or channel says of itself.
func (m *Machine) inform(
	tx *engine.Tx, c *engine.Command, id parley.ConversationID, actor parley.UserID, needs parley.Permission, change func(i *Info),
) engine.Result {
	at, by, code := authorized(tx, c, id, actor, needs)
	if code != parley.OK {
		return refuse(code)
	}
	before := by.Row.Info()
	now := before
	change(&now)
	switch {
	case !now.fits(textLimit(tx, 1)):
		return refuse(parley.BadRequest)
	case by.Row.Kind() == parley.Direct && now.Title+now.Description+now.Picture != "":
		return refuse(parley.NotAllowed)
	case now == before:
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	seq := tx.Link(at, by.Row.Ordinal())
	row := replace(tx, at, Conversation(at.Row()).described(now))
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

// govern gives a group other policies.
func (m *Machine) govern(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, policy := d.Conversation(), d.User(), parley.Policy(d.U8())
	if !d.Whole() || policy&^parley.Policies != 0 {
		return refuse(parley.BadRequest)
	}
	at, by, code := authorized(tx, c, id, actor, parley.MaySetPolicy)
	switch {
	case code != parley.OK:
		return refuse(code)
	case by.Row.Kind() != parley.Group, !by.MaySetPolicy(policy) && enabled(tx, Version6):
		return refuse(parley.NotAllowed)
	case by.Row.Policy() == policy:
		return engine.Result{Repeat: true, Version: by.Row.Version()}
	}
	seq := tx.Link(at, by.Row.Ordinal())
	row := Conversation(tx.Alter(at))
	row.setPolicy(policy)
	return m.altered(tx, row, Told{Conversation: id, Seq: seq, command: c})
}

package rules

import (
	"slices"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
)

// KeyMax is the limit on keys and external IDs, in bytes.
const KeyMax = 128

// CreateExtras is the optional end of a create command.
type CreateExtras struct {
	Flags                uint8
	Metadata, ExternalID string
	controls             string // a ControlChange
}

// The flags of a create command.
const (
	CreateByBackend uint8 = 1 << iota // all members count as participants
	CreateDormant                     // for a block: the peer is not told of the conversation

	// CreateOpenHistory gives a group the policy parley.OpenHistory. It needs Version5.
	CreateOpenHistory

	// CreateWithControls says that a ControlChange ends the command. It needs CreateByBackend and Version6.
	CreateWithControls
)

// CreateExtras reads the end of a create command, which may be empty.
func (d *Decoder) CreateExtras() (x CreateExtras) {
	if len(d.Rest) > 0 {
		x = CreateExtras{Flags: d.U8(), Metadata: d.LongText(), ExternalID: d.Text()}
		if x.Flags&CreateWithControls != 0 && x.Flags&CreateByBackend != 0 {
			x.Flags, x.controls = x.Flags&^CreateWithControls, string(d.fields(validControlChange))
		}
		badFlags := x.Flags > CreateDormant && x.Flags&^CreateByBackend != CreateOpenHistory
		d.Bad = d.Bad || x == CreateExtras{} || badFlags
	}
	return x
}

// create makes a conversation. A direct one made twice is one.
func (m *Machine) create(tx *engine.Tx, c *engine.Command, d Decoder) engine.Result {
	id, actor, kind := d.Conversation(), d.User(), parley.ConversationKind(d.U8())
	title, users, x := d.Text(), d.Users(), d.CreateExtras()
	texts := Info{Title: title, Metadata: x.Metadata, ExternalID: x.ExternalID}
	direct, current := kind == parley.Direct, enabled(tx, Version2)
	open := x.Flags&CreateOpenHistory != 0
	badHistory := open && (kind != parley.Group || !enabled(tx, Version5))
	badExtras := (x != (CreateExtras{}) && !current) || (direct && x.ExternalID != "") || (!direct && x.Flags == CreateDormant)
	if !d.Whole() || badHistory || !texts.fits(textLimit(tx, 1)) || !creatable(c, id, actor, kind, users) || badExtras {
		return refuse(parley.BadRequest)
	}
	controls, valid := ControlChange(x.controls).applyTo(parley.Controls{}, kind)
	needs7 := ControlChange(x.controls).NeedsVersion7() || ControlChange(x.controls).Opens(kind)
	valid = valid && (!needs7 || enabled(tx, Version7)) && (!ControlChange(x.controls).setsLimits() || enabled(tx, Version8))
	owned := actor.IsZero() && enabled(tx, Version6) // by the backend
	badOwner := owned && (direct || x.Flags&CreateByBackend == 0)
	if !valid || (x.controls != "" && !enabled(tx, Version6)) || badOwner {
		return refuse(parley.BadRequest)
	}
	if at := tx.Conversation(id); at != nil {
		switch {
		case !direct:
			return refuse(parley.AlreadyExists)
		case current:
			dormant := Conversation(at.Row()).Dormant()
			r := m.restart(tx, c, at, actor, x)
			if row := Conversation(at.Row()); dormant && !row.Dormant() && x.controls != "" {
				replace(tx, at, row.withControls(controls))
			}
			return r
		}
		return engine.Result{Repeat: true, Version: Conversation(at.Row()).Version()}
	}
	if !owned {
		users = append(users, actor)
	}
	if len(users) > int(m.obeyed(tx).GroupMax) {
		return refuse(parley.GroupFull)
	}
	var seq parley.Seq
	if direct {
		texts.Title = ""
	} else {
		seq = 1
	}
	row := newConversation(c.Tenant, kind, texts, tx.Time())
	if kind == parley.Channel || open {
		row.setPolicy(parley.OpenHistory)
	}
	if x.controls != "" {
		row = row.withControls(controls)
	}
	if !direct && enabled(tx, Version7) {
		row = row.withBackendLeave(ControlChange(x.controls))
	}
	fresh, _, _ := newcomers(row, users)
	row = row.joined(fresh, seq)
	if owned {
		row = row.withField(fieldBackendOwned, present)
	} else if !direct {
		row.Member(actor).setRole(parley.RoleOwner)
	}
	switch {
	case x.Flags == CreateDormant:
		row.makeDormant(tx, id, users[0])
	case x.Flags&CreateByBackend != 0:
		row.takePart(fresh...)
	case current:
		row.takePart(actor)
	}
	row.setActive(tx.Time())
	at := tx.Create(id, row)
	m.created.conversation(c.Partition, c.Tenant, id)
	if !direct {
		tx.Link(at, 0)
	}
	row = tx.Alter(at)
	m.changed(tx, id, row)
	m.tell(tx, Told{Conversation: id, Seq: seq, Ordinal: row.Ordinal(), Version: row.Version(), command: c}, row)
	return engine.Result{Seq: seq, Version: row.Version()}
}

// creatable reports whether the ID fits the kind and the users. Followers of a channel are added later.
func creatable(c *engine.Command, id parley.ConversationID, actor parley.UserID, kind parley.ConversationKind, users []parley.UserID) bool {
	if slices.Contains(users, actor) {
		return false
	}
	switch kind {
	case parley.Direct:
		return len(users) == 1 && id == parley.DirectConversation(c.Tenant, actor, users[0])
	case parley.Group:
		return !id.IsChannel()
	case parley.Channel:
		return id.IsChannel() && len(users) == 0
	}
	return false
}

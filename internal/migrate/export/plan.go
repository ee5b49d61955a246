package export

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
)

// Plan is a conversation as it is to be stored. It names users by their subjects, and Members has only current ones.
type Plan struct {
	Conversation
	Banned []Member
	Former []string // authors who are not members at the time of one of their messages
	Pair   bool     // it is direct, or would be without Former
	Counts Counts
	Length uint64 // the last position
	LastAt time.Time
	Digest []byte // of all that decides what is stored; see digest.go
	Plain  bool   // no message has files, is pinned or refers to another

	HadOthers bool   // one of Former is a person, and so has been a member
	Unmapped  string // the ID of a member of the pair who is User.Unmapped

	Titled        bool // the title is the source's
	HasTombstones bool
	HasErased     bool // messages of Access.Erased are left out
	SharesPair    bool // the export has several direct conversations of its two users
	Incomplete    bool // the source may have more members than the export lists
}

// HidesHistory reports whether any member cannot read from the start.
func (p *Plan) HidesHistory() bool {
	return slices.ContainsFunc(p.Members, func(m Member) bool { return !m.HistoryFrom.IsZero() })
}

// HasMember reports whether a subject is a current member.
func (p *Plan) HasMember(subject string) bool {
	return slices.ContainsFunc(p.Members, func(m Member) bool { return m.User == subject })
}

// Messages returns a plan's messages in order.
func (e *Export) Messages(p *Plan) iter.Seq[*Message] { return e.prepared.All(KeyOf(p.ID)) }

// Prepare checks the export and makes the plans. Without a map, the source's IDs are the subjects.
func (e *Export) Prepare(names *UserMap) error {
	e.prepareUsers(names)
	e.mapBlocks()
	e.chooseRooms()
	for c := range e.used.All(nil) {
		if e.conversations.Get(KeyOf(c.ID)) == nil {
			e.Invalid(c.Where, "the message's conversation %.60q is not in the export; add the file that describes it", c.ID)
		}
	}
	if err := e.Err(); err != nil {
		return err
	}
	pairs, targets, done := e.choosePairs(), NewTable[target](e), uint64(0)
	for c := range e.conversations.All(nil) {
		done++
		e.Progress("checking", done, uint64(e.Report.Total[Conversations]))
		p := planner{
			Export: e, plan: Plan{Conversation: *c, Titled: c.Title != "" && c.Kind != Direct}, userMap: names, targets: targets,
			members: map[string]Member{}, former: map[string]bool{}, digest: sha256.New(),
		}
		if c.Deleted {
			p.addDeleted()
			continue
		}
		if pairOf(c) != nil && (e.erased[c.Members[0].User] || e.erased[c.Members[1].User]) { // the server has closed it
			p.skipClosed()
			continue
		}
		if pair := pairOf(c); pair != nil {
			n := 0
			for id := range pairs.All(pair) {
				n++
				if n > 1 {
					break
				}
				p.plan.Pair = *id == c.ID
			}
			p.plan.SharesPair = n > 1
		}
		p.addMembers(c.Members)
		p.open(c.Members)
		p.addMessages()
		p.describe()
		p.checkOrder()
		p.sealDigest()
		e.Plans.Set(KeyOf(c.ID), &p.plan)
	}
	return e.Err()
}

// pairOf returns the users of a conversation that can be a direct one, or nil.
func pairOf(c *Conversation) Key {
	restricted := func(m Member) bool { return m.Skip != "" || m.Banned || !m.HistoryFrom.IsZero() }
	if c.Kind != Direct || c.Deleted || len(c.Members) != 2 || c.MemberCount > 2 || slices.ContainsFunc(c.Members, restricted) {
		return nil
	}
	a, b := c.Members[0].User, c.Members[1].User
	if a == b {
		return nil
	}
	return KeyOf(min(a, b)).Text(max(a, b))
}

// choosePairs sorts each pair's conversations by their first message, so that a later export has the same one first.
func (e *Export) choosePairs() Table[string] {
	pairs := NewTable[string](e)
	for c := range e.conversations.All(nil) {
		if pair := pairOf(c); pair != nil {
			first := time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
			for m := range e.messages.All(KeyOf(c.ID)) {
				first = m.At
				break
			}
			pairs.Set(pair.Time(first).Text(c.ID), &c.ID)
		}
	}
	return pairs
}

// planner makes one plan.
type planner struct {
	*Export
	plan    Plan
	userMap *UserMap
	targets Table[target]
	members map[string]Member // by subject
	former  map[string]bool
	names   []string // of the first members
	digest  hash.Hash

	numbered   int    // the messages with a Seq
	unnumbered string // the place of the first without one
}

func (p *planner) addMembers(all []Member) {
	c := &p.plan
	c.Members, c.Incomplete = []Member{}, c.MemberCount > len(all) || (c.Frozen && len(all) == 0) // Slack can omit those of an archive
	p.Report.Skip(Counts{Members: max(c.MemberCount-len(all), 0)}, c.Where, "counted, but not listed in the export")
	seen := map[string]Member{}
	for _, m := range all {
		if p.erased[m.User] {
			p.Report.Skip(Counts{Members: 1}, c.Where, erasedUser)
			continue
		}
		u := p.requireUser(m.User, c.Where)
		m.User, m.Role = u.Subject, cmp.Or(m.Role, "member")
		other, twice := seen[m.User]
		seen[m.User] = m
		skip := func(why string) { p.Report.Skip(Counts{Members: 1}, fmt.Sprintf("%s: %q", c.Where, u.ID), why) }
		switch {
		case !slices.Contains([]string{"member", "admin", "owner"}, m.Role):
			p.Invalid(c.Where, "the role of %.60q is %.60q: expected member, admin or owner", u.ID, m.Role)
		case twice && !reflect.DeepEqual(other, m):
			p.Invalid(c.Where, "the member %.60q is listed twice, with different fields; remove one", u.ID)
		case twice:
			skip("listed twice")
		case m.Skip != "":
			skip(m.Skip)
		case m.Banned && !m.BannedUntil.IsZero() && m.BannedUntil.Before(time.Now()):
			skip("banned at the time of the export")
		case m.Banned:
			c.Banned = append(c.Banned, m)
		case u.Deactivated && !c.Pair:
			skip("deactivated user")
		default:
			c.Members, p.members[m.User] = append(c.Members, m), m
			if c.Pair && u.Unmapped {
				c.Unmapped = u.ID
			}
			if len(p.names) < parley.SmallGroupMax {
				p.names = append(p.names, cmp.Or(u.Name, u.Subject))
			}
		}
	}
	c.Counts = Counts{Conversations: 1, Members: len(c.Members) + len(c.Banned)}
}

// describe chooses the conversation's kind and fits its settings.
func (p *planner) describe() {
	c := &p.plan
	change := func(how string) { p.Report.Change(Conversations, c.Where, how) }
	switch {
	case c.ID == "" || len(c.ID) > externalIDMax:
		p.Invalid(c.Where, "the conversation's ID has %d bytes: expected 1 to %d", len(c.ID), externalIDMax)
	case !slices.Contains([]string{"", Direct, Group, Room}, c.Kind):
		p.Invalid(c.Where, `"kind" is %.60q: expected direct, group or room`, c.Kind)
	case c.Kind != Room && len(c.Members) > GroupMax:
		c.Kind = Room
		change("more than 500 members: becomes a room, whose followers start muted")
	case c.Kind == Direct && (!c.Pair || c.HadOthers):
		c.Kind = Group
		change("direct conversation becomes a group: the pair has another one, or it is not between two equal members")
	}
	c.Kind = cmp.Or(c.Kind, Group)
	if c.Kind == Room && c.HidesHistory() {
		p.Invalid(c.Where, "%.60q hides history from a member, which a room cannot do; remove that member or their limit", c.ID)
	}
	p.limitAccess()
	if c.Kind != Direct && c.Settings != nil {
		c.Title = oneLine(c.Title)
	} else if c.Kind != Direct {
		c.Title = cmp.Or(oneLine(c.Title), strings.Join(p.names, ", "), c.ID)
	} else if c.Title+c.Description+c.Picture != "" {
		c.Title, c.Description, c.Picture = "", "", ""
		change("a direct conversation has no title, description or picture")
	}
	c.Title = p.fitText(Conversations, c.Where, "title", c.Title, titleMax)
	c.Description = p.fitText(Conversations, c.Where, "description", c.Description, descriptionMax)
	c.Picture = p.fitPicture(Conversations, c.Where, c.Picture)
	c.Metadata = p.fitObject(Conversations, c.Where, "metadata", c.Metadata, parley.MetadataMax)
}

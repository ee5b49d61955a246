package export

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/rivo/uniseg"

	"github.com/parleychat/parley"
)

// target is a message that later ones can refer to.
type target struct {
	ID       string
	Position uint64
	At       time.Time
	Seq      int64  `json:",omitempty"`
	Thread   string `json:",omitempty"`
	Replaces string `json:",omitempty"` // the ID of a root that did not precede this reply
	Replies  int    `json:",omitempty"`
}

const (
	fileHostsMax = 10
	clockSkewMax = 10 * time.Minute
)

func (p *planner) addMessages() {
	c := &p.plan
	c.Plain = true
	var previousID string
	var previousAt time.Time
	for m := range p.messages.All(KeyOf(c.ID)) {
		p.applyEdits(m)
		p.noteState(m)
		empty := m.Text == "" && len(m.Data)+len(m.Files)+len(m.Card)+len(m.Metadata) == 0
		emptied := empty && m.Skip == "" && !m.EditedAt.IsZero() && !m.Remapped
		if m.Hidden || emptied || !m.At.After(c.Truncated) {
			p.addTombstone(m)
		}
		if p.erased[m.From] {
			p.erasedTimes.Set(KeyOf(c.ID).Time(m.At).Text(m.ID).Text(m.Where), &m.At)
		}
		switch {
		case m.ID != "" && m.ID == previousID && m.At.Equal(previousAt):
			m.Skip = "another copy of a message"
		case m.Skip != "":
		case !m.At.After(c.Truncated):
			m.Skip = "message before the channel was truncated"
		case p.erased[m.From]:
			m.Skip, c.HasErased = erasedUser, true
		case empty:
			m.Skip = "empty message"
		case len(m.Data) > textMax:
			m.Skip = `"data" is above 60 KiB; put it in "files"`
		}
		previousID, previousAt = m.ID, m.At
		if m.Skip != "" {
			p.Report.Skip(m.Counts(), m.Where, m.Skip)
			continue
		}
		if m.Seq == 0 && time.Until(m.At) > clockSkewMax { // a later run could not store the messages before it
			p.Invalid(m.Where, "the message is dated %s, in the future; correct that, or check --timezone", m.At.Format(time.RFC3339))
		}
		author := p.requireUser(m.From, m.Where)
		m.From = author.Subject
		if !m.Notice && !p.reads(m.From, m.At, m.Seq) && !p.former[m.From] {
			p.former[m.From], c.Former = true, append(c.Former, m.From)
			c.HadOthers = c.HadOthers || !author.Service
		}
		p.link(m)
		p.fitReactions(m)
		p.fitPoll(m)
		p.fitContent(m)
		parts := split(m)
		if len(parts) > 1 {
			m.Changes = append(m.Changes, "split into several: a long text, more than 10 files, or files with a card")
		}
		for _, how := range m.Changes {
			p.Report.Change(Messages, m.Where, how)
		}
		for _, part := range parts {
			c.Length++
			part.Position, part.Changes = c.Length, nil
			c.LastAt = m.At
			c.Plain = c.Plain && len(part.Files) == 0 && !part.Pinned && part.Quote+part.Root == 0
			p.digestMessage(*part)
			c.Counts.Add(part.Counts(), 1)
			p.prepared.Set(KeyOf(c.ID).Number(c.Length), part)
		}
	}
}

// reads reports whether a user is a member who can read the message with a time and a Seq.
func (p *planner) reads(user string, at time.Time, seq int64) bool {
	m, ok := p.members[user]
	return ok && !at.Before(m.HistoryFrom) && !m.Gaps.Has(seq)
}

func (p *planner) targetKey(id string) Key { return KeyOf(p.plan.ID).Text(id) }

// link resolves the references of the next message.
func (p *planner) link(m *Message) {
	for _, id := range []*string{&m.ReplyTo, &m.Thread} {
		if *id == "0" && p.targets.Get(p.targetKey(*id)) == nil { // many tables write "none" so
			*id = ""
		}
	}
	if m.ReplyTo != "" {
		if quoted := p.targets.Get(p.targetKey(m.ReplyTo)); quoted != nil && quoted.ID == m.ReplyTo {
			m.Quote = quoted.Position
		} else {
			m.ReplyTo, m.Changes = "", append(m.Changes, "quote dropped: the quoted message is missing")
		}
	}
	p.checkID(m)
	self := target{ID: m.ID, Position: p.plan.Length + 1, At: m.At, Seq: m.Seq}
	if m.Thread != "" && m.Thread != m.ID {
		p.joinThread(m, &self)
	}
	if m.Root == 0 {
		m.Thread, m.ThreadOnly = "", false
	} else if p.plan.Kind == Room || len(p.members) > GroupMax {
		m.Changes = append(m.Changes, "reply in a thread becomes a quote: a room has no threads")
	}
	if m.ID != "" {
		p.targets.Set(p.targetKey(m.ID), &self)
	}
}

// checkID reports a message whose ID already refers to an earlier one.
func (p *planner) checkID(m *Message) {
	if m.ID == "" {
		return
	}
	switch earlier := p.targets.Get(p.targetKey(m.ID)); {
	case earlier == nil:
	case earlier.Replaces == m.ID:
		m.Changes = append(m.Changes, "root dated after some of its replies: only the later ones are in its thread")
	default:
		m.Changes = append(m.Changes, "duplicate ID: both messages are stored, and later replies refer to this one")
	}
}

func (p *planner) joinThread(m *Message, self *target) {
	thread := m.Thread
	root := p.targets.Get(p.targetKey(thread))
	if root != nil && root.Thread != "" { // threads are one level deep
		thread = root.Thread
		root = p.targets.Get(p.targetKey(thread))
	}
	switch {
	case root == nil:
		m.ID = cmp.Or(m.ID, thread)
		self.ID, self.Replaces = m.ID, thread
		root, m.Changes = self, append(m.Changes, "reply starts a thread of its own, unless it is stored in one: its root is missing or later")
	case root.Replies == parley.ThreadRepliesMax:
		root, m.Changes = self, append(m.Changes, "starts a new thread after 10,000 replies")
	case !m.Notice && p.reads(m.From, m.At, m.Seq) && !p.reads(m.From, root.At, root.Seq):
		m.Changes = append(m.Changes, "moved out of a thread whose root is hidden from the author")
	default:
		root.Replies++
		m.Thread, m.Root, self.Thread = root.ID, root.Position, thread
	}
	p.targets.Set(p.targetKey(thread), root)
}

var shortCode = regexp.MustCompile(`^[A-Za-z0-9_+:-]{1,40}$`)

func (p *planner) fitReactions(m *Message) {
	if m.Unlisted == 0 && m.Reactions == nil {
		return
	}
	p.Report.Skip(Counts{Reactions: m.Unlisted}, m.Where, "counted, but not listed in the export")
	var kept []Reaction
	seen := map[string]bool{}
	skip := func(why string) { p.Report.Skip(Counts{Reactions: 1}, m.Where, why) }
	for _, r := range slices.Backward(m.Reactions) {
		switch u := p.User(r.User); {
		case u == nil || !p.reads(u.Subject, m.At, m.Seq):
			skip("from a user who is no longer a member, or cannot read the message")
		case !shortCode.MatchString(r.Emoji) && uniseg.GraphemeClusterCount(r.Emoji) != 1:
			skip("neither an emoji nor a short code of up to 40 ASCII characters")
		case seen[r.User]:
			skip("a user has only one reaction on a message")
		default:
			seen[r.User], kept = true, append(kept, Reaction{u.Subject, r.Emoji})
		}
	}
	slices.Reverse(kept)
	m.Reactions, m.SomeReactions, m.Unlisted = kept, m.Unlisted > 0, 0
}

func (p *planner) fitContent(m *Message) {
	if !m.EditedAt.IsZero() && (m.EditedAt.Before(m.At) || m.EditedAt.Unix() <= 0 || time.Until(m.EditedAt) > clockSkewMax) {
		m.EditedAt, m.Changes = time.Time{}, append(m.Changes, "time of the edit dropped: before the message or 1970, or in the future")
	}
	m.Metadata = p.fitObject(Messages, m.Where, "metadata", m.Metadata, parley.MetadataMax)
	m.Card = p.fitObject(Messages, m.Where, "card", m.Card, parley.CardMax)
	var mentions []string
	for _, id := range m.Mentions {
		if u := p.User(id); u == nil || len(mentions) == parley.MentionsMax {
			m.Changes = append(m.Changes, "mention dropped: an unknown user, or more than 50")
		} else if !slices.Contains(mentions, u.Subject) {
			mentions = append(mentions, u.Subject)
		}
	}
	m.Mentions = mentions
	if m.Pinned && p.plan.Counts[Pins] == parley.PinsMax {
		m.Pinned = false
		p.Report.Skip(Counts{Pins: 1}, m.Where, "a conversation has at most 50 pins")
	}
	if m.Markdown && m.Text != "" && len(m.Files) > 0 {
		m.Changes = append(m.Changes, "a caption is not shown as Markdown")
	}
	for i := range m.Files {
		f := &m.Files[i]
		location := f.Path
		if u, err := url.Parse(f.URL); err == nil && u.Host != "" {
			location = u.Path
			if len(p.FileHosts) < fileHostsMax && !slices.Contains(p.FileHosts, u.Host) {
				p.FileHosts = append(p.FileHosts, u.Host)
			}
		}
		if _, name := path.Split(location); f.Name == "" && utf8.ValidString(name) {
			f.Name = name
		}
		f.Name = p.fitText(Files, m.Where, "name", cmp.Or(f.Name, "file"), titleMax)
	}
}

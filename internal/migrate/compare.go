package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/base/digest"
	"github.com/parleychat/parley/internal/migrate/export"
	"github.com/parleychat/parley/internal/migrate/importer"
)

const pageSize = 100

// history is what a conversation has from before this run.
type history struct {
	hasMessages bool             // other than system messages
	matched     uint64           // the last position that is stored
	certain     uint64           // the last one whose message is not deleted
	hasAbsent   bool             // it has imported messages that the export lacks
	deletedLast int              // how many of the last imported messages are deleted
	newest      time.Time        // of the imported messages
	next        time.Time        // of the first message to store, or zero
	joined      map[string]int64 // the sequence at which a user was last added
	memberships map[string][]span

	records      export.Table[admin.ImportRecord] // stored messages that are not deleted, by sequence
	deleted      export.Table[admin.ImportRecord] // the others
	hasDeleted   bool
	unmatched    export.Table[admin.ImportRecord] // stored messages that the plan lacks, by time and sequence
	hasMarked    bool                             // the export marks one of them as deleted, hidden or truncated
	hasTombstone bool                             // it does so by naming that message
	hasAmended   bool                             // one of the records is edited or pinned, or has reactions
	ambiguous    export.Table[bool]               // authors and times for which an unmatched message may be the right match
}

// covers reports whether a message is stored, or would belong before one that is.
func (h *history) covers(m *export.Message) bool {
	return m.Position <= h.matched || (m.Seq == 0 && m.At.Before(h.newest))
}

// compare matches the plan's messages with those of the server.
func (c *conversation) compare(ctx context.Context, found *admin.Inspected) (*history, error) {
	h := &history{
		joined: map[string]int64{}, memberships: map[string][]span{},
		records: export.NewTable[admin.ImportRecord](c.export), unmatched: export.NewTable[admin.ImportRecord](c.export),
		ambiguous: export.NewTable[bool](c.export), deleted: export.NewTable[admin.ImportRecord](c.export),
	}
	if !c.isNew(found) {
		if err := c.match(ctx, h); err != nil {
			return nil, err
		}
		needsEvents := c.Kind == export.Group && (c.Plan.HidesHistory() || len(c.unknownAuthors()) > 0)
		if needsEvents || !h.hasMessages {
			if err := c.readEvents(ctx, h); err != nil {
				return nil, err
			}
		}
	}
	if err := c.checkErasedAuthors(ctx); affectsOne(err) {
		return nil, cmp.Or(c.removeUnlisted(ctx), err)
	} else if err != nil {
		return nil, err
	}
	if err := c.checkAuthors(h); err != nil { // a message with its time and content shows that it is the right conversation
		return nil, cmp.Or(c.removeUnlisted(ctx), err)
	}
	if err := c.checkIdentity(h, found.Title); err != nil {
		return nil, err
	}
	c.Late = slices.DeleteFunc(slices.Clone(c.Plan.Members), func(m export.Member) bool { return m.HistoryFrom.IsZero() })
	slices.SortStableFunc(c.Late, func(a, b export.Member) int { return a.HistoryFrom.Compare(b.HistoryFrom) })
	if len(c.Late) > 0 {
		c.compareLimits(h)
		c.reportExposed(h)
		if err := c.reportExposedDirect(ctx); err != nil {
			return nil, err
		}
	}
	return h, cmp.Or(c.matcher.Err(), context.Cause(ctx))
}

// checkIdentity refuses a conversation that seems to share only its external ID with the plan.
func (c *conversation) checkIdentity(h *history, title string) error {
	p := c.Plan
	if !h.hasMessages || h.matched > 0 || h.hasTombstone {
		return nil
	}
	isNewcomer := func(m export.Member) bool { return c.Roles[m.User] == "" }
	isKnown := func(m export.Member) bool { return !isNewcomer(m) || c.Authors[m.User] }
	otherMembers := len(c.Roles) != len(p.Members) || slices.ContainsFunc(p.Members, isNewcomer)
	emptied := h.hasMarked || (h.deletedLast > 0 && h.newest.IsZero() && (p.HasTombstones || !p.Truncated.IsZero()))
	const advice = " and other messages; pass an export with the whole history, or change the ID"
	switch {
	case otherMembers && (!emptied || !slices.ContainsFunc(p.Members, isKnown)):
		return conversationError("a conversation with this external ID has other members" + advice)
	case p.Titled && p.Title != title:
		return conversationError("a conversation with this external ID has another title" + advice)
	}
	return nil
}

// checkAuthors refuses to store a message again under another author.
func (c *conversation) checkAuthors(h *history) error {
	if !h.hasAbsent {
		return nil
	}
	for m := range c.export.Messages(c.Plan) {
		if m.At.After(h.newest) || c.matcher.Seq(m.Position) != 0 {
			continue
		}
		for r := range h.unmatched.All(export.Key{}.Time(m.At)) {
			if r.From != "" && (len(m.Files) > 0 || slices.Equal(currentDigest(r), digestOf(m)) || hasFirstDigest(m, currentDigest(r))) {
				return conversationError(fmt.Sprintf("an earlier run has stored a message of %q as one of %q; "+
					"restore the user map, with a row for that user's ID, or delete the conversation in Parley", m.From, r.From))
			}
		}
	}
	return nil
}

func digestOf(m *export.Message) []byte {
	return digest.Of(cmp.Or(m.Kind, "text"), append([]byte(m.Text), m.Data...), nil, string(m.Metadata))
}

func currentDigest(r *admin.ImportRecord) []byte {
	if r.Digest == nil {
		return r.EditedDigest
	}
	return r.Digest
}

func isAmended(r *admin.ImportRecord) bool {
	return r.EditedDigest != nil || r.HasReactions || r.Pinned
}

// hasFirstDigest reports whether a digest is that of the message as 0.6.0 mapped it.
func hasFirstDigest(m *export.Message, sum []byte) bool {
	return m.Remapped && slices.Equal(sum, digestOf(&export.Message{Text: m.FirstText, Metadata: m.Metadata}))
}

func (c *conversation) match(ctx context.Context, h *history) error {
	for page, err := range c.api.ListImportsPages(ctx, c.ID, admin.ListImportsQuery{}) {
		if err != nil {
			return err
		}
		c.After = page.To
		for _, r := range page.Messages {
			h.hasAmended = h.hasAmended || isAmended(&r)
			h.hasMessages, c.Authors[r.From] = true, true
			if r.Deleted && r.From == "" { // an erased author's matches nothing
				continue
			}
			c.addStored(&r)
			if r.Deleted {
				h.deletedLast++
				h.hasDeleted = true
				h.deleted.Set(export.Key{}.Number(uint64(r.Seq)), &r)
				continue
			}
			h.deletedLast = 0
			h.records.Set(export.Key{}.Number(uint64(r.Seq)), &r)
			if r.At.After(h.newest) {
				h.newest = r.At
			}
		}
	}
	if !h.hasMessages {
		return nil
	}
	c.addExported()
	c.matcher.Match(func(seq uint64) {
		if r := h.records.Get(export.Key{}.Number(seq)); r != nil {
			h.unmatched.Set(export.Key{}.Time(r.At).Number(seq), r)
			marked := c.isMarked(r)
			h.hasMarked, h.hasAbsent = h.hasMarked || marked, h.hasAbsent || !marked
			h.hasTombstone = h.hasTombstone || c.hasTombstone(r)
		}
	})
	if h.hasDeleted && (h.hasMarked || h.hasAbsent) {
		if err := c.matchAgain(h); err != nil {
			return err
		}
	}
	for position := c.Plan.Length; position > 0 && h.certain == 0; position-- {
		if c.matcher.Seq(position) != 0 {
			h.matched = max(h.matched, position)
			if _, deleted := c.matcher.Differs(position); !deleted {
				h.certain = position
			}
		}
	}
	if h.certain == h.matched {
		return nil
	}
	return c.checkDeleted(ctx, h)
}

func (c *conversation) addStored(r *admin.ImportRecord) {
	c.matcher.AddStored(importer.Record{Seq: uint64(r.Seq), From: r.From, At: r.At, Digest: currentDigest(r), Deleted: r.Deleted})
}

func (c *conversation) addExported() {
	for m := range c.export.Messages(c.Plan) {
		c.matcher.AddExported(m.Position, m.From, m.At, digestOf(m))
	}
}

// matchAgain omits the stored messages that the plan lacks, because a deleted message matches only next to a matched one.
func (c *conversation) matchAgain(h *history) error {
	next, err := c.export.NewMatcher()
	if err != nil {
		return err
	}
	first := c.matcher
	c.matcher = next
	for r := range h.records.All(nil) {
		if h.unmatched.Get(export.Key{}.Time(r.At).Number(uint64(r.Seq))) == nil {
			c.addStored(r)
		}
	}
	for r := range h.deleted.All(nil) {
		c.addStored(r)
	}
	c.addExported()
	c.matcher.Match(func(uint64) {})
	return errors.Join(first.Err(), first.Close())
}

// checkDeleted undoes the last matches where a message was written after its match was stored, or where tombstones
// account for the deleted messages. A deleted message matches by author alone.
func (c *conversation) checkDeleted(ctx context.Context, h *history) error {
	h.matched = h.certain
	explained := c.tombstonesEnd(h)
	for m := range c.export.Messages(c.Plan) {
		seq := int64(c.matcher.Seq(m.Position))
		if m.Position <= h.certain || seq == 0 {
			continue
		}
		switch stored, err := c.storedMessage(ctx, seq); {
		case err != nil:
			return err
		case !stored.At.IsZero() && m.At.After(stored.At), m.At.After(explained):
			c.matcher.Unmatch(m.Position)
		default:
			h.matched = m.Position
		}
	}
	return nil
}

// storedMessage returns the zero value for a message that has expired.
func (c *conversation) storedMessage(ctx context.Context, seq int64) (stored admin.Message, err error) {
	if seq < c.page.From || seq > c.page.To {
		c.page, err = c.api.InspectMessages(ctx, c.ID, admin.InspectMessagesQuery{After: new(seq - 1), Limit: pageSize})
	}
	if i := slices.IndexFunc(c.page.Messages, func(m admin.Message) bool { return m.Seq == seq }); i >= 0 {
		stored = c.page.Messages[i]
	}
	return stored, err
}

func (c *conversation) place(seq int64) string {
	return fmt.Sprintf("conversation %s, message %d", c.ID, seq)
}

// readEvents learns from the system messages who has been a member.
func (c *conversation) readEvents(ctx context.Context, h *history) error {
	for page, err := range c.api.InspectMessagesPages(ctx, c.ID, admin.InspectMessagesQuery{After: new(int64(0)), Limit: pageSize}) {
		if err != nil {
			return err
		}
		for _, m := range page.Messages {
			if m.Event == nil {
				h.hasMessages = true
				continue
			}
			h.trackMemberships(&m)
			for _, user := range m.Event.Users {
				c.Authors[user] = true
				if m.Event.Type == "added" {
					h.joined[user] = m.Seq
				}
			}
		}
	}
	return nil
}

// compareLimits sets h.next, and reports the members whose history starts later than the export says.
func (c *conversation) compareLimits(h *history) {
	unreported := slices.Clone(c.Late)
	for m := range c.export.Messages(c.Plan) {
		if !h.covers(m) {
			h.next = m.At
			return
		}
		seq := int64(c.matcher.Seq(m.Position))
		unreported = slices.DeleteFunc(unreported, func(late export.Member) bool {
			if seq == 0 || m.At.Before(late.HistoryFrom) || c.reads(h, late.User, seq) {
				return false
			}
			c.changeMember(late.User, "has limited history, so does not get the messages of an earlier run")
			return true
		})
	}
}

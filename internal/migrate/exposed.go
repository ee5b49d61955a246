package migrate

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// span has the sequences of the system messages that start and end a membership.
type span struct{ from, to int64 }

// trackMemberships applies a system message.
func (h *history) trackMemberships(m *admin.Message) {
	users := m.Event.Users
	if len(users) == 0 {
		users = []string{m.From}
	}
	for _, user := range users {
		switch spans := h.memberships[user]; m.Event.Type {
		case "created", "added", "joined":
			h.memberships[user] = append(spans, span{m.Seq, math.MaxInt64})
		case "removed", "left":
			for i := range spans {
				spans[i].to = min(spans[i].to, m.Seq)
			}
		}
	}
}

// reads reports whether a user can read a stored message of a group. The server does not report with whom it has shared a closed history.
func (c *conversation) reads(h *history, user string, seq int64) bool {
	if c.Roles[user] != "" && (c.Policy.OpenHistory || h.joined[user] < seq) {
		return true
	}
	return slices.ContainsFunc(h.memberships[user], func(s span) bool { return s.from < seq && seq < s.to })
}

// reportExposed lists the members who can read stored messages that the export hides from them. No request revokes that.
func (c *conversation) reportExposed(h *history) {
	last := map[string]int64{}
	for r := range h.records.All(nil) {
		for _, m := range c.Late {
			if r.At.Before(m.HistoryFrom) && c.reads(h, m.User, r.Seq) && !c.isMarked(r) {
				last[m.User] = r.Seq
			}
		}
	}
	c.listExposed(c.ID, last)
}

// reportExposedDirect is reportExposed for the direct conversation that an earlier run has stored, before a limit made the plan a group.
func (c *conversation) reportExposedDirect(ctx context.Context) error {
	if len(c.Plan.Members) != 2 {
		return nil
	}
	direct, err := c.findDirect(ctx)
	if err != nil || direct.ID == "" {
		return err
	}
	stored, last := export.NewTable[bool](c.export), map[string]int64{}
	for page, err := range c.api.ListImportsPages(ctx, direct.ID, admin.ListImportsQuery{}) {
		if err != nil {
			return err
		}
		for _, r := range page.Messages {
			stored.Set(export.KeyOf(r.From).Time(r.At), new(true))
			for _, m := range c.Late {
				if !r.Deleted && r.At.Before(m.HistoryFrom) {
					last[m.User] = r.Seq
				}
			}
		}
	}
	for m := range c.export.Messages(c.Plan) {
		if stored.Get(export.KeyOf(m.From).Time(m.At)) != nil { // otherwise it is another conversation of the pair
			c.listExposed(direct.ID, last)
			break
		}
	}
	return nil
}

// listExposed reports the last hidden message that each user can read.
func (c *conversation) listExposed(id string, last map[string]int64) {
	for user, seq := range last {
		where := fmt.Sprintf("%s: %q reads conversation %s up to message %d", c.Plan.Where, user, id, seq)
		c.change(export.Members, where, "keeps messages of an earlier run, which the source has since hidden from them")
		c.exposed.Do(func() {
			c.report.Warn(`Some members can still read messages that the source has since hidden from them; see "Changed members", ` +
				"or --report for all. To hide them, delete each listed conversation in Parley, which loses what the export lacks, and run again.")
		})
	}
}

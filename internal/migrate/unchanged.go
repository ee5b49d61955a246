package migrate

import (
	"cmp"
	"context"
	"maps"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

const storedWithoutFile = "an earlier run stored the message without it"

// skipFiles lists files of a message as missing. Unlike other entries of the report, it lets the next run skip the conversation.
func (c *conversation) skipFiles(m *export.Message, files int, why string) {
	if files == 0 {
		return
	}
	noted := c.Noted
	c.skip(export.Counts{export.Files: files}, m.Where, why)
	if len(c.Lacking) == lackingMax {
		return
	}
	c.Noted, c.Lacking = noted, append(c.Lacking, lack{m.Position, files})
}

// skipUnchanged accounts for a conversation as a comparison would, if neither its plan nor the server's copy has changed since they agreed.
func (c *conversation) skipUnchanged() bool {
	state := c.listing.stateFor(c.Plan)
	if state == nil {
		return false
	}
	known := c.progress.find(c.Plan.Digest, *state)
	if known == nil {
		return false
	}
	if len(known.Lacking) > 0 {
		files := map[uint64]int{}
		for _, l := range known.Lacking {
			files[l.Position] += l.Files
		}
		for m := range c.export.Messages(c.Plan) {
			c.skipFiles(m, files[m.Position], storedWithoutFile)
		}
	}
	c.report.Exists(c.Left[export.Messages])
	c.done(c.Left)
	return true
}

// remember records a finished conversation for the next run. A list does not show a room's followers or anyone's bans,
// so conversations with those are always compared.
func (c *conversation) remember(ctx context.Context) error {
	if !c.progress.writable() || c.Noted || c.Kind == export.Room || len(c.Plan.Banned) > 0 {
		return nil
	}
	found, err := c.api.InspectConversation(ctx, c.ID)
	agrees := err == nil && c.agrees(&found)
	if agrees && found.Last > c.After { // another run may have written
		var later admin.ImportRecords
		later, err = c.api.ListImports(ctx, c.ID, admin.ListImportsQuery{After: c.After})
		agrees = err == nil && len(later.Messages) == 0 && later.To >= found.Last
	}
	if agrees {
		c.progress.add(c.Plan.Digest, stateOf(&found), c.Lacking)
	}
	if refused(err) { // it was deleted just now
		return nil
	}
	return err
}

// agrees reports whether the members and the settings are still those that this run has set, and no restore has gone back.
func (c *conversation) agrees(found *admin.Inspected) bool {
	if found.Version < c.Version || found.Last < c.After {
		return false
	}
	roles := map[string]string{}
	for _, m := range found.Members {
		roles[m.User] = m.Role
	}
	_, differs := c.description(found)
	frozen := found.Controls != nil && found.Controls.Frozen
	policy := *cmp.Or(found.Policy, &admin.Policy{})
	return !differs && maps.Equal(roles, c.Roles) && frozen == c.Frozen && policy == c.Policy && !found.Encrypted
}

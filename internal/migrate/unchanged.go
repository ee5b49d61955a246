package migrate

import (
	"cmp"
	"context"
	"maps"
	"slices"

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
func (c *conversation) skipUnchanged(ctx context.Context) (bool, error) {
	listed := c.listing.find(c.Plan)
	if listed == nil {
		return false, nil
	}
	state := listed.State
	if needsRoster(c.Plan, listed.Kind) {
		r, err := c.readRoster(ctx, listed.ID)
		if refused(err) { // it was deleted just now
			return false, nil
		} else if err != nil {
			return false, err
		}
		state = slices.Concat(state, r.digest)
	}
	known := c.progress.find(c.Plan.Digest, state)
	if known == nil {
		return false, nil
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
	return true, nil
}

// remember records a finished conversation for the next run.
func (c *conversation) remember(ctx context.Context) error {
	if !c.progress.writable() || c.Noted {
		return nil
	}
	found, err := c.api.InspectConversation(ctx, c.ID)
	state, agrees := stateOf(&found), err == nil
	if agrees && needsRoster(c.Plan, c.Kind) {
		var r *roster
		r, err = c.readRoster(ctx, c.ID)
		agrees = err == nil && r.hasBans(c.Plan)
		if agrees {
			state, found.Members = slices.Concat(state, r.digest), nil
			for user, m := range r.members {
				found.Members = append(found.Members, admin.Member{User: user, Role: m.Role})
			}
		}
	}
	agrees = agrees && c.agrees(&found)
	if agrees && found.Last > c.After { // another run may have written
		var later admin.ImportRecords
		later, err = c.api.ListImports(ctx, c.ID, admin.ListImportsQuery{After: c.After})
		agrees = err == nil && len(later.Messages) == 0 && later.To >= found.Last
	}
	if agrees {
		c.progress.add(c.Plan.Digest, state, c.Lacking)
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
	controls := cmp.Or(found.Controls, &admin.Controls{})
	policy := *cmp.Or(found.Policy, &admin.Policy{})
	return !differs && maps.Equal(roles, c.Roles) && controls.Frozen == c.Frozen && controls.Public == c.Public &&
		policy == c.Policy && !found.Encrypted
}

package migrate

import (
	"bytes"
	"context"
	"fmt"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// orphan is an imported message in a direct conversation of a subject whose row in the map matches no user of the export.
// The row may have matched in an earlier run, by an address that the export no longer has.
type orphan struct {
	Subject, From string
	Digest        []byte
}

func (l *loader) findOrphans(ctx context.Context) error {
	l.orphans = export.NewTable[orphan](l.export)
	for _, subject := range l.export.Unused {
		query := admin.ListAllConversationsQuery{Kind: export.Direct, Member: []string{subject}}
		for page, err := range l.api.ListAllConversationsPages(ctx, query) {
			if err != nil && !refused(err) { // a subject need not exist
				return err
			}
			for _, found := range page.Conversations {
				if err := l.addOrphans(ctx, subject, found.ID); err != nil && !refused(err) {
					return err
				}
			}
		}
	}
	return nil
}

func (l *loader) addOrphans(ctx context.Context, subject, conversation string) error {
	for page, err := range l.api.ListImportsPages(ctx, conversation, admin.ListImportsQuery{}) {
		if err != nil {
			return err
		}
		for _, r := range page.Messages {
			l.orphans.Set(export.Key{}.Time(r.At).Text(conversation).Number(uint64(r.Seq)), &orphan{subject, r.From, currentDigest(&r)})
		}
	}
	return nil
}

// checkRenamed refuses to store a direct conversation again because one of its members has lost their subject.
func (c *conversation) checkRenamed(ctx context.Context) error {
	if c.Plan.Unmapped == "" || len(c.export.Unused) == 0 {
		return nil
	}
	for m := range c.export.Messages(c.Plan) {
		for o := range c.orphans.All(export.Key{}.Time(m.At)) {
			sameContent := len(m.Files) > 0 || bytes.Equal(o.Digest, digestOf(m)) || hasFirstDigest(m, o.Digest)
			if !sameContent || (o.From != m.From && o.From != o.Subject) {
				continue
			}
			if direct, err := c.findDirect(ctx); err != nil || direct.Last > 0 { // 0.6.0 has made the copy
				return err
			}
			return conversationError(fmt.Sprintf("an earlier run has stored these messages in a direct conversation of %q; "+
				"add a row for the ID %.60q to the user map", o.Subject, c.Plan.Unmapped))
		}
	}
	return nil
}

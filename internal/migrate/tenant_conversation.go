package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// conversationExport writes one conversation. Its memory grows with the members, the files, and one bit for each message.
type conversationExport struct {
	*exporter
	checkpoint

	source    admin.Inspected
	members   map[string]*export.Member
	accounts  map[string]bool
	files     map[string]bool               // the names in its directory
	reactions export.Table[export.Reaction] // of a channel, by sequence and user
	written   bitSet                        // the sequences of the messages so far
	newRoots  map[int64]int64               // the first reply of each root that is left out
}

// exportConversation replaces a conversation's files, and saves its checkpoint unless there is nothing to export.
func (x *exporter) exportConversation(ctx context.Context, id string) error {
	if err := os.RemoveAll(x.out.path(checkpointName(id))); err != nil {
		return err
	}
	c := &conversationExport{
		exporter: x, checkpoint: checkpoint{ID: id, LeftOut: map[string]int64{}}, members: map[string]*export.Member{},
		accounts: map[string]bool{}, files: map[string]bool{}, reactions: export.NewTable[export.Reaction](x.scratch),
		newRoots: map[int64]int64{},
	}
	err := x.out.writeLines(messagesName(id), func(out *json.Encoder) error { return c.read(ctx, out) })
	if err == nil {
		err = c.copyOwnPicture(ctx)
	}
	if failure(err).Code == "not_member" { // it was deleted meanwhile
		return nil
	} else if err != nil {
		return fmt.Errorf("conversation %s: %w", id, err)
	}
	if c.source.Kind == export.Direct && len(c.members) < 2 && c.Counts[export.Messages] == 0 { // it holds only a block
		return nil
	}
	c.finishLine()
	file, err := os.Stat(x.out.path(c.Line.Messages))
	if err := errors.Join(err, x.out.keepOnly(c.filesDir(), func(name string) bool { return c.files[name] })); err != nil {
		return err
	}
	c.Size, c.Accounts = file.Size(), slices.Collect(maps.Keys(c.accounts))
	return x.save(&c.checkpoint)
}

func (c *conversationExport) filesDir() string { return nameIn("files", c.ID) }

func (c *conversationExport) leaveOut(n int64, what string) {
	if n > 0 {
		c.LeftOut[what] += n
	}
}

func (c *conversationExport) read(ctx context.Context, out *json.Encoder) error {
	for page, err := range c.api.ExportConversationPages(ctx, c.ID, admin.ExportConversationQuery{}) {
		if err != nil {
			return err
		}
		if page.Conversation != nil {
			c.begin(page.Conversation, cmp.Or(page.Bans, &admin.Bans{}))
		}
		for i := range page.Members {
			c.addMember(&page.Members[i])
		}
		for i := range page.Messages {
			m, err := c.message(ctx, &page.Messages[i])
			if err != nil {
				return err
			}
			c.Counts.Add(m.Counts(), 1)
			if err := out.Encode(m); err != nil {
				return err
			}
		}
		for _, account := range page.Accounts {
			c.accounts[account] = true
		}
		for what, n := range page.LeftOut {
			c.leaveOut(n, what)
		}
	}
	return nil
}

func (c *conversationExport) begin(from *admin.Inspected, bans *admin.Bans) {
	c.source, c.Version, c.Changed = *from, from.Version, from.Changed
	policy, controls := cmp.Or(from.Policy, &admin.Policy{}), cmp.Or(from.Controls, &admin.Controls{})
	settings := settingsOf(from)
	c.Line = export.Conversation{
		ID: cmp.Or(from.ExternalID, from.ID), Kind: from.Kind, Title: from.Title, Description: from.Description, Picture: from.Picture,
		Metadata: jsonOf(from.Metadata), Public: controls.Public, Frozen: controls.Frozen, AdminsSend: policy.AdminsSend,
		Members: []export.Member{}, Messages: messagesName(c.ID), Settings: &settings,
	}
	if from.Kind == "channel" {
		c.Line.Kind, c.Line.AdminsSend = export.Room, settings.Permissions["send"] != "member"
	}
	for _, user := range bans.Users {
		c.Line.Members = append(c.Line.Members, export.Member{User: user, Banned: true, BannedUntil: bans.Until[user]})
	}
	if from.Kind != export.Direct && !from.BackendOwned {
		c.leaveOut(1, "users' ownership of a group or channel: after a load the backend owns it, and calls need the permission call")
	}
	if !controls.JoinedBefore.IsZero() {
		c.leaveOut(1, "the times at which followers joined: after a load, joined_before stops all of them from writing")
	}
}

func (c *conversationExport) addMember(from *admin.ExportedMember) {
	m := &export.Member{User: from.User, Role: from.Role, Archived: from.Archived, Pinned: from.Pinned}
	m.MemberState = export.MemberState{
		ReadTo: &from.Read, Gaps: rangesOf(from.Gaps), Hidden: rangesOf(from.Hidden),
		ReadConcealed: from.ReadConcealed, MarkedUnread: from.MarkedUnread, SilencedUntil: from.SilencedUntil,
	}
	m.Muted = !from.MutedUntil.Before(forever)
	if !m.Muted {
		m.MutedUntil = from.MutedUntil
	}
	for _, r := range from.Reactions {
		c.reactions.Set(export.Key{}.Number(uint64(r.Seq)).Text(from.User), &export.Reaction{User: from.User, Emoji: r.Emoji})
	}
	c.members[m.User] = m
}

func rangesOf(list []admin.SeqRange) (out export.Ranges) {
	for _, r := range list {
		out = append(out, export.Range(r))
	}
	return out
}

func (c *conversationExport) askFor(ctx context.Context) func(string) (admin.Ticket, error) {
	return func(media string) (admin.Ticket, error) { return c.api.DownloadAnyMedia(ctx, c.ID, media) }
}

func (c *conversationExport) copyOwnPicture(ctx context.Context) (err error) {
	media, uploaded := strings.CutPrefix(c.Line.Picture, uploadedPicture+c.ID+"/")
	if !uploaded {
		return nil
	}
	c.Line.Picture = ""
	c.Line.PictureFile, err = c.copyPicture(ctx, c.filesDir(), media, c.askFor(ctx))
	if c.Line.PictureFile == nil {
		c.leaveOut(1, missingPicture)
		return err
	}
	c.files[path.Base(c.Line.PictureFile.Path)] = true
	return nil
}

// finishLine adds the members, whom the messages have completed.
func (c *conversationExport) finishLine() {
	line := &c.Line
	line.MessageCount = c.Counts[export.Messages]
	lacksPeer := line.Kind == export.Direct && len(c.members) < 2
	if lacksPeer {
		line.Kind, line.Title, line.Frozen = export.Group, placeholder.Name, true
		c.leaveOut(1, "the peer of a direct conversation, who was erased: it becomes a frozen group")
	}
	for _, banned := range line.Members { // a ban precedes the removal
		delete(c.members, banned.User)
	}
	for _, user := range slices.Sorted(maps.Keys(c.members)) {
		m := c.members[user]
		if n := len(m.Gaps); n > 0 && m.Gaps[n-1].To == 0 { // they block the peer
			block := &m.Gaps[n-1]
			m.ReadTo = new(min(*m.ReadTo, block.From-1))
			if lacksPeer { // in a group, they would be no member
				block.To = max(c.source.Last, block.From)
				m.ReadTo = &block.To
			}
		}
		m.ReadConcealed = m.ReadConcealed && !lacksPeer
		line.Members = append(line.Members, *m)
	}
	c.Counts[export.Conversations], c.Counts[export.Members] = 1, len(line.Members)
}

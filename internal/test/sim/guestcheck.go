package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/verify"
)

// check finds everything that was acknowledged to the guests in the model.
func (g *guests) check(m *verify.Model) error {
	for _, id := range g.ids {
		conv := m.Conversations[id]
		if conv == nil {
			return fmt.Errorf("conversation %v was acknowledged and is gone", id)
		}
		if want, ok := g.metadata[id]; ok && conv.Metadata != want {
			return fmt.Errorf("%v: metadata is %q, but %q was acknowledged", id, conv.Metadata, want)
		}
		for _, u := range g.users {
			_, reads := marksOf(conv, u.User)
			if want, ok := g.bans[membership{id, u.User}]; ok && (conv.Banned[u.User] != want || (want && reads)) {
				return fmt.Errorf("%v: user %v has banned=%v and reads=%v, but banned=%v was acknowledged",
					id, u.User, conv.Banned[u.User], reads, want)
			}
		}
	}
	for _, sent := range g.messages {
		if all := m.Conversations[sent.conversation].Messages; int(sent.seq) > len(all) || all[sent.seq-1].From != sent.user {
			return fmt.Errorf("%v: message %d of user %v was acknowledged and is gone", sent.conversation, sent.seq, sent.user)
		}
	}
	if x := g.erasure; x != nil && x.begun && !m.Retired[x.user.User] && slices.Contains(slices.Collect(maps.Values(m.Users)), x.user.User) {
		return fmt.Errorf("user %v is being erased, but is not locked out", x.user.User)
	}
	for i := range g.erased {
		if err := g.erased[i].check(m); err != nil {
			return err
		}
	}
	return errors.Join(g.checkHolds(m), g.groups.check(m))
}

// compare checks that the node shows the guests' conversations as the model has them.
func (g *guests) compare(ctx context.Context, s *chat.Service, m *verify.Model) error {
	if err := g.check(m); err != nil {
		return err
	}
	for _, id := range g.ids {
		conv := m.Conversations[id]
		c, err := s.Inspect(ctx, parley.DefaultTenant, id)
		if err != nil {
			return fmt.Errorf("inspect %v: %w", id, err)
		}
		bans, err := chat.Admin{Service: s}.Bans(ctx, id)
		if err != nil {
			return fmt.Errorf("bans of %v: %w", id, err)
		}
		got := fmt.Sprint(c.Last, c.Policy, c.Timer, len(bans), []string{c.Title, c.Description, c.Metadata, c.ExternalID})
		want := fmt.Sprint(len(conv.Messages), conv.Policy, time.Duration(conv.Timer)*time.Second, len(conv.Banned),
			[]string{conv.Title, conv.Description, conv.Metadata, conv.ExternalID})
		if got != want {
			return fmt.Errorf("%v: the node has %s, the model %s", id, got, want)
		}
		for _, who := range c.Members {
			if place := conv.Members[who.User]; place == nil || (place.Role != who.Role && !id.IsDirect()) {
				return fmt.Errorf("%v: the node has %v as %v, the model has %+v", id, who.User, who.Role, place)
			}
		}
	}
	return g.groups.compare(ctx, s, m)
}

// compareCheckpointed takes a checkpoint on a copy of the disk. What verify then reads from
// the server's rows must be what its model made of the log, including flags that no API shows.
func (s *simulation) compareCheckpointed() error {
	copied := newMount(s.disk.Clone(), s.catalogue.CrashClone(vfs.CrashCloneCfg{}))
	e, err := engine.Open(copied, dir, &chat.Machine{}, s.byHand().Engine)
	if err != nil {
		return fmt.Errorf("open a copy: %w", err)
	}
	if err := errors.Join(e.Checkpoint(context.Background()), e.Close()); err != nil {
		return fmt.Errorf("checkpoint a copy: %w", err)
	}
	report, err := inspect(copied)
	if err != nil {
		return fmt.Errorf("after a checkpoint: %w", err)
	}
	if !maps.Equal(s.model.Retired, report.Model.Retired) {
		return fmt.Errorf("the log retires %v, the rows %v", s.model.Retired, report.Model.Retired)
	}
	for _, id := range s.model.Sorted() {
		if log, rows := summarize(s.model.Conversations[id]), summarize(report.Model.Conversations[id]); log != rows {
			return fmt.Errorf("%v: the log gives\n%s\nand the rows give\n%s", id, log, rows)
		}
	}
	return nil
}

// summarize prints the parts of a conversation that verify takes from rows.
func summarize(conv *verify.Conversation) string {
	if conv == nil {
		return "no conversation"
	}
	var lines []string
	for u, who := range conv.Members {
		lines = append(lines, fmt.Sprintf("%v: %v, marks %d/%d, blocks=%v concealed=%v took part=%v erased=%v",
			u, who.Role, who.Delivered, who.Read, who.Blocked, who.Concealed, who.TookPart, who.Erased))
	}
	for u, w := range conv.Followers {
		if w.Follows() {
			lines = append(lines, fmt.Sprintf("%v: follows, read %d", u, w.Read))
		}
	}
	for seq, a := range conv.Amendments {
		lines = append(lines, fmt.Sprintf("message %d: %+v", seq, *a))
	}
	if e := conv.Encryption; e != nil {
		lines = append(lines, fmt.Sprintf("encrypted: %+v, roster %x", e.GroupState, e.RosterDigest()))
	}
	slices.Sort(lines)
	return fmt.Sprintf("%d messages, dormant=%v closed=%v metadata=%q banned=%v\n%s",
		len(conv.Messages), conv.Dormant, conv.Closed, conv.Metadata, conv.Banned, strings.Join(lines, "\n"))
}

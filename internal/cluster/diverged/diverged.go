// Package diverged reads the messages of a store that a diverged replica has set aside.
package diverged

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/engine"
	"github.com/parleychat/parley/internal/chat"
	"github.com/parleychat/parley/internal/chat/rules"
)

// Message is one as it was sent, without later edits or deletions.
type Message struct {
	Tenant       parley.TenantID `json:"tenant"`
	Conversation string          `json:"conversation"`
	Seq          parley.Seq      `json:"seq"`
	From         string          `json:"from"`
	At           time.Time       `json:"at"`
	Kind         string          `json:"kind"`
	Text         string          `json:"text,omitempty"`
	Body         []byte          `json:"body,omitempty"` // of the other kinds
}

// window is how many messages are read at once, from the end of a conversation backwards.
const window = 128

// Read calls f with the messages from a time on, in the order of each conversation. It goes on after
// a conversation that it cannot read, and returns the first such error.
func Read(ctx context.Context, dir string, since time.Time, logger *slog.Logger, f func(Message) error) (err error) {
	if _, err := os.Stat(filepath.Join(dir, "catalogue")); err != nil { // opening would create a store
		return fmt.Errorf("%s has no store; name one of the directories in DATA/diverged: %w", dir, err)
	}
	e, err := engine.Open(vfs.Default, dir, &chat.Machine{}, engine.Options{
		Replicated: true, WithoutArchive: true, ScrubEvery: -1, Logger: logger,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.Close()) }()
	var unread error
	seen := make(map[parley.ConversationID]bool)
	for row, err := range e.Rows(ctx) {
		if err != nil {
			return err
		}
		c := rules.Conversation(row.Row)
		if c[0] != rules.ConversationVersion || seen[row.Conversation] || !engine.Owned(e).Has(row.Partition) ||
			rules.TimeOf(max(c.Active(), c.Changed())).Before(since) {
			continue
		}
		seen[row.Conversation] = true
		messages, err := newest(ctx, e, row.Partition, row.Conversation, since)
		if err != nil && unread == nil {
			unread = fmt.Errorf("conversation %v: %w; a later --since may avoid that", row.Conversation, err)
		}
		for _, m := range messages {
			if err := f(m); err != nil {
				return err
			}
		}
	}
	return unread
}

// newest returns a conversation's messages from a time on. With an error, it returns the later ones.
func newest(ctx context.Context, e *engine.Engine, p parley.PartitionID, id parley.ConversationID, since time.Time) ([]Message, error) {
	var last, floor parley.Seq
	err := e.Look(ctx, p, id, func(_ *engine.View, c *engine.Conversation) {
		if c != nil {
			last, floor = c.Last(), rules.Conversation(c.Row()).Floor()
		}
	})
	var windows [][]Message
	for older := false; err == nil && !older && last > floor; {
		first := last - min(last-floor, window) + 1
		var some []Message
		for stored, failed := range e.Read(ctx, p, id, parley.SeqRange{From: first, To: last}) {
			err = failed
			if err != nil {
				break
			}
			m, ok := rules.MessageOf(id, &stored)
			older = older || m.At.Before(since)
			if ok && !m.Deleted && m.Kind.BySender() && !m.At.Before(since) {
				some = append(some, describe(stored.Tenant, &m))
			}
		}
		windows, last = append(windows, some), first-1
	}
	slices.Reverse(windows)
	return slices.Concat(windows...), err
}

func describe(tenant parley.TenantID, m *parley.Message) Message {
	x := Message{
		Tenant: tenant, Conversation: m.Conversation.String(), Seq: m.Seq, From: m.From.String(), At: m.At.UTC(), Kind: m.Kind.String(),
	}
	if m.Kind == parley.KindText {
		x.Text = string(m.Body)
	} else {
		x.Body = slices.Clone(m.Body)
	}
	return x
}

package source

import (
	"cmp"
	"encoding/json"
	"time"

	"github.com/parleychat/parley/internal/migrate/export"
)

// A workspace that keeps edits and deletions exports a log entry for each, dated when it happened.

// deletes returns the ID of the message that a log entry deletes, or "".
func (m *slackMessage) deletes() scalar {
	if m.Subtype == "message_deleted" {
		return cmp.Or(m.Deleted, m.Original)
	}
	var changed struct {
		Subtype string
		TS      scalar
	}
	if m.Subtype == "message_changed" && json.Unmarshal(m.Changed, &changed) == nil && changed.Subtype == "tombstone" { // a thread's root
		return cmp.Or(changed.TS, m.Original)
	}
	return ""
}

// logEdit records an entry that changes a text. Slack also logs that a link got its preview.
func (s *slack) logEdit(c *slackChannel, m *slackMessage, at time.Time) {
	var previous struct{ Text string }
	if m.Original == "" || json.Unmarshal(m.Previous, &previous) != nil || previous.Text == m.Text {
		return
	}
	var edited export.Message
	edit := export.Edit{At: at, Previous: s.text(previous.Text, &export.Message{}), Text: s.text(m.Text, &edited)}
	edit.Mentions = edited.Mentions
	s.AddEdit(c.ID, string(m.Original), &edit)
}

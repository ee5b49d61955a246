package migrate

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/clients/server/admin"
	"github.com/parleychat/parley/internal/migrate/export"
)

// revisit accounts for a message that the history covers, and brings the stored one up to date.
func (c *conversation) revisit(ctx context.Context, m *export.Message, past *history) error {
	seq := int64(c.matcher.Seq(m.Position))
	changed, deleted := c.matcher.Differs(m.Position)
	if seq == 0 || deleted {
		c.reportUnstored(m, deleted, past)
		return nil
	}
	stored, err := c.storedState(ctx, m, seq, changed, past)
	if err != nil {
		return err
	}
	files := min(len(m.Files), len(stored.Media))
	c.skipFiles(m, len(m.Files)-files, storedWithoutFile)
	if changed && stored.From != "" { // it may have expired just now
		if err := c.compareContent(ctx, m, &stored, past); err != nil {
			return err
		}
	}
	c.report.Exists(m.Counts()[export.Messages])
	return c.complete(ctx, m, files, &stored)
}

func (c *conversation) reportUnstored(m *export.Message, deleted bool, past *history) {
	switch {
	case deleted && m.Position > past.certain:
		c.failMessage(m.Counts(), m.Where, "may be the message that was deleted in Parley, of which only the author is known")
	case deleted:
		c.skip(m.Counts(), m.Where, "deleted in Parley after an earlier run")
	case m.Remapped && m.FirstText == "" && len(m.Files) == 0:
		c.skip(m.Counts(), m.Where, "an earlier release took it for empty, and history can only be appended")
	case c.firstForm:
		c.skip(m.Counts(), m.Where, "an earlier release has stored the message in fewer parts")
	case m.Continued:
		const why = "the message needs more parts than are stored, and history can only be appended"
		c.failChange(m.Where, why)
		c.skip(m.Counts(), m.Where, why)
	default:
		c.failMessage(m.Counts(), m.Where, "older than messages that are already stored, and history can only be appended")
	}
}

// storedState reads a message only if its import record does not show that it is up to date.
func (c *conversation) storedState(ctx context.Context, m *export.Message, seq int64, changed bool, past *history) (admin.Message, error) {
	r := &admin.ImportRecord{}
	if past.hasAmended {
		r = cmp.Or(past.records.Get(export.Key{}.Number(uint64(seq))), r)
	}
	if changed || r.HasReactions || m.Poll != nil || len(m.Files)+len(m.Reactions) > 0 {
		stored, err := c.storedMessage(ctx, seq)
		stored.Seq = seq
		return stored, err
	}
	stored := admin.Message{Seq: seq, Pinned: r.Pinned}
	if r.EditedDigest != nil {
		stored.Edited = forever // only its presence counts
	}
	return stored, nil
}

// wordsOf separates a stored text from the notes about at most so many missing files.
func wordsOf(stored *admin.Message, missing int) (words string, notes []string) {
	lines := strings.Split(stored.Text+stored.Caption, "\n")
	end := len(lines)
	for end > 0 && len(lines)-end < missing && strings.HasPrefix(lines[end-1], missingNote) {
		end--
	}
	return strings.Join(lines[:end], "\n"), lines[end:]
}

// hasFirstText reports whether a message is stored as 0.6.0 mapped it. Its files may then have been in this part.
func hasFirstText(m *export.Message, stored *admin.Message) bool {
	words, _ := wordsOf(stored, parley.MediaMax)
	return m.Remapped && (words == m.FirstText || (export.MayBeCut(words) && strings.HasPrefix(m.FirstText, words)))
}

// compareContent edits a message whose digest differs, if the source has changed its text or data.
// The digest also covers the IDs of uploads, and the metadata.
func (c *conversation) compareContent(ctx context.Context, m *export.Message, stored *admin.Message, past *history) error {
	where := m.Where + ": " + c.place(stored.Seq)
	words, notes := wordsOf(stored, len(m.Files)-len(stored.Media))
	hasData := stored.Kind != "text" && len(stored.Media) == 0
	otherKind := len(m.Files)+len(stored.Media) == 0 && stored.Kind != cmp.Or(m.Kind, "text")
	otherFiles := len(m.Files) != len(stored.Media)+len(notes)
	if otherKind || !reflect.DeepEqual(objectOf(m.Metadata), stored.Metadata) {
		c.change(export.Messages, where, "has other metadata or another kind in the source, which an edit cannot change")
	}
	switch {
	case otherKind, hasData && bytes.Equal(m.Data, stored.Data):
	case !hasData && words == m.Text:
		if otherFiles {
			c.change(export.Messages, where, "has other files in the source, which an edit cannot change")
		}
	case hasFirstText(m, stored):
		c.firstForm = true
	case m.OnlyNamesVary && stored.Edited.IsZero():
		c.change(export.Messages, where, "names a user or channel that was renamed since an earlier run: Parley keeps its version")
	case past.ambiguous.Get(export.KeyOf(m.From).Time(m.At)) != nil:
		c.change(export.Messages, where, "differs from the source, but may be another message with the same author and time: not edited")
	default:
		return c.edit(ctx, m, stored, notes)
	}
	return nil
}

func (c *conversation) edit(ctx context.Context, m *export.Message, stored *admin.Message, notes []string) (err error) {
	x := admin.ImportedChange{Type: "edit", Seq: stored.Seq, At: cmp.Or(m.EditedAt, time.Now()), Card: objectOf(m.Card)}
	text := strings.Join(slices.Concat([]string{m.Text}, notes), "\n")
	if m.Text == "" {
		text = strings.Join(notes, "\n")
	}
	switch {
	case stored.Kind == "text":
		x.Text = &text
	case len(stored.Media) == 0:
		x.Data = m.Data
	case m.Body != nil:
		x.Data = m.Body.Data
	default:
		var body struct {
			Files json.RawMessage `json:"files"`
		}
		_ = json.Unmarshal(stored.Data, &body) // attach has written it
		x.Data, err = export.Marshal(admin.Object{"caption": text, "files": body.Files})
	}
	if err != nil {
		return err
	}
	stored.Edited = x.At
	return c.queue(ctx, m.Where, x)
}

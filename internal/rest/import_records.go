package rest

import (
	"context"
	"math"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/digest"
	"github.com/parleychat/parley/internal/chat"
)

// The low bits of an import's stream ID are importMark instead of random. Deleting a message
// removes its original timestamp but keeps its stream, so the mark is what identifies a deleted
// message as imported, and keeps a repeated import from bringing it back.
const (
	importMask parley.StreamID = 0xffff
	importMark parley.StreamID = 0x1d7a
)

// importStream turns a new stream into that of an import, which differs from the outbox's last one.
//
// The mark leaves 16 bits beside the second of the stream's birth. If they were random, a retry could get the ID of an earlier
// stream, and the log would take its messages for repeats. So 15 are the fraction of that second, which differs after a restart too.
// The other is set for notices: they have their own outbox, and a repeat is looked up by its stream among all that its author has sent.
func importStream(fresh parley.StreamID, notice bool, now time.Time, last parley.StreamID) parley.StreamID {
	const (
		noticeBit parley.StreamID = 1 << 16
		step      parley.StreamID = 1 << 17
	)
	fraction := parley.StreamID(time.Duration(now.Nanosecond()) << 15 / time.Second) //nolint:gosec // from 0 to 32,767
	id := parley.StreamID(fresh.Birth())<<32 | fraction*step | importMark
	if notice {
		id |= noticeBit
	}
	if id.Birth() == last.Birth() {
		return max(id, last+step)
	}
	return id
}

// importScanPages limits the history pages that one list of import records covers.
const importScanPages = 25

func (a *API) registerImportRecords() {
	op := toConversation.get("/admin/conversations/{conversation}/imports", "list-imports",
		"List a conversation's imported messages, without their content")
	op.Description = "An importer uses this to skip what is already stored. " +
		"Repeat the request with `after` set to `to` until `to` equals `last`."
	forOperators(a, op, auth.ScopeMessages, a.listImports)
}

type importRecordsInput struct {
	OfConversation
	After uint64 `query:"after" doc:"List the imported messages after this sequence number."`
}

// ImportRecords lists the imported messages in a range of a conversation.
type ImportRecords struct {
	To       uint64         `json:"to" doc:"Last sequence number that this response covers."`
	Last     uint64         `json:"last" doc:"Sequence number of the conversation's last message."`
	Messages []ImportRecord `json:"messages"`
}

// ImportRecord identifies an imported message.
type ImportRecord struct {
	Seq     uint64    `json:"seq"`
	From    string    `json:"from" doc:"The author. Empty if the user was erased."`
	At      time.Time `json:"at,omitzero" doc:"When the message was originally sent. Absent if it was deleted."`
	Digest  []byte    `json:"digest,omitempty" doc:"A 16-byte hash of the kind, text or data, attachment IDs and metadata, in base64. Absent if the message was edited or deleted, and for a key without the scope read."`
	Deleted bool      `json:"deleted,omitempty"`

	EditedDigest []byte `json:"edited_digest,omitempty" doc:"Replaces digest if the message was edited: the hash of its current content."`
	HasReactions bool   `json:"has_reactions,omitempty" doc:"Absent for a key without the scope read."`
	Pinned       bool   `json:"pinned,omitempty" doc:"Absent for a key without the scope read."`
}

func (a *API) listImports(ctx context.Context, tenant parley.TenantID, in *importRecordsInput) (*content[ImportRecords], error) {
	key, err := a.keyOf(ctx)
	if err != nil {
		return nil, err
	}
	records, err := a.importRecords(ctx, tenant, in.id(), in.After)
	if !key.Allows(auth.ScopeRead) { // a digest confirms a guess of the text
		for i, r := range records.Messages {
			records.Messages[i] = ImportRecord{Seq: r.Seq, From: r.From, At: r.At, Deleted: r.Deleted}
		}
	}
	return answer(records, err)
}

func (a *API) importRecords(ctx context.Context, tenant parley.TenantID, c parley.ConversationID, after uint64) (ImportRecords, error) {
	out := ImportRecords{To: min(after, math.MaxInt64), Messages: []ImportRecord{}}
	for range importScanPages {
		remaining := parley.SeqRange{From: parley.Seq(out.To) + 1, To: math.MaxInt64}
		page, err := a.service.InspectMessages(ctx, tenant, c, remaining, chat.PageMax, false)
		if err != nil {
			return out, err
		}
		for i := range page.Items {
			m := &page.Items[i].Message
			if m.Imported.IsZero() && (!m.Deleted || m.Stream&importMask != importMark) {
				continue
			}
			r := ImportRecord{Seq: uint64(m.Seq), From: a.subject(m.From), At: m.Imported, Deleted: m.Deleted}
			if !m.Deleted {
				media := make([]string, len(m.Media))
				for j, id := range m.Media {
					media[j] = id.String()
				}
				r.Digest = digest.Of(m.Kind.String(), m.Body, media, m.Metadata)
				r.HasReactions, r.Pinned = len(m.Reactions) > 0, annotationOf(&m.Amended, parley.AnnotationPin) != nil
			}
			if !m.EditedAt.IsZero() {
				r.Digest, r.EditedDigest = nil, r.Digest
			}
			out.Messages = append(out.Messages, r)
		}
		out.To, out.Last = uint64(page.Range.To), uint64(page.Last)
		if out.To == out.Last {
			break
		}
	}
	return out, nil
}

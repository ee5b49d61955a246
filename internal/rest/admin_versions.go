package rest

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
)

func (a *API) registerVersions() {
	op := toConversation.get("/admin/conversations/{conversation}/messages/{seq}/versions", "list-message-versions",
		"List every version of a message")
	op.Description = "Returns the original and each edit, oldest first. Fails with `too_late` if the message was deleted for everyone " +
		"or has expired."
	forOperators(a, op, auth.ScopeRead, a.versions)
}

type versionsInput struct {
	OfMessage
	Cursor string `query:"cursor" doc:"Pagination cursor from the previous page. Omit it for the first page."`
	Limit  int    `query:"limit" minimum:"1" maximum:"200" default:"100"`
}

type messageVersions struct {
	Versions []messageVersion `json:"versions" nullable:"false"`
	Cursor   string           `json:"cursor,omitempty" doc:"Continues the list. Absent on the last page."`
}

type messageVersion struct {
	At        time.Time `json:"at" doc:"When the server stored this version."`
	Text      string    `json:"text,omitempty"`
	Data      []byte    `json:"data,omitempty" doc:"The body of a message that is not a text. In an encrypted conversation, the ciphertext."`
	Card      Card      `json:"card,omitempty"`
	ByBackend bool      `json:"by_backend,omitempty" doc:"The backend made this edit, not the author."`
	Attached
}

func (a *API) versions(ctx context.Context, tenant parley.TenantID, in *versionsInput) (*content[messageVersions], error) {
	skip := 0
	switch cursor, err := cursorOf(in.Cursor); {
	case err != nil, len(cursor) != 0 && len(cursor) != 4:
		return nil, errListCursor
	case len(cursor) != 0:
		skip = int(binary.LittleEndian.Uint32(cursor))
	}
	page, more, err := a.admin(tenant).Versions(ctx, in.id(), parley.Seq(in.Seq), skip, in.Limit)
	out := messageVersions{Versions: make([]messageVersion, len(page))}
	for i, v := range page {
		text, data := textOrData(v.Kind, v.Body)
		out.Versions[i] = messageVersion{v.At.UTC(), text, data, Card(v.Card), v.ByBackend, attachedOf(v.Kind, v.Body)}
	}
	if more {
		out.Cursor = cursorText(binary.LittleEndian.AppendUint32(nil, uint32(skip+len(page))))
	}
	return answer(out, err)
}

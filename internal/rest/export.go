package rest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

// progress is how far a request has come through all that a user sees: his
// conversations in the order of their ids, and in each its messages.
type progress struct {
	conversation parley.ConversationID
	seq          parley.Seq // the next one; 0: the conversation has not begun
	over         bool       // the conversation is
}

const progressSize = 16 + 8

func progressOf(cursor string) (p progress, err error) {
	if cursor == "" {
		return p, nil
	}
	b, err := cursorOf(cursor)
	if err != nil || len(b) != progressSize {
		return p, fmt.Errorf("%w: invalid cursor; use one returned by this endpoint", parley.BadRequest)
	}
	return progress{conversation: parley.ConversationID(b), seq: parley.Seq(binary.LittleEndian.Uint64(b[16:]))}, nil
}

func (p *progress) text() string {
	return cursorText(binary.LittleEndian.AppendUint64(slices.Clone(p.conversation[:]), uint64(p.seq)))
}

// rest are the conversations that are not over.
func (p *progress) rest(ids []parley.ConversationID) []parley.ConversationID {
	i, _ := slices.BinarySearchFunc(ids, p.conversation, func(a, b parley.ConversationID) int { return bytes.Compare(a[:], b[:]) })
	return ids[i:]
}

// in is the progress in a conversation.
func (p *progress) in(c parley.ConversationID) progress {
	if p.conversation == c && !p.over {
		return *p
	}
	return progress{conversation: c}
}

// next reads the next page of the conversation.
func (p *progress) next(ctx context.Context, s *chat.Service, who parley.Identity) (chat.Page, error) {
	p.seq = max(p.seq, 1)
	page, err := s.History(ctx, who, p.conversation, parley.SeqRange{From: p.seq, To: ^parley.Seq(0)}, false)
	if errors.Is(err, parley.NotMember) && p.conversation.IsChannel() {
		page, err = chat.Admin{Service: s, Tenant: who.Tenant}.RoomMessagesOf(ctx, p.conversation, who.User, p.seq)
	}
	if errors.Is(err, parley.NotMember) { // the list is of a moment before
		p.over = true
		return page, nil
	}
	p.over = page.Range.Empty() || page.Range.To >= page.Last
	p.seq = page.Range.To + 1
	return page, err
}

// Exported is a line of an export: one of its members is set.
type Exported struct {
	User         *User            `json:"user,omitempty"`
	Conversation *Conversation    `json:"conversation,omitempty"`
	Message      *ExportedMessage `json:"message,omitempty"`
	Problem      *Problem         `json:"problem,omitempty" doc:"The error that ended the export early."`
	Cursor       string           `json:"cursor,omitempty" doc:"Set on the last line if more data remains. Repeat the request with this cursor."`
	Complete     bool             `json:"complete,omitempty" doc:"True on the last line if the export is complete."`
}

// ExportedMessage is a message with its conversation.
type ExportedMessage struct {
	Conversation string `json:"conversation" format:"uuid"`
	Message
}

// patience is how long a request works that may have to be asked again.
const patience = 5 * time.Second

type exportInput struct {
	OfUser
	Cursor string `query:"cursor" doc:"Cursor from the last line of the previous response."`
}

func (a *API) registerExport() {
	op := toUser.get("/admin/users/{user}/export", "export-user", "Export all data visible to a user")
	op.Description = "Returns JSON Lines: the user, then each conversation followed by its messages. The last line says whether the export is complete."
	if a.operations == nil { // the shared schemas must not change later
		lines := a.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[Exported](), true, "")
		op.Responses = map[string]*huma.Response{"200": {
			Description: "One JSON object per line.", Content: map[string]*huma.MediaType{"application/x-ndjson": {Schema: lines}},
		}}
	}
	forOperators(a, op, auth.ScopeRead, a.export)
}

func (a *API) export(ctx context.Context, tenant parley.TenantID, in *exportInput) (*huma.StreamResponse, error) {
	who, err := a.known(tenant, in.User)
	if err != nil {
		return nil, err
	}
	at, err := progressOf(in.Cursor)
	if err != nil {
		return nil, err
	}
	ids, err := a.joined(ctx, who)
	if err != nil {
		return nil, err
	}
	by, err := a.keyOf(ctx)
	if err != nil {
		return nil, err
	}
	reader := exportReader{moderator: by.subject != "", record: openRecordOf(ctx)}
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		ctx.SetHeader("Content-Type", "application/x-ndjson")
		out := bufio.NewWriterSize(ctx.BodyWriter(), 64<<10)
		lines := json.NewEncoder(out)
		within, cancel := context.WithTimeout(ctx.Context(), timeout)
		defer cancel()
		failures := a.directory().Failures()
		last, err := a.exportLines(within, reader, who, ids, at, lines)
		if err == nil {
			err = a.named(failures)
		}
		if err != nil {
			last = Exported{Problem: a.problemOf(err)}
		}
		_ = lines.Encode(last) // who has gone hears nothing
		_ = out.Flush()
	}}, nil
}

// exportReader is the caller of an export.
type exportReader struct {
	moderator bool        // a backend passes the export on to its user, but a moderator reads it
	record    *openRecord // may be nil
}

// exportLines writes what a user sees from at on, as far as it comes, and returns the
// last line.
func (a *API) exportLines(ctx context.Context, reader exportReader, who parley.Identity, ids []parley.ConversationID, at progress, lines *json.Encoder) (Exported, error) {
	if at.conversation.IsZero() {
		user := a.user(who)
		user.Suspension = nil // an export is handed to the user, and the reason can name a reporter
		pushRoutes{a}.addAddresses(who.User, user.Devices)
		if err := lines.Encode(Exported{User: &user}); err != nil {
			return Exported{}, err
		}
	}
	until := time.Now().Add(patience)
	for _, c := range at.rest(ids) {
		if err := reader.record.add(ctx, c); err != nil {
			return Exported{}, err
		}
		if at = at.in(c); at.seq == 0 {
			if err := a.exportConversation(ctx, who, c, lines); err != nil {
				return Exported{}, err
			}
			at.seq = 1
		}
		for !at.over {
			if time.Now().After(until) {
				return Exported{Cursor: at.text()}, nil
			}
			page, err := callExport.at(ctx, a, a.partition(who.Tenant, c), exporting{who, c, at.seq})
			if err != nil {
				return Exported{}, err
			}
			for i := range page.Messages {
				if reader.moderator {
					page.Messages[i].hideOwnVote(c)
				}
				if err := lines.Encode(Exported{Message: &ExportedMessage{c.String(), page.Messages[i]}}); err != nil {
					return Exported{}, err
				}
			}
			at.seq, at.over = page.Next, page.Over
		}
	}
	return Exported{Complete: true}, nil
}

func (a *API) exportConversation(ctx context.Context, who parley.Identity, c parley.ConversationID, lines *json.Encoder) error {
	shown, err := callShow.at(ctx, a, a.partition(who.Tenant, c), showing{who, c})
	if errors.Is(err, parley.NotMember) {
		shown, err = a.conversation(&chat.State{Conversation: c, Left: true}), nil
	}
	if err != nil {
		return err
	}
	return lines.Encode(Exported{Conversation: &shown})
}

// exporting asks for the next messages of an export.
type exporting struct {
	Who          parley.Identity
	Conversation parley.ConversationID
	From         parley.Seq
}

type exportPage struct {
	Messages []Message
	Next     parley.Seq
	Over     bool
}

func (a *API) exportHere(ctx context.Context, q exporting) (exportPage, error) {
	at := progress{conversation: q.Conversation, seq: q.From}
	page, err := at.next(ctx, a.service, q.Who)
	return exportPage{a.messages(&page).Messages, at.seq, at.over}, err
}

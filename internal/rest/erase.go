package rest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/chat"
)

func (a *API) registerErasure() {
	erase := toUser.delete("/admin/users/{user}", "erase-user", "Erase a user")
	erase.Description = "Locks the user out, removes them from their conversations, and deletes their subject, profile and devices. " +
		"If the response has a cursor, repeat the request with it. After an error, repeat it with the same cursor."
	forOperators(a, erase, auth.ScopeUsers, a.eraseUser)
}

type eraseInput struct {
	OfUser
	Messages bool   `query:"messages" doc:"Also delete the user's messages, attachments and reactions for everyone. Otherwise they remain, without an author."`
	Cursor   string `query:"cursor" doc:"Cursor from the previous response."`
}

// Erased says how far the erasure of a user is.
type Erased struct {
	Cursor  string `json:"cursor,omitempty" doc:"Present if the erasure is not finished. Repeat the request with this cursor."`
	Deleted int    `json:"deleted" doc:"Number of messages that this request deleted."`
	Kept    int    `json:"kept" doc:"Number of messages that could not be deleted, because their conversation is on hold or has reached its limit of changes."`
	Held    bool   `json:"held,omitempty" doc:"The user is locked out, and the server completes the erasure when none of their conversations is on hold."`
}

func (a *API) eraseUser(ctx context.Context, tenant parley.TenantID, in *eraseInput) (*content[Erased], error) {
	who, err := chat.FindUser(a.service, tenant, in.User)
	if err != nil {
		return nil, err
	}
	if by, err := a.keyOf(ctx); err != nil {
		return nil, err
	} else if by.user == who.User {
		return nil, fmt.Errorf("%w: moderators cannot erase themselves, which would remove their name from the audit log", parley.NotAllowed)
	}
	position, searching, _ := strings.Cut(in.Cursor, ".")
	at, err := progressOf(position)
	if err != nil {
		return nil, err
	}
	search, err := cursorOf(searching)
	if err != nil {
		return nil, err
	}
	e := chat.Eraser{Service: a.service, User: who, Messages: in.Messages, Conversation: at.conversation, Seq: at.seq, Search: search}
	e.Release = func(ctx context.Context, _ parley.ConversationID, _ parley.Seq, files []parley.MediaID) error {
		return a.sessions.EraseFiles(ctx, who, files...)
	}
	err = e.Begin(ctx)
	a.sessions.Dismiss(who.User) // the user may be locked out despite an error
	if err != nil {
		return nil, err
	}
	// This tells those who are watching the user, and deletes an uploaded picture.
	if _, err := a.sessions.SetProfile(ctx, who, chat.ProfileChange{Name: new(""), Picture: new("")}); err != nil {
		return nil, err
	}
	until := time.Now().Add(patience)
	for {
		done, err := e.Step(ctx)
		if err != nil {
			return nil, err
		}
		if done {
			break
		}
		if time.Now().After(until) {
			at = progress{conversation: e.Conversation, seq: e.Seq}
			cursor := at.text()
			if len(e.Search) > 0 {
				cursor += "." + cursorText(e.Search)
			}
			return answer(Erased{Cursor: cursor, Deleted: e.Deleted, Kept: e.Kept}, nil)
		}
	}
	// Nobody can download what is left, and the sweep deletes it, so this must not hold up the erasure.
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := a.sessions.EraseFiles(limited, who); err != nil {
		a.opts.Logger.Warn("cannot delete all unsent uploads of an erased user; the next sweep will", "err", err)
	}
	if err := a.service.Erase(ctx, who, in.Messages); err != nil {
		return nil, err
	}
	a.sessions.Dismiss(who.User) // a handshake may have been under way
	_, held := a.service.Subject(who.User)
	return answer(Erased{Deleted: e.Deleted, Kept: e.Kept, Held: held}, nil)
}

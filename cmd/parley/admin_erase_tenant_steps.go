package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/base/timing"
)

const (
	eraseWorkers    = 8
	eraseRoundsMax  = 5               // in which something is found; a valid token creates its user again
	erasePatience   = 2 * time.Minute // for a request that the server asks to repeat
	erasePauseMax   = 2 * time.Second
	heldNamedMax    = 100
	erasePageLength = 200
)

var errSlashUser = errors.New(`all else is erased, but the user named "/" remains, because no URL can name them`)

// tenantEraser erases the operator's tenant through the admin API. It keeps no state: what a listing still has is left to do.
type tenantEraser struct {
	api                  *operator
	conversations, users atomic.Int64 // erased so far
}

// tenantSurvey is what the usage report says of the tenant.
type tenantSurvey struct {
	Tenants     []struct{ Users, Conversations, Messages uint64 }
	EraseWithin int64 `json:"erase_within_seconds"`
}

// tenantPage is a page of the tenant's users or conversations.
type tenantPage struct {
	Users         []struct{ User string }
	Conversations []struct {
		ID       string
		Controls struct{ Hold bool }
	}
	Cursor string
}

// survey changes nothing. It fails if a conversation is on hold.
func (e *tenantEraser) survey(ctx context.Context) (s tenantSurvey, _ error) {
	if err := e.checkHolds(ctx); err != nil {
		return s, err
	}
	err := e.repeat(ctx, func() error { return e.api.fetch(ctx, http.MethodGet, "/usage", nil, "", &s) })
	return s, err
}

func (e *tenantEraser) checkHolds(ctx context.Context) error {
	var named []string
	held := 0
	err := e.pages(ctx, "/conversations", func(page *tenantPage) error {
		for _, c := range page.Conversations {
			if c.Controls.Hold && held < heldNamedMax {
				named = append(named, c.ID)
			}
			if c.Controls.Hold {
				held++
			}
		}
		return nil
	})
	if err != nil || held == 0 {
		return err
	}
	if held > len(named) {
		named = append(named, fmt.Sprintf("and %d more", held-len(named)))
	}
	return fmt.Errorf("held: nothing was erased, because these conversations are on hold; release them first:\n  %s",
		strings.Join(named, "\n  "))
}

// erase repeats rounds until one finds nothing. Conversations go first, so that a new hold stops it before any user is gone.
func (e *tenantEraser) erase(ctx context.Context, progress func(string)) error {
	// The survey has needed the other scopes.
	if _, err := e.api.erase(ctx, "nobody-"+rand.Text(), false, ""); errors.Is(err, parley.NotAllowed) {
		return err
	}
	if err := e.checkHolds(ctx); err != nil { // again, because the question may have waited for long
		return err
	}
	for range eraseRoundsMax + 1 {
		found, left := 0, error(nil)
		for _, path := range []string{"/conversations", "/users"} {
			err := e.pages(ctx, path, func(page *tenantPage) error {
				if i := slices.Index(page.Users, struct{ User string }{"/"}); i >= 0 { // it must not keep the others from being erased
					page.Users, left = slices.Delete(page.Users, i, i+1), errSlashUser
				}
				n := len(page.Conversations) + len(page.Users)
				if n == 0 {
					return nil
				}
				found += n
				err := cmp.Or(
					eachInParallel(ctx, len(page.Conversations), func(i int) error { return e.deleteConversation(ctx, page.Conversations[i].ID) }),
					eachInParallel(ctx, len(page.Users), func(i int) error { return e.eraseUser(ctx, page.Users[i].User) }))
				progress(fmt.Sprintf("erased so far: %d conversations, %d users", e.conversations.Load(), e.users.Load()))
				return err
			})
			if err != nil {
				return err
			}
		}
		if found == 0 {
			return left
		}
	}
	return errors.New("the tenant keeps getting new users or conversations; stop its backend, and wait until its tokens have expired")
}

func (e *tenantEraser) pages(ctx context.Context, path string, visit func(*tenantPage) error) error {
	for cursor := ""; ; {
		var page tenantPage
		err := e.repeat(ctx, func() error {
			return e.api.fetch(ctx, http.MethodGet, fmt.Sprintf("%s?limit=%d&cursor=%s", path, erasePageLength, cursor), nil, "", &page)
		})
		if err == nil {
			err = visit(&page)
		}
		if err != nil || page.Cursor == "" {
			return err
		}
		cursor = page.Cursor
	}
}

func (e *tenantEraser) deleteConversation(ctx context.Context, id string) error {
	err := e.repeat(ctx, func() error {
		r, err := e.api.request(ctx, http.MethodDelete, adminPath("/conversations/%s", id), nil, "")
		if err != nil {
			return err
		}
		return r.Body.Close()
	})
	if err != nil && !errors.Is(err, parley.NotMember) {
		return fmt.Errorf("conversation %s: %w", id, err)
	}
	e.conversations.Add(1)
	return nil
}

func (e *tenantEraser) eraseUser(ctx context.Context, user string) error {
	path := userPath(user) + "?messages=true&cursor="
	for cursor, kept := "", 0; ; {
		var part erased
		err := e.repeat(ctx, func() error { return e.api.fetch(ctx, http.MethodDelete, path+cursor, nil, "", &part) })
		cursor, kept = part.Cursor, kept+part.Kept
		switch {
		case err != nil && !errors.Is(err, parley.UnknownUser): // the server can finish an interrupted erasure by itself
			return fmt.Errorf("user %q: %w", user, err)
		case cursor != "":
		case part.Held:
			return fmt.Errorf("user %q: held: they are locked out, and their erasure waits for the release of a new hold", user)
		case kept > 0:
			return fmt.Errorf("user %q: %d of their messages were kept; a conversation may have been put on hold", user, kept)
		default:
			e.users.Add(1)
			return nil
		}
	}
}

// repeat makes a request again while the server asks for that.
func (*tenantEraser) repeat(ctx context.Context, request func() error) error {
	for began, pause := time.Now(), erasePauseMax/16; ; pause = min(2*pause, erasePauseMax) {
		err := request()
		if code, ok := errors.AsType[parley.Code](err); !ok || !code.Retry() || time.Since(began) > erasePatience {
			return err
		}
		if !timing.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}

// eachInParallel calls f with the numbers below n, and starts no further call once one has failed.
func eachInParallel(ctx context.Context, n int, f func(i int) error) error {
	calls, running := errgroup.WithContext(ctx)
	calls.SetLimit(eraseWorkers)
	for i := range n {
		calls.Go(func() error {
			if err := running.Err(); err != nil {
				return err
			}
			return f(i)
		})
	}
	return calls.Wait()
}

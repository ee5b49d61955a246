package bench

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// The troubles of ShapeRoom. Unlike the others, they happen while the load is measured.
const (
	troubleBan   = "ban"   // the backend bans a follower, and deletes their spamMessages
	troublePaste = "paste" // three followers each send pasteSize characters

	spamMessages = 600
	spamShown    = 10 // of them come shortly before the ban, so that they are on the viewers' screens
	pasteSize    = 60_000
)

func (o *GatewayOptions) trolled() bool { return o.Trouble == troubleBan || o.Trouble == troublePaste }

// prepareTrolls has them join the room before the viewers connect.
func (r *gatewayRun) prepareTrolls(ctx context.Context) error {
	tokenOf, err := devTokens(r.server.URL())
	for i := 0; err == nil && i < len(r.room.trolls); i++ {
		r.room.trolls[i], err = tokenOf(ctx, fmt.Sprint("troll", i))
		if err == nil {
			err = r.room.call(ctx, r.room.trolls[i], http.MethodPost, "/rooms/join", `{"external_id": "`+roomID+`"}`, nil)
		}
	}
	if err != nil {
		return err
	}
	return r.spam(ctx, spamMessages-spamShown, "earlier spam", 0)
}

// spam sends through the backend, which no rate limits.
func (r *gatewayRun) spam(ctx context.Context, n int, text string, pause time.Duration) (err error) {
	for i := 0; err == nil && i < n && r.Trouble == troubleBan; i++ {
		err = errors.Join(r.room.admin(ctx, http.MethodPost, "/send", `{"from": "troll0", "text": "`+text+`"}`), sleep(ctx, pause))
	}
	return err
}

// startTrolls begins the trouble. The result waits for its end.
func (r *gatewayRun) startTrolls(ctx context.Context) (wait func() error) {
	if !r.trolled() {
		return func() error { return nil }
	}
	trouble, done, start := r.room.paste, make(chan error, 1), time.Now()
	if r.Trouble == troubleBan {
		trouble = r.room.ban
	}
	r.say("  %s begins at %s", r.Trouble, start.UTC().Format(time.RFC3339Nano))
	var took time.Duration
	go func() {
		err := trouble(ctx)
		took = time.Since(start)
		done <- err
	}()
	return func() error {
		err := <-done
		r.metrics[r.Trouble+"_ms"] = float64(took.Milliseconds())
		return err
	}
}

func (b *roomBackend) ban(ctx context.Context) error {
	return b.admin(ctx, http.MethodPut, "/bans/troll0", `{"delete_messages": true}`)
}

// paste sends the texts as fast as the room takes them.
func (b *roomBackend) paste(ctx context.Context) error {
	body := `{"text": "` + strings.Repeat("long paste", pasteSize/10) + `"}`
	for _, token := range b.trolls {
		if err := b.call(ctx, token, http.MethodPost, "/conversations/"+b.id+"/messages", body, nil); err != nil {
			return err
		}
	}
	return nil
}

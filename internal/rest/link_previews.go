package rest

import (
	"context"
	"fmt"
	"time"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/base/fair"
	"github.com/parleychat/parley/internal/leader/hook"
)

// LinkCard is the preview of a link, ready to be sent as a message's card.
type LinkCard struct {
	Type        string `json:"type" enum:"link"`
	URL         string `json:"url" doc:"The URL as it was requested. Apps show the card only if the message's text contains it."`
	Title       string `json:"title"`
	Description string `json:"description,omitempty"`
	Image       []byte `json:"image,omitempty" doc:"A JPEG of at most 6 KiB, in base64."`
}

// previewLimits are the rate limits of link previews, which apply in addition to those of all requests.
type previewLimits struct{ users, admins *rates }

func newPreviewLimits() previewLimits {
	return previewLimits{users: perMinute(10, 2), admins: perMinute(100, 8)}
}

func perMinute(requests, concurrent int) *rates {
	r := newRates(1, 1, concurrent)
	r.each, r.burst = time.Minute/time.Duration(requests), time.Minute
	r.errRate = errLimit(requests, "link previews a minute for one caller")
	return r
}

type previewInput struct {
	Body struct {
		URL string `json:"url" minLength:"1" maxLength:"2048" doc:"An http or https URL." example:"https://news.example/article"`
	}
}

func (a *API) registerLinkPreviews() {
	const description = "Fetches a public web page, and returns a card to send with a message. It stores nothing. " +
		"Fails with `unsupported` without `--link-previews`, and with `bad_request` if the page gives no preview."
	user := toCaller.post("/link-previews", "preview-link", "Build the preview of a link")
	admin := anyShard.post("/admin/link-previews", "admin-preview-link", "Build the preview of a link")
	user.Description, admin.Description = description, description
	forUsers(a, user, func(ctx context.Context, who parley.Identity, in *previewInput) (*content[LinkCard], error) {
		card, err := a.previewLink(ctx, a.previews.users, who.User, in.Body.URL)
		if err == nil && hook.RejectsPreview(a.opts.Hook, card.Body.Title, card.Body.Description) {
			return nil, fmt.Errorf("%w: the preview contains a word that is not allowed; send the message without one", parley.BadRequest)
		}
		return card, err
	})
	forOperators(a, admin, auth.ScopeMessages, func(ctx context.Context, _ parley.TenantID, in *previewInput) (*content[LinkCard], error) {
		key, err := a.keyOf(ctx)
		if err != nil {
			return nil, err
		}
		return a.previewLink(ctx, a.previews.admins, key.caller(), in.Body.URL)
	})
}

func (a *API) previewLink(ctx context.Context, limits *rates, caller [16]byte, url string) (*content[LinkCard], error) {
	if a.opts.PreviewLink == nil {
		return nil, fmt.Errorf("%w: the server fetches no links; start it with --link-previews", parley.Unsupported)
	}
	if !limits.begin(caller) {
		return nil, fmt.Errorf("%w: the limit is %d link previews at once", parley.Overloaded, limits.most)
	}
	defer limits.end(caller)
	if err := a.count(limits, caller); err != nil {
		return nil, fmt.Errorf("%w: the limit is %d link previews a minute", err, limits.burst/limits.each)
	}
	return answer(a.opts.PreviewLink(fair.WithCaller(ctx, caller), url))
}

package push

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	webpush "github.com/SherClockHolmes/webpush-go"

	"github.com/parleychat/parley/internal/base/publicaddr"
)

const (
	// webBodyMax is below the 4,096 bytes of RFC 8030, for services that forward the body in
	// base64 through a channel with that limit.
	webBodyMax  = 2560
	webOverhead = 86 + 1 + 16 // header, padding delimiter and authentication tag
	webPadding  = 256         // bodies are multiples of this, to blur the length of the text

	webThrottleWait = time.Minute // without a Retry-After

	vapidReuse      = 6 * time.Hour // the library's tokens last 12 hours
	vapidOriginsMax = 4096
)

// browserDomains are those of the push services of Safari, Firefox, Chromium and Edge.
var browserDomains = []string{
	"push.apple.com", "push.services.mozilla.com", "fcm.googleapis.com", "android.googleapis.com", "jmt17.google.com", "notify.windows.com",
}

func isBrowserService(u *url.URL) bool {
	return u.Scheme == "https" &&
		slices.ContainsFunc(browserDomains, func(domain string) bool { return publicaddr.Under(u.Host, domain) })
}

// WebOptions configure Web Push.
type WebOptions struct {
	Contact string // an email address or https URL; empty disables Web Push
	KeyFile string // the VAPID private key
}

// web sends Web Push messages (RFC 8030, 8291 and 8292).
type web struct {
	guard                  guard
	browsers, other, plain *http.Transport
	public                 []byte
	options                webpush.Options

	mu     sync.Mutex
	tokens map[string]vapidToken // by origin
}

type vapidToken struct {
	header string
	made   time.Time
}

// CheckContact returns the error that Open would for WebOptions.Contact.
func CheckContact(contact string) error {
	_, err := parseContact(contact)
	return err
}

// parseContact checks a VAPID contact, and returns an https URL or a bare email address.
func parseContact(contact string) (string, error) {
	contact = strings.TrimSpace(contact)
	u, err := url.Parse(contact)
	if err == nil && u.Scheme == "https" && u.Host != "" {
		return u.String(), nil
	}
	address := contact
	if err == nil && u.Scheme == "mailto" {
		address = contact[len("mailto:"):] // the library adds it
	}
	if a, err := mail.ParseAddress(address); err == nil {
		return a.Address, nil
	}
	return "", fmt.Errorf("--push-contact (%q) must be an email address or an https:// URL", contact)
}

func newWeb(o WebOptions, g guard) (*web, error) {
	contact, err := parseContact(o.Contact)
	if err != nil {
		return nil, err
	}
	text, err := readCredentials(o.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("read the VAPID key: %w", err)
	}
	key, err := parseVAPIDKey(text)
	if err != nil {
		return nil, fmt.Errorf("VAPID key %s: %w", o.KeyFile, err)
	}
	private, err := key.Bytes()
	if err != nil {
		return nil, err
	}
	w := &web{
		guard: g, tokens: make(map[string]vapidToken),
		browsers: newTransport(net.Dialer{Control: g.control(true)}),
		other:    newTransport(net.Dialer{Control: g.control(true)}), // without HTTP/2, whose idle connections have no limit
		plain:    newTransport(net.Dialer{Control: g.control(false)}),
	}
	w.browsers.Protocols.SetHTTP2(true)
	w.public, err = key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	w.options = webpush.Options{Subscriber: contact, VAPIDPublicKey: base64URL(w.public), VAPIDPrivateKey: base64URL(private)}
	return w, nil
}

func base64URL(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func (w *web) send(ctx context.Context, n *Notification) outcome {
	u, err := w.guard.endpoint(n.Address.Address)
	if err != nil {
		return outcome{result: Blocked, detail: err.Error()}
	}
	x := &exchange{transport: w.other, prepare: w.reuseToken}
	switch browser := isBrowserService(u); {
	case browser && n.Content.Type == TypeClear:
		// For pushes that show nothing, Safari withdraws the permission, Firefox ends the
		// subscription after a quota, and Chromium shows a notification of its own.
		return outcome{result: Skipped}
	case browser:
		x.transport = w.browsers
	case u.Scheme == "http":
		x.transport = w.plain
	}
	payload, err := fit(n.Content, webBodyMax-webOverhead, func(c Content) any { return c })
	if err != nil {
		return outcome{result: Rejected, detail: err.Error()}
	}
	o := w.options
	o.HTTPClient, o.Topic, o.TTL, o.Urgency = x, topic(n), secondsLeft(n), webpush.UrgencyHigh
	o.RecordSize = uint32((len(payload) + webOverhead + webPadding - 1) / webPadding * webPadding)
	if n.Content.Type == TypeClear {
		o.Urgency = webpush.UrgencyNormal
	}
	to := webpush.Subscription{Endpoint: u.String(), Keys: webpush.Keys{P256dh: base64URL(n.Address.P256DH), Auth: base64URL(n.Address.Auth)}}
	// The library appends to the payload, which nothing else refers to. x has the result.
	if response, err := webpush.SendNotificationWithContext(ctx, payload, &to, &o); err == nil {
		_ = response.Body.Close()
	}
	if x.status == http.StatusNotFound || x.status == http.StatusGone {
		return outcome{result: Unregistered}
	}
	result := x.outcome("")
	if x.status == http.StatusNotAcceptable { // how Microsoft's service throttles
		result.result, result.wait = Retried, cmp.Or(retryAfter(x.header.Get("Retry-After"), time.Now()), webThrottleWait)
	}
	return result
}

// topic lets the push service replace a conversation's undelivered notification. It differs
// between subscriptions, so that the service cannot tell who shares a conversation.
func topic(n *Notification) string {
	sum := sha256.Sum256(slices.Concat(n.Address.Auth, []byte(n.Content.Conversation)))
	return base64URL(sum[:24])
}

// reuseToken replaces the token that the library signs for every request with the origin's
// earlier one. Apple asks for at most one new token an hour.
func (w *web) reuseToken(r *http.Request) *http.Request {
	origin := r.URL.Scheme + "://" + r.URL.Host
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now().Round(0) // tokens also expire while the machine sleeps
	t, ok := w.tokens[origin]
	if !ok && len(w.tokens) >= vapidOriginsMax {
		for random := range w.tokens {
			delete(w.tokens, random)
			break
		}
	}
	if !ok || now.Sub(t.made) > vapidReuse {
		t = vapidToken{r.Header.Get("Authorization"), now}
		w.tokens[origin] = t
	}
	r.Header.Set("Authorization", t.header)
	return r
}

func (w *web) close() {
	w.browsers.CloseIdleConnections()
	w.other.CloseIdleConnections()
	w.plain.CloseIdleConnections()
}

package push

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/sideshow/apns2"
	"github.com/sideshow/apns2/token"

	"github.com/parleychat/parley"
)

const (
	apnsPayloadMax = 4096
	apnsTokenMin   = 20 * time.Minute // APNs refuses provider tokens that change more often
	apnsErrorWait  = 15 * time.Minute // before a payload that got a 5xx may be sent again
)

var (
	appleID     = regexp.MustCompile(`^[A-Z0-9]{10}$`)
	appleKeyID  = regexp.MustCompile(`^AuthKey_([A-Z0-9]{10})\b`)
	appleBundle = regexp.MustCompile(`^[A-Za-z0-9.-]{1,255}$`)
)

// APNsOptions configure the Apple Push Notification service.
type APNsOptions struct {
	KeyFile         string // empty disables APNs
	KeyID           string // default: from a file name such as AuthKey_ABC123DEFG.p8
	TeamID          string
	Topic           string // bundle IDs, separated by commas; the first is the default
	URL, SandboxURL string // default: Apple's; if only URL is set, it serves both
}

type apns struct {
	transport       *http.Transport
	token           *token.Token
	topic           string // of an address without one
	url, sandboxURL string
}

func newAPNs(o APNsOptions, topic string) (*apns, error) {
	if m := appleKeyID.FindStringSubmatch(filepath.Base(o.KeyFile)); m != nil && o.KeyID == "" {
		o.KeyID = m[1]
	}
	switch {
	case !appleID.MatchString(o.KeyID):
		return nil, errors.New("--apns-key-id must be the key's ID of 10 capital letters and digits")
	case !appleID.MatchString(o.TeamID):
		return nil, errors.New("--apns-team-id must be your Apple team ID of 10 capital letters and digits")
	}
	text, err := readCredentials(o.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("--apns-key-file: %w", err)
	}
	key, err := parseP256(text)
	if err != nil {
		return nil, fmt.Errorf("--apns-key-file: %s: %w; expected the .p8 file from Apple", o.KeyFile, err)
	}
	a := &apns{transport: serviceTransport(), token: &token.Token{AuthKey: key, KeyID: o.KeyID, TeamID: o.TeamID}, topic: topic}
	a.transport.Protocols.SetHTTP1(false)
	a.transport.Protocols.SetUnencryptedHTTP2(true)
	a.url, err = serviceURL("--apns-url", cmp.Or(o.URL, apns2.HostProduction))
	if err != nil {
		return nil, err
	}
	a.sandboxURL, err = serviceURL("--apns-sandbox-url", cmp.Or(o.SandboxURL, o.URL, apns2.HostDevelopment))
	if err != nil {
		return nil, err
	}
	return a, nil
}

type object = map[string]any

// aps returns the keys that iOS reads, except the alert, and the headers that go with them.
func aps(n *Notification) (keys object, headers map[string]string) {
	c := &n.Content
	keys = object{"badge": c.Badge}
	headers = map[string]string{
		"apns-push-type": "alert", // also for a change of the badge alone
		"apns-priority":  "10", "apns-collapse-id": c.Conversation, "apns-expiration": strconv.FormatInt(n.Expires.Unix(), 10),
	}
	switch {
	case c.Type == TypeMessage:
		keys["sound"], keys["thread-id"], keys["mutable-content"] = "default", c.Conversation, 1
	case n.Transient: // it is not stored, so it must not be held back either
		headers["apns-expiration"] = "0"
	default:
		headers["apns-priority"] = "5"
	}
	if c.Type == TypeClear && c.Conversation != NoConversation { // iOS wakes an app only a few times an hour
		keys["content-available"] = 1
	}
	if c.BadgePartial { // without the key, the icon keeps its number
		if delete(keys, "badge"); c.Type == TypeClear {
			keys["content-available"], headers["apns-push-type"], headers["apns-priority"] = 1, "background", "5"
		}
	}
	return keys, headers
}

func (a *apns) send(ctx context.Context, n *Notification) outcome {
	keys, headers := aps(n)
	payload, err := fit(n.Content, apnsPayloadMax, func(c Content) any {
		if c.Type == TypeMessage {
			keys["alert"] = object{"title": c.Title, "body": c.Body}
		}
		return object{"aps": keys, "parley": c}
	})
	if err != nil {
		return outcome{result: Rejected, detail: err.Error()}
	}
	x := &exchange{transport: a.transport, prepare: func(r *http.Request) *http.Request {
		for name, value := range headers { // the library cannot set an expiration of 0
			r.Header.Set(name, value)
		}
		return r
	}}
	client := apns2.Client{Host: a.url, Token: a.token, HTTPClient: x.client()}
	if n.Address.Provider == parley.APNsSandbox {
		client.Host = a.sandboxURL
	}
	topic := cmp.Or(n.Address.Topic, a.topic)
	// x has the result. The library's error contains the device token, and it rounds the
	// timestamp down to a second.
	_, _ = client.PushWithContext(ctx, &apns2.Notification{DeviceToken: n.Address.Address, Topic: topic, Payload: payload})
	var reply struct {
		Reason    string
		Timestamp int64
	}
	_ = json.Unmarshal(x.body, &reply) // a proxy's error page is not JSON
	o := x.outcome(reply.Reason)
	switch {
	case x.status == http.StatusGone:
		o.result = Unregistered
		if reply.Timestamp > 0 {
			o.since = time.UnixMilli(reply.Timestamp)
		}
	case reply.Reason == apns2.ReasonExpiredProviderToken:
		o.result = Retried
		a.token.Lock()
		if time.Since(time.Unix(a.token.IssuedAt, 0)) > apnsTokenMin {
			a.token.IssuedAt = 0
		}
		a.token.Unlock()
	case x.status >= 500 && x.header.Get("Retry-After") == "":
		o.wait, o.same = apnsErrorWait, true
	case reply.Reason == apns2.ReasonIdleTimeout:
		o.result = Retried
	case reply.Reason == apns2.ReasonBadDeviceToken:
		o.detail += " (development builds must register as apns_sandbox, all others as apns)"
	}
	return o
}

func (a *apns) close() { a.transport.CloseIdleConnections() }

package push

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/jwt"

	"github.com/parleychat/parley"
)

const (
	fcmURL        = "https://fcm.googleapis.com"
	fcmScope      = "https://www.googleapis.com/auth/firebase.messaging"
	fcmPayloadMax = 4096

	// How long to wait without a Retry-After.
	fcmQuotaWait = time.Minute
	fcmErrorWait = 10 * time.Second
)

// FCMOptions configure Firebase Cloud Messaging.
type FCMOptions struct {
	CredentialsFile string // a service account key; empty disables FCM
	Project         string // default: the service account's
	URL             string // default: Google's
}

type fcm struct {
	transport *http.Transport
	url       string
	account   jwt.Config

	mu      sync.Mutex // held while a token is fetched
	token   *oauth2.Token
	err     error // of the last fetch
	fetched time.Time
}

func newFCM(o FCMOptions) (*fcm, error) {
	text, err := readCredentials(o.CredentialsFile)
	if err != nil {
		return nil, fmt.Errorf("--fcm-credentials-file: %w", err)
	}
	account, project, err := parseServiceAccount(text)
	if err != nil {
		return nil, fmt.Errorf("--fcm-credentials-file: %s: %w", o.CredentialsFile, err)
	}
	project = cmp.Or(o.Project, project)
	if project == "" {
		return nil, fmt.Errorf("--fcm-credentials-file: %s has no project_id; set --fcm-project", o.CredentialsFile)
	}
	base, err := serviceURL("--fcm-url", cmp.Or(o.URL, fcmURL))
	if err != nil {
		return nil, err
	}
	return &fcm{transport: serviceTransport(), account: account, url: base + "/v1/projects/" + url.PathEscape(project) + "/messages:send"}, nil
}

func parseServiceAccount(text string) (c jwt.Config, project string, err error) {
	var file struct {
		Type     string `json:"type"`
		Project  string `json:"project_id"`
		KeyID    string `json:"private_key_id"`
		Key      string `json:"private_key"`
		Email    string `json:"client_email"`
		TokenURL string `json:"token_uri"`
	}
	const hint = "download a key from Project settings > Service accounts in the Firebase console"
	var syntax *json.SyntaxError
	switch err := json.Unmarshal([]byte(text), &file); {
	case errors.As(err, &syntax): // its text quotes the file
		return c, "", fmt.Errorf("invalid JSON at byte %d; %s", syntax.Offset, hint)
	case err != nil || file.Type != "service_account":
		return c, "", errors.New(`not a service account key, whose "type" is "service_account"; ` + hint)
	case file.Email == "":
		return c, "", errors.New("client_email is missing")
	}
	key, err := parsePrivateKey(file.Key)
	if err != nil {
		return c, "", fmt.Errorf("private_key: %w", err)
	}
	rsaKey, ok := key.(*rsa.PrivateKey)
	if !ok {
		return c, "", errors.New("private_key is not an RSA key")
	}
	c = jwt.Config{Email: file.Email, PrivateKey: x509.MarshalPKCS1PrivateKey(rsaKey), PrivateKeyID: file.KeyID, Scopes: []string{fcmScope}}
	c.TokenURL, err = serviceURL("token_uri", file.TokenURL)
	return c, file.Project, err
}

// accessToken returns the cached OAuth token or fetches one. Unlike the library's cache,
// it ends with ctx and does not ask again at once after a failure.
func (f *fcm) accessToken(ctx context.Context) (*oauth2.Token, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.token.Valid() && (f.err == nil || time.Since(f.fetched) > fcmErrorWait/2) {
		x := &exchange{transport: f.transport, prepare: func(r *http.Request) *http.Request { return r.WithContext(ctx) }}
		f.token, f.err = f.account.TokenSource(context.WithValue(ctx, oauth2.HTTPClient, x.client())).Token()
		f.fetched = time.Now()
	}
	return f.token, f.err
}

// forget discards a token that FCM has refused.
func (f *fcm) forget(t *oauth2.Token) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.token == t {
		f.token = nil
	}
}

// fcmMessage returns a message without its target.
func fcmMessage(n *Notification, c Content) object {
	data, _ := json.Marshal(c) // strings and numbers cannot fail; one value, since "from" is a reserved key
	keys, headers := aps(n)
	android := object{"priority": "NORMAL", "ttl": strconv.Itoa(secondsLeft(n)) + "s"}
	m := object{
		"data": object{"parley": string(data)}, "android": android,
		"apns": object{"payload": object{"aps": keys}, "headers": headers},
	}
	switch {
	case c.Type == TypeMessage && n.Address.DataOnly:
		// An iOS app cannot count on being woken, so it gets an alert all the same.
		android["priority"], keys["alert"] = "HIGH", object{"title": c.Title, "body": c.Body}
	case c.Type == TypeMessage:
		m["notification"] = object{"title": c.Title, "body": c.Body}
		// Launchers add up the counts of an app's notifications.
		android["priority"], android["notification"] = "HIGH", object{
			"tag": c.Conversation, "notification_count": min(max(c.Total, c.Unread), math.MaxInt32), "default_sound": true,
		}
	case c.RingEnd != "": // Doze would delay it
		android["priority"] = "HIGH"
	case c.Conversation == NoConversation && n.Address.DataOnly:
		android["collapse_key"] = "badge"
	case c.Conversation == NoConversation:
		// Stored, these would fill the 100 places of an offline device. Collapsed, they would use up
		// the rate that FCM allows for the notifications.
		android["ttl"] = "0s"
	}
	return m
}

func (f *fcm) send(ctx context.Context, n *Notification) outcome {
	target := "token"
	if n.Address.Provider == parley.FCMInstallation {
		target = "fid"
	}
	payload, err := fit(n.Content, fcmPayloadMax+len(n.Address.Address), func(c Content) any {
		m := fcmMessage(n, c)
		m[target] = n.Address.Address
		return object{"message": m}
	})
	if err != nil {
		return outcome{result: Rejected, detail: err.Error()}
	}
	token, err := f.accessToken(ctx)
	if err != nil {
		return outcome{result: Retried, wait: fcmErrorWait, detail: err.Error()}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, f.url, bytes.NewReader(payload))
	if err != nil {
		return outcome{result: Rejected, detail: err.Error()}
	}
	r.Header.Set("Content-Type", "application/json")
	token.SetAuthHeader(r)
	x := &exchange{transport: f.transport}
	if response, err := x.RoundTrip(r); err == nil { // x has the result
		_ = response.Body.Close()
	}
	code := fcmErrorCode(x.body)
	o := x.outcome(code)
	switch {
	case x.status == http.StatusNotFound && code == "UNREGISTERED": // other 404s mean a wrong project
		o.result = Unregistered
	case x.status == http.StatusUnauthorized && code != "THIRD_PARTY_AUTH_ERROR":
		f.forget(token)
		o.result = Retried
	case x.status == http.StatusTooManyRequests && x.header.Get("Retry-After") == "":
		o.wait = fcmQuotaWait
	case x.status >= 500 && x.header.Get("Retry-After") == "":
		o.wait = fcmErrorWait
	}
	return o
}

// fcmErrorCode returns FCM's own error code, or else the general status. It ignores the
// message, which can quote the request.
func fcmErrorCode(body []byte) string {
	var reply struct {
		Error struct {
			Status  string
			Details []struct{ ErrorCode string }
		}
	}
	_ = json.Unmarshal(body, &reply) // a proxy's error page is not JSON
	for _, d := range reply.Error.Details {
		if d.ErrorCode != "" {
			return d.ErrorCode
		}
	}
	return reply.Error.Status
}

func (f *fcm) close() { f.transport.CloseIdleConnections() }

package pushtest

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

const serviceAccount = "parley@chat-test.iam.example.com"

var (
	accountKey  = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })
	reservedKey = regexp.MustCompile(`^(from|message_type|google.*|gcm.*)$`)
	fcmDuration = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?s$`)
)

// FCM is a mock of the FCM HTTP v1 API and of Google's OAuth token endpoint. Status 404 with
// the reason UNREGISTERED expires an address.
type FCM struct {
	Inbox
	// Options are credentials that the mock accepts. They convert to node.FCMConfig.
	Options push.FCMOptions
	// Tokens counts the access tokens issued.
	Tokens atomic.Int64

	key     *rsa.PrivateKey
	access  sync.Map // the valid access tokens
	devices sync.Map // the provider, by address
}

// FCMMessage is the part of the API's Message that the mock accepts.
type FCMMessage struct {
	Token, FID   string
	Data         map[string]string
	Notification *struct{ Title, Body string }
	Android      struct {
		Priority, TTL string
		CollapseKey   string `json:"collapse_key"`
		Notification  *struct {
			Tag          string
			Count        int32 `json:"notification_count"`
			DefaultSound bool  `json:"default_sound"`
		}
	}
	APNs struct {
		Headers map[string]string
		Payload struct{ APS map[string]any }
	}
}

// NewFCM starts a mock that ends with the test.
func NewFCM(t testing.TB) *FCM {
	key, err := accountKey()
	must(t, err)
	s := &FCM{key: key}
	s.serve(t, s.handle, nil)
	s.Options = push.FCMOptions{CredentialsFile: filepath.Join(t.TempDir(), "service-account.json"), URL: s.URL}
	account, err := json.MarshalIndent(map[string]string{
		"type": "service_account", "project_id": "chat-test", "private_key_id": "1", "private_key": string(keyPEM(t, key)),
		"client_email": serviceAccount, "token_uri": s.URL + "/token",
	}, "", "  ")
	must(t, err)
	must(t, os.WriteFile(s.Options.CredentialsFile, account, 0o600))
	return s
}

// Flags returns the command-line form of Options.
func (s *FCM) Flags() []string {
	return []string{"--fcm-credentials-file", s.Options.CredentialsFile, "--fcm-url", s.Options.URL}
}

// Device returns a new address of parley.FCM or parley.FCMInstallation.
func (s *FCM) Device(p parley.PushProvider) parley.PushAddress {
	a := parley.PushAddress{Provider: p, Address: rand.Text()[:22]}
	if p == parley.FCM {
		a.Address += ":APA91b" + strings.Repeat(rand.Text(), 5)
	}
	s.devices.Store(a.Address, p)
	return a
}

// RevokeTokens invalidates the access tokens issued so far.
func (s *FCM) RevokeTokens() { s.access.Clear() }

func (s *FCM) handle(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Path == "/token" {
		s.issue(w, r)
		return
	}
	reply := s.reply(w, r)
	w.WriteHeader(reply.Status)
	body := map[string]any{"name": "projects/chat-test/messages/1"}
	if reply.Status != http.StatusOK {
		status := map[int]string{
			400: "INVALID_ARGUMENT",
			401: "UNAUTHENTICATED",
			403: "PERMISSION_DENIED",
			404: "NOT_FOUND",
			429: "RESOURCE_EXHAUSTED",
			503: "UNAVAILABLE",
		}
		e := map[string]any{"code": reply.Status, "status": status[reply.Status], "message": http.StatusText(reply.Status)}
		if reply.Reason != "" {
			e["details"] = []map[string]string{{"@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": reply.Reason}}
		}
		body = map[string]any{"error": e}
	}
	_ = json.NewEncoder(w).Encode(body)
}

// issue applies RFC 7523.
func (s *FCM) issue(w http.ResponseWriter, r *http.Request) {
	claims := jwt.MapClaims{}
	_, err := jwt.ParseWithClaims(r.PostFormValue("assertion"), claims, func(*jwt.Token) (any, error) { return &s.key.PublicKey, nil },
		jwt.WithValidMethods([]string{"RS256"}), jwt.WithIssuer(serviceAccount), jwt.WithAudience(s.URL+"/token"), jwt.WithExpirationRequired())
	body := map[string]any{"error": "invalid_grant"}
	if err != nil || r.PostFormValue("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer" ||
		claims["scope"] != "https://www.googleapis.com/auth/firebase.messaging" {
		w.WriteHeader(http.StatusBadRequest)
	} else {
		token := rand.Text()
		s.access.Store("Bearer "+token, true)
		s.Tokens.Add(1)
		body = map[string]any{"access_token": token, "token_type": "Bearer", "expires_in": 3599}
	}
	_ = json.NewEncoder(w).Encode(body)
}

func (s *FCM) reply(w http.ResponseWriter, r *http.Request) Reply {
	body, ok := readBody(r)
	switch _, authorized := s.access.Load(r.Header.Get("Authorization")); {
	case !ok:
		return Reply{Status: 400}
	case !authorized:
		return Reply{Status: 401}
	case r.Method != http.MethodPost || r.URL.Path != "/v1/projects/chat-test/messages:send":
		return Reply{Status: 404}
	}
	var request struct{ Message FCMMessage }
	var c push.Content
	m, decoder := &request.Message, json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	valid := decoder.Decode(&request) == nil && json.Unmarshal([]byte(m.Data["parley"]), &c) == nil && (m.Token == "") != (m.FID == "") &&
		len(body)-len(m.Token+m.FID) <= 4096 && fcmDuration.MatchString(m.Android.TTL) &&
		(m.Android.Priority == "HIGH" || m.Android.Priority == "NORMAL")
	for key := range m.Data {
		valid = valid && !reservedKey.MatchString(key)
	}
	if !valid {
		s.t.Errorf("FCM mock: bad request of %d bytes: %s", len(body), body)
		return Reply{Status: 400, Reason: "INVALID_ARGUMENT"}
	}
	address := cmp.Or(m.Token, m.FID)
	if p, known := s.devices.Load(address); !known || (p == parley.FCM) != (m.Token != "") {
		return Reply{Status: 400, Reason: "INVALID_ARGUMENT"}
	}
	return s.receive(w, r, address, c, body, http.StatusOK)
}

package pushtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

const appleKeyID = "KEY1234567"

// APNs is a mock of both environments of the Apple Push Notification service. It speaks only
// HTTP/2, without TLS. Status 410 expires a token.
type APNs struct {
	Inbox
	// Options are credentials that the mock accepts. They convert to node.APNsConfig.
	Options push.APNsOptions

	key     *ecdsa.PrivateKey
	devices sync.Map // the environment's path, by token
	apps    sync.Map // the topic, by token; without an entry, the first of Options
}

// NewAPNs starts a mock that ends with the test.
func NewAPNs(t testing.TB) *APNs {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	s := &APNs{key: key}
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	s.serve(t, s.ServeHTTP, &protocols)
	s.Options = push.APNsOptions{
		KeyFile: filepath.Join(t.TempDir(), "AuthKey_"+appleKeyID+".p8"), TeamID: "TEAM123456", Topic: "com.example.chat",
		URL: s.URL, SandboxURL: s.URL + "/sandbox",
	}
	must(t, os.WriteFile(s.Options.KeyFile, keyPEM(t, key), 0o600))
	return s
}

// Flags returns the command-line form of Options.
func (s *APNs) Flags() []string {
	o := &s.Options
	return []string{
		"--apns-key-file", o.KeyFile, "--apns-team-id", o.TeamID, "--apns-topic", o.Topic,
		"--apns-url", o.URL, "--apns-sandbox-url", o.SandboxURL,
	}
}

// Device returns a new address of parley.APNs or parley.APNsSandbox.
func (s *APNs) Device(p parley.PushProvider) parley.PushAddress {
	a := parley.PushAddress{Provider: p, Address: hex.EncodeToString([]byte(rand.Text() + rand.Text())[:32])}
	s.devices.Store(a.Address, map[parley.PushProvider]string{parley.APNsSandbox: "/sandbox"}[p])
	return a
}

// DeviceOf returns a new address of parley.APNs that belongs to the app with a topic.
func (s *APNs) DeviceOf(topic string) parley.PushAddress {
	a := s.Device(parley.APNs)
	a.Topic = topic
	s.apps.Store(a.Address, topic)
	return a
}

// ServeHTTP answers a request as APNs does.
func (s *APNs) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	reply := s.reply(w, r)
	w.WriteHeader(reply.Status)
	if reply.Status == http.StatusOK {
		return
	}
	body := map[string]any{"reason": reply.Reason}
	if !reply.Timestamp.IsZero() {
		body["timestamp"] = reply.Timestamp.UnixMilli()
	}
	_ = json.NewEncoder(w).Encode(body)
}

func (s *APNs) reply(w http.ResponseWriter, r *http.Request) Reply {
	body, ok := readBody(r)
	h := r.Header
	environment, device, _ := strings.Cut(r.URL.Path, "/3/device/")
	registered, _ := s.devices.Load(device)
	topics := strings.Split(s.Options.Topic, ",")
	app, _ := s.apps.LoadOrStore(device, topics[0])
	bearer, _ := strings.CutPrefix(h.Get("Authorization"), "bearer ")
	var claims jwt.RegisteredClaims
	token, err := jwt.ParseWithClaims(bearer, &claims, func(*jwt.Token) (any, error) { return &s.key.PublicKey, nil },
		jwt.WithValidMethods([]string{"ES256"}), jwt.WithIssuer(s.Options.TeamID))
	switch {
	case !ok:
		return Reply{Status: 400, Reason: "PayloadEmpty"}
	case err != nil || token.Header["kid"] != appleKeyID || claims.IssuedAt == nil:
		return Reply{Status: 403, Reason: "InvalidProviderToken"}
	case time.Since(claims.IssuedAt.Time) > time.Hour:
		return Reply{Status: 403, Reason: "ExpiredProviderToken"}
	case !slices.Contains(topics, h.Get("apns-topic")):
		return Reply{Status: 400, Reason: "TopicDisallowed"}
	case app != h.Get("apns-topic"):
		s.t.Errorf("APNs mock: a token of %v was used with the topic %s", app, h.Get("apns-topic"))
		return Reply{Status: 400, Reason: "DeviceTokenNotForTopic"}
	case registered != environment:
		return Reply{Status: 400, Reason: "BadDeviceToken"}
	}
	var payload struct {
		APS    map[string]any
		Parley push.Content
	}
	_, err = strconv.ParseUint(h.Get("apns-expiration"), 10, 63)
	priority := h.Get("apns-priority")
	badPriority := priority != "10" && priority != "5"
	if err != nil || r.ProtoMajor != 2 || r.Method != http.MethodPost || len(body) > 4096 || json.Unmarshal(body, &payload) != nil ||
		len(h.Get("apns-collapse-id")) > 64 || badPriority || h.Get("apns-push-type") != pushType(payload.APS) {
		s.t.Errorf("APNs mock: bad %s %s request with the headers %v and %d bytes: %s", r.Proto, r.Method, h, len(body), body)
		return Reply{Status: 400, Reason: "BadRequest"}
	}
	return s.receive(w, r, device, payload.Parley, body, http.StatusOK)
}

// pushType is alert for everything that the user notices.
func pushType(aps map[string]any) string {
	if aps["alert"] != nil || aps["badge"] != nil || aps["sound"] != nil {
		return "alert"
	}
	return "background"
}

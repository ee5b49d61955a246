package pushtest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
)

var (
	vapidHeader = regexp.MustCompile(`^vapid t=([\w.-]+), ?k=([\w-]+)$`)
	vapidSub    = regexp.MustCompile(`^(mailto:[^:@]+@[^:@]+|https://.+)$`)
	webTopic    = regexp.MustCompile(`^[\w-]{0,32}$`)
	webUrgency  = regexp.MustCompile(`^(|very-low|low|normal|high)$`)
)

// Web is a push service together with the browsers that subscribe to it. It speaks plain HTTP,
// so the sender needs --push-allow 127.0.0.1/32. Status 404 or 410 expires a subscription.
type Web struct {
	Inbox
	subscriptions sync.Map // of subscription, by endpoint
}

type subscription struct {
	key  *ecdh.PrivateKey
	auth []byte
}

// NewWeb starts a receiver that ends with the test.
func NewWeb(t testing.TB) *Web {
	s := new(Web)
	s.serve(t, s.handle, nil)
	return s
}

// Subscribe returns a new subscription.
func (s *Web) Subscribe() parley.PushAddress {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	must(s.t, err)
	a := parley.PushAddress{
		Provider: parley.WebPush,
		Address:  s.URL + "/" + rand.Text(),
		P256DH:   key.PublicKey().Bytes(),
		Auth:     []byte(rand.Text()[:16]),
	}
	s.subscriptions.Store(a.Address, subscription{key, a.Auth})
	return a
}

// PrivateKey returns the browser's key of a subscription.
func (s *Web) PrivateKey(address string) []byte {
	sub, _ := s.subscriptions.Load(address)
	return sub.(subscription).key.Bytes()
}

func (s *Web) handle(w http.ResponseWriter, r *http.Request) {
	address := s.URL + r.URL.Path
	sub, known := s.subscriptions.Load(address)
	body, ok := readBody(r)
	if !known || !ok {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	var c push.Content
	plain, err := sub.(subscription).decrypt(body)
	err = errors.Join(err, s.check(r), json.Unmarshal(plain, &c))
	if err != nil {
		s.t.Errorf("Web Push receiver: %v", err)
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.WriteHeader(s.receive(w, r, address, c, body, http.StatusCreated).Status)
}

// check applies RFC 8030 and RFC 8292.
func (s *Web) check(r *http.Request) error {
	h := r.Header
	m := vapidHeader.FindStringSubmatch(h.Get("Authorization"))
	_, err := strconv.ParseUint(h.Get("TTL"), 10, 31)
	if m == nil || err != nil || r.Method != http.MethodPost || h.Get("Content-Encoding") != "aes128gcm" ||
		!webTopic.MatchString(h.Get("Topic")) || !webUrgency.MatchString(h.Get("Urgency")) {
		return fmt.Errorf("bad %s request with the headers %v", r.Method, h)
	}
	var claims jwt.RegisteredClaims
	_, err = jwt.ParseWithClaims(m[1], &claims, func(*jwt.Token) (any, error) {
		key, err := base64.RawURLEncoding.DecodeString(m[2])
		if err != nil {
			return nil, err
		}
		return ecdsa.ParseUncompressedPublicKey(elliptic.P256(), key)
	}, jwt.WithValidMethods([]string{"ES256"}), jwt.WithAudience(s.URL), jwt.WithExpirationRequired())
	if err == nil && (time.Until(claims.ExpiresAt.Time) > 24*time.Hour || !vapidSub.MatchString(claims.Subject)) {
		return fmt.Errorf("bad VAPID claims %+v", claims)
	}
	return err
}

// decrypt applies RFC 8291.
func (s subscription) decrypt(body []byte) ([]byte, error) {
	const header = 86
	if len(body) <= header || len(body) > 4096 || body[20] != 65 || int(binary.BigEndian.Uint32(body[16:])) < len(body)-header {
		return nil, fmt.Errorf("a body of %d bytes is not one record", len(body))
	}
	salt, sender := body[:16], body[21:header]
	public, err := ecdh.P256().NewPublicKey(sender)
	if err != nil {
		return nil, err
	}
	shared, err1 := s.key.ECDH(public)
	ikm, err2 := hkdf.Key(sha256.New, shared, s.auth, "WebPush: info\x00"+string(s.key.PublicKey().Bytes())+string(sender), 32)
	key, err3 := hkdf.Key(sha256.New, ikm, salt, "Content-Encoding: aes128gcm\x00", 16)
	nonce, err4 := hkdf.Key(sha256.New, ikm, salt, "Content-Encoding: nonce\x00", 12)
	block, err := aes.NewCipher(key)
	err = errors.Join(err1, err2, err3, err4, err)
	if err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	padded, err := gcm.Open(nil, nonce, body[header:], nil)
	plain, last := bytes.CutSuffix(bytes.TrimRight(padded, "\x00"), []byte{2})
	if err == nil && !last {
		err = errors.New("the record has no final delimiter")
	}
	return plain, err
}

package push_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/events/push"
	"github.com/parleychat/parley/internal/test/pushtest"
)

func file(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func read(t *testing.T, path string) string {
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

func TestCredentialsAsPeopleSaveThem(t *testing.T) {
	for name, save := range map[string]func(string) string{
		"BOM and CRLF": func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"indented":     func(s string) string { return "\n  " + strings.ReplaceAll(s, "\n", " \n  ") },
		"one line":     func(s string) string { return strings.ReplaceAll(s, "\n", " ") },
		"UTF-16": func(s string) string {
			s, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s)
			must(t, err)
			return s
		},
	} {
		r := newRig(t, func(_ *rig, o *push.Options) {
			for _, path := range []string{o.Web.KeyFile, o.APNs.KeyFile, o.FCM.CredentialsFile} {
				must(t, os.WriteFile(path, []byte(save(read(t, path))), 0o600))
			}
		})
		for _, p := range []parley.PushProvider{parley.WebPush, parley.APNs, parley.FCM} {
			a, _ := r.device(p)
			result, _ := r.Attempt(message(a, "hi"))
			equal(t, name+": "+p.String(), result, push.Sent)
		}
	}
}

func TestVAPIDKeyFormats(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	raw, err := key.Bytes()
	must(t, err)
	public, err := key.PublicKey.Bytes()
	must(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	must(t, err)
	sec1, url := string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})), base64.RawURLEncoding.EncodeToString
	for _, text := range []string{
		url(raw), base64.StdEncoding.EncodeToString(raw) + "\r\n", `{"publicKey":"` + url(public) + `","privateKey":"` + url(raw) + `"}`,
		"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n" + sec1, strings.ReplaceAll(sec1, "\n", `\n`),
	} {
		d, err := push.Open(push.Options{Web: push.WebOptions{Contact: "https://example.com", KeyFile: file(t, text)}}, nil, nil)
		must(t, err)
		equal(t, "public key", url(d.WebKey()), url(public))
		must(t, d.Close())
	}
}

func TestBadOptions(t *testing.T) {
	apns, fcm := pushtest.NewAPNs(t).Options, pushtest.NewFCM(t).Options
	p8, account := read(t, apns.KeyFile), read(t, fcm.CredentialsFile)
	for want, change := range map[string]func(*push.Options){
		"--push-contact":            func(o *push.Options) { o.Web.Contact = "example.com" },
		"is empty":                  func(o *push.Options) { o.Web.KeyFile = file(t, "\n") },
		"this is the public key":    func(o *push.Options) { o.Web.KeyFile = file(t, strings.Repeat("B", 87)) },
		"larger than 64 KiB":        func(o *push.Options) { o.Web.KeyFile = file(t, strings.Repeat("B", 70<<10)) },
		"no such file":              func(o *push.Options) { o.APNs.KeyFile += ".missing" },
		"require --apns-key-file":   func(o *push.Options) { o.APNs.KeyFile = "" },
		"--apns-key-id":             func(o *push.Options) { o.APNs.KeyFile = file(t, p8) },
		"--apns-team-id":            func(o *push.Options) { o.APNs.TeamID = "" },
		"--apns-topic":              func(o *push.Options) { o.APNs.Topic = "My App" },
		"--apns-url must be":        func(o *push.Options) { o.APNs.URL = "http://apns.example" },
		"incomplete PEM block":      func(o *push.Options) { o.APNs.KeyID, o.APNs.KeyFile = "KEY1234567", file(t, p8[:100]) },
		"damaged":                   func(o *push.Options) { o.Web.KeyFile = file(t, p8[:40]+p8[48:]) },
		"encrypted":                 func(o *push.Options) { o.Web.KeyFile = file(t, strings.ReplaceAll(p8, "PRIVATE", "ENCRYPTED PRIVATE")) },
		"not an ECDSA key":          func(o *push.Options) { o.APNs.KeyID, o.APNs.KeyFile = "KEY1234567", fcm.CredentialsFile },
		"invalid JSON at byte":      func(o *push.Options) { o.FCM.CredentialsFile = file(t, account[:500]) },
		"not a service account key": func(o *push.Options) { o.FCM.CredentialsFile = file(t, `{"project_info":{}}`) },
		"token_uri":                 func(o *push.Options) { o.FCM.CredentialsFile = file(t, strings.Replace(account, "token_uri", "x", 1)) },
		"set --fcm-project":         func(o *push.Options) { o.FCM.CredentialsFile = file(t, strings.Replace(account, "project_id", "x", 1)) },
	} {
		o := push.Options{Web: push.WebOptions{Contact: "Ops <ops@example.com>", KeyFile: apns.KeyFile}, APNs: apns, FCM: fcm}
		change(&o)
		if _, err := push.Open(o, nil, nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), p8[60:90]) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

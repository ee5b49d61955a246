package auth

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/text/encoding/unicode"

	"github.com/parleychat/parley"
)

func TestKeyFileFormats(t *testing.T) {
	rs, es, ed := rsaKey(), newECKey(), newEdKey()
	rsPrivate, esPrivate := rs.sign.(*rsa.PrivateKey), es.sign.(*ecdsa.PrivateKey)
	rsSecret := fmt.Sprintf(`"d":%q,"p":%q,"q":%q`,
		b64(rsPrivate.D.Bytes()), b64(rsPrivate.Primes[0].Bytes()), b64(rsPrivate.Primes[1].Bytes()))
	encodings := map[string]func(string) string{
		"plain":    func(s string) string { return s },
		"BOM":      func(s string) string { return "\ufeff" + s },
		"CRLF":     func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
		"indented": func(s string) string { return "  " + strings.ReplaceAll(s, "\n", "\n  ") },
		"comments": func(s string) string { return "# \"keys\" {\n// of ours\n/* a\nb */\n" + s + "\n# end" },
		"UTF-16LE": func(s string) string {
			return must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s))
		},
		"UTF-16BE": func(s string) string {
			return must(unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(s))
		},
	}
	for name, c := range map[string]struct {
		key   *Key
		text  string
		signs bool
	}{
		"RS256":           {rs, setOf(`{"kid":"a","alg":"RS256","use":"sig",` + publicMembers(rs) + `}`), false},
		"ES256":           {es, setOf(`{"kid":"a","alg":"ES256","use":"sig",` + publicMembers(es) + `}`), false},
		"WebCrypto":       {ed, setOf(`{"key_ops":["verify"],"ext":true,"alg":"Ed25519","kid":"a",` + publicMembers(ed) + `}`), false},
		"one JWK":         {es, `{` + publicMembers(es) + `}`, false},
		"x5c only":        {rs, setOf(`{"kty":"RSA",` + x5c(rs) + `}`), false},
		"beside enc key":  {es, setOf(`{"kid":"a","use":"enc",`+publicMembers(rs)+`}`, publicJWK("a", es)), false},
		"inline comments": {es, "{\"note\":\"https://x/#,]\", // why\n\"keys\":[ # first\n" + publicJWK("a", es) + ", /* old */\n],}", false},
		"private RSA JWK": {rs, setOf(`{` + publicMembers(rs) + `,` + rsSecret + `}`), true},
		"private EC JWK":  {es, setOf(fmt.Sprintf(`{%s,"d":%q}`, publicMembers(es), b64(must(esPrivate.Bytes())))), true},
		"PEM Ed25519":     {ed, publicPEM(ed), false},
		"PEM PKCS 1":      {rs, pemOf("RSA PUBLIC KEY", x509.MarshalPKCS1PublicKey(&rsPrivate.PublicKey)), false},
		"PEM, two keys":   {es, publicPEM(newECKey()) + publicPEM(es), false},
		"PEM certificate": {rs, pemOf("CERTIFICATE", certificate(rs, "id", rs, "id")), false},
		"PEM PKCS 8":      {ed, pemOf("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(ed.sign))), true},
		"PEM SEC 1":       {es, pemOf("EC PARAMETERS", []byte{6}) + pemOf("EC PRIVATE KEY", must(x509.MarshalECPrivateKey(esPrivate))), true},
	} {
		named, unnamed := tokenBy(t, c.key, "a"), tokenBy(t, c.key, "")
		for encoding, encode := range encodings {
			t.Run(name+"/"+encoding, func(t *testing.T) {
				v, _ := startVerifier(t, writeKeyFile(t, "", encode(c.text)), Options{}, nil)
				expect(t, v, named, nil)
				expect(t, v, unnamed, nil)
				tok, err := v.Sign(Claims{Subject: "ann", Expires: testNow.Add(time.Hour)})
				if c.signs {
					expect(t, v, tok, nil)
				} else if !errors.Is(err, parley.Unsupported) {
					t.Errorf("Sign with a public key returned %v", err)
				}
			})
		}
	}
}

func TestKeyFileErrorsNameTheCause(t *testing.T) {
	es := newECKey()
	weak := &Key{verify: &rsa.PublicKey{N: rsaKey().sign.(*rsa.PrivateKey).Primes[0], E: 65537}}
	for text, want := range map[string]string{
		setOf(publicJWK("a", weak)): "RSA key has 1024 bits",
		publicPEM(weak):             "RSA key has 1024 bits",
		setOf(strings.Replace(publicJWK("a", rsaKey()), "AQAB", "AQ", 1)): "invalid modulus or exponent",
		setOf(`{"alg":"HS256",` + publicMembers(rsaKey()) + `}`):          "must use RS256",
		setOf(`{"alg":"PS256",` + publicMembers(rsaKey()) + `}`):          `alg is "PS256"`,
		setOf(`{"key_ops":["encrypt"],` + publicMembers(es) + `}`):        "key_ops",
		setOf(`{"d":"AQ",` + publicMembers(es) + `}`):                     "does not match",
		setOf(`{"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"}`):             "not a point",
		"/* a\nb */ {\n\"keys\": [x]}":                                    "line 3",
		publicPEM(es) + publicPEM(es)[:60]:                                "incomplete",
		pemOf("ENCRYPTED PRIVATE KEY", []byte{1}):                         "remove its passphrase",
		"/*\n" + publicPEM(es) + "*/":                                     "contains no PEM",
		"// old: " + strings.ReplaceAll(publicPEM(es), "\n", `\n`):        "contains no PEM",
		"{\x00}\x00": "save the file as UTF-8",
	} {
		if _, err := parseKeys([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestCertificateAuthorityCannotSignTokens(t *testing.T) {
	leaf, authority := newECKey(), newECKey()
	chain := pemOf("CERTIFICATE", certificate(leaf, "id", authority, "ca")) +
		pemOf("CERTIFICATE", certificate(authority, "ca", authority, "ca"))
	v, _ := startVerifier(t, writeKeyFile(t, "", chain), Options{}, nil)
	expect(t, v, tokenBy(t, leaf, ""), nil)
	expect(t, v, tokenBy(t, authority, ""), errSignature)
}

func TestPublicKeyIsNeverAnHMACSecret(t *testing.T) {
	rs := rsaKey()
	for _, text := range []string{publicPEM(rs), setOf(publicJWK("a", rs))} {
		v, _ := startVerifier(t, writeKeyFile(t, "", text), Options{}, nil)
		confused := &Key{method: jwt.SigningMethodHS256, sign: []byte(text)}
		for _, id := range []string{"", "a"} {
			expect(t, v, tokenBy(t, confused, id), errAlgorithm)
			expect(t, v, tokenBy(t, &Key{method: jwt.SigningMethodPS256, sign: rs.sign}, id), errAlgorithm)
		}
		expect(t, v, token(t, rs, `{"alg":"none"}`, goodClaims), errAlgorithm)
	}
}

func TestKeyFileReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newECKey(), newECKey()
		first, second := tokenBy(t, a, "a"), tokenBy(t, b, "b")
		file := writeKeyFile(t, "", setOf(publicJWK("a", a)))
		v, log := startVerifier(t, file, Options{Reload: true}, nil)
		poll := func() {
			time.Sleep(3 * keyFilePoll)
			synctest.Wait()
		}
		expect(t, v, second, errKey)

		writeKeyFile(t, file, setOf(publicJWK("a", a), publicJWK("b", b)))
		expect(t, v, second, nil) // without waiting for the next poll

		writeKeyFile(t, file, `{"keys":[`)
		poll()
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		poll()
		expect(t, v, first, nil)
		if n := strings.Count(log.String(), "key file reload failed"); n != 2 {
			t.Errorf("want one warning for each of the two faults, got:\n%s", log)
		}

		writeKeyFile(t, file, setOf(publicJWK("b", b)))
		poll()
		expect(t, v, first, errKey) // although it was cached
		expect(t, v, second, nil)
	})
}

func TestCreateKeyFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "keys.json")
	id, err := CreateKeyFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := CreateKeyFile(file); !errors.Is(err, fs.ErrExist) {
		t.Errorf("second CreateKeyFile returned %v", err)
	}
	if mode := must(os.Stat(file)).Mode().Perm(); mode != 0o600 {
		t.Errorf("mode is %v", mode)
	}
	if got := must(LoadKeys(file))[0].ID(); got != id {
		t.Errorf("the file has key %q, want %q", got, id)
	}
	v, _ := startVerifier(t, file, Options{Issuer: testIssuer, Audience: "chat"}, nil)
	expect(t, v, must(v.Sign(Claims{Subject: "ann", Expires: testNow.Add(time.Hour)})), nil)
}

package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/golang-jwt/jwt/v5"
)

// ErrBadKeyFile reports a key file that does not say, beyond doubt, which keys
// to trust.
var ErrBadKeyFile = errors.New("auth: invalid key file")

// The limits of a key file.
const (
	keyFileMax = 64 << 10
	keysMax    = 64
	keyIDMax   = 256
	rsaBitsMin = 2048
	rsaBitsMax = 8192
	// secretMin is RFC 7518's: an HS256 key shorter than its hash can be guessed
	// from one token.
	secretMin = 32
	secretMax = 1024
)

// Key checks tokens by its one algorithm: RS256, ES256, EdDSA or HS256. It also signs them if
// it has its secret half; that of HS256 is its only one.
type Key struct {
	id     string
	method jwt.SigningMethod
	verify any
	sign   any // nil if the key file has the public half alone
}

// ID is the name that tokens call the key by, in their header's kid. It is
// empty for a key without one, such as a PEM key.
func (k *Key) ID() string { return k.id }

// Algorithm is the JOSE name of the key's algorithm.
func (k *Key) Algorithm() string { return k.method.Alg() }

// String names the key and never shows it.
func (k *Key) String() string { return strings.TrimSpace(k.Algorithm() + " key " + k.id) }

// publicKey returns a Key that verifies with the one algorithm of its key type.
func publicKey(id string, public crypto.PublicKey) (*Key, error) {
	k := &Key{id: id, verify: public}
	switch public := public.(type) {
	case ed25519.PublicKey:
		k.method = jwt.SigningMethodEdDSA
	case *ecdsa.PublicKey:
		if public.Curve != elliptic.P256() {
			return nil, fmt.Errorf("curve %s is not supported; use P-256", public.Params().Name)
		}
		k.method = jwt.SigningMethodES256
	case *rsa.PublicKey:
		if bits := public.N.BitLen(); bits < rsaBitsMin || bits > rsaBitsMax {
			return nil, fmt.Errorf("RSA key has %d bits; it must have %d to %d", bits, rsaBitsMin, rsaBitsMax)
		}
		if public.N.Bit(0) == 0 || public.E < 3 || public.E%2 == 0 {
			return nil, errors.New("RSA key has an invalid modulus or exponent")
		}
		k.method = jwt.SigningMethodRS256
	default:
		return nil, errors.New("key type is not supported; use RSA, P-256 or Ed25519")
	}
	return k, nil
}

func validKeyID(id string) bool {
	return len(id) <= keyIDMax && !strings.ContainsFunc(id, unicode.IsControl)
}

// base64url refuses padding and bits behind the end.
var base64url = base64.RawURLEncoding.Strict()

// decode reads base64url in its one form. The library reads over line feeds.
func decode(s string) ([]byte, error) {
	for _, c := range []byte(s) {
		if !inBase64url(c) {
			return nil, errors.New("not base64url")
		}
	}
	return base64url.DecodeString(s)
}

func inBase64url(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_'
}

package auth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"
)

// errOtherUse marks a valid key that is for encryption or for an algorithm that
// Parley does not support. Providers publish such keys beside their signing keys.
var errOtherUse = errors.New("not an RS256, ES256, EdDSA or HS256 signing key")

// Standard algorithms and curves that Parley does not support. A name that is
// neither supported nor listed here is probably a typo, and is an error.
var (
	otherAlgorithm = regexp.MustCompile(`^(PS256|[RPE]S(384|512)|ES256K|Ed448|RSA1_5|RSA-OAEP.*|ECDH-ES.*|ML-DSA-.*)$`)
	otherCurve     = regexp.MustCompile(`^(P-384|P-521|secp256k1|Ed448|X25519|X448)$`)
)

// jwk is a JSON Web Key (RFC 7517). Unknown members are ignored, as the RFC
// requires. Errors never quote key material.
type jwk map[string]any

// parseJWK converts one entry of a key set. The key type decides the algorithm,
// so alg is optional.
func parseJWK(entry any) (*Key, error) {
	members, ok := entry.(map[string]any)
	if !ok {
		return nil, errors.New("not a JSON object")
	}
	for _, name := range []string{"kid", "kty", "alg", "use", "crv"} {
		if _, ok := optionalString(members, name, ""); !ok {
			return nil, fmt.Errorf("%s must be a string", name)
		}
	}
	j := jwk(members)
	if err := j.checkUse(); err != nil {
		return nil, err
	}
	if !validKeyID(j.text("kid")) {
		return nil, fmt.Errorf("kid must be at most %d bytes, without control characters", keyIDMax)
	}
	k, err := j.key()
	if err != nil {
		return nil, err
	}
	// WebCrypto exports EdDSA keys with the alg Ed25519 (RFC 9864).
	if alg := j.text("alg"); alg != "" && alg != k.Algorithm() && (alg != "Ed25519" || k.Algorithm() != "EdDSA") {
		return nil, fmt.Errorf("alg is %.20q, but a key of this type must use %s", alg, k.Algorithm())
	}
	return k, nil
}

func (j jwk) checkUse() error {
	ops, _ := j["key_ops"].([]any)
	switch use := j.text("use"); {
	case use == "enc":
		return fmt.Errorf(`%w: use is "enc"`, errOtherUse)
	case use != "" && use != "sig":
		return fmt.Errorf(`use is %.20q; expected "sig"`, use)
	case j.has("key_ops") && !slices.Contains(ops, "verify") && !slices.Contains(ops, "sign"):
		return fmt.Errorf(`%w: key_ops does not list "verify"`, errOtherUse)
	case otherAlgorithm.MatchString(j.text("alg")):
		return fmt.Errorf("%w: alg is %.20q", errOtherUse, j.text("alg"))
	case otherCurve.MatchString(j.text("crv")):
		return fmt.Errorf("%w: crv is %q", errOtherUse, j.text("crv"))
	}
	return nil
}

func (j jwk) key() (*Key, error) {
	kty, crv := j.text("kty"), j.text("crv")
	switch {
	case kty == "oct":
		return j.secretKey()
	case j.has("k"):
		return nil, fmt.Errorf(`kty is %.20q, but a key with k must have kty "oct"`, kty)
	case j.has("x5c") && !j.has("n") && !j.has("x"):
		return j.certificateKey()
	case kty == "RSA":
		return j.rsaKey()
	case kty == "EC" && crv == "P-256":
		return j.ecdsaKey()
	case kty == "OKP" && crv == "Ed25519":
		return j.ed25519Key()
	}
	return nil, fmt.Errorf(`kty is %.20q and crv is %.20q; expected kty "RSA", "oct", "EC" with crv "P-256", or "OKP" with crv "Ed25519"`,
		kty, crv)
}

func (j jwk) secretKey() (*Key, error) {
	if slices.ContainsFunc([]string{"crv", "x", "n", "d"}, j.has) {
		return nil, errors.New(`a key with kty "oct" must not have crv, x, n or d`)
	}
	secret, err := j.bytes("k", secretMin, secretMax)
	if err != nil {
		return nil, err
	}
	return &Key{id: j.text("kid"), method: jwt.SigningMethodHS256, verify: secret, sign: secret}, nil
}

// certificateKey takes the key from the first certificate. The chain is not
// validated: trust comes from the file or URL that holds the key set.
func (j jwk) certificateKey() (*Key, error) {
	var first string
	if chain, _ := j["x5c"].([]any); len(chain) > 0 {
		first, _ = chain[0].(string)
	}
	der, err := base64.StdEncoding.DecodeString(first)
	if err != nil {
		return nil, fmt.Errorf("x5c: %w", err)
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, fmt.Errorf("x5c: %w", err)
	}
	return publicKey(j.text("kid"), certificate.PublicKey)
}

func (j jwk) rsaKey() (*Key, error) {
	n, errN := j.integer("n")
	e, errE := j.integer("e")
	if err := errors.Join(errN, errE); err != nil {
		return nil, err
	}
	if e.BitLen() > 31 {
		return nil, errors.New("e is too large")
	}
	public := &rsa.PublicKey{N: n, E: int(e.Int64())}
	return j.keyPair(public, func() (crypto.Signer, error) {
		d, errD := j.integer("d")
		p, errP := j.integer("p")
		q, errQ := j.integer("q")
		if err := errors.Join(errD, errP, errQ); err != nil {
			return nil, err
		}
		private := &rsa.PrivateKey{PublicKey: *public, D: d, Primes: []*big.Int{p, q}}
		private.Precompute()
		return private, private.Validate()
	})
}

func (j jwk) ecdsaKey() (*Key, error) {
	x, errX := j.scalar("x")
	y, errY := j.scalar("y")
	if err := errors.Join(errX, errY); err != nil {
		return nil, err
	}
	public, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), slices.Concat([]byte{4}, x, y))
	if err != nil {
		return nil, errors.New("x and y are not a point on the P-256 curve")
	}
	return j.keyPair(public, func() (crypto.Signer, error) {
		d, err := j.scalar("d")
		if err != nil {
			return nil, err
		}
		return ecdsa.ParseRawPrivateKey(elliptic.P256(), d)
	})
}

func (j jwk) ed25519Key() (*Key, error) {
	x, err := j.bytes("x", ed25519.PublicKeySize, ed25519.PublicKeySize)
	if err != nil {
		return nil, err
	}
	return j.keyPair(ed25519.PublicKey(x), func() (crypto.Signer, error) {
		seed, err := j.bytes("d", ed25519.SeedSize, ed25519.SeedSize)
		if err != nil {
			return nil, err
		}
		return ed25519.NewKeyFromSeed(seed), nil
	})
}

// comparableKey is implemented by the standard library's public keys.
type comparableKey interface{ Equal(crypto.PublicKey) bool }

// keyPair returns the key for public. If the JWK has a private key, it is read
// with parsePrivate and the key can also sign.
func (j jwk) keyPair(public comparableKey, parsePrivate func() (crypto.Signer, error)) (*Key, error) {
	k, err := publicKey(j.text("kid"), public)
	if err != nil || !j.has("d") {
		return k, err
	}
	private, err := parsePrivate()
	if err != nil {
		return nil, err
	}
	if !public.Equal(private.Public()) {
		return nil, errors.New("the private key d does not match the public key")
	}
	k.sign = private
	return k, nil
}

// has treats a null or empty member as absent.
func (j jwk) has(name string) bool { return j[name] != nil && j[name] != "" }

func (j jwk) text(name string) string {
	s, _ := j[name].(string)
	return s
}

// bytes decodes a base64url member. Padding is accepted, as some tools add it.
func (j jwk) bytes(name string, least, most int) ([]byte, error) {
	b, err := decode(strings.TrimRight(j.text(name), "="))
	switch {
	case !j.has(name):
		return nil, fmt.Errorf("%s is missing", name)
	case err != nil:
		return nil, fmt.Errorf("%s is not valid base64url", name)
	case len(b) < least:
		return nil, fmt.Errorf("%s has %d bytes; it must have at least %d", name, len(b), least)
	case len(b) > most:
		return nil, fmt.Errorf("%s has %d bytes; it must have at most %d", name, len(b), most)
	}
	return b, nil
}

func (j jwk) integer(name string) (*big.Int, error) {
	b, err := j.bytes(name, 1, rsaBitsMax/8+1) // some encoders add a leading zero
	return new(big.Int).SetBytes(b), err
}

// scalar decodes a P-256 value, restoring leading zeros that an encoder dropped.
func (j jwk) scalar(name string) ([]byte, error) {
	const size = 32
	b, err := j.bytes(name, 1, size)
	return append(make([]byte, size-len(b), size), b...), err
}

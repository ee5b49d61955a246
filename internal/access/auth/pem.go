package auth

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

// pemKeysMax is small because PEM keys have no ID, so a token is tried with each.
const pemKeysMax = 8

var (
	pemBegin = []byte("-----BEGIN ")

	// pemComment matches the comments of a key file. Base64 never contains # or *,
	// but a line of it may start with //.
	pemComment = regexp.MustCompile(`(?m)^[ \t]*//.*-----.*|#.*|/\*(?s:.*?)\*/`)
)

// parsePEM reads public keys, certificates and unencrypted private keys.
func parsePEM(text []byte) ([]*Key, error) {
	blocks, err := textfile.DecodePEM(pemComment.ReplaceAll(text, nil))
	if err != nil {
		return nil, fmt.Errorf("the file %w", err)
	}
	var keys []*Key
	var issuer []byte // of the previous certificate, unless it is self-signed
	for i, block := range blocks {
		if block.Type == "EC PARAMETERS" { // openssl ecparam writes it before the key
			continue
		}
		parsed, err := parsePEMBlock(block)
		if err != nil {
			return nil, fmt.Errorf("PEM block %d: %w", i+1, err)
		}
		if c, ok := parsed.(*x509.Certificate); ok {
			authority := bytes.Equal(c.RawSubject, issuer)
			issuer = c.RawIssuer
			if bytes.Equal(c.RawSubject, c.RawIssuer) {
				issuer = nil
			}
			if authority { // the rest of a chain must not be able to sign tokens
				continue
			}
			parsed = c.PublicKey
		}
		k, err := keyFrom(parsed)
		if err != nil {
			return nil, fmt.Errorf("PEM block %d: %w", i+1, err)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 || len(keys) > pemKeysMax {
		return nil, fmt.Errorf("found %d PEM keys; expected 1 to %d", len(keys), pemKeysMax)
	}
	return keys, nil
}

func parsePEMBlock(block *pem.Block) (any, error) {
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		return x509.ParseCertificate(block.Bytes)
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(block.Bytes)
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	}
	return nil, fmt.Errorf("type %.40q is not supported; use a PUBLIC KEY, a CERTIFICATE or an unencrypted PRIVATE KEY", block.Type)
}

// keyFrom wraps a public or private key of the standard library.
func keyFrom(parsed any) (*Key, error) {
	private, ok := parsed.(crypto.Signer)
	if !ok {
		return publicKey("", parsed)
	}
	k, err := publicKey("", private.Public())
	if err != nil {
		return nil, err
	}
	k.sign = private
	return k, nil
}

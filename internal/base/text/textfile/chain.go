package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
)

// pairInAnyOrder is tls.X509KeyPair for a chain that need not start with the key's certificate.
func pairInAnyOrder(chain, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(chain, key)
	if err == nil || !strings.Contains(err.Error(), "does not match") { // crypto/tls has no error type for it
		return pair, err
	}
	var all []*x509.Certificate
	for block, rest := pem.Decode(chain); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	for i, leaf := range all {
		if slices.ContainsFunc(all, func(c *x509.Certificate) bool { return issued(leaf, c) }) {
			continue
		}
		if pair, err := tls.X509KeyPair(chainFrom(slices.Clone(all), i), key); err == nil {
			return pair, nil
		}
	}
	return pair, fmt.Errorf("the key belongs to no certificate in the file, or to an issuer; use a matching pair: %w", err)
}

func issued(issuer, c *x509.Certificate) bool {
	return !issuer.Equal(c) && bytes.Equal(issuer.RawSubject, c.RawIssuer)
}

// chainFrom encodes rest[i], its issuer, and so on. It consumes rest.
func chainFrom(rest []*x509.Certificate, i int) (chain []byte) {
	for i >= 0 {
		c := rest[i]
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
		rest = slices.Delete(rest, i, i+1)
		i = slices.IndexFunc(rest, func(issuer *x509.Certificate) bool { return issued(issuer, c) })
	}
	return chain
}

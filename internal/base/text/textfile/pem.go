package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strings"
)

var (
	// Escapes come from JSON strings.
	plainLines = strings.NewReplacer("\r", "\n", `\r`, "\n", `\n`, "\n")
	comment    = regexp.MustCompile(`(?m)^[ \t]*(#|// *-----).*`)
	header     = regexp.MustCompile(`(?m)^.*:.*`)
	pemBlock   = regexp.MustCompile(`(?s)^([A-Z0-9 ]+)-----(.*?)-----END `)
)

// DecodePEM returns the PEM blocks of a text. encoding/pem silently skips a block that is indented, joined into
// one line, or damaged. Here only a damaged block is an error, whose text follows the name of the file.
func DecodePEM(text []byte) (decoded []*pem.Block, err error) {
	blocks := strings.Split(comment.ReplaceAllString(plainLines.Replace(string(text)), ""), "-----BEGIN ")[1:]
	if len(blocks) == 0 {
		return nil, errors.New("contains no PEM certificate or key")
	}
	for i, block := range blocks {
		m := pemBlock.FindStringSubmatch(block)
		if m == nil {
			return nil, fmt.Errorf("has an incomplete PEM block (number %d)", i+1)
		}
		if strings.HasPrefix(m[1], "ENCRYPTED ") || strings.Contains(m[2], ",ENCRYPTED") {
			return nil, errors.New("has an encrypted key; remove its passphrase with openssl pkey")
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(header.ReplaceAllString(m[2], "")), ""))
		if err != nil || len(der) == 0 {
			return nil, fmt.Errorf("has a damaged PEM block (number %d)", i+1)
		}
		decoded = append(decoded, &pem.Block{Type: m[1], Bytes: der})
	}
	return decoded, nil
}

// ReadPEM returns the PEM blocks of a file, in the strict form that crypto/tls needs.
func ReadPEM(path string) (strict []byte, err error) {
	text, err := Read(path)
	if errors.Is(err, ErrEncoding) {
		return nil, fmt.Errorf("%w; convert DER and PKCS #12 files to PEM with openssl", err)
	} else if err != nil {
		return nil, err
	}
	blocks, err := DecodePEM(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	for _, block := range blocks {
		strict = append(strict, pem.EncodeToMemory(block)...)
	}
	return strict, nil
}

// readUsable is ReadPEM, but after an error it returns the whole text if that has an intact certificate. A
// bundle with one damaged entry, or with a comment in another encoding, must not keep a server from starting.
func readUsable(path string) ([]byte, error) {
	text, err := ReadPEM(path)
	if err == nil {
		return text, nil
	}
	raw, _ := ReadBytes(path) // err has the reason of a failure
	text, _ = io.ReadAll(NewReader(bytes.NewReader(raw), nil))
	if !x509.NewCertPool().AppendCertsFromPEM(text) {
		return nil, err
	}
	slog.Warn("skipping part of a PEM file", "err", err)
	return text, nil
}

// KeyPair replaces tls.LoadX509KeyPair.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := readUsable(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := readUsable(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return pairInAnyOrder(cert, key)
}

// CertPool returns the certificates of a file.
func CertPool(path string) (*x509.CertPool, error) {
	text, err := readUsable(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return pool, nil
}

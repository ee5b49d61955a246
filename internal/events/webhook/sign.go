// Package webhook sends signed HTTP requests to an operator's endpoints, as the Standard
// Webhooks specification describes, and publishes batches of events that way.
package webhook

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

const (
	secretPrefix = "whsec_"
	secretMin    = 24 // bytes, as the specification asks
	secretsMax   = 8

	howToCreate = `create one with: echo "whsec_$(openssl rand -base64 32)"`
)

// Signer signs requests with one or more secrets. It is safe for concurrent use.
type Signer struct{ keys []*standard.Webhook }

// ParseSecrets reads one secret per line: "whsec_" and at least 24 bytes in base64. It skips
// empty lines and lines that start with "#". Its errors never quote the file.
func ParseSecrets(file []byte) (Signer, error) {
	decoded, err := textfile.Decode(file)
	if err != nil {
		return Signer{}, err
	}
	var s Signer
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(decoded))
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, err := parseSecret(line)
		if err != nil {
			return Signer{}, fmt.Errorf("line %d: %w; %s", i+1, err, howToCreate)
		}
		s.keys = append(s.keys, key)
		if len(s.keys) > secretsMax {
			return Signer{}, fmt.Errorf("more than %d secrets; remove those that are no longer in use", secretsMax)
		}
	}
	if len(s.keys) == 0 {
		return Signer{}, errors.New("no secret found; " + howToCreate)
	}
	return s, nil
}

func parseSecret(line string) (*standard.Webhook, error) {
	encoded, ok := strings.CutPrefix(line, secretPrefix)
	if !ok {
		return nil, errors.New("the secret does not start with " + secretPrefix)
	}
	key, err := base64.StdEncoding.DecodeString(encoded)
	switch {
	case err != nil:
		return nil, errors.New("the secret is not valid base64 after " + secretPrefix)
	case len(key) < secretMin:
		return nil, fmt.Errorf("the secret has %d bytes, but needs at least %d", len(key), secretMin)
	}
	return standard.NewWebhookRaw(key)
}

// Sign sets the headers webhook-id, webhook-timestamp and webhook-signature. The last has one
// signature for each secret, so a receiver may know any of them. The id must not contain a dot.
func (s Signer) Sign(h http.Header, id string, now time.Time, body []byte) error {
	switch {
	case len(s.keys) == 0:
		return errors.New("no webhook secret to sign with")
	case id == "" || strings.Contains(id, "."):
		return fmt.Errorf("webhook id %q is empty or contains a dot", id)
	}
	signatures := make([]string, len(s.keys))
	for i, key := range s.keys {
		var err error
		signatures[i], err = key.Sign(id, now, body)
		if err != nil {
			return fmt.Errorf("sign webhook: %w", err)
		}
	}
	h.Set(standard.HeaderWebhookID, id)
	h.Set(standard.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	h.Set(standard.HeaderWebhookSignature, strings.Join(signatures, " "))
	return nil
}

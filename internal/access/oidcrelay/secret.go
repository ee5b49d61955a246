package oidcrelay

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

var (
	secretForm = regexp.MustCompile(`^[!-~]+$`)
	quoted     = regexp.MustCompile(`^"(.*)"$|^'(.*)'$`)
	assignment = regexp.MustCompile(`(?i)^[a-z_-]*secret[=:][^=]`)
)

// ReadSecret reads a client's secret from a file that has only the secret, or from the JSON file
// that Google offers for download. Its errors quote nothing of the secret.
func ReadSecret(path, clientID string) (string, error) {
	content, err := textfile.Read(path)
	if err != nil {
		return "", err
	}
	secret := quoted.ReplaceAllString(strings.TrimSpace(string(content)), "$1$2")
	if strings.HasPrefix(secret, "{") || strings.HasPrefix(secret, "[") {
		var file struct {
			Web struct {
				ID     string `json:"client_id"`
				Secret string `json:"client_secret"`
			} `json:"web"`
		}
		if json.Unmarshal([]byte(secret), &file) != nil || file.Web.Secret == "" {
			return "", fmt.Errorf("%s is not valid JSON with web.client_secret; download it again, or keep only the secret", path)
		}
		if file.Web.ID != clientID {
			return "", fmt.Errorf("%s is for the client %.200q, but --oidc-client-id is %q", path, file.Web.ID, clientID)
		}
		secret = file.Web.Secret
	}
	if len(secret) > 1000 || !secretForm.MatchString(secret) || assignment.MatchString(secret) {
		return "", fmt.Errorf("%s must contain only the secret: one line of 1 to 1000 ASCII characters, without spaces or a name", path)
	}
	return secret, nil
}

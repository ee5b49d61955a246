package livekit

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parleychat/parley/internal/base/text/textfile"
)

const (
	tokenLife = time.Minute
	secretMin = 32 // characters
)

// endpoint is the address and the key of a LiveKit deployment.
type endpoint struct {
	url         string // ws or wss, for clients
	api         string // http or https
	key, secret string
}

var (
	keyLine  = regexp.MustCompile(`^([\w.-]+): +["']?([^\s"']+)["']?$`)
	hostPort = regexp.MustCompile(`^[\w.:\[\]-]+$`)
)

// Open returns a client without contacting LiveKit. An empty apiURL means clientURL.
func Open(clientURL, apiURL, keyFile string) (*Client, error) {
	if clientURL == "" || keyFile == "" {
		return nil, errors.New("calls require both --livekit-url and --livekit-key-file")
	}
	public, err := httpURL("--livekit-url", clientURL)
	if err != nil {
		return nil, err
	}
	api, err := httpURL("--livekit-api-url", cmp.Or(apiURL, clientURL))
	if err != nil {
		return nil, err
	}
	text, err := textfile.Read(keyFile)
	if err != nil {
		return nil, fmt.Errorf("--livekit-key-file: %w", err)
	}
	parts := keyLine.FindStringSubmatch(strings.TrimSpace(string(text)))
	if parts == nil || len(parts[2]) < secretMin {
		return nil, fmt.Errorf(`--livekit-key-file (%s) must have one line, "KEY: SECRET", with a secret of at least %d characters`,
			keyFile, secretMin)
	}
	c := newClient()
	c.fixed = &endpoint{url: "ws" + strings.TrimPrefix(public, "http"), api: api, key: parts[1], secret: parts[2]}
	return c, nil
}

// httpURL returns the HTTP form of a WebSocket or HTTP URL.
func httpURL(flag, text string) (string, error) {
	schemes := map[string]string{"ws": "http", "wss": "https", "http": "http", "https": "https"}
	u, err := url.Parse(text)
	if err != nil || schemes[u.Scheme] == "" || !hostPort.MatchString(u.Host) || u.User != nil || u.RawQuery+u.Fragment != "" {
		return "", fmt.Errorf("%s must be a URL such as wss://livekit.example.com, without credentials or a query", flag)
	}
	return schemes[u.Scheme] + "://" + u.Host + strings.TrimRight(u.EscapedPath(), "/"), nil
}

// Origin returns the source of a Content-Security-Policy that lets a page send HTTP requests to LiveKit.
func (c *Client) Origin() string {
	if c.launcher != nil {
		return "http://127.0.0.1:*" // the port is chosen at the first call
	}
	u, _ := url.Parse("http" + strings.TrimPrefix(c.fixed.url, "ws")) // Open has built it
	return u.Scheme + "://" + u.Host
}

func (e *endpoint) sign(identity, name string, grant object) (string, error) {
	claims := jwt.MapClaims{"iss": e.key, "sub": identity, "name": name, "video": grant, "exp": time.Now().Add(tokenLife).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(e.secret))
}

package kafka

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/parleychat/parley/internal/base/awskeys"
)

// mechanism returns nil without SASL.
func (c *Config) mechanism() (m sasl.Mechanism, err error) {
	name := strings.ToUpper(c.SASL)
	if name != "OAUTHBEARER" && (c.TokenURL != "" || len(c.Scopes) > 0) {
		return nil, errors.New("--kafka-oauth-url and --kafka-oauth-scope require --kafka-sasl OAUTHBEARER")
	}
	switch name {
	case "":
	case "PLAIN":
		m = plain.Auth{User: c.User, Pass: c.Password}.AsMechanism()
	case "SCRAM-SHA-256":
		m = scram.Auth{User: c.User, Pass: c.Password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		m = scram.Auth{User: c.User, Pass: c.Password}.AsSha512Mechanism()
	case "OAUTHBEARER":
		m, err = c.bearer()
	case "AWS_MSK_IAM":
		keys := awskeys.New("Amazon MSK", c.Brokers[0])
		m = aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
			v, err := awskeys.Get(ctx, keys)
			return aws.Auth{AccessKey: v.AccessKeyID, SecretKey: v.SecretAccessKey, SessionToken: v.SessionToken, UserAgent: "parley"}, err
		})
	default:
		err = fmt.Errorf("SASL mechanism %.60q must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM", c.SASL)
	}
	return m, err
}

// tokenAgeMax limits how long a token is used for new connections, so that a revoked one is replaced.
const tokenAgeMax = 5 * time.Minute

// bearer gets tokens with the OAuth 2.0 client credentials grant.
func (c *Config) bearer() (sasl.Mechanism, error) {
	if !secureURL(c.TokenURL) {
		return nil, errors.New("OAUTHBEARER requires --kafka-oauth-url, a token endpoint with HTTPS, or with HTTP on loopback")
	}
	grant := &clientcredentials.Config{ClientID: c.User, ClientSecret: c.Password, TokenURL: c.TokenURL, Scopes: c.Scopes}
	// A redirect would send the secret elsewhere.
	web := &http.Client{Timeout: 10 * time.Second}
	web.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	type token struct {
		text  string
		renew time.Time
	}
	var cached atomic.Pointer[token]
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		if t := cached.Load(); t != nil && time.Now().Before(t.renew) {
			return oauth.Auth{Token: t.text}, nil
		}
		fresh, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, web))
		if err != nil {
			return oauth.Auth{}, fmt.Errorf("get a token from --kafka-oauth-url: %.300s", err.Error()) // it can hold a whole response
		}
		age := tokenAgeMax
		if !fresh.Expiry.IsZero() {
			age = min(age, time.Until(fresh.Expiry)/2)
		}
		cached.Store(&token{fresh.AccessToken, time.Now().Add(age)})
		return oauth.Auth{Token: fresh.AccessToken}, nil
	}), nil
}

func secureURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname()) // a name gives the zero value
	return u.Scheme == "https" || (u.Scheme == "http" && (ip.IsLoopback() || u.Hostname() == "localhost"))
}

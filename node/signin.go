package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/oidcrelay"
)

// OIDCConfig makes the messenger sign users in at Config.Issuer by OpenID Connect.
type OIDCConfig struct {
	// ClientID names a client of the provider. The messenger connects with its
	// ID tokens, so it is accepted as an audience. Empty: OpenID Connect is off.
	ClientID string

	// Scopes are requested at sign-in and must include openid. Default: openid, profile,
	// and offline_access if the provider supports it.
	Scopes []string

	// SkipConsent keeps the messenger from asking again with prompt=consent when it got no refresh token.
	SkipConsent bool

	// ClientSecret is for a provider without public clients. The server then adds it to the pages' token requests.
	ClientSecret string
}

func (c *Config) authOptions() auth.Options {
	return auth.Options{
		Issuer: c.Issuer, Audience: c.Audience, SubjectClaim: c.SubjectClaim, RequireTenant: c.RequireTenant,
		Audiences: append(slices.Clip(c.Audiences), c.OIDC.ClientID), // an empty one is ignored
		JWKSURL:   c.JWKSURL, Discover: c.OIDC.ClientID != "" || c.Moderators.enabled() || (c.Issuer != "" && c.Keys+c.JWKSURL == ""),
		Reload: !c.Dev, Logger: c.Logger,
	}
}

func (c *Config) checkOIDC() error {
	switch o := &c.OIDC; {
	case o.ClientID == "" && ((len(o.Scopes) > 0 && !c.Moderators.enabled()) || o.SkipConsent):
		return errors.New("--oidc-scopes and --oidc-skip-consent require --oidc-client-id")
	case len(o.Scopes) > 0 && !slices.Contains(strings.Fields(strings.Join(o.Scopes, " ")), "openid"):
		return fmt.Errorf("--oidc-scopes (%s) must include openid", strings.Join(o.Scopes, ","))
	case o.ClientID == "":
	case c.Issuer == "":
		return errors.New("--oidc-client-id requires --issuer, the URL of your identity provider")
	case c.Login != "":
		return errors.New("--oidc-client-id cannot be combined with --login; remove one")
	}
	return nil
}

// CheckIssuer completes Check: if the server would use OpenID discovery, it asks the identity provider
// whether Issuer is right. Without a definite response, the error matches auth.ErrProviderUnreachable.
func (c Config) CheckIssuer(ctx context.Context) error {
	if !c.authOptions().Discover {
		return nil
	}
	if err := auth.CheckIssuer(ctx, c.Issuer); err != nil {
		return fmt.Errorf("--issuer: %w", err)
	}
	return nil
}

// addRelay adds the routes through which pages reach a provider that requires a client secret.
func (l *shardLeader) addRelay(mux *http.ServeMux) {
	if o := &l.config.OIDC; o.ClientSecret != "" {
		relay := oidcrelay.New(o.ClientID, o.ClientSecret, l.verifier.TokenEndpoints, l.hub != nil)
		mux.HandleFunc("POST /v1/oidc/token", relay.Token)
		mux.HandleFunc("POST /v1/oidc/revoke", relay.Revoke)
	}
}

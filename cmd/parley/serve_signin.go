package main

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/access/oidcrelay"
	"github.com/parleychat/parley/node"
)

// signInFlags are those for OpenID Connect, moderators and profiles from claims.
type signInFlags struct {
	secretFile string
	moderators []string
}

func (s *signInFlags) add(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.OIDC.ClientID, "oidc-client-id", "",
		"client `ID` with which the web messenger signs users in at --issuer by OpenID Connect; it is also accepted as an audience")
	f.StringSliceVar(&c.OIDC.Scopes, "oidc-scopes", nil,
		"`scopes` that the web messenger requests at sign-in (default: openid, profile, and offline_access if the provider supports it)")
	f.BoolVar(&c.OIDC.SkipConsent, "oidc-skip-consent", false,
		"never ask users for consent (prompt=consent), even if the provider issues no refresh token without it")
	f.StringVar(&s.secretFile, "oidc-client-secret-file", "",
		"`file` with the secret of --oidc-client-id, for providers that require one, such as Google; it stays on the server")
	f.StringSliceVar(&s.moderators, "moderators", nil,
		"`values` of --moderator-claim whose users can sign in to the admin console, all as VALUE or all as VALUE=SCOPE+SCOPE "+
			"(default scopes: read+messages+conversations+users)")
	f.StringVar(&c.Moderators.Claim, "moderator-claim", "",
		"`name` of the ID token claim with a user's groups or roles, for --moderators (default: groups)")
	f.StringVar(&c.Moderators.ClientID, "moderator-client-id", "",
		"`ID` of the public client with which --moderators sign in to the admin console at --issuer (default: --oidc-client-id)")
	f.StringVar(&c.NameClaim, "name-claim", "",
		"`name` of the token claim that gives a new user their display name; with --set-names backend it applies at every sign-in "+
			"(default: name with --oidc-client-id and --set-names anyone, otherwise none)")
	f.StringVar(&c.PictureClaim, "picture-claim", "",
		"`name` of the token claim with the HTTPS URL of a new user's picture (default: picture with --oidc-client-id, otherwise none)")
}

func (s *signInFlags) apply(f *pflag.FlagSet, c *node.Config) (err error) {
	defaultClaims(f, c)
	c.Moderators.Scopes, err = parseModerators(s.moderators)
	if err != nil || s.secretFile == "" {
		return err
	}
	if c.OIDC.ClientID == "" {
		return usagef("--oidc-client-secret-file requires --oidc-client-id")
	}
	c.OIDC.ClientSecret, err = oidcrelay.ReadSecret(s.secretFile, c.OIDC.ClientID)
	if err != nil {
		return fmt.Errorf("--oidc-client-secret-file: %w", err)
	}
	return nil
}

func parseModerators(entries []string) (map[string][]auth.Scope, error) {
	scopes := map[string][]auth.Scope{}
	for _, entry := range entries {
		value, list, found := strings.Cut(entry, "=")
		value = strings.TrimSpace(value)
		if !found {
			// "staff=read,users" must not make moderators of the group "users".
			if strings.Contains(strings.Join(entries, ""), "=") {
				return nil, usagef("--moderators: %q needs its scopes; write VALUE=SCOPE+SCOPE, with + and not a comma", value)
			}
			list = "read+messages+conversations+users"
		}
		for scope := range strings.SplitSeq(list, "+") {
			scopes[value] = append(scopes[value], auth.Scope(strings.TrimSpace(scope)))
		}
	}
	return scopes, nil
}

// defaultClaims chooses the standard claims of OpenID Connect. Users can often edit their name
// at the provider, so --set-names backend takes it from there only on request.
func defaultClaims(f *pflag.FlagSet, c *node.Config) {
	if c.OIDC.ClientID == "" {
		return
	}
	if !f.Changed("name-claim") && !c.Chat.BackendNames {
		c.NameClaim = "name"
	}
	if !f.Changed("picture-claim") {
		c.PictureClaim = "picture"
	}
}

func addBrandFlags(f *pflag.FlagSet, b *node.BrandConfig) {
	f.StringVar(&b.Name, "brand-name", "", "`name` that the web messenger shows instead of Parley, up to 60 characters")
	f.StringVar(&b.LogoFile, "brand-logo", "", "square PNG or SVG `file` of up to 1MiB that the web messenger shows as its logo and icon")
	f.StringVar(&b.Color, "brand-color", "",
		"accent `color` of the web messenger, such as \"#5b3cc4\"; it is lightened or darkened to keep text readable")
}

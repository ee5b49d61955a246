package main

import (
	"github.com/spf13/pflag"

	"github.com/parleychat/parley/node"
)

// addSignInFlags adds the flags for OpenID Connect and for profiles from claims.
func addSignInFlags(f *pflag.FlagSet, c *node.Config) {
	f.StringVar(&c.OIDC.ClientID, "oidc-client-id", "",
		"client `ID` with which the web messenger signs users in at --issuer by OpenID Connect; it is also accepted as an audience")
	f.StringSliceVar(&c.OIDC.Scopes, "oidc-scopes", nil,
		"`scopes` that the web messenger requests at sign-in (default: openid, profile, and offline_access if the provider supports it)")
	f.BoolVar(&c.OIDC.SkipConsent, "oidc-skip-consent", false,
		"request offline_access without prompt=consent, for providers that issue refresh tokens anyway, such as Microsoft Entra ID")
	f.StringVar(&c.NameClaim, "name-claim", "",
		"`name` of the token claim that gives a new user their display name; with --set-names backend it applies at every sign-in "+
			"(default: name with --oidc-client-id and --set-names anyone, otherwise none)")
	f.StringVar(&c.PictureClaim, "picture-claim", "",
		"`name` of the token claim with the HTTPS URL of a new user's picture (default: picture with --oidc-client-id, otherwise none)")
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

package node

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/parleychat/parley/auth"
	"github.com/parleychat/parley/chat"
)

// OIDCConfig makes the messenger sign users in at Config.Issuer by OpenID Connect.
type OIDCConfig struct {
	// ClientID names a public client of the provider. The messenger connects with its
	// ID tokens, so it is accepted as an audience. Empty: OpenID Connect is off.
	ClientID string

	// Scopes are requested at sign-in and must include openid. Default: openid, profile,
	// and offline_access if the provider supports it.
	Scopes []string

	// SkipConsent omits the prompt=consent that the standard requires with offline_access.
	SkipConsent bool
}

func (c *Config) authOptions() auth.Options {
	return auth.Options{
		Issuer: c.Issuer, Audience: c.Audience, SubjectClaim: c.SubjectClaim,
		Audiences: append(slices.Clip(c.Audiences), c.OIDC.ClientID), // an empty one is ignored
		JWKSURL:   c.JWKSURL, Discover: c.OIDC.ClientID != "" || c.Issuer != "" && c.Keys+c.JWKSURL == "",
		Reload: !c.Dev, Logger: c.Logger,
	}
}

func (c *Config) checkOIDC() error {
	switch o := &c.OIDC; {
	case o.ClientID == "" && (len(o.Scopes) > 0 || o.SkipConsent):
		return errors.New("--oidc-scopes and --oidc-skip-consent require --oidc-client-id")
	case o.ClientID == "":
	case c.Issuer == "":
		return errors.New("--oidc-client-id requires --issuer, the URL of your identity provider")
	case c.Login != "":
		return errors.New("--oidc-client-id cannot be combined with --login; remove one")
	case len(o.Scopes) > 0 && !slices.Contains(strings.Fields(strings.Join(o.Scopes, " ")), "openid"):
		return fmt.Errorf("--oidc-scopes (%s) must include openid", strings.Join(o.Scopes, ","))
	}
	return nil
}

// The limits of a profile.
const (
	nameCharsMax    = 100
	pictureBytesMax = 512
)

// profileClaims takes names and pictures from tokens.
type profileClaims struct {
	name, picture string // the claims; one may be empty
	backendNames  bool
}

// Change implements cluster.Options.ProfileFromToken. The claims fill only an empty
// profile, so that they undo nothing that the user or the backend has set. Where users cannot
// set names, the name claim is the authority and always applies.
func (c profileClaims) Change(token string, now chat.Profile) (change chat.ProfileChange) {
	empty := now.Name == "" && now.Picture == ""
	if !empty && (!c.backendNames || c.name == "") {
		return change
	}
	claims := claimsOf(token)
	if name := displayName(claims[c.name]); c.name != "" && name != "" && name != now.Name {
		change.Name = &name
	}
	// Only HTTPS: a "media:" reference would name a stored file, and the messenger shows no other scheme.
	picture, _ := claims[c.picture].(string)
	if empty && c.picture != "" && strings.HasPrefix(picture, "https://") && len(picture) <= pictureBytesMax {
		change.Picture = &picture
	}
	return change
}

// claimsOf decodes a token that has been verified.
func claimsOf(token string) (claims map[string]any) {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, _ := base64.RawURLEncoding.DecodeString(payload)
	_ = json.Unmarshal(text, &claims) // the verifier has parsed it
	return claims
}

// displayName makes one line of at most nameCharsMax characters from a claim.
func displayName(claim any) string {
	text, _ := claim.(string)
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	name := []rune(strings.Join(words, " "))
	return string(name[:min(len(name), nameCharsMax)])
}

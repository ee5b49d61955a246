package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/parleychat/parley/internal/access/auth"
	"github.com/parleychat/parley/internal/rest"
)

// Scope is a scope of the admin API, such as "read".
type Scope = auth.Scope

// ModeratorConfig lets people use the admin console and the admin API with an ID token of Config.Issuer.
type ModeratorConfig struct {
	// Scopes maps values of the claim to scopes. A person gets those of all their values. Empty: only API keys are accepted.
	Scopes map[string][]Scope

	// Claim names a top-level claim with a string or an array of strings. Default "groups".
	Claim string

	// ClientID names a public client of the provider, whose ID tokens alone count. Default Config.OIDC.ClientID.
	ClientID string
}

// moderatorScopes lacks tokens: with a user's token, a moderator would escape the audit log and their own suspension.
var moderatorScopes = []auth.Scope{auth.ScopeRead, auth.ScopeMessages, auth.ScopeConversations, auth.ScopeUsers, auth.ScopeAudit}

// editableClaims are standard claims that users can usually change at the provider.
var editableClaims = []string{
	"name", "given_name", "middle_name", "family_name", "nickname", "preferred_username",
	"profile", "picture", "website", "gender", "birthdate", "zoneinfo", "locale", "phone_number",
}

func (m *ModeratorConfig) enabled() bool { return len(m.Scopes) > 0 }

// prepareModerators checks the settings and fills in their defaults.
func (c *Config) prepareModerators() error {
	m := &c.Moderators
	if !m.enabled() {
		if m.Claim+m.ClientID != "" {
			return errors.New("--moderator-claim and --moderator-client-id require --moderators")
		}
		return nil
	}
	m.Claim, m.ClientID = cmp.Or(m.Claim, "groups"), cmp.Or(m.ClientID, c.OIDC.ClientID)
	if c.Issuer == "" || m.ClientID == "" {
		return errors.New("--moderators requires --issuer, and --oidc-client-id or --moderator-client-id")
	}
	if c.Keys != "" && c.JWKSURL+c.Audience+c.OIDC.ClientID == "" && len(c.Audiences) == 0 { // discovery adds the provider's keys
		return errors.New("--moderators with --keys requires --audience, or users could sign in with tokens for the issuer's other apps")
	}
	if slices.Contains(editableClaims, m.Claim) {
		return fmt.Errorf("--moderator-claim (%s) is a claim that users can change; use groups, roles, email or sub", m.Claim)
	}
	for value, scopes := range m.Scopes {
		if value == "" || len(scopes) == 0 {
			return errors.New("--moderators: each entry must be VALUE or VALUE=SCOPE+SCOPE")
		}
		for _, scope := range scopes {
			if !slices.Contains(moderatorScopes, scope) {
				return fmt.Errorf("--moderators: %q cannot have the scope %q; valid scopes are %v", value, scope, moderatorScopes)
			}
		}
	}
	return nil
}

// scopesOf returns the scopes that a verified token's claims give.
func (m *ModeratorConfig) scopesOf(claims map[string]any) (scopes []auth.Scope) {
	if verified, _ := claims["email_verified"].(bool); m.Claim == "email" && !verified {
		return nil
	}
	values, isList := claims[m.Claim].([]any)
	if !isList {
		values = []any{claims[m.Claim]}
	}
	for _, value := range values {
		if text, ok := value.(string); ok {
			scopes = append(scopes, m.Scopes[text]...)
		}
	}
	slices.Sort(scopes)
	return slices.Compact(scopes)
}

// VerifyModerator implements rest.Moderators.
func (m moderators) VerifyModerator(token string) (auth.Claims, []auth.Scope, error) {
	config := &m.leader.config.Moderators
	who, claims, err := m.leader.verifier.VerifyIDToken(token, config.ClientID)
	if err != nil {
		m.leader.logRefusal(err)
		return auth.Claims{}, nil, err
	}
	return who, config.scopesOf(claims), nil
}

// moderators connects the REST API to the provider.
type moderators struct {
	profileClaims
	leader *shardLeader
}

func (l *shardLeader) moderators() rest.Moderators {
	c := &l.config
	if !c.Moderators.enabled() {
		return nil
	}
	profile := c.profileClaims()
	if c.OIDC.ClientID == "" && !profile.backendNames { // the claims are not set, but the audit log needs a name
		profile.name = cmp.Or(profile.name, "name")
	}
	return moderators{profile, l}
}

package auth

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/parleychat/parley"
)

// ErrProviderUnreachable means that the identity provider gave no definite response, so the settings may be right.
var ErrProviderUnreachable = errors.New("the identity provider is unreachable")

var errNotIDToken = refused("token is not an ID token for the admin console's client")

// CheckIssuer fetches an issuer's discovery document, and returns why a Verifier could not use it.
func CheckIssuer(ctx context.Context, issuer string) error {
	d, err := newDiscovery(issuer, jwksTransport())
	if err != nil {
		return err
	}
	body, err := d.client.get(ctx)
	if errors.Is(err, statusError(http.StatusNotFound)) || errors.Is(err, statusError(http.StatusBadRequest)) {
		return fmt.Errorf("no discovery document at %s (%w); check the realm, tenant or user pool", displayURL(d.client.url), err)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrProviderUnreachable, err)
	}
	_, err = d.parse(body)
	return err
}

// TokenEndpoints are the provider's endpoints at which a client authenticates.
type TokenEndpoints struct {
	Token, Revocation string // empty if the provider has none
	SecretInBody      bool   // the provider supports client_secret_post
}

// TokenEndpoints returns what discovery has found, which is nothing until it has succeeded.
func (v *Verifier) TokenEndpoints() TokenEndpoints {
	if v.discovery == nil || v.discovery.current.Load() == nil {
		return TokenEndpoints{}
	}
	return v.discovery.current.Load().client
}

// VerifyIDToken is Verify for a token that the identity provider itself has issued to a client, and
// also returns all its claims. It refuses the tokens of the key file, whose holders can write any claim.
func (v *Verifier) VerifyIDToken(token, clientID string) (Claims, map[string]any, error) {
	signed, parts, err := split(token)
	if err != nil {
		return Claims{}, nil, err
	}
	h, err := parseHeader(parts[0])
	if err != nil {
		return Claims{}, nil, err
	}
	if err := v.checkSignature(h, signed, parts[2]); errors.Is(err, parley.Unavailable) { // it fetches an unknown key
		return Claims{}, nil, err
	}
	provider := keyring{fromJWKS: v.keys.Load()[fromJWKS]}
	if err := provider.verify(h, signed, parts[2]); err != nil {
		return Claims{}, nil, err
	}
	members, err := parseObject(parts[1])
	if err != nil {
		return Claims{}, nil, errJSON
	}
	if !isIDTokenFor(members, clientID) {
		return Claims{}, nil, errNotIDToken
	}
	forClient := Verifier{issuer: v.issuer, audience: []string{clientID}, subject: v.subject, requireTenant: v.requireTenant}
	claims, err := forClient.parseClaims(parts[1], v.now())
	return claims, members, err
}

// isIDTokenFor follows OpenID Connect Core 1.0, section 3.1.3.7. Another application can often get
// a token that has the client among its audiences, but that token then names the other application.
func isIDTokenFor(members map[string]any, clientID string) bool {
	for _, name := range []string{"azp", "client_id", "appid", "cid"} {
		if party, present := members[name]; present && party != clientID {
			return false
		}
	}
	if list, ok := members["aud"].([]any); ok {
		return slices.Contains(list, any(clientID)) && (len(list) == 1 || members["azp"] == clientID)
	}
	return members["aud"] == clientID
}

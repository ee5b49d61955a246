// Package readonly recognises the tokens that are for reading only.
package readonly

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/parleychat/parley"
)

// Claim is true in such a token. The prefix keeps it apart from an identity provider's own claims.
const Claim = "parley_read_only"

// ErrRefused is the reply to a request that such a token does not allow.
var ErrRefused = fmt.Errorf("%w: the token is for reading only (%s); sign in with another token", parley.NotAllowed, Claim)

type contextKey struct{}

// With marks the context of a request that came with such a token.
func With(ctx context.Context) context.Context { return context.WithValue(ctx, contextKey{}, true) }

// In reports whether a context is from With.
func In(ctx context.Context) bool { return ctx.Value(contextKey{}) != nil }

// Token reports whether a verified token is for reading only.
func Token(token string) bool {
	_, rest, _ := strings.Cut(token, ".")
	payload, _, _ := strings.Cut(rest, ".")
	text, _ := base64.RawURLEncoding.DecodeString(payload)
	if !bytes.Contains(text, []byte(Claim)) && !bytes.Contains(text, []byte(`\u00`)) { // the name may be escaped
		return false
	}
	var claims map[string]json.RawMessage
	return json.Unmarshal(text, &claims) == nil && string(claims[Claim]) == "true"
}

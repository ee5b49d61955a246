package node

import (
	"encoding/base64"
	"encoding/json"
	"regexp"
	"strings"
	"time"
	"unicode"

	"github.com/parleychat/parley/internal/base/text/plain"
	"github.com/parleychat/parley/internal/chat"
)

// The limits of a profile.
const (
	nameCharsMax    = 100
	pictureBytesMax = 512
)

// contactAddress finds an email address or a phone number, which providers use for users without a name.
// web/src/oidc/user-info.ts has the same expression.
var contactAddress = regexp.MustCompile(`\S@\S+\.\S|^\+?[\d ().-]{7,}$`)

// profileClaims takes names and pictures from tokens.
type profileClaims struct {
	name, picture string // the claims; one may be empty
	backendNames  bool
}

func (c *Config) profileClaims() profileClaims {
	return profileClaims{c.NameClaim, c.PictureClaim, c.Chat.BackendNames}
}

// Change implements leader.Options.ProfileFromToken. A claim fills only an empty
// field, so that it undoes nothing that the user or the backend has set. Where users cannot
// set names, the name claim is the authority, unless a newer token has had one.
func (c profileClaims) Change(token string, now chat.Profile) (change chat.ProfileChange) {
	wantsName := c.name != "" && (now.Name == "" || c.backendNames)
	wantsPicture := c.picture != "" && now.Picture == ""
	if !wantsName && !wantsPicture {
		return change
	}
	claims := claimsOf(token)
	issued, _ := claims["iat"].(float64) // the verifier refuses one in the future
	switch name := c.nameIn(claims, now.Name == ""); {
	case !wantsName || name == "":
	case issued >= 1: // even an unchanged name outdates older tokens
		change.Name, change.NameIssued = &name, time.UnixMicro(int64(issued*1e6))
	case name != now.Name:
		change.Name = &name
	}
	// Only HTTPS: a "media:" reference would name a stored file, and the messenger shows no other scheme.
	picture, _ := claims[c.picture].(string)
	if wantsPicture && strings.HasPrefix(picture, "https://") && len(picture) <= pictureBytesMax {
		change.Picture = &picture
	}
	return change
}

// nameIn returns a token's display name. A claim other than the standard one is the operator's choice, and is taken as it is.
func (c profileClaims) nameIn(claims map[string]any, withFallbacks bool) string {
	text := func(claim string) string {
		value, _ := claims[claim].(string)
		return value
	}
	if c.name != "name" {
		return displayName(text(c.name))
	}
	candidates := []string{text("name")}
	if withFallbacks {
		candidates = append(candidates, text("given_name")+" "+text("family_name"), text("preferred_username"))
	}
	for _, candidate := range candidates {
		if name := displayName(candidate); name != "" && !contactAddress.MatchString(candidate) {
			return name
		}
	}
	return ""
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
func displayName(text string) string {
	if plain.Blank(text) {
		return ""
	}
	words := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
	name := []rune(strings.Join(words, " "))
	return string(name[:min(len(name), nameCharsMax)])
}

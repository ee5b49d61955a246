package auth

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/parleychat/parley"
	"github.com/parleychat/parley/internal/access/readonly"
	"github.com/parleychat/parley/internal/access/tenantclaim"
)

// Claims are what a token says.
type Claims struct {
	Tenant  parley.TenantID
	Subject string // 1 to 128 bytes of UTF-8 without control characters
	Expires time.Time

	ReadOnly bool // the token allows nothing that other users would see as the user's writing
}

// The limits of a token.
const (
	tokenMax   = 8 << 10
	subjectMax = 128
	// leeway is how far the clock of who issued a token may be ahead of ours.
	leeway = 30 * time.Second
	// expiresMax is the end of the year 9999, in seconds.
	expiresMax = 253402300799
)

// refused is why a token is not believed. The reasons are for an operator's
// log and are all constant: nothing of a token gets into them.
func refused(reason string) error { return fmt.Errorf("auth: %w: %s", parley.BadToken, reason) }

var (
	errSize      = refused("token is empty or larger than 8 KiB")
	errForm      = refused("token is not a JWT: expected three base64url parts")
	errJSON      = refused("token contains invalid JSON or a duplicate member")
	errHeader    = refused("token header has no alg, or its alg, typ or kid is not a string")
	errForbidden = refused("token header contains crit, b64, zip, enc, jku, jwk, x5u or x5c, which are not allowed")
	errType      = refused("token typ must be JWT or at+jwt")
	errKey       = refused("token kid does not match any known key")
	errNoKeyID   = refused("token has no kid, which is required when there are several keys")
	errAlgorithm = refused("token alg does not match the algorithm of its key")
	errSignature = refused("token signature is invalid")
	errExpires   = refused("token exp is missing or is not a time in seconds")
	errExpired   = refused("token has expired")
	errTimes     = refused("token iat or nbf is not a time in seconds")
	errEarly     = refused("token iat or nbf is more than 30 seconds in the future; check the clocks")
	errIssuer    = refused("token iss does not match the configured issuer (--issuer)")
	errAudience  = refused("token aud does not match the configured audience (--audience); a token with aud requires that setting")
	errSubject   = refused("token sub must be 1 to 128 bytes of UTF-8 without control characters")
	errUserClaim = refused("token lacks the claim that --subject-claim names, or it is not a string of 1 to 128 bytes")
	errReadOnly  = refused("token parley_read_only must be true or false")
	errTenant    = ErrTenantClaim
	errNoTenant  = fmt.Errorf("%w; it is missing, and the server runs with --require-tenant", ErrTenantClaim)
)

// ErrTenantClaim matches the error of a token that is valid except for its claim tenant. It also matches parley.BadToken.
var ErrTenantClaim = tenantclaim.Err

// split cuts a token into its three parts: that which is signed, and the
// decoded header, claims and signature.
func split(token string) (signed string, parts [3][]byte, err error) {
	if token == "" || len(token) > tokenMax {
		return "", parts, errSize
	}
	rest := token
	for i := range parts {
		part, after, found := strings.Cut(rest, ".")
		if found != (i < 2) || part == "" {
			return "", parts, errForm
		}
		if parts[i], err = decode(part); err != nil {
			return "", parts, errForm
		}
		rest = after
	}
	return token[:strings.LastIndexByte(token, '.')], parts, nil
}

// header is what a token says of itself.
type header struct{ algorithm, keyID string }

// forbiddenHeaders change how a token must be read, or offer a key of the
// token's own choosing.
var forbiddenHeaders = []string{"crit", "b64", "zip", "enc", "jku", "jwk", "x5u", "x5c"}

// parseHeader reads alg and the optional typ and kid. It ignores members that
// are not forbidden, because identity providers add their own (x5t, cat, nonce).
func parseHeader(text []byte) (header, error) {
	members, err := parseObject(text)
	if err != nil {
		return header{}, errJSON
	}
	for _, name := range forbiddenHeaders {
		if _, present := members[name]; present {
			return header{}, errForbidden
		}
	}
	algorithm, isAlgorithm := members["alg"].(string)
	typ, isType := optionalString(members, "typ", "JWT")
	keyID, isKeyID := optionalString(members, "kid", "")
	if !isAlgorithm || !isType || !isKeyID {
		return header{}, errHeader
	}
	if typ = strings.TrimPrefix(strings.ToLower(typ), "application/"); typ != "jwt" && typ != "at+jwt" {
		return header{}, errType
	}
	if !validKeyID(keyID) {
		return header{}, errKey
	}
	return header{algorithm, keyID}, nil
}

// optionalString returns a string member, or fallback if it is absent. It
// returns false if the member has another type.
func optionalString(members map[string]any, name, fallback string) (string, bool) {
	value, present := members[name]
	if !present {
		return fallback, true
	}
	s, ok := value.(string)
	return s, ok
}

// parseClaims reads the claims of a token whose signature holds.
func (v *Verifier) parseClaims(text []byte, now time.Time) (Claims, error) {
	members, err := parseObject(text)
	if err != nil {
		return Claims{}, errJSON
	}
	expires, err := v.checkTimes(members, now)
	if err != nil {
		return Claims{}, err
	}
	if v.issuer != "" && members["iss"] != v.issuer {
		return Claims{}, errIssuer
	}
	if !v.audienceFits(members) {
		return Claims{}, errAudience
	}
	subject, ok := members[v.subject].(string)
	if !ok || !ValidSubject(subject) {
		if v.subject != "sub" {
			return Claims{}, errUserClaim
		}
		return Claims{}, errSubject
	}
	if _, present := members["tenant"]; !present && v.requireTenant {
		return Claims{}, errNoTenant
	}
	tenant, err := tenantOf(members)
	if err != nil {
		return Claims{}, err
	}
	readOnly, ok := members[readonly.Claim].(bool)
	if _, present := members[readonly.Claim]; present && !ok {
		return Claims{}, errReadOnly
	}
	return Claims{Tenant: tenant, Subject: subject, Expires: expires, ReadOnly: readOnly}, nil
}

func (v *Verifier) checkTimes(members map[string]any, now time.Time) (expires time.Time, err error) {
	expires, ok := numericDate(members["exp"])
	if !ok {
		return expires, errExpires
	}
	if !now.Before(expires) {
		return expires, errExpired
	}
	for _, name := range []string{"iat", "nbf"} {
		claim, present := members[name]
		if !present {
			continue
		}
		at, ok := numericDate(claim)
		if !ok {
			return expires, errTimes
		}
		if at.After(now.Add(leeway)) {
			return expires, errEarly
		}
	}
	return expires, nil
}

// audienceFits follows RFC 7519: a token that names audiences is only for them,
// also where none is configured.
func (v *Verifier) audienceFits(members map[string]any) bool {
	accepted := func(claim any) bool {
		audience, _ := claim.(string)
		return slices.Contains(v.audience, audience)
	}
	claim, present := members["aud"]
	if !present {
		// Amazon Cognito access tokens name the app in client_id instead.
		return len(v.audience) == 0 || members["token_use"] == "access" && accepted(members["client_id"])
	}
	if list, ok := claim.([]any); ok {
		return slices.ContainsFunc(list, accepted)
	}
	return accepted(claim)
}

// numericDate reads a number of seconds since 1970; a part of a second is cut.
func numericDate(claim any) (time.Time, bool) {
	number, ok := claim.(json.Number)
	if !ok {
		return time.Time{}, false
	}
	seconds, err := strconv.ParseFloat(number.String(), 64)
	if err != nil || seconds < 0 || seconds > expiresMax {
		return time.Time{}, false
	}
	return time.Unix(int64(math.Floor(seconds)), 0), true
}

func tenantOf(members map[string]any) (parley.TenantID, error) {
	claim, present := members["tenant"]
	if !present {
		return parley.DefaultTenant, nil
	}
	number, ok := claim.(json.Number)
	if !ok {
		return 0, errTenant
	}
	tenant, err := strconv.ParseUint(number.String(), 10, 32)
	if err != nil {
		return 0, errTenant
	}
	return parley.TenantID(tenant), nil
}

// ValidSubject reports whether a text can be the subject of a token. It refuses
// control characters and line ends, which have no place in a name and forge lines in
// logs; and U+FFFD, which is what a JSON decoder makes of broken text, so that two
// subjects could become one.
func ValidSubject(s string) bool {
	if s == "" || len(s) > subjectMax || !utf8.ValidString(s) {
		return false
	}
	for _, c := range s {
		if unicode.IsControl(c) || c == utf8.RuneError || c == '\u2028' || c == '\u2029' {
			return false
		}
	}
	return true
}

// Sign makes a token. The key must have its secret half, and the claims must be
// such as Verify accepts. Each token has a jti of its own, so that no two are the
// same: a user who shuts one out keeps the others.
func Sign(k *Key, c Claims) (string, error) { return signFor(k, c, rand.Text(), "", "", "sub", false) }

// signFor makes a token that names its id, an issuer and an audience, where they are
// not "". It repeats sub in subjectClaim. With anyTenant it also names the default tenant.
func signFor(k *Key, c Claims, id, issuer, audience, subjectClaim string, anyTenant bool) (string, error) {
	if k.sign == nil {
		return "", fmt.Errorf("auth: sign: %v is a public key and cannot sign tokens", k)
	}
	if !ValidSubject(c.Subject) {
		return "", errors.New("auth: sign: the user ID must be 1 to 128 bytes of UTF-8 without control characters")
	}
	if c.Expires.Unix() <= 0 || c.Expires.Unix() > expiresMax {
		return "", errors.New("auth: sign: the expiry time must be between the years 1970 and 9999")
	}
	members := map[string]any{"sub": c.Subject, subjectClaim: c.Subject, "exp": c.Expires.Unix()}
	for name, value := range map[string]string{"jti": id, "iss": issuer, "aud": audience} {
		if value != "" {
			members[name] = value
		}
	}
	if c.ReadOnly {
		members[readonly.Claim] = true
	}
	if c.Tenant != parley.DefaultTenant || anyTenant {
		members["tenant"] = c.Tenant
	}
	fields := map[string]any{"alg": k.Algorithm(), "typ": "JWT"}
	if k.id != "" {
		fields["kid"] = k.id
	}
	head, err := encode(fields)
	if err != nil {
		return "", fmt.Errorf("auth: sign: %w", err)
	}
	body, err := encode(members)
	if err != nil {
		return "", fmt.Errorf("auth: sign: %w", err)
	}
	signed := head + "." + body
	signature, err := k.method.Sign(signed, k.sign)
	if err != nil {
		return "", fmt.Errorf("auth: sign: %w", err)
	}
	return signed + "." + base64url.EncodeToString(signature), nil
}

func encode(members map[string]any) (string, error) {
	text, err := json.Marshal(members)
	return base64url.EncodeToString(text), err
}

package admin

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// A token's iat is this far in the past, because the server refuses one from a clock that is ahead.
const clockSkew = 5 * time.Minute

// TokenOptions are the options of SignToken.
type TokenOptions struct {
	TTL    time.Duration // the default is an hour
	KeyID  string        // chooses a key of the key file, or gives a PEM key its ID
	Claims Object        // further claims, such as tenant, iss and aud
}

// SignToken signs a user's token without a request. The keys are the content of a file from `parley keygen`, or a
// PKCS #8 private key in PEM.
func SignToken(keys []byte, user string, options TokenOptions) (string, error) {
	if user == "" {
		return "", badRequest("user: expected an ID, got an empty string")
	}
	if options.TTL != 0 && options.TTL < time.Millisecond {
		return "", badRequest(fmt.Sprintf("TTL: expected a duration such as time.Hour, got %v", options.TTL))
	}
	if err := checkValue("claims", reflect.ValueOf(options.Claims), 0); err != nil {
		return "", wrap("bad_request", err)
	}
	if tenant, given := options.Claims["tenant"]; given && (tenant == nil || tenant == "") {
		warn("claims: tenant is given without a value, so the token names no tenant")
	}
	method, key, id := signingKey(bytes.TrimPrefix(keys, []byte("\ufeff")), options.KeyID)
	if method == nil {
		return "", badRequest("found no signing key; pass the content of a file from `parley keygen`, or a PEM private key")
	}
	claims := jwt.MapClaims{"iat": time.Now().Add(-clockSkew).Unix()}
	maps.Copy(claims, options.Claims)
	claims["sub"], claims["exp"], claims["jti"] = user, time.Now().Add(cmp.Or(options.TTL, time.Hour)).Unix(), rand.Text()
	token := jwt.NewWithClaims(method, claims)
	if id != "" {
		token.Header["kid"] = id
	}
	signed, err := token.SignedString(key)
	if err != nil {
		return "", wrap("bad_request", err)
	}
	return signed, nil
}

// signingKey returns a key with its method and ID, or no method.
func signingKey(text []byte, id string) (jwt.SigningMethod, any, string) {
	var set struct{ Keys []struct{ Kid, K string } }
	if json.Unmarshal(text, &set) == nil {
		for _, key := range set.Keys {
			if secret, err := base64.RawURLEncoding.DecodeString(key.K); err == nil && len(secret) > 0 && (id == "" || id == key.Kid) {
				return jwt.SigningMethodHS256, secret, key.Kid
			}
		}
	}
	if key, err := jwt.ParseEdPrivateKeyFromPEM(text); err == nil {
		return jwt.SigningMethodEdDSA, key, id
	}
	if key, err := jwt.ParseECPrivateKeyFromPEM(text); err == nil {
		return jwt.SigningMethodES256, key, id
	}
	if key, err := jwt.ParseRSAPrivateKeyFromPEM(text); err == nil {
		return jwt.SigningMethodRS256, key, id
	}
	return nil, nil, ""
}

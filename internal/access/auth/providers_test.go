package auth

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
)

// The key sets and tokens have the shape that each provider documents, with
// keys and values of our own.
func TestIdentityProviders(t *testing.T) {
	rs, es := rsaKey(), newECKey()
	rsa, chain := publicMembers(rs), x5c(rs)
	const uuid = "5b1f0c52-7d0e-4c7a-9f43-2a6c1e8d90b7"

	auth0 := setOf(`{` + rsa + `,"use":"sig","kid":"k1","x5t":"QjE4RDM",` + chain + `,"alg":"RS256"}`)
	keycloak := setOf(
		`{"kid":"k0","alg":"RSA-OAEP","use":"enc",`+rsa+`,`+chain+`,"x5t":"AA","x5t#S256":"AA"}`,
		`{"kid":"k1","alg":"RS256","use":"sig",`+rsa+`,`+chain+`,"x5t":"AA","x5t#S256":"AA"}`,
		`{"kid":"k2","alg":"PS256","use":"sig",`+rsa+`}`)
	cognito := setOf(`{"alg":"RS256","kid":"id+a/b=",`+rsa+`,"use":"sig"}`, `{"alg":"RS256","kid":"access+c/d=",`+rsa+`,"use":"sig"}`)
	entra := setOf(`{"use":"sig","kid":"k1","x5t":"k1",` + rsa + `,` + chain +
		`,"cloud_instance_name":"microsoftonline.com","issuer":"https://login.microsoftonline.com/` + uuid + `/v2.0"}`)
	const plain = `{"alg":"RS256","typ":"JWT","kid":"k1"}`
	const firebase = `"aud":"acme-1","auth_time":1700000000,"user_id":"Xq3",` +
		`"firebase":{"identities":{},"sign_in_provider":"password","tenant":"eu-x1"}`

	for name, c := range map[string]struct {
		key                                             *Key
		jwks, issuer, audience, subject, header, claims string
	}{
		"Auth0": {
			rs, auth0, "https://acme.auth0.com/", "https://chat.example", "auth0|123", plain,
			`"aud":["https://chat.example","https://acme.auth0.com/userinfo"],"azp":"spa","scope":"openid"`,
		},
		"Auth0, RFC 9068 profile": {
			rs, auth0, "https://acme.auth0.com/", "https://chat.example", "google-oauth2|1047", `{"alg":"RS256","typ":"at+jwt","kid":"k1"}`,
			`"aud":"https://chat.example","client_id":"spa","jti":"j"`,
		},
		"Keycloak": {
			rs, keycloak, "https://id.example/realms/acme", "parley", uuid, `{"alg":"RS256","typ" : "JWT","kid" : "k1"}`,
			`"aud":["parley","account"],"typ":"Bearer","azp":"web","nbf":0,"resource_access":{"account":{"roles":["view-profile"]}}`,
		},
		"Firebase, JWK URL": {
			rs, setOf(`{"kid":"k1","alg":"RS256","use":"sig",` + rsa + `}`),
			"https://securetoken.google.com/acme-1", "acme-1", "Xq3", plain, firebase,
		},
		"Firebase, certificate URL": {
			rs, fmt.Sprintf(`{"k0":%[1]q,"k1":%[1]q}`, pemOf("CERTIFICATE", certificate(rs, "id", rs, "id"))),
			"https://securetoken.google.com/acme-1", "acme-1", "Xq3", plain, firebase,
		},
		"Cognito ID token": {
			rs, cognito, "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_a", "app1", uuid, `{"kid":"id+a/b=","alg":"RS256"}`,
			`"aud":"app1","token_use":"id","cognito:username":"ann","custom:tenant":"acme"`,
		},
		"Cognito access token": {
			rs, cognito, "https://cognito-idp.eu-west-1.amazonaws.com/eu-west-1_a", "app1", uuid, `{"kid":"access+c/d=","alg":"RS256"}`,
			`"client_id":"app1","token_use":"access","scope":"openid","username":"ann"`,
		},
		"Supabase": {
			es, setOf(`{"alg":"ES256","ext":true,"key_ops":["verify"],"kid":"` + uuid + `","use":"sig",` + publicMembers(es) + `}`),
			"https://acme.supabase.co/auth/v1", "authenticated", uuid, `{"alg":"ES256","kid":"` + uuid + `","typ":"JWT"}`,
			`"aud":"authenticated","role":"authenticated","amr":[{"method":"password","timestamp":1}],"user_metadata":{"sub":"x","tenant":7}`,
		},
		"Clerk": {
			rs, setOf(`{"use":"sig","kid":"ins_2a","alg":"RS256",` + rsa + `}`), "https://acme.clerk.accounts.dev", "", "user_2b",
			`{"alg":"RS256","cat":"cl_B7d4PD111AAA","kid":"ins_2a","typ":"JWT"}`,
			`"azp":"https://app.example","fva":[7,-1],"nbf":1799999990,"sid":"sess_2c","v":2`,
		},
		"Entra v2.0 with 100 groups": {
			rs, entra, "https://login.microsoftonline.com/" + uuid + "/v2.0", uuid, "AAAAAAAAAAAAAAAAAAAAAIk-z_q", plain,
			`"aud":"` + uuid + `","tid":"` + uuid + `","nbf":1799999700,"ver":"2.0","groups":[` + strings.Repeat(`"`+uuid+`",`, 99) + `"g"]`,
		},
		"Entra v1.0": {
			rs, entra, "https://sts.windows.net/" + uuid + "/", "api://parley", "Hk-2_x", `{"typ":"JWT","alg":"RS256","x5t":"k1","kid":"k1"}`,
			`"aud":"api://parley","appid":"` + uuid + `","ver":"1.0"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				verifier := func(issuer, audience string) *Verifier {
					o := Options{JWKSURL: testIssuer, Issuer: issuer, Audience: audience}
					v, _ := startVerifier(t, "", o, &provider{respond: respondWith(http.StatusOK, c.jwks)})
					return v
				}
				// The provider's clock is 5 seconds ahead.
				tok := token(t, c.key, c.header, fmt.Sprintf(`{"iss":%q,"sub":%q,"iat":1800000005,"exp":1800086400,%s}`, c.issuer, c.subject, c.claims))
				if got, err := verifier(c.issuer, c.audience).Verify(tok); err != nil || got.Subject != c.subject || got.Tenant != 0 {
					t.Errorf("got %+v, %v", got, err)
				}
				expect(t, verifier(c.issuer+"x", c.audience), tok, errIssuer)
				expect(t, verifier(c.issuer, "another-app"), tok, errAudience)

				saved, _ := parseKeys([]byte(c.jwks))
				if strings.HasPrefix(c.jwks, `{"keys"`) && len(saved) == 0 {
					t.Error("the key set does not load as a key file")
				}
			})
		})
	}
}

func TestClientIDDoesNotOverrideAudience(t *testing.T) {
	_, hs256 := keys(t)
	for _, claims := range []string{`"client_id":"chat"`, `"client_id":"chat","token_use":"access","aud":"shop"`} {
		expect(t, open(t, Options{Audience: "chat"}), token(t, hs256, goodHeader, `{"sub":"ann","exp":1800003600,`+claims+`}`), errAudience)
	}
}

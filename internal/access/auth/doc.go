// Package auth says who a token is. Tokens are JSON Web Tokens, signed by the
// app's own login with a key that Parley has from a key file or a JWKS URL.
//
//	v, err := auth.Open("keys.json", auth.Options{Issuer: "https://login.example"})
//	claims, err := v.Verify(token) // matches parley.BadToken when refused
//
// Invariants:
//
//   - A key has one algorithm; what a token says of its algorithm only has to
//     agree.
//   - Whatever is not plainly right is refused: a header with crit or a key of
//     its own, a member that stands twice, a claim of another type than
//     ours, base64 in any form but one. Two programs that read a token never
//     understand two users.
//   - A token is not read past its size, and its claims not before its
//     signature held.
//   - No error and no log holds a token or a part of one.
//   - Tokens that held are remembered until they expire, in bounded memory, so
//     that a storm of reconnecting clients costs a hash each.
//
// The signatures are golang-jwt's; all else is checked here, for libraries let
// pass what RFC 7515 and RFC 8725 forbid. docs/reference/tokens.md describes tokens and key
// files for those who issue them.
package auth

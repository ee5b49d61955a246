// Package rest is the HTTP interface below /v1: for servers and tools that hold no
// socket. Its specification (OpenAPI 3.1) is made of the same Go types that read the
// requests, so that the two can not differ.
//
//	api, err := rest.Open(service, sessions, rest.Options{Data: dir, Verify: verify, Sign: sign})
//	mux.Handle("/v1/", api)
//	// … api.Close() before the service
//
// It stands beside package leader, over package chat, whose rules hold for both: what
// a user may do on a socket he may do here, and no more. Operators come with API keys
// (package auth), each with its scopes.
//
// Invariants:
//
//   - A message that is sent again with its idempotency key is stored once, also when
//     the server was killed in between. The key leads to a stream and a number, which
//     are on the disk before the message is sent; the log does the rest.
//   - A refusal is a Problem with the code that a socket would be told.
//   - Requests have bounds: their bytes, their time, how many are carried out at once,
//     and how many a caller has each second. Past them they are refused early.
package rest

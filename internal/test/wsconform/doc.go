// Package wsconform judges Parley's WebSockets from the outside: every clause of
// RFC 6455 and RFC 7692 that concerns a server, and what hostile clients make of
// them. It drives the binary as users have it, with a client of its own that can
// send any bytes and lets no mistake of the server pass (peer_test.go).
//
//   - frames_test.go and text_test.go: frames, fragments, text and closing.
//   - compression_test.go: permessage-deflate.
//   - handshake_test.go: the upgrade in HTTP.
//   - abuse_test.go: floods, slow and silent clients, messages that inflate.
//   - autobahn_test.go: holds docs/internals/websocket-conformance.md to all of that.
//
// A case goes by the number that it has in the Autobahn test suite, where that has
// it. The server does not echo, as Autobahn expects; but asked for the profile of
// somebody who does not exist it answers with his name, which may be any text. So a
// message that arrived whole comes back.
//
// The program in mutants proves that the suite notices: it has the server run with one
// fault after the other in it.
package wsconform

// Package e2eetest has the acceptance tests of end-to-end encryption. Servers and devices are
// separate processes: the Go SDK, the JavaScript SDK in Node.js and in Chromium, and ts-mls.
// The devices are the actors of clients/conformance/README.md.
//
// PARLEY_SEARCH=1 runs more and longer seeds, and PARLEY_SEEDS=4,7 runs only those. PARLEY_LIVES sets
// the number of seeds of TestLives. A seed fixes the random choices, but not the timing.
// go test -artifacts keeps the logs.
package e2eetest

// Package scenario provides the stages on which the files of clients/scenarios are played: a real server, with a
// proxy for each actor that cuts, delays and splits its connections.
//
//   - cluster.go defines the servers, and proxy.go is the network in front of them.
//   - stage.go combines both, and control.go serves stages over HTTP. The command in the directory stage runs that.
//
// The interpreter for all SDKs is clients/js/scenario, and clients/scenarios/README.md describes the format.
package scenario

// Package idletest counts the calls between the nodes of an idle cluster. It runs the real user
// caches, leases and presence subscriptions, with stand-ins for the stores and the network.
package idletest

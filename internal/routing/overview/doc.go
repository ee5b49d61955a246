// Package overview has the state of a server or cluster as the admin API shows it. Package node
// implements Source, and package rest serves it without importing the cluster's machinery.
package overview

//go:build !linux

package datadir

// NetworkFileSystem returns "": only Linux is supported in production.
func NetworkFileSystem(string) string { return "" }

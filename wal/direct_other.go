//go:build !linux

package wal

import "github.com/cockroachdb/pebble/v2/vfs"

func openDirect(string) (vfs.File, bool)   { return nil, false }
func readDirect(string) (vfs.File, bool)   { return nil, false }
func createDirect(string) (vfs.File, bool) { return nil, false }

func writeMode(vfs.File) string { return "buffered" }
